// `npm run test:soak -- --steady`: the README's install on full volumes, under a steady load of every kind, with a failover every few minutes.
// The clients run in this process, so it needs the lab, whose pods and Services this machine can reach.
//
// A restart would hide a leak. So the first leader, the veteran, is never stopped: it only hands over and takes over. Its gauges must
// level off.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/cluster.ts';
import { API_PORT, KAFKA_PORT, NAME } from '../../support/kube-stack.ts';
import { named } from '../../support/named.ts';
import type { Random } from '../../support/random.ts';
import type { Arena } from '../arena.ts';
import { BYTES_PER_MIB, MEMORY, valueIn } from '../gauges.ts';
import { folderOf, OwnDisk } from '../nemesis/disks.ts';
import { deletePods, kill } from '../nemesis/pods.ts';
import { Containers } from './containers.ts';
import { type Installed, install } from './install.ts';
import { assertFull, assertLevel, cellsOf, type Sample, sampleOf, TITLES } from './levels.ts';
import { followLines, searchLines, type Tail, writerPod } from './lines.ts';
import { BUDGET_BYTES_PER_MS, comeAndGo, eraseSecret, floodBudget } from './namespaces.ts';
import { keepPageOpen } from './pages.ts';
import { appendEvents, consumeOverHttp, consumeOverKafka, TOPICS, updateKeys } from './records.ts';
import { leftMs, pause, type Scene } from './scene.ts';

const MS_PER_MINUTE = 60_000;
/** The retention of a shorter run would not outlast a slow failover. */
const MINUTES_MIN = 8;
const RETENTION_SHARE = 1 / 5;
/** Of the retention. The group then reads from the bucket. */
const LATE_GROUP_SHARE = 0.4;
/** Of the retention. Two fifths of what the load appends, so that the volumes are full, and most readable records are only in the bucket. */
const VOLUME_BYTES_PER_MS = 90;
/** What does not shrink with a volume: the log's reserve and headroom, and the tables of the file system. */
const VOLUME_BASE_BYTES = 32 * BYTES_PER_MIB;
const SMALL_SEGMENTS = { name: 'DLOG_SEGMENT_SIZE_BYTES', value: String(BYTES_PER_MIB) };
const SAMPLES = 60;
const FAILOVERS_MIN = 6;
const FAILOVER_EVERY_MS = 3 * MS_PER_MINUTE;
/** For the readers to finish after the load, and for the topics to appear before it. */
const GRACE_MS = 3 * MS_PER_MINUTE;
const COLUMN_CHARS = 12;

interface Soak extends Installed {
  readonly scene: Scene;
  readonly veteran: string;
  readonly containers: Containers;
}

export async function steadySoak(durationMs: number, random: Random): Promise<void> {
  assert.ok(process.env.LAB, '--steady needs LAB: see docs/internals/testing.md');
  assert.ok(durationMs >= MINUTES_MIN * MS_PER_MINUTE, `--steady needs at least ${MINUTES_MIN} minutes`);
  const retentionMs = Math.round(durationMs * RETENTION_SHARE);
  await using cleanup = new AsyncDisposableStack();
  const budget = { name: 'pods.*', settings: { 'budget.bytes': BUDGET_BYTES_PER_MS * retentionMs } };
  const values = {
    logger: { topics: [...TOPICS, budget], extraEnv: [SMALL_SEGMENTS] },
    bucket: {
      retentionMs: `${retentionMs}ms`,
      historyMs: `${Math.round(retentionMs / 4)}ms`,
      backupMs: Math.round(retentionMs / 10),
    },
  };
  const installed = await install(values, cleanup);
  const { arena } = installed;
  const over = new AbortController();
  try {
    arena.machine.weighPods();
    const containers = new Containers();
    await limitVolumes(arena, VOLUME_BASE_BYTES + VOLUME_BYTES_PER_MS * retentionMs, containers, cleanup);
    const { name: veteran } = await arena.recovered();
    const addresses = await addressesOf(arena);
    const { token } = arena.stack;
    const linesTopic = `pods.${arena.namespace.name}`;
    await using client = new LogClient({ target: addresses.leader, token });
    const loaded = [linesTopic, ...TOPICS.map((topic) => (typeof topic === 'string' ? topic : topic.name))];
    await eventually(`${addresses.leader} serves the declared topics`, GRACE_MS, async () => {
      const topics = await client.topics({ signal: AbortSignal.timeout(GRACE_MS) });
      return loaded.every((name) => topics.some((topic) => topic.name === name)) || undefined;
    });
    const scene = {
      ...addresses,
      token,
      userToken: await userTokenOf(arena, durationMs),
      linesTopic,
      startMs: performance.now(),
      durationMs,
      retentionMs,
      random,
      signal: over.signal,
    };
    const soak = { ...installed, scene, veteran, containers };
    const samples: Sample[] = [];
    await runTasks(soak, samples);
    console.log(assertLevel(samples));
    console.log(assertFull(samples));
    await compareLogs(arena, client, addresses.leader, loaded);
    await checkContainers(soak);
  } catch (error) {
    over.abort();
    // The runner prints it only after the other tasks' last waits, which take minutes.
    console.log(error);
    await arena.namespace.diagnose();
    throw error;
  } finally {
    over.abort();
  }
}

