// Lists and watches all objects of a kind, with one page in memory at a time. The package's informer would keep them all.
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubernetesObject, V1ListMeta, V1Status } from '@kubernetes/client-node';
import { backoffMs } from '../lib/backoff.ts';
import { type ApiClient, ApiServerError } from './client.ts';

const WATCH = 'watch=1&allowWatchBookmarks=1&timeoutSeconds=60';
export const WATCH_DEADLINE_MS = 90_000;
/** A watch that lasted this long was ended by its timeout, and not by a restart of the API server. */
const FULL_WATCH_MS = 55_000;
/** A shorter watch counts as a failure, however it ends. */
const SHORT_WATCH_MS = 2000;
const BACKOFF = { firstMs: 500, maxMs: 10_000 };
const RETRY_AFTER_MAX_MS = 5 * 60_000;
/** The API server no longer has that resourceVersion. */
const HTTP_GONE = 410;
const HTTP_TOO_MANY_REQUESTS = 429;
const HTTP_GATEWAY_TIMEOUT = 504;
/** After this many failures in a row to read the history at a position, it counts as gone. */
const HISTORY_ATTEMPTS = 3;
const CLOCK = { now: () => performance.now(), sleep: (ms: number): Promise<void> => sleep(ms) };
const { signal } = new AbortController();

/** `type` is that of a watch, or OLD for a listed object that has not changed since the position. */
export type Change<T> = { readonly type: string; readonly object: T };
/** Why a watch could not continue. After `restored`, the cluster uses earlier versions again, so no listed object is OLD. */
type Gap = 'expired' | 'restored';
/**
 * `position` is where to continue after these changes. It is empty in the middle of a list. The pages of one list have its number, and
 * the first page after a gap says so. Outside a list, no changes mean that nothing has happened until now.
 */
export type News<T> = [changes: Change<T>[], position: string, list?: number, gap?: Gap | undefined];
type Page<T> = { readonly metadata: V1ListMeta & { continue?: string }; readonly items: T[] };

class RestoredError extends Error {}
/** An error that the API server has sent as a line of a watch. */
class WatchError extends ApiServerError {}

/** Whether the cause may be the position, such as a version that is too large for the cache, or a change that cannot be decoded. */
const mayBeOfHistory = (error: unknown): boolean =>
  error instanceof ApiServerError &&
  (error.status === HTTP_GATEWAY_TIMEOUT ||
    (error instanceof WatchError && error.status !== HTTP_TOO_MANY_REQUESTS));

const versionOf = ({ metadata }: KubernetesObject): string => metadata?.resourceVersion ?? '';

/** `resource` is a core one such as `pods`, or has its group, as in `batch/v1/jobs`. */
const pathOf = (resource: string, scope = ''): string =>
  resource.replace(/^(?:(.+)\/)?/, (_, group) => `${group ? `/apis/${group}` : '/api/v1'}/${scope}`);

/** The pages of a list. `get` sends a request with further parameters. `first` has those that only the first request may have. */
export async function* paged<T>(get: (parameters: object) => Promise<Page<T>>, first = {}) {
  for (let more: object | null = first; more !== null;) {
    const page: Page<T> = await get(more);
    yield page;
    more = page.metadata?.continue ? { continue: page.metadata.continue } : null;
  }
}

export function pagesOf<T>(api: ApiClient, resource: string, labelSelector: string, first = {}, fields = {}) {
  return paged<T>((parameters) => {
    const query = new URLSearchParams({ ...parameters, ...fields, labelSelector, limit: '100' });
    const path = `${pathOf(resource)}?${query}`;
    return api.send('list', path, null, signal);
  }, first);
}

/**
 * Throws if the cluster has not reached this position, as after a restore of etcd. The API server accepts a watch from there, and sends
 * it nothing. Any list has the present version, and that of one namespace costs little.
 */
async function checkPosition(api: ApiClient, resource: string, position: string): Promise<void> {
  const path = `${pathOf(resource, 'namespaces/default/')}?limit=1`;
  const present = versionOf(await api.send('list', path, null, signal));
  if (present && BigInt(present) < BigInt(position))
    throw new RestoredError(
      `the resource version went back from ${position} to ${present}, as after a restore of etcd`,
    );
}

/** The changes in a watch's response, including bookmarks. No batch is empty. */
async function* batchesOf<T>(body: AsyncIterable<Buffer>): AsyncGenerator<Change<T>[]> {
  let [decoder, rest] = [new TextDecoder(), ''];
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    const changes = lines.map((line) => JSON.parse(line) as Change<T>);
    const failure = changes.at(-1)?.type === 'ERROR' ? changes.pop() : undefined;
    if (changes.length > 0) yield changes;
    if (failure === undefined) continue;
    const { code = HTTP_GONE, details } = failure.object as V1Status;
    throw new WatchError(`watch: ${lines.at(-1)}`, code, null, details?.retryAfterSeconds);
  }
}

