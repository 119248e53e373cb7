// Turns the changes of Events and pods into reports, and knows what the next watcher needs in order to neither repeat nor miss one.
import type { CoreV1Event, KubernetesObject, V1Pod } from '@kubernetes/client-node';
import type { News } from '../../common/kubernetes/index.ts';
import { pause } from '../../common/lib/backoff.ts';
import { type Gap, isLoss } from './gap.ts';
import type { Outbox, Parcel } from './outbox.ts';
import { knownPods, notePod, reportOf } from './pods.ts';
import { Progress } from './progress.ts';
import { lastMsOf, type Report } from './records.ts';
import { packed, type Saved, unpacked } from './saved.ts';
import type { Owner } from './workloads/facts.ts';
import { OWNER_RESOURCES, Problems } from './workloads/problems.ts';

/** What `changesOf` yields. */
export type Watch<T> = AsyncIterable<News<T>>;

export interface WatcherHooks {
  /** For a damaged part of the saved data, which is then ignored. */
  readonly onDamage: (error: unknown) => void;
  /** For a gap in the Events, which also gets a notice in the log. */
  readonly onLoss: (message: string) => void;
}

/** For the watch of pods to catch up with an Event about a new pod. */
const POD_WAIT_MS = 500;
/** This many reads of Events wait for their pods at the same time, so that the wait does not limit the rate in a storm. */
const WAITING_READS_MAX = 32;
/** The time of an Event comes from the clock of its sender. */
const CLOCK_ERROR_MS = 60_000;
const { signal: NEVER } = new AbortController();

/** Empty if there is nothing to report, or if this change has been reported before. */
function parcelOf(
  progress: Progress,
  { metadata }: KubernetesObject,
  [first, ...more]: readonly Report[],
): Parcel[] {
  if (first === undefined) return [];
  const onSettled = progress.take(BigInt(metadata?.resourceVersion ?? ''));
  return onSettled ? [{ reports: [first, ...more], onSettled }] : [];
}

export class Watcher {
  /** True once the API has listed all pods. */
  isListed = false;
  /** False while the watch of pods lists them or waits for the outbox: what is known of them may be stale then. */
  isCurrent = false;
  /** The kinds of owners whose watch does not work. */
  readonly unwatched = new Set(Object.keys(OWNER_RESOURCES));
  readonly #outbox: Outbox;
  readonly #hooks: WatcherHooks;
  readonly #known = knownPods();
  readonly #problems = new Problems();
  /** A restore of etcd replaces these, because the cluster then uses its versions again. */
  #events: Progress;
  #pods: Progress;
  /** In the list after a restore, earlier Events are from the backup, and were reported before. */
  #newSinceMs = 0;
  /** The first failure of the watch of Events since its latest position. */
  #failedMs: number | null = null;
  /** Set from a gap in the Events until its notice, or the end of its list. */
  #gap: Gap | null = null;
  /** Set while the watch of pods is interrupted. */
  #podsResumed: PromiseWithResolvers<void> | null = null;
  /** The positions of the watch of Jobs: the present one, and those before the last three rounds. A verdict takes two rounds. */
  readonly #jobs: string[];
  #unsentRecords = 0;
  #isStopping = false;

  constructor(saved: Saved, outbox: Outbox, hooks: WatcherHooks) {
    let ahead: ReturnType<typeof unpacked> = null;
    try {
      ahead = unpacked(saved);
    } catch (error) {
      hooks.onDamage(error);
    }
    const timeMs = Date.parse(saved.eventsTime ?? '') || undefined;
    this.#events = new Progress({ position: saved.events ?? '', timeMs }, ahead?.stored.events);
    this.#pods = new Progress({ position: saved.pods ?? '' }, ahead?.stored.pods);
    this.#jobs = Array(4).fill(saved.jobs ?? '');
    this.#outbox = outbox;
    this.#hooks = hooks;
  }

  /** False while a watch is refused or broken, so that some problems may go unseen. */
  get isWatching(): boolean {
    return this.unwatched.size === 0 && this.#podsResumed === null && this.#failedMs === null;
  }