/** The lab's volumes are folders without a size, so each logger gets a file system of its own. */
async function limitVolumes(
  arena: Arena,
  sizeBytes: number,
  containers: Containers,
  cleanup: AsyncDisposableStack,
): Promise<void> {
  await arena.recovered();
  for (const pod of await arena.loggers()) {
    const disk = new OwnDisk(arena, pod.name, await folderOf(arena, pod.name));
    containers.expectEnd(pod.containers.get('logger') as string);
    await disk.mount(sizeBytes);
    cleanup.defer(() => disk.discard());
    await arena.recovered();
  }
}

async function userTokenOf({ namespace }: Arena, durationMs: number): Promise<string> {
  // Kubernetes issues no token for less than ten minutes.
  const flags = [
    '--audience=distributed-logger',
    `--duration=${Math.ceil(durationMs / MS_PER_MINUTE) + 10}m`,
  ];
  return (await namespace.kubectl(['create', 'token', `${NAME}-admin`, ...flags])).trim();
}

async function addressesOf(arena: Arena): Promise<Pick<Scene, 'leader' | 'kafka' | 'loggers'>> {
  const addressOf = async (service: string): Promise<string> =>
    (await arena.namespace.get<{ spec: { clusterIP: string } }>('service', service)).spec.clusterIP;
  return {
    leader: `http://${await addressOf(`${NAME}-leader`)}:${API_PORT}`,
    kafka: `${await addressOf(NAME)}:${KAFKA_PORT}`,
    loggers: async () =>
      (await arena.loggers())
        .filter(({ ready }) => ready)
        .map(({ address }) => `http://${address}:${API_PORT}`),
  };
}

/** Rejects as soon as one task fails, or if one does not finish. */
async function runTasks(soak: Soak, samples: Sample[]): Promise<void> {
  const { arena, scene } = soak;
  const writers = new Map<string, Tail>(arena.nodes.map((node) => [`writer-${node}`, { last: null }]));
  await arena.namespace.apply(...arena.nodes.map((node) => writerPod(scene, `writer-${node}`, node)));
  const tasks = {
    samples: takeSamples(soak, samples),
    failovers: failOver(soak),
    events: appendEvents(scene),
    keys: updateKeys(scene),
    'live group': consumeOverHttp(scene, 'live'),
    'late group': consumeOverHttp(scene, 'late', LATE_GROUP_SHARE * scene.retentionMs),
    'Kafka group': consumeOverKafka(scene),
    lines: followLines(scene, writers),
    previews: comeAndGo(scene),
    flood: floodBudget(scene),
    erasure: eraseSecret(scene),
    'first page': keepPageOpen(scene),
    'second page': keepPageOpen(scene),
    ...Object.fromEntries(writers.entries().map(([pod, tail]) => [pod, searchLines(scene, pod, tail)])),
  };
  const unfinished = new Set(Object.keys(tasks));
  const reports = Object.entries(tasks).map(([name, task]) =>
    named(name, task).finally(() => unfinished.delete(name)),
  );
  const overdue = sleep(leftMs(scene) + GRACE_MS, undefined, { signal: scene.signal }).then(() => {
    const lines = [...writers].map(([pod, { last }]) => `${last?.count ?? 0} of ${pod}`);
    assert.fail(`unfinished: ${[...unfinished].join(', ')}; lines without a gap: ${lines.join(', ')}`);
  });
  console.log((await Promise.race([Promise.all(reports), overdue])).join('\n'));
}

const checkContainers = async ({ arena, containers }: Soak): Promise<void> =>
  containers.check(await arena.namespace.pods(''));

