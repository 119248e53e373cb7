// What the tasks of the steady soak share. Each task has a fixed amount of work, checks its own results as it goes, and resolves with a
// line for the report. Retention deletes records during the run, so a check at the end would come too late.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../support/random.ts';
import { fetchWithToken } from '../../support/redirects.ts';

const TICK_MS = 100;
const RANGE_MAX = 1000;
const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_MS = 250;
/** A group's read gets it, with 504, from a leader that could not confirm its leadership. */
const UNCONFIRMED = '"code":"outcome-unknown"';

export interface Scene {
  /** The URL of the leader Service. */
  readonly leader: string;
  /** host:port of the Service of all loggers. */
  readonly kafka: string;
  /** The token of producers and consumers, from a Secret. */
  readonly token: string;
  /** The token of searches, about which Kubernetes decides. */
  readonly userToken: string;
  /** The topic of the writers' namespace. */
  readonly linesTopic: string;
  /** The URLs of the loggers that are ready. */
  loggers(): Promise<string[]>;
  /** By `performance.now()`. */
  readonly startMs: number;
  readonly durationMs: number;
  /** How long records stay readable. */
  readonly retentionMs: number;
  readonly random: Random;
  /** Aborts when the run is over, or another task has failed. */
  readonly signal: AbortSignal;
}

export const leftMs = ({ startMs, durationMs }: Scene): number =>
  Math.max(0, startMs + durationMs - performance.now());

/** Sleeps, but not beyond the end of the load. */
export const pause = (scene: Scene, ms: number): Promise<void> =>
  sleep(Math.min(ms, leftMs(scene)), undefined, { signal: scene.signal });

export const totalOf = ({ durationMs }: Scene, perSecond: number): number =>
  Math.floor((durationMs * perSecond) / 1000);

export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

/** Yields the numbers from 0 as they become due. It catches up after a stall, because sizes level off only at a constant rate. */
export async function* paced(scene: Scene, perSecond: number): AsyncGenerator<number[]> {
  const total = totalOf(scene, perSecond);
  for (let next = 0; next < total;) {
    await sleep(TICK_MS, undefined, { signal: scene.signal });
    const due = Math.floor(((performance.now() - scene.startMs) * perSecond) / 1000);
    const to = Math.min(due, total, next + RANGE_MAX);
    if (to > next) yield range(next, to);
    next = to;
  }
}

/** A GET that the client library does not offer. Like that library, it repeats what a failover explains, and nothing else. */
export async function get(
  { signal, token }: Scene,
  urlOf: () => Promise<string> | string,
  headers: Record<string, string> = {},
): Promise<{ headers: Headers; text: string }> {
  for (; ; await sleep(RETRY_MS, undefined, { signal })) {
    const url = await urlOf();
    const answer = await fetchWithToken(url, {
      headers: { authorization: `Bearer ${token}`, ...headers },
      signal: AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]),
    })
      .then(async (response) => ({
        status: response.status,
        headers: response.headers,
        text: await response.text(),
      }))
      .catch(({ name }) => {
        if (name === 'TimeoutError') console.log(`GET ${url}: no answer in ${REQUEST_TIMEOUT_MS} ms`);
        return null;
      });
    if (answer?.status === 200) return answer;
    if (answer !== null && answer.status !== 503 && !answer.text.includes(UNCONFIRMED))
      throw new Error(`GET ${url}: ${answer.status}: ${answer.text}`);
  }
}
