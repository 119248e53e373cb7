// A real Alertmanager whose notifications the test receives, both from a webhook and from the Slack receiver of docs/how-to/alert.md.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { parse } from 'yaml';
import { findAlertmanager } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { eventually } from './eventually.ts';
import type { Owner } from './loggers.ts';

export const SLACK_CONFIG = parse(await readFile('docs/how-to/alerts/slack.yaml', 'utf8'));

export async function startProgram(
  owner: Owner,
  program: string,
  flags: string[],
  ready: string,
): Promise<ChildProcess> {
  const child = spawn(program, flags, { stdio: ['ignore', 'ignore', 'pipe'] });
  let said = '';
  child.stderr.on('data', (chunk) => {
    said += chunk;
  });
  guardChild(child);
  owner.after(async () => void (child.kill('SIGKILL') && (await once(child, 'close'))));
  await eventually(`${program} is ready`, async () => {
    assert.equal(child.exitCode, null, said);
    return (await fetch(ready).catch(() => null))?.ok || null;
  });
  return child;
}

/** `notified` collects the alerts of all notifications, and `slack` the requests to Slack. `route` replaces parts of the route, and `more` adds to the configuration. */
export async function startAlertmanager(
  owner: Owner,
  directory: string,
  { host = '127.0.0.1', route = {}, more = {} } = {},
) {
  const notified = [];
  const slack = [];
  const receiver = createServer(async (request, response) => {
    const body = await json(request);
    if (request.url === '/slack') slack.push(body);
    else notified.push(...body.alerts);
    response.end('ok');
  });
  const [port, receiverPort] = await freePorts(2);
  await once(receiver.listen(receiverPort, '127.0.0.1'), 'listening');
  owner.after(async () => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${receiverPort}`;
  const slack_configs = [{ ...SLACK_CONFIG.receivers[0].slack_configs[0], api_url: `${url}/slack` }];
  const config = {
    route: { group_by: ['...'], group_wait: '0s', ...route, receiver: 'test' },
    receivers: [{ name: 'test', webhook_configs: [{ url }], slack_configs }],
    ...more,
  };
  await writeFile(join(directory, `alertmanager-${port}.yaml`), JSON.stringify(config));
  const address = `${host}:${port}`;
  const flags = [
    `--config.file=${join(directory, `alertmanager-${port}.yaml`)}`,
    `--storage.path=${join(directory, `alertmanager-${port}`)}`,
    `--web.listen-address=${address}`,
    '--cluster.listen-address=',
  ];
  await startProgram(owner, await findAlertmanager(), flags, `http://${address}/-/ready`);
  const active = async () => await (await fetch(`http://${address}/api/v2/alerts`)).json();
  return { address, notified, slack, active };
}
