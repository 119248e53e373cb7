// The API server in simulated time. It applies the product's own patches, which a webhook may delay, and the network may hold or leave
// unanswered. The leader Service follows the pods with a lag.
import {
  ApiServerError,
  type LeaderEndpoints,
  type Pod,
  type PodPatch,
} from '../../../src/common/kubernetes/index.ts';
import { patchRequest, podOf } from '../../../src/common/kubernetes/pods.ts';
import { PodStore } from '../../support/pod-store.ts';
import { Violation } from '../checker.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';

const CALL_TIMEOUT_MS = 2000;
const HELD_MAX_MS = 8000;
/** kube-proxy's minSyncPeriod. */
const PROXY_LAG_MS = 1000;

const never = (): Promise<never> => new Promise(() => {});

export class SimulatedApiServer {
  readonly pods = new PodStore();
  readonly #cluster: Cluster;
  #endpointsDueMs = 0;
  /** Where the Service will route once the EndpointSlices have caught up. */
  selected: readonly string[] = [];
  endpoints: LeaderEndpoints = { routed: [], dropped: [] };
  /** Where kube-proxy sends connections. */
  proxied: readonly string[] = [];
  endpointsLagMaxMs = 50;
  webhookMs = 0;
  /** The share of patches that arrive late, even if their client has left. Half as many lose their response. */
  heldShare = 0;

  /** The chart's Service has `publishNotReadyAddresses`. A user's may not. */
  constructor(cluster: Cluster, publishesNotReady: boolean) {
    this.#cluster = cluster;
    this.pods.onChange = () => this.#updateEndpoints(publishesNotReady);
  }

  /** False while a change of the pods is on its way to kube-proxy. */
  get isProxyCurrent(): boolean {
    return this.#cluster.world.now > this.#endpointsDueMs + PROXY_LAG_MS;
  }

  /** Stands in for the ApiClient of the machine's present process. */
  clientFor(machine: Machine, has: (fault: 'cut' | 'refused') => boolean) {
    const { world } = this.#cluster;
    const process = machine.process!;
    const call = async <T>(
      signal: AbortSignal,
      serve: (hasLeft: () => boolean) => Promise<T>,
      timeoutMs = CALL_TIMEOUT_MS,
    ): Promise<T> => {
      signal.throwIfAborted();
      const { promise, resolve, reject } = Promise.withResolvers<T>();
      let hasEnded = false;
      const abort = () => reject(signal.reason);
      signal.addEventListener('abort', abort);
      world.after(timeoutMs, process, () => {
        if (!hasEnded) reject(new ApiServerError('no answer', null, null));
      });
      const response = has('cut') ? never() : serve(() => hasEnded || !process.alive);
      response.finally(() => world.sleep(world.random.whole(1, 10), process)).then(resolve, reject);
      return promise.finally(() => {
        hasEnded = true;
        signal.removeEventListener('abort', abort);
      });
    };
    return {
      pods: (signal: AbortSignal) => call(signal, async () => this.pods.list()),
      leaderEndpoints: (signal: AbortSignal) => call(signal, async () => this.endpoints),
      async createEvent() {},
      patch: (patch: PodPatch, signal: AbortSignal, timeoutMs?: number) => {
        const serve = async (hasLeft: () => boolean) => {
          if (patch.role === 'leader' && has('refused')) throw new ApiServerError('denied', 403, null);
          return this.#deliver(machine, patch, hasLeft);
        };
        return call(signal, serve, timeoutMs);
      },
    };
  }

  async #deliver(sender: Machine, patch: PodPatch, hasLeft: () => boolean): Promise<Pod> {
    const { world } = this.#cluster;
    const isHeld = world.random.chance(this.heldShare);
    await world.sleep(world.random.whole(1, isHeld ? HELD_MAX_MS : 10), null);
    await this.#admit(patch);
    // Kubernetes drops a patch whose client leaves during a webhook's call.
    if (this.webhookMs > 0 && !isHeld && hasLeft()) return never();
    const pod = this.#apply(sender, patch);
    return world.random.chance(this.heldShare / 2) ? never() : pod;
  }

  /** The webhook is called again if the pod changes meanwhile. A wrong resourceVersion is noticed only after a call. */
  async #admit(patch: PodPatch): Promise<void> {
    const { name } = patch.pod;
    while (this.webhookMs > 0) {
      const prepared = this.pods.prepare(name, patchRequest(patch));
      if (!('pod' in prepared)) return;
      const { resourceVersion } = this.pods.get(name)!;
      await this.#cluster.world.sleep(this.webhookMs, null);
      if (this.pods.get(name)?.resourceVersion === resourceVersion) return;
    }
  }

  #apply(sender: Machine, patch: PodPatch): Pod {
    const { name } = patch.pod;
    const before = this.pods.get(name);
    const result = this.pods.patch(name, patchRequest(patch));
    const what = `${sender.id} patches ${name} to ${patch.role}@${patch.epoch}`;
    this.#cluster.trace(`${what}: ${result.status}`);
    if (!('pod' in result)) throw new ApiServerError(result.message, result.status, null);
    // A leader is protected from the moment that it has written its epoch.
    const role = this.#cluster.machines.find(({ id }) => id === name)?.driver?.role;
    const wasLabelledLeader =
      role?.kind === 'leader' && before?.role === 'leader' && before.epoch === role.epoch;
    if (wasLabelledLeader && patch.role === 'follower' && patch.epoch < role.epoch)
      this.#cluster.violated(
        new Violation(`${what}, and takes the label from the leader of epoch ${role.epoch}`),
      );
    return podOf(result.pod);
  }

  #updateEndpoints(publishesNotReady: boolean): void {
    const { world } = this.#cluster;
    const routed: string[] = [];
    const dropped: string[] = [];
    for (const { name, role, isReady, isTerminating } of this.pods.list()) {
      if (role !== 'leader') continue;
      if (publishesNotReady || (isReady && !isTerminating)) routed.push(name);
      else dropped.push(name);
    }
    this.selected = routed;
    // Changes are late, but in order.
    this.#endpointsDueMs = Math.max(
      this.#endpointsDueMs + 1,
      world.now + world.random.whole(0, this.endpointsLagMaxMs),
    );
    world.after(this.#endpointsDueMs - world.now, null, async () => {
      this.endpoints = { routed, dropped };
      await world.sleep(PROXY_LAG_MS, null);
      this.proxied = routed;
    });
  }
}
