// The collector's requests to the Kubernetes API: the watch of the node's pods, and the requests for single pods.
import { setTimeout as sleep } from 'node:timers/promises';
import type { V1Pod } from '@kubernetes/client-node';
import { ApiClient, ApiServerError, changesOf, WATCH_DEADLINE_MS } from '../../common/kubernetes/index.ts';
import { Pods } from './pods.ts';

/** The default suits a logger in a failover, and is too short for a distant API server. */
const CONNECT_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 20_000;
/** All nodes may be asking, so they send few requests to an API server that fails. */
const PAUSE = { idleMs: 1000, failedMs: 10_000, maxMs: 60_000 };
const DELETION_POLL_MS = 50;
const CANNOT_GET = 'cannot get a pod from the Kubernetes API';

export class PodWatch {
  readonly pods = new Pods();
  readonly #api = new ApiClient({
    namespace: null,
    callTimeoutMs: WATCH_DEADLINE_MS,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    load: (kubeConfig) => kubeConfig.loadFromDefault(),
  });
  readonly #warn: (text: string, cause: unknown) => void;

  constructor(nodeName: string, warn: (text: string, cause: unknown) => void) {
    this.#warn = warn;
    void this.#watch(nodeName);
    void this.#askForUnknown();
  }

  /** Resolves once the pod is being deleted or does not exist, and at the latest after `limitMs`. */
  async untilDeleted(namespace: string, name: string, limitMs: number): Promise<void> {
    const endMs = performance.now() + limitMs;
    let isDeleted = false;
    // The watch may be broken without an error.
    const onPods = (pods: V1Pod[]): void => {
      isDeleted = pods.every(({ metadata }) => metadata?.name !== name || metadata.deletionTimestamp);
    };
    this.#named(namespace, name).then(onPods, (error: unknown) => this.#warn(CANNOT_GET, error));
    while (!isDeleted && !this.pods.isDeleted(namespace, name) && performance.now() < endMs)
      await sleep(DELETION_POLL_MS);
  }

  async #watch(nodeName: string): Promise<void> {
    const onError = (error: unknown): void => {
      const lines = this.pods.isListed ? 'the lines of new pods' : 'all lines';
      const text = `cannot watch pods in the Kubernetes API, so ${lines} are held back, because a pod may have opted out of collection`;
      this.#warn(text, error);
    };
    const selector = `spec.nodeName=${nodeName}`;
    for await (const news of changesOf<V1Pod>(this.#api, 'pods', undefined, onError, selector))
      this.pods.note(news, performance.now());
  }

  async #askForUnknown(): Promise<never> {
    for (;;) {
      const directory = this.pods.nextQuestion(performance.now());
      if (directory === undefined || !this.pods.isListed) {
        await sleep(PAUSE.idleMs);
        continue;
      }
      const [namespace = '', name = ''] = directory.split('_');
      try {
        this.pods.answer(directory, await this.#named(namespace, name), performance.now());
      } catch (error) {
        this.#warn(CANNOT_GET, error);
        this.pods.answer(directory, null, performance.now());
        const askedMs = error instanceof ApiServerError ? error.retryAfterMs : 0;
        await sleep(Math.min(Math.max(askedMs, PAUSE.failedMs), PAUSE.maxMs));
      }
    }
  }

  /** A list without a version is up to date, and a proxy's 404 cannot pass for an empty one. */
  async #named(namespace: string, name: string): Promise<V1Pod[]> {
    const query = new URLSearchParams({ fieldSelector: `metadata.name=${name}` });
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods?${query}`;
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const { items } = await this.#api.send<{ items: unknown }>('list', path, null, signal);
    if (!Array.isArray(items)) throw new Error(`the response to ${path} is not a list`);
    return items;
  }
}
