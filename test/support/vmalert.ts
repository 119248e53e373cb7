// A real vmalert with the flags of docs/how-to/alerts/deployment.yaml.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { parseAllDocuments } from 'yaml';
import { findVmalert } from '../../scripts/tools/index.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { startProgram } from './alertmanager.ts';
import { eventually } from './eventually.ts';
import type { Owner } from './loggers.ts';

export const GUIDE = await readFile('docs/how-to/alert.md', 'utf8');
/** The guide's container. */
export const [VMALERT] = parseAllDocuments(await readFile('docs/how-to/alerts/deployment.yaml', 'utf8'))
  .map((document) => document.toJS())
  .find(({ kind }) => kind === 'Deployment').spec.template.spec.containers;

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
