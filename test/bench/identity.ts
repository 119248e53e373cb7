// What a cached identity adds to a request: a logger without tokens, in turn with one that lets Kubernetes decide.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { Agent } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { send } from '../support/api.ts';
import { RbacDouble } from '../support/rbac.ts';
import { median } from './numbers.ts';
import type { Report } from './reports.ts';
import { Rig } from './rig.ts';
import { threadsMs } from './usage.ts';

const NAMESPACES = 100;
const WARMUP_ROUNDS = 20;
const FILE_TOKEN = 'f'.repeat(64);
/** As long as that of a ServiceAccount. */
const KUBERNETES_TOKEN = `team.${'k'.repeat(1000)}`;
const LINES = Array.from({ length: 1000 }, (_, at) => `{"level":"info","msg":"order ${at} paid"}`).join('\n');
const REQUESTS = {
  'read one record': { path: '/api/v1/topics/pods.n0/log?offset=0&limit=1', perRound: 100 },
  'search for 100 lines': { path: '/api/v1/search?topic=pods.n0&q=paid', perRound: 10 },
};

export async function identity(rounds: number) {
  await using stack = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-bench-'));
  stack.defer(() => rm(directory, { recursive: true }));
  for (const role of ['read', 'produce', 'operate']) await writeFile(join(directory, role), FILE_TOKEN);
  const KUBECONFIG = join(directory, '.kubeconfig');
  stack.use(await new RbacDouble({ team: ['get pods/log n0'] }).serve(KUBECONFIG));
  const agent = stack.adopt(new Agent({ keepAlive: true }), (one) => one.destroy());
  const call = async (url: string, token: string, more = {}): Promise<void> => {
    const { status, text } = await send(url, {
      agent,
      headers: token ? { authorization: `Bearer ${token}` } : {},
      ...more,
    });
    assert.ok(status < 300, text);
  };
  const start = async (environment: Record<string, string>) => {
    const logger = await stack
      .use(await Rig.start({ members: 1, environment, access: { token: FILE_TOKEN } }))
      .leader();
    for (let at = 0; at < NAMESPACES; at += 1)
      await call(`${logger.api}/api/v1/topics/pods.n${at}`, FILE_TOKEN, { method: 'PUT' });
    await call(`${logger.api}/api/v1/topics/pods.n0/lines`, FILE_TOKEN, { body: LINES });
    return logger;
  };
  const open = await start({});
  const guarded = await start({ KUBECONFIG, DLOG_KUBERNETES_ACCESS: 'true', DLOG_API_TOKENS_DIR: directory });
  // The open logger has two turns too, so that both are equally warm.
  const sides = [
    [open, ''],
    [guarded, FILE_TOKEN],
    [open, ''],
    [guarded, KUBERNETES_TOKEN],
  ] as const;
  const requests = [];
  for (const [name, { path, perRound }] of Object.entries(REQUESTS)) {
    const micros = sides.map((): number[] => []);
    for (let round = -WARMUP_ROUNDS; round < rounds; round += 1)
      for (const [side, [{ api, pid }, token]] of sides.entries()) {
        const beforeMs = threadsMs(pid as number);
        for (let count = 0; count < perRound; count += 1) await call(api + path, token);
        if (round >= 0) micros[side]?.push((1000 * (threadsMs(pid as number) - beforeMs)) / perRound);
      }
    const [, file = 0, none = 0, kubernetes = 0] = micros.map(median);
    requests.push({ name, none, file, kubernetes });
  }
  return { rounds, requests };
}

export const identityReport = ({ rounds, requests }: Awaited<ReturnType<typeof identity>>): Report => ({
  title: 'A cached identity',
  rows: requests.map(({ name, none, file, kubernetes }) => ({
    request: name,
    'no token, µs': none,
    'token from a file, µs': file,
    'identity of Kubernetes, µs': kubernetes,
    'ratio to no token': kubernetes / none,
  })),
  method: `The logger's processor time, as the median of ${rounds} rounds, with ${NAMESPACES} namespaces and without audit lines.`,
});