/** Prints the table row by row, so that a failed run has it too. */
async function takeSamples(soak: Soak, samples: Sample[]): Promise<string> {
  const { arena, scene, veteran } = soak;
  const print = (...cells: unknown[]) =>
    console.log(cells.map((cell) => String(cell).padStart(COLUMN_CHARS)).join(''));
  const metricsOf = (pod: string) => arena.stack.ask(pod, '/metrics');
  const memoryOf = async (pod: string) => Math.round(valueIn(await metricsOf(pod), MEMORY) / BYTES_PER_MIB);
  const others = (await arena.loggers()).map(({ name }) => name).filter((name) => name !== veteran);
  console.log(
    `The samples are of ${veteran}, which is never stopped. The last column is the memory of the other loggers.`,
  );
  print('minute', 'role', ...TITLES, 'others MiB');
  let mostMiB = 0;
  while (leftMs(scene) > 0) {
    await pause(scene, scene.durationMs / SAMPLES);
    await checkContainers(soak);
    const metrics = await metricsOf(veteran);
    const sample = sampleOf(metrics, await soak.countObjects());
    samples.push(sample);
    const minute = (performance.now() - scene.startMs) / MS_PER_MINUTE;
    const role = valueIn(metrics, 'distributed_logger_is_leader') ? 'leader' : 'follower';
    // One of them may be down.
    const memories = await Promise.all(others.map((pod) => memoryOf(pod).catch(() => '-' as const)));
    print(minute.toFixed(1), role, ...cellsOf(sample), memories.join(' '));
    mostMiB = Math.max(
      mostMiB,
      Math.round(sample.memory / BYTES_PER_MIB),
      ...memories.filter((one) => one !== '-'),
    );
  }
  return `no container ran out of memory, or ended unasked; a logger had at most ${mostMiB} MiB`;
}

/** The veteran hands over. Another leader is killed, is deleted, or hands over to the veteran, in turn. */
async function failOver(soak: Soak): Promise<string> {
  const { arena, scene, veteran, containers } = soak;
  const everyMs = Math.min(FAILOVER_EVERY_MS, scene.durationMs / (FAILOVERS_MIN + 1));
  const ways = ['SIGKILL', 'deletion', 'transfer'] as const;
  const made: string[] = [];
  for (
    let turn = 0, dueMs = everyMs;
    dueMs < scene.durationMs - everyMs / 2 && leftMs(scene) > 0;
    dueMs += everyMs
  ) {
    await pause(scene, Math.max(0, scene.startMs + dueMs - performance.now()));
    const { name, epoch } = await arena.leader();
    const way = name === veteran ? 'transfer' : ways[turn++ % ways.length];
    // A deleted pod takes the record of its restarts with it.
    await checkContainers(soak);
    if (way === 'transfer') {
      const others = (await arena.loggers()).filter((pod) => pod.name !== veteran);
      await arena.lead(name === veteran ? scene.random.pick(others).name : veteran);
    } else {
      containers.expectEnd((await arena.pod(name)).containers.get('logger') as string);
      const strike = await (way === 'SIGKILL' ? kill(arena, name, true) : deletePods(arena, [name], true));
      await strike.make();
    }
    await arena.stack.agreedLeader(epoch + 1);
    await arena.recovered();
    made.push(way as string);
  }
  return `${made.length} failovers: ${made.join(', ')}`;
}

async function compareLogs(
  arena: Arena,
  client: LogClient,
  url: string,
  loaded: readonly string[],
): Promise<void> {
  const signal = AbortSignal.timeout(GRACE_MS);
  // The audit has its own retention and right.
  const topics = (await named(`list the topics at ${url}`, client.topics({ signal }))).filter(
    ({ name }) => name !== '__audit',
  );
  // Otherwise the first records would expire during the comparison.
  for (const { name } of topics)
    await named(
      `alter ${name} at ${url}`,
      client.alterTopic(name, { settings: { 'retention.ms': -1 }, signal }),
    );
  await arena.recovered();
  for (const { name } of topics) {
    // The Events of the cluster's start may all have expired, and dlog verify calls no empty comparison valid.
    const describing = client.topic(name, { signal: AbortSignal.timeout(GRACE_MS) });
    const { first, commit } = await named(`describe ${name} at ${url}`, describing);
    if (first === commit && !loaded.includes(name)) continue;
    console.log(`topic ${name}:`);
    await arena.sameLogs(name);
  }
}
