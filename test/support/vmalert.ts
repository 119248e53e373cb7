// A real vmalert with the flags of docs/how-to/alerts/deployment.yaml, and a real Alertmanager whose notifications the test receives.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { parseAllDocuments } from 'yaml';
import { findAlertmanager, findVmalert } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/stack/child.ts';
import { freePorts } from '../../src/stack/ports.ts';
import { eventually } from './eventually.ts';
import type { Owner } from './loggers.ts';

export const GUIDE = await readFile('docs/how-to/alert.md', 'utf8');
/** The guide's container. */
export const [VMALERT] = parseAllDocuments(await readFile('docs/how-to/alerts/deployment.yaml', 'utf8'))
  .map((document) => document.toJS())
  .find(({ kind }) => kind === 'Deployment').spec.template.spec.containers;

async function startProgram(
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

/** `notified` collects the alerts of all notifications. */
export async function startAlertmanager(owner: Owner, directory: string) {
  const notified = [];
  const receiver = createServer(async (request, response) => {
    notified.push(...(await json(request)).alerts);
    response.end();
  });
  const [port, receiverPort] = await freePorts(2);
  await once(receiver.listen(receiverPort, '127.0.0.1'), 'listening');
  owner.after(async () => receiver.close().closeAllConnections());
  const config = {
    route: { receiver: 'test', group_by: ['...'], group_wait: '0s' },
    receivers: [{ name: 'test', webhook_configs: [{ url: `http://127.0.0.1:${receiverPort}` }] }],
  };
  await writeFile(join(directory, 'alertmanager.yaml'), JSON.stringify(config));
  const address = `127.0.0.1:${port}`;
  const flags = [
    `--config.file=${join(directory, 'alertmanager.yaml')}`,
    `--storage.path=${join(directory, 'alertmanager')}`,
    `--web.listen-address=${address}`,
    '--cluster.listen-address=',
  ];
  await startProgram(owner, await findAlertmanager(), flags, `http://${address}/-/ready`);
  return { address, notified };
}

/** `own` replaces the addresses and paths among the guide's flags. Rules are evaluated each second, at the present time. */
export async function startVmalert(
  owner: Owner,
  own: { rules: string; api: string; tokenFile: string; alertmanager: string },
) {
  const command = VMALERT.args.map((flag) => ` ${flag}`).join('');
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const values = {
    '-rule': own.rules,
    '-datasource.url': /-datasource\.url=http:\/\/[^/]+(\S*)/.exec(command)[1].replace(/^/, own.api),
    '-datasource.bearerTokenFile': own.tokenFile,
    '-datasource.lookback': '0s',
    '-notifier.url': `http://${own.alertmanager}`,
  };
  const flags = Array.from(
    command.matchAll(/ (-[\w.]+)=(\S+)/g),
    ([, name, value]) => `${name}=${values[name] ?? value}`,
  );
  assert.ok(!flags.join().includes('.svc'), 'an address of the guide was not replaced');
  flags.push('-evaluationInterval=1s', `-httpListenAddr=${address}`);
  const child = await startProgram(owner, await findVmalert(), flags, `http://${address}/health`);
  const metric = async (name: string): Promise<number> => {
    const text = await (await fetch(`http://${address}/metrics`)).text();
    return Number(new RegExp(`^vmalert_${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  };
  /** Resolves once so many more rules have been evaluated. */
  const evaluates = async (count: number): Promise<void> => {
    const wanted = (await metric('execution_total')) + count;
    await eventually('rules are evaluated', async () => (await metric('execution_total')) >= wanted);
  };
  return { address, child, metric, evaluates };
}
