// The steady soak's lines. Pods print numbered lines, and the collector ships them. A live search must find every one, once and in order, and searches and
// LogQL queries on any logger must find them again later.
import assert from 'node:assert/strict';
import { LogClient } from '../../../src/client/index.ts';
import { IMAGE } from '../../support/kube-stack.ts';
import { named } from '../../support/named.ts';
import { get, leftMs, pause, range, type Scene, totalOf } from './scene.ts';

const LINES_PER_SECOND = 100;
const SEARCH_PAUSE_MS = 2000;
const SEARCHED_LINES = 50;
/** Shares of the retention. Younger lines may not be on every logger yet. Most of the others have left the volumes. */
const SEARCHED_AGE = { min: 0.1, max: 0.5 };

/** A line that the live search has shown. Its times are in milliseconds since 1970. */
interface Mark {
  /** The pod's lines up to and including this one. */
  readonly count: number;
  readonly printedMs: number;
  readonly storedMs: number;
}

/** How far the live search has got with one pod. */
export interface Tail {
  last: Mark | null;
}

/** It stays after its last line, because the kubelet deletes the file with the pod. */
const WRITER = `
const [pod, total] = process.argv.slice(1);
let n = 0;
setInterval(() => {
  for (const due = Math.min(total, process.uptime() * ${LINES_PER_SECOND}); n < due; n++) {
    const fields = { n, route: '/cart/' + (n % 7), ms: (n * 37) % 500, request: crypto.randomUUID() };
    console.log(JSON.stringify({ level: n % 10 ? 'info' : 'error', msg: pod + ' line ' + n, ...fields }));
  }
}, 100);
`;

export const writerPod = (scene: Scene, name: string, nodeName: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    nodeName,
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'writer',
        image: IMAGE,
        imagePullPolicy: 'IfNotPresent',
        args: ['-e', WRITER, name, String(totalOf(scene, LINES_PER_SECOND))],
      },
    ],
  },
});

const numberIn = (message: string): number => Number(message.split(' ')[2]);

export async function followLines(scene: Scene, writers: ReadonlyMap<string, Tail>): Promise<string> {
  const { leader, signal } = scene;
  await using client = new LogClient({ target: leader, topic: scene.linesTopic, token: scene.userToken });
  const total = totalOf(scene, LINES_PER_SECOND);
  // The container's Events have no number.
  const query = 'container:=writer n:>=0';
  for await (const { message, timeMs, timestampMs } of client.followSearch({ query, since: '1h', signal })) {
    const tail = writers.get(message.split(' ')[0] as string);
    assert.ok(tail, `no pod wrote this: ${message}`);
    const next = tail.last?.count ?? 0;
    assert.equal(numberIn(message), next, `a line is lost, repeated or out of order: ${message}`);
    tail.last = { count: next + 1, printedMs: timeMs, storedMs: timestampMs };
    if (writers.values().every(({ last }) => last?.count === total)) break;
  }
  signal.throwIfAborted();
  return `${total * writers.size} lines arrived, each once and in order`;
}

/** Whether a line is on every logger, and far from expiring. When the live search showed it says nothing about either. */
export const isSearchable = ({ printedMs, storedMs }: Mark, nowMs: number, retentionMs: number): boolean =>
  nowMs - storedMs > SEARCHED_AGE.min * retentionMs && nowMs - printedMs < SEARCHED_AGE.max * retentionMs;

/** With more lag, no line would be left to search for. */
export function assertKeepsUp(pod: string, last: Mark, nowMs: number, retentionMs: number): void {
  const { count, printedMs, storedMs } = last;
  assert.ok(
    nowMs - printedMs < SEARCHED_AGE.max * retentionMs,
    `the live search is ${nowMs - printedMs} ms behind ${pod}. Its last line, ${count - 1}, was stored after ${storedMs - printedMs} ms`,
  );
}

/** Searches for one pod's lines. Also fails if the live search falls behind. */
export async function searchLines(scene: Scene, pod: string, tail: Tail): Promise<string> {
  const { retentionMs, random } = scene;
  const marks = new Set<Mark>();
  let searches = 0;
  while (leftMs(scene) > 0) {
    const nowMs = Date.now();
    if (tail.last === null) {
      assert.ok(performance.now() - scene.startMs < retentionMs, `line 0 of ${pod} does not arrive`);
    } else {
      assertKeepsUp(pod, tail.last, nowMs, retentionMs);
      marks.add(tail.last);
    }
    const searchable = [...marks].filter((mark) => isSearchable(mark, nowMs, retentionMs));
    if (searchable.length > 0) {
      const { count } = random.pick(searchable);
      await (searches % 2 === 0 ? search : logql)(scene, pod, Math.max(0, count - SEARCHED_LINES), count);
      searches += 1;
    }
    await pause(scene, SEARCH_PAUSE_MS);
  }
  assert.ok(searches > 1, `the lines of ${pod} were not searched`);
  return `${searches} searches and LogQL queries found the lines of ${pod}`;
}

function assertFound(query: string, numbers: readonly number[], from: number, to: number): void {
  const found = numbers.toSorted((a, b) => a - b);
  assert.deepEqual({ query, found }, { query, found: range(from, to) });
}

async function search(scene: Scene, pod: string, from: number, to: number): Promise<void> {
  const { signal, random } = scene;
  // The Service is for the case that the chosen logger is stopped meanwhile.
  const target = [random.pick(await scene.loggers()), scene.leader];
  await using client = new LogClient({
    target,
    topic: scene.linesTopic,
    token: scene.userToken,
  });
  const query = `pod:=${pod} n:[${from} TO ${to}}`;
  const pages = await named(
    `search ${query} at ${target}`,
    Array.fromAsync(client.search({ query, limit: Infinity, signal })),
  );
  const numbers = pages.flatMap(({ records }) => records.map(({ message }) => numberIn(message)));
  assertFound(query, numbers, from, to);
  const statistics = client.searchStats({ query: `pod:=${pod}`, by: ['route'], field: 'ms', signal });
  const { matches } = await named(`the statistics of ${pod} at ${target}`, statistics);
  assert.ok(matches >= to - from, `the statistics of ${pod} cover ${matches} lines`);
}

async function logql(scene: Scene, pod: string, from: number, to: number): Promise<void> {
  const ask = async (route: string, parameters: Record<string, string>) => {
    const path = `/loki/api/v1/${route}?${new URLSearchParams(parameters)}`;
    const urlOf = async () => scene.random.pick(await scene.loggers()) + path;
    const headers = { 'x-scope-orgid': scene.linesTopic, authorization: `Bearer ${scene.userToken}` };
    return JSON.parse((await get(scene, urlOf, headers)).text).data.result;
  };
  const seconds = `${Math.ceil(scene.retentionMs / 1000)}s`;
  const query = `{pod="${pod}"} |= " line " | json | n >= ${from} and n < ${to}`;
  const streams = await ask('query_range', { query, since: seconds, limit: '5000' });
  const numbers = streams.flatMap(({ values }) => values.map(([, line]) => JSON.parse(line).n));
  assertFound(query, numbers, from, to);
  const [count] = await ask('query', { query: `sum(count_over_time({pod="${pod}"}[${seconds}]))` });
  assert.ok(Number(count?.value[1]) >= to - from, `LogQL counts ${count?.value[1]} lines of ${pod}`);
}