function waitMsAfter(error: unknown, failures: number): number {
  const askedMs = error instanceof ApiServerError ? error.retryAfterMs : 0;
  // The sum keeps the nodes that got the same Retry-After from returning together.
  return Math.min(askedMs, RETRY_AFTER_MAX_MS) + backoffMs(failures, BACKOFF);
}

/**
 * Yields the objects as they were at the resourceVersion `saved`, and then each change. If Kubernetes lacks that history, it yields the
 * present objects. `fieldSelector` is for a few objects among many, such as the pods of one node. `onSteady` is called when a watch
 * has lasted for a moment, because a quiet one may yield nothing for a minute.
 */
export async function* changesOf<T extends KubernetesObject>(
  api: ApiClient,
  resource: string,
  saved: string | undefined,
  onError: (error: unknown) => void,
  fieldSelector = '',
  { clock = CLOCK, onSteady = (): void => {} } = {},
): AsyncGenerator<News<T>> {
  const fields = fieldSelector ? { fieldSelector } : {};
  // The API server's cache has an index by node, but it serves only version 0 before Kubernetes 1.31. etcd would read all pods.
  const present = fieldSelector ? { resourceVersion: '0' } : {};
  let position = saved ?? '';
  let lists = 0;
  let failures = 0;
  let historyFailures = 0;
  let gap: Gap | undefined;
  /** The parameters of the list that must precede the next watch. */
  let due: object | null = saved ? { resourceVersion: saved, resourceVersionMatch: 'Exact' } : present;
  const typeOf = (object: T): string => (BigInt(versionOf(object)) > BigInt(position) ? 'MODIFIED' : 'OLD');

  async function* list(parameters: object): AsyncGenerator<News<T>> {
    lists += 1;
    for await (const { items, metadata } of pagesOf<T>(api, resource, '', parameters, fields)) {
      const changes = items.map((object) => ({ type: typeOf(object), object }));
      if (!metadata.continue) position = metadata.resourceVersion ?? '';
      yield [changes, metadata.continue ? '' : position, lists, gap];
      gap = undefined;
    }
    historyFailures = 0;
  }

  async function* watch(): AsyncGenerator<News<T>> {
    const from = position;
    const path = `${pathOf(resource)}?${WATCH}&${new URLSearchParams({ resourceVersion: from, ...fields })}`;
    const body = await api.send<AsyncIterable<Buffer>>('list', path, null, signal, { isStream: true });
    const startMs = clock.now();
    const hasLasted = (ms: number): boolean => clock.now() - startMs >= ms;
    const steady = setTimeout(onSteady, SHORT_WATCH_MS);
    let isWhole = false;
    try {
      for await (const changes of batchesOf<T>(body)) {
        for (const { object } of changes) position = versionOf(object);
        historyFailures = 0;
        yield [changes.filter(({ type }) => type !== 'BOOKMARK'), position];
      }
      isWhole = hasLasted(FULL_WATCH_MS);
    } catch (error) {
      if (error instanceof ApiServerError || !hasLasted(SHORT_WATCH_MS)) throw error;
      // A load balancer may cut every idle watch, and such a watch still shows that the cluster is quiet.
      onError(error);
    } finally {
      clearTimeout(steady);
      if (hasLasted(SHORT_WATCH_MS)) failures = 0;
    }
    if (!hasLasted(SHORT_WATCH_MS)) throw new Error('the watch ended at once');
    historyFailures = 0;
    // Bookmarks move a healthy watch of pods, so the collectors need no further request.
    if (position === from || !isWhole) await checkPosition(api, resource, position);
    if (position === from) yield [[], position];
  }

  for (;;) {
    let isChecked = false;
    try {
      if (position) await checkPosition(api, resource, position);
      isChecked = true;
      if (due) yield* list(due);
      due = null;
      for (;;) yield* watch();
    } catch (error) {
      const isExpired = error instanceof ApiServerError && error.status === HTTP_GONE;
      // An API server that fails the check is down, which says nothing about its history.
      historyFailures = isChecked && mayBeOfHistory(error) ? historyFailures + 1 : 0;
      if ((isExpired || historyFailures === HISTORY_ATTEMPTS) && position)
        [due, gap, historyFailures] = [present, 'expired', 0];
      if (error instanceof RestoredError) [due, gap, position] = [present, 'restored', ''];
      failures += 1;
      // A watch of Events gets no bookmarks, so it expires whenever the cluster is quiet.
      if (!isExpired || failures > 1) onError(error);
      await clock.sleep(waitMsAfter(error, failures));
    }
  }
}
