// Keeps the pod labels in line with the logger's role. One loop compares the observed labels with the wanted ones, patches the difference,
// and looks again after `resyncMs`, or soon after a failure. So it does not matter which change was missed or which call was lost. A change
// of role interrupts the loop, which then acts on the pods as last read: at worst one patch is rejected, while reading first always costs a
// round trip.
import { messageOf } from '../common/errors.ts';
import {
  type ApiClient,
  EventRecorder,
  isRefusal,
  isStale,
  isUnanswered,
  type LoggerChange,
  type Pod,
  type PodPatch,
  type PodRole,
} from '../common/kubernetes/index.ts';
import { backoffMs, jitteredMs } from '../common/lib/backoff.ts';
import { type Clock, realClock, sleepOn } from '../common/lib/clock.ts';
import { type Comparison, compare, keepsLabel, NEVER_LED, type WantedRole } from './labels.ts';
import type { PodsRead } from './route-report.ts';

/** How long `start` waits for the label. */
const START_MAX_MS = 3000;
/** How long a former leader keeps its label if it knows no successor. Longer than any wait between the attempts of a new leader. */
const SUCCESSOR_MS = 2000;
/** Admission webhooks can hold a patch for up to 30 s, and the API server gives up after 34 s. */
const SLOW_PATCH_TIMEOUT_MS = 35_000;
const QUICK_PATCH_MS = 1000;
const LAST_EVENTS_MAX_MS = 1000;
/** Short, because a new leader needs its label soon after the API server is back. */
const RETRY = { firstMs: 100, maxMs: 1000 };

export interface LabelState {
  /** False outside a cluster, where there is no pod to label. */
  readonly enabled: boolean;
  readonly wanted: PodRole;
  /** The label of the own pod when last read; null if it was never read or has none. */
  readonly observed: string | null;
  /** True if the last comparison found nothing to patch, and the wanted role has not changed since. */
  readonly inSync: boolean;
  readonly error: string | null;
}

/** No call waits for the API server, except `start` and `stop`, which are bounded: leadership never depends on it. */
export interface LabelKeeper {
  /** Labels the own pod `follower`. Resolves when that is done, or after 3 s. */
  start(): Promise<void>;
  /** Labels the own pod `leader`, and removes that label from pods of lower epochs. */
  lead(epoch: number): void;
  /**
   * Labels the own pod `follower`. A former leader keeps its label until a successor has one, so that the leader Service always has an
   * endpoint. Unless it knows a leader to redirect to, it waits for only 2 s.
   */
  follow(knowsLeader?: boolean): void;
  /** Creates a Kubernetes event as soon as the API server answers. */
  record(change: LoggerChange): void;
  state(): LabelState;
  /** Null until the pods have been read. */
  readonly lastRead: PodsRead | null;
  /** True while this logger leads without its label, and only a change of permissions, selector or pod would help. */
  readonly isRefused: boolean;
  /** Sends the last events, for at most a second. A leader label stays until a successor, or the next `start`, removes it. */
  stop(): Promise<void>;
}

/** For metrics and log lines. These must not throw. */
export interface LabelHooks {
  onPatch(patch: { readonly result: 'ok' | 'conflict' | 'error'; readonly seconds: number }): void;
  /** Called when `inSync` changes. */
  onSync(inSync: boolean): void;
  /** Called when `error` changes, with null when the problem is over. */
  onError(error: string | null): void;
}

export interface LabelKeeperOptions {
  readonly api: Pick<ApiClient, 'pods' | 'patch' | 'createEvent'>;
  readonly podName: string;
  readonly resyncMs: number;
  readonly hooks: LabelHooks;
  /** Resolves if a majority confirms that this logger still leads. Without it, a higher epoch on a pod always counts as a successor's. */
  readonly confirmLeadership?: () => Promise<void>;
  readonly clock?: Clock;
  readonly random?: () => number;
}

/** `api` is null outside a cluster. Makes no call yet. */
export const createLabelKeeper = (
  api: ApiClient | null,
  options: Omit<LabelKeeperOptions, 'api'>,
): LabelKeeper => (api === null ? noLabels() : new PodLabelKeeper({ ...options, api }));

/** The result of a comparison: all labels are right, read the pods again at once, wait for a successor, or a call failed. */
type Pass = 'settled' | 'again' | 'waiting' | 'failed';

