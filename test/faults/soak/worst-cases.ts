// `npm run test:soak -- --worst-cases`: the cases of `npm run bench -- worst-case --bucket` in a row, against the README's
// install. The benchmark sees only resident memory. A container's limit also counts the buffers of its sockets and unwritten pages.
import assert from 'node:assert/strict';
import { CASES } from '../../bench/worst-case/cases.ts';
import { runsOf, Target, type WorstCase, wrongAnswers } from '../../bench/worst-case/target.ts';
import { eventually } from '../../support/cluster.ts';
import { API_PORT, KAFKA_PORT, RECOVERY_MS } from '../../support/kube-stack.ts';
import type { Arena, Placed } from '../arena.ts';
import { ContainerMemory } from './container-memory.ts';
import { Containers } from './containers.ts';
import { install } from './install.ts';

const NAME_CHARS = 32;
const LIMIT_BYTES = 512 * 2 ** 20;
const VALUES = {
  logger: { retentionBytes: 128 * 2 ** 20, persistence: { size: '8Gi' } },
  bucket: { backupMs: 2000 },
};

export async function worstCases(prefixes: readonly string[]): Promise<void> {
  const cases = CASES.filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)));
  assert.ok(cases.length > 0, `--only takes ${CASES.map(({ name }) => name).join(', ')}`);
  assert.ok(process.env.LAB, '--worst-cases needs LAB: see docs/internals/testing.md');
  await using cleanup = new AsyncDisposableStack();
  const { arena } = await install(VALUES, cleanup);
  try {
    await arena.recovered();
    arena.machine.weighPods();
    await assertLimited(arena);
    await sendCases(arena, cases);
    const lines = await arena.lines.check();
    console.log(`pods' lines: ${JSON.stringify(lines)}`);
    assert.equal(lines.lost, 0);
  } catch (error) {
    await arena.namespace.diagnose();
    throw error;
  }
}

/** Asks the kernel, not the pod's spec: a node without the memory controller would kill nothing. */
async function assertLimited(arena: Arena): Promise<void> {
  for (const { name } of await arena.loggers()) {
    const limit = await arena.namespace.kubectl([
      'exec',
      name,
      '--',
      'node',
      '-p',
      'process.constrainedMemory()',
    ]);
    assert.equal(Number(limit), LIMIT_BYTES, `the memory limit of ${name}`);
  }
}

async function sendCases(arena: Arena, cases: readonly WorstCase[]): Promise<void> {
  const containers = new Containers();
  const loggers = await arena.loggers();
  const pids = await Promise.all(loggers.map(({ name }) => arena.pid(name, 'logger')));
  using memory = new ContainerMemory(pids);
  const target = new Target(arena.stack.token);
  const aim = async (): Promise<number> => {
    const { address, epoch } = await settledLeader(arena, loggers);
    target.leader = { api: `http://${address}:${API_PORT}`, kafka: `${address}:${KAFKA_PORT}` };
    return epoch;
  };
  await aim();
  const wrong: string[] = [];
  let mostMiB = 0;
  for (const one of cases) {
    const runs = await runsOf(one, target, async (sendAll) => {
      await aim();
      const outcomes = await sendAll();
      return { outcomes, epoch: await aim() };
    }).finally(async () => containers.check(await arena.namespace.pods('')));
    const { peakMiB, socketsMiB } = memory.takePeaks();
    mostMiB = Math.max(mostMiB, peakMiB);
    const problems = wrongAnswers({ ...one, expects: one.expectsWithToken ?? one.expects }, runs).map(
      (problem) => `${one.name}: ${problem}`,
    );
    // cgroup v1 does not end a container for its socket buffers.
    if (peakMiB * 2 ** 20 >= LIMIT_BYTES) problems.push(`${one.name}: above the memory limit`);
    wrong.push(...problems);
    console.log(
      one.name.padEnd(NAME_CHARS),
      `${peakMiB} MiB, sockets up to ${socketsMiB} MiB, epoch ${runs.crowd.epoch}`,
      runs.usual.outcomes,
      ...problems,
    );
  }
  console.log(
    `${cases.length} cases, at most ${mostMiB} MiB with sockets and without the page cache; no container ran out of memory, or ended`,
  );
  assert.deepEqual(wrong, []);
}

/** Waits until every follower has what the leader has. */
const settledLeader = (
  arena: Arena,
  loggers: readonly Placed[],
): Promise<{ address: string; epoch: number }> =>
  eventually('the followers have caught up', RECOVERY_MS, async () => {
    for (const { name, address } of loggers) {
      const { role, epoch, members } = await arena.stack.status(name);
      if (role === 'leader' && members.every(({ lag }) => lag === 0)) return { address, epoch };
    }
    return undefined;
  });
