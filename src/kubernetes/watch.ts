// Lists and watches all objects of a kind, with one page in memory at a time. The package's informer would keep them all.
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubernetesObject, V1ListMeta } from '@kubernetes/client-node';
import { type ApiClient, ApiServerError } from './client.ts';

const WATCH = 'watch=1&allowWatchBookmarks=1&timeoutSeconds=60';
export const WATCH_DEADLINE_MS = 90_000;
const RETRY_MS = 2000;
/** The API server no longer has that resourceVersion, or not yet, as after a restore. */
const UNKNOWN_VERSION: readonly unknown[] = [410, 504];
const { signal } = new AbortController();

/** `type` is that of a watch, or OLD for a listed object that has not changed since the position. */
export type Change<T> = { readonly type: string; readonly object: T };
type Page<T> = { readonly metadata: V1ListMeta & { continue?: string }; readonly items: T[] };

/** The pages of a list. `get` sends a request with further parameters. `first` has those that only the first request may have. */
export async function* paged<T>(get: (parameters: object) => Promise<Page<T>>, first = {}) {
  for (let more: object | null = first; more !== null; ) {
    const page: Page<T> = await get(more);
    yield page;
    more = page.metadata?.continue ? { continue: page.metadata.continue } : null;
  }
}

export function pagesOf<T>(api: ApiClient, resource: string, labelSelector: string, first = {}, fields = {}) {
  return paged<T>((parameters) => {
    const query = new URLSearchParams({ ...parameters, ...fields, labelSelector, limit: '100' });
    const path = `/api/v1/${resource}?${query}`;
    return api.send('list', path, null, signal);
  }, first);
}

/**
 * Yields the objects as they were at the resourceVersion `saved`, and then each change. If Kubernetes has forgotten that history, it
 * yields the present objects. Each batch has the position from which to continue after it, which is empty in the middle of a list.
 * The pages of one list have its number. `fieldSelector` is for a few objects among many, such as the pods of one node.
 */
export async function* changesOf<T extends KubernetesObject>(
  api: ApiClient,
  resource: string,
  saved: string | undefined,
  onError: (error: unknown) => void,
  fieldSelector = '',
): AsyncGenerator<[changes: Change<T>[], position: string, list?: number]> {
  let lists = 0;
  let position = saved ?? '';
  const fields = fieldSelector ? { fieldSelector } : {};
  // The API server's cache has an index by node, but it serves only version 0 before Kubernetes 1.31. etcd would read all pods.
  const present = fieldSelector ? { resourceVersion: '0' } : {};
  let list: object | null = saved ? { resourceVersion: saved, resourceVersionMatch: 'Exact' } : present;
  const versionOf = (object: T): string => object.metadata?.resourceVersion ?? '';
  const typeOf = (object: T): string => (BigInt(versionOf(object)) > BigInt(position) ? 'MODIFIED' : 'OLD');
  for (;;)
    try {
      if (list) lists += 1;
      for await (const { items, metadata } of list ? pagesOf<T>(api, resource, '', list, fields) : []) {
        const changes = items.map((object) => ({ type: typeOf(object), object }));
        if (!metadata.continue) position = metadata.resourceVersion ?? '';
        yield [changes, metadata.continue ? '' : position, lists];
      }
      list = null;
      const path = `/api/v1/${resource}?${WATCH}&${new URLSearchParams({ resourceVersion: position, ...fields })}`;
      let [decoder, rest] = [new TextDecoder(), ''];
      for await (const chunk of await api.send<AsyncIterable<Buffer>>('list', path, null, signal, {
        isStream: true,
      })) {
        const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
        rest = lines.pop() ?? '';
        const changes = lines.map((line) => JSON.parse(line) as Change<T>);
        if (changes.at(-1)?.type === 'ERROR') throw new ApiServerError(`watch: ${lines.at(-1)}`, 410, null);
        for (const { object } of changes) position = versionOf(object);
        yield [changes.filter(({ type }) => type !== 'BOOKMARK'), position];
      }
    } catch (error) {
      if (error instanceof ApiServerError && UNKNOWN_VERSION.includes(error.status)) list = present;
      onError(error);
      await sleep(RETRY_MS);
    }
}