export class PodLabelKeeper implements LabelKeeper {
  readonly #options: LabelKeeperOptions;
  readonly #clock: Clock;
  readonly #events: EventRecorder;
  readonly #ended = new AbortController();
  #interrupt = new AbortController();
  #running: Promise<void> | null = null;
  #wanted: WantedRole = { role: 'follower' };
  /** Set when the role changes: patch the pods as last read, then read them. */
  #actFirst = false;
  #succession = NEVER_LED;
  #isRefused = false;
  /**
   * True from a patch without an answer until a quick one. The usual deadline is short, to leave a dead connection soon. But a slow webhook
   * looks the same, and the API server drops a patch whose client has left. So the next attempts, on new connections, wait long.
   */
  #arePatchesSlow = false;
  #lastRead: PodsRead | null = null;
  /** As last read or patched. */
  #pods: readonly Pod[] = [];
  #failures = 0;
  #inSync = false;
  #error: string | null = null;
  /** Aborted when the labels are first in sync. */
  readonly #starting = new AbortController();

  constructor(options: LabelKeeperOptions) {
    this.#options = options;
    this.#clock = options.clock ?? realClock;
    this.#events = new EventRecorder((pod, event, signal) => options.api.createEvent(pod, event, signal));
  }

  async start(): Promise<void> {
    this.#running ??= this.#run();
    await sleepOn(this.#clock, START_MAX_MS, this.#starting.signal);
  }

  lead(epoch: number): void {
    if (this.#wanted.role === 'leader' && this.#wanted.epoch === epoch) return;
    this.#events.record({ reason: 'LeaderElected', epoch });
    this.#change({ role: 'leader', epoch });
  }

  follow(knowsLeader = false): void {
    if (knowsLeader !== this.#succession.knowsLeader)
      this.#succession = { ...this.#succession, knowsLeader, hasWaited: false };
    if (this.#wanted.role === 'follower') return;
    this.#succession = { ledUntilMs: this.#clock.now(), knowsLeader, hasWaited: false };
    this.#events.record({ reason: 'LeaderLost', epoch: this.#wanted.epoch });
    this.#change({ role: 'follower' });
  }

  get lastRead(): PodsRead | null {
    return this.#lastRead;
  }

  get isRefused(): boolean {
    return this.#isRefused;
  }

  record(change: LoggerChange): void {
    this.#events.record(change);
    // Otherwise the event would wait for the next comparison, seconds away.
    if (this.#own !== undefined) void this.#events.flush(this.#own, this.#ended.signal);
  }

  state(): LabelState {
    return {
      enabled: true,
      wanted: this.#wanted.role,
      observed: this.#own?.role ?? null,
      inSync: this.#inSync,
      error: this.#error,
    };
  }

  async stop(): Promise<void> {
    this.follow();
    // If the API server does not answer, events would only delay the stop.
    if (this.#own !== undefined && this.#error === null)
      await this.#events.flush(this.#own, AbortSignal.timeout(LAST_EVENTS_MAX_MS));
    this.#ended.abort();
    this.#interrupt.abort();
    await this.#running;
  }

  get #own(): Pod | undefined {
    return this.#pods.find((pod) => pod.name === this.#options.podName);
  }

  #change(wanted: WantedRole): void {
    this.#wanted = wanted;
    this.#actFirst = true;
    this.#failures = 0;
    this.#isRefused = false;
    this.#setInSync(false);
    this.#interrupt.abort();
  }

  async #run(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      this.#interrupt = new AbortController();
      const { signal } = this.#interrupt;
      try {
        const pass = await this.#pass(this.#wanted, signal);
        this.#failures = pass === 'settled' || pass === 'waiting' ? 0 : this.#failures + 1;
        // Only once without a wait: a pod may change before every patch.
        if (pass === 'again' && this.#failures === 1) continue;
        await sleepOn(this.#clock, this.#untilNextMs(pass), signal);
      } catch (error) {
        // `#pass` handles all other errors itself.
        if (!signal.aborted) throw error;
      }
    }
  }

  #untilNextMs(pass: Pass): number {
    const { resyncMs, random } = this.#options;
    if (pass === 'waiting') return SUCCESSOR_MS;
    if (pass === 'settled') return jitteredMs(resyncMs, random);
    return backoffMs(this.#failures, { ...RETRY, maxMs: Math.min(resyncMs, RETRY.maxMs) }, random);
  }

  async #pass(wanted: WantedRole, signal: AbortSignal): Promise<Pass> {
    const actsFirst = this.#actFirst && this.#own !== undefined;
    this.#actFirst = false;
    try {
      if (!actsFirst) this.#pods = await this.#read(signal);
      const { patches, supersededBy } = await this.#compare(wanted, signal);
      if (patches.length > 0) this.#setInSync(false);
      if (
        wanted.role === 'follower' &&
        keepsLabel(this.#succession, this.#options.podName, this.#pods, this.#clock.now())
      ) {
        this.#succession = { ...this.#succession, hasWaited: true };
        return 'waiting';
      }
      const stale = await this.#patchAll(patches, signal);
      this.#isRefused = false;
      if (actsFirst || stale) return 'again';
      this.#setError(
        supersededBy === null ? null : `another logger leads in the higher epoch ${supersededBy}`,
      );
      this.#setInSync(supersededBy === null);
    } catch (error) {
      signal.throwIfAborted();
      this.#failed(wanted, error);
      return 'failed';
    }
    if (this.#own !== undefined) void this.#events.flush(this.#own, this.#ended.signal);
    return 'settled';
  }

  async #compare(wanted: WantedRole, signal: AbortSignal): Promise<Comparison> {
    const { podName, confirmLeadership } = this.#options;
    const comparison = compare(wanted, podName, this.#pods);
    if (comparison.supersededBy === null || confirmLeadership === undefined) return comparison;
    const isConfirmed = await confirmLeadership().then(
      () => true,
      () => false,
    );
    signal.throwIfAborted();
    return compare(wanted, podName, this.#pods, isConfirmed);
  }

  #failed(wanted: WantedRole, error: unknown): void {
    // A successor may not have reached the API server either.
    this.#succession = { ...this.#succession, hasWaited: false };
    const own = this.#lastRead?.pods.find(({ name }) => name === this.#options.podName);
    const isLabelled = own !== undefined && this.#own?.role === 'leader';
    this.#isRefused = wanted.role === 'leader' && !isLabelled && isRefusal(error);
    this.#setError(messageOf(error));
    this.#setInSync(false);
  }

  async #read(signal: AbortSignal): Promise<readonly Pod[]> {
    const { api, podName } = this.#options;
    const atMs = this.#clock.now();
    const pods = await api.pods(signal);
    this.#lastRead = { pods, atMs };
    if (!pods.some((pod) => pod.name === podName))
      throw new Error(`the selector does not match this logger's pod ${podName}`);
    return pods;
  }

  /** True if the pods must be read again. The own pod comes first, so that the leader Service always has an endpoint. */
  async #patchAll(patches: readonly PodPatch[], signal: AbortSignal): Promise<boolean> {
    const isOwn = ({ pod }: PodPatch): boolean => pod.name === this.#options.podName;
    const own = patches.filter(isOwn);
    const others = patches.filter((patch) => !isOwn(patch));
    if (await this.#patchTogether(own, signal)) return true;
    // The other pods may have changed during a slow patch, and their conflicts would be just as slow.
    if (own.length > 0 && this.#arePatchesSlow) return true;
    return this.#patchTogether(others, signal);
  }

  /** Waits for all patches, so that a pod never has two in progress. */
  async #patchTogether(patches: readonly PodPatch[], signal: AbortSignal): Promise<boolean> {
    const results = await Promise.allSettled(patches.map((patch) => this.#patch(patch, signal)));
    signal.throwIfAborted();
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    return results.some((result) => result.status === 'fulfilled' && result.value);
  }

  /** True if the pod has changed since it was read. */
  async #patch(patch: PodPatch, signal: AbortSignal): Promise<boolean> {
    const { api, hooks } = this.#options;
    const startedMs = this.#clock.now();
    const ended = (result: 'ok' | 'conflict' | 'error') =>
      hooks.onPatch({ result, seconds: (this.#clock.now() - startedMs) / 1000 });
    try {
      const patched = await api.patch(
        patch,
        signal,
        this.#arePatchesSlow ? SLOW_PATCH_TIMEOUT_MS : undefined,
      );
      if (this.#clock.now() - startedMs < QUICK_PATCH_MS) this.#arePatchesSlow = false;
      this.#pods = this.#pods.map((pod) => (pod.name === patched.name ? patched : pod));
      ended('ok');
      return false;
    } catch (error) {
      // Interrupted by a change of role, so it counts as neither success nor failure.
      if (signal.aborted) return false;
      if (isUnanswered(error)) this.#arePatchesSlow = true;
      const stale = isStale(error);
      ended(stale ? 'conflict' : 'error');
      if (stale) return true;
      throw error;
    }
  }

  #setInSync(inSync: boolean): void {
    if (inSync === this.#inSync) return;
    this.#inSync = inSync;
    if (inSync) this.#starting.abort();
    this.#options.hooks.onSync(inSync);
  }

  #setError(error: string | null): void {
    if (error === this.#error) return;
    this.#error = error;
    this.#options.hooks.onError(error);
  }
}

/** Outside a cluster: keeps the wanted role for the status page and does nothing else. */
function noLabels(): LabelKeeper {
  let wanted: PodRole = 'follower';
  return {
    async start() {},
    lead() {
      wanted = 'leader';
    },
    follow() {
      wanted = 'follower';
    },
    record() {},
    state: () => ({ enabled: false, wanted, observed: null, inSync: false, error: null }),
    lastRead: null,
    isRefused: false,
    async stop() {},
  };
}
