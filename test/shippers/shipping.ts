// What the tests of the recipes share: loggers that need a token, a recipe's file with a test's addresses, its process, and the failover.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { closedInstall } from '../support/closed-install.ts';
import type { ConsulCluster } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers, type Owner } from '../support/loggers.ts';

/** Each round is more than the default queue of an SDK. */
const ROUND = 2500;
/** Long enough for a request to reach the leader, and shorter than the others wait for its heartbeat. */
const FROZEN_MS = 250;
/** Variables that would send a shipper elsewhere, or add resource detectors. */
const AMBIENT = /^(OTEL_|(https?|all)_proxy$)/i;

export interface Install {
  readonly leader: LoggerProcess;
  readonly follower: LoggerProcess;
  readonly otherFollower: LoggerProcess;
  /** The chart's `app-token`. */
  readonly token: string;
}

/** Three loggers with the chart's default protections. */
export async function startInstall(t: Owner, consul: ConsulCluster): Promise<Install> {
  const closed = await closedInstall(t);
  const loggers = await Loggers.start(t, { consulUrls: consul.urls, ...closed.loggers });
  const leader = await loggers.inSync();
  const [follower, otherFollower] = loggers.others(leader);
  return { leader, follower, otherFollower, token: closed.tokenOf('app') };
}

export async function directoryOf(t: Owner): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-shipper-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** Copies a file of the recipes, with other addresses and directories. */
export async function copyRecipe(
  name: string,
  directory: string,
  replacements: Readonly<Record<string, string>>,
): Promise<void> {
  let text = await readFile(join('docs/how-to/shippers', name), 'utf8');
  for (const [from, to] of Object.entries(replacements)) {
    assert.ok(text.includes(from), from);
    text = text.replace(from, to);
  }
  await writeFile(join(directory, name), text);
}

/** Returns its input. */
export function startShipper(t: Owner, cwd: string, [command = '', ...args]: string[], added = {}): Writable {
  const inherited = Object.entries(process.env).filter(([name]) => !AMBIENT.test(name));
  const env = { ...Object.fromEntries(inherited), ...added };
  const child = spawn(command, args, { cwd, env, stdio: ['pipe', 'inherit', 'inherit'] });
  guardChild(child);
  const closed = once(child, 'close');
  t.after(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  return child.stdin;
}

/** Resolves with the messages of checkout's errors, once there are so many different ones. */
export const errorsOfCheckout = ({ follower, token }: Install, count: number): Promise<string[]> =>
  eventually(`${count} errors of checkout are found`, async () => {
    const query = new URLSearchParams({
      q: 'level:error AND service:checkout',
      limit: '100000',
      order: 'oldest',
    });
    const headers = { authorization: `Bearer ${token}` };
    const answer = await fetch(`${follower.api}/api/v1/search?${query}`, { headers });
    const rows = (await answer.text()).trim().split('\n');
    const messages = rows.flatMap((row) => JSON.parse(row).message ?? []);
    return new Set(messages).size >= count && messages;
  });

/**
 * Calls `log` before, during and after a SIGKILL of the leader, and fails unless a search finds each message, in order.
 * The leader is frozen first, so that it dies with a request unanswered. Resolves with the number of duplicates.
 */
export async function logThroughKill(
  t: Owner,
  install: Install,
  log: (message: string) => void,
): Promise<number> {
  const logged: string[] = [];
  const round = (): void => {
    for (let count = 0; count < ROUND; count += 1) {
      const message = `order ${logged.length} für Zoë`;
      logged.push(message);
      log(message);
    }
  };
  round();
  await errorsOfCheckout(install, logged.length);
  install.leader.pause();
  round();
  await sleep(FROZEN_MS);
  await install.leader.kill();
  round();
  const found = await errorsOfCheckout(install, logged.length);
  assert.deepEqual([...new Set(found)], logged);
  t.diagnostic(`${found.length - logged.length} duplicates`);
  return found.length - logged.length;
}