  saved(): Saved {
    const [{ position: events, timeMs }, { position: pods }] = [this.#events.place, this.#pods.place];
    const stored = { events: this.#events.storedSteps(), pods: this.#pods.storedSteps() };
    const jobs = this.#jobs.at(-1);
    const isAhead = stored.events.length + stored.pods.length > 0;
    return {
      events,
      pods,
      ...(jobs && { jobs }),
      ...(timeMs !== undefined && { eventsTime: new Date(timeMs).toISOString() }),
      ...(isAhead && { ahead: packed({ positions: [events, pods], stored }) }),
    };
  }

  async follow(pods: Watch<V1Pod>, events: Watch<CoreV1Event>): Promise<void> {
    for await (const [changes, position, list, gap] of pods) {
      if (this.#isStopping) return;
      this.isCurrent = false;
      if (gap) this.interruptPods();
      if (gap === 'restored') this.#pods = new Progress();
      const parcels = changes.flatMap((change) => {
        const failures = notePod(this.#known, change);
        this.#problems.notePod(change, list);
        return parcelOf(this.#pods, change.object, failures);
      });
      this.#pods.advance(position);
      if (position && list !== undefined) this.#problems.endList('Pod', list);
      await this.#outbox.add(parcels);
      if (!position) continue;
      this.isCurrent = true;
      this.resumePods();
      // Events need their pods, so they wait for the end of the list.
      if (!this.isListed) void this.#followEvents(events);
      this.isListed = true;
    }
  }

  /** If a kind cannot be watched, the pods alone say what is wanted. */
  async followOwners(kind: string, owners: Watch<Owner>): Promise<void> {
    for await (const [changes, position, list] of owners) {
      for (const change of changes) this.#problems.noteOwner(kind, change, list);
      if (!position) continue;
      if (list !== undefined) this.#problems.endList(kind, list);
      if (kind === 'Job') this.#jobs[0] = position;
      this.unwatched.delete(kind);
    }
  }

  /** Until the watch of pods goes on, Events about unknown pods wait, because such a pod may have opted out. */
  interruptPods(): void {
    this.#podsResumed ??= Promise.withResolvers();
  }

  resumePods(): void {
    this.#podsResumed?.resolve();
    this.#podsResumed = null;
  }

  /** For each failure of the watch of Events. */
  interruptEvents(): void {
    this.#failedMs ??= Date.now();
  }

  async sendStates(): Promise<void> {
    if (!this.isCurrent || this.#isStopping) return;
    const isCurrent = this.#podsResumed === null;
    // A Job may be deleted as soon as it fails, so the saved position must not pass a failure that has no stored record.
    if (isCurrent && this.#unsentRecords === 0) this.#jobs.copyWithin(1, 0);
    const due = this.#problems.takeDue(Date.now(), isCurrent, this.unwatched);
    this.#unsentRecords += due.length;
    const onSettled = (): void => {
      this.#unsentRecords -= 1;
    };
    await this.#outbox.add(due.map((report) => ({ reports: [report], onSettled })));
  }

  /** Afterwards `saved` is final. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#outbox.stop();
  }

  async #followEvents(watch: Watch<CoreV1Event>): Promise<void> {
    const reads: Promise<void>[] = [];
    for await (const news of watch) {
      const readMs = Date.now();
      const failedMs = this.#failedMs ?? readMs;
      if (news[1]) this.#failedMs = null;
      const events = news[0].flatMap(({ type, object }) =>
        type === 'OLD' || type === 'DELETED' ? [] : object,
      );
      const lacksPod = events.some((event) => reportOf(this.#known, event).pod === undefined);
      const turn = Promise.all([reads.at(-1), lacksPod && this.#waitForPods()]);
      reads.push(turn.then(() => this.#sendEvents(events, news, readMs, failedMs)));
      if (reads.length >= WAITING_READS_MAX) await reads.shift();
      if (this.#isStopping) return;
    }
  }

  async #waitForPods(): Promise<void> {
    await pause(POD_WAIT_MS, NEVER);
    if (this.#podsResumed === null) return;
    await this.#podsResumed.promise;
    await this.#waitForPods();
  }

  async #sendEvents(
    read: readonly CoreV1Event[],
    news: News<CoreV1Event>,
    readMs: number,
    failedMs: number,
  ): Promise<void> {
    if (this.#isStopping) return;
    const [changes, position, list, gap] = news;
    const { taken } = this.#events;
    if (gap === 'restored') {
      this.#events = new Progress({ ...taken, position: '' });
      this.#newSinceMs = (taken.timeMs ?? 0) - CLOCK_ERROR_MS;
    }
    // A restore removes the Events that would show whether the API server was up.
    if (gap)
      this.#gap = {
        sinceMs: taken.timeMs ?? readMs,
        failedMs: gap === 'restored' ? readMs : failedMs,
        endMs: readMs,
      };
    const parcels = this.#gap && isLoss(this.#gap, read) ? [this.#noticeOf(this.#gap)] : [];
    if (position || parcels.length > 0) this.#gap = null;
    const events = read.filter(
      (event) => this.#newSinceMs <= 0 || (lastMsOf(event) ?? readMs) >= this.#newSinceMs,
    );
    if (position) this.#newSinceMs = 0;
    for (const event of events) {
      this.#problems.noteEvent(event, readMs);
      parcels.push(...parcelOf(this.#events, event, [reportOf(this.#known, event)]));
    }
    // A watch can be far behind, so its changes show only that it has come as far as their own times.
    const isPresent = list === undefined ? changes.length === 0 : position !== taken.position;
    const newestMs = events.reduce((newest, event) => Math.max(newest, lastMsOf(event) ?? 0), 0);
    this.#events.advance(position, isPresent ? readMs : Math.min(newestMs, readMs));
    await this.#outbox.add(parcels);
  }

  #noticeOf({ sinceMs }: Gap): Parcel {
    const since = new Date(sinceMs).toISOString();
    const loss = `Kubernetes no longer has the changes since ${since}, so Events and container failures may be missing`;
    this.#hooks.onLoss(loss);
    return { reports: [{ loss }], onSettled: this.#events.hold() };
  }
}
