// Turns the changes of Events and pods into reports, and knows what the next watcher needs in order to neither repeat nor miss one.
import type { CoreV1Event, KubernetesObject, V1Pod } from '@kubernetes/client-node';
import type { Change } from '../kubernetes/index.ts';
import { pause } from '../lib/backoff.ts';
import { zstdCompressSync, zstdDecompressSync } from '../lib/zlib.ts';
import type { Mark, OnSettled, Outbox, Parcel } from './outbox.ts';
import { knownPods, notePod, reportOf } from './pods.ts';
import { Progress } from './progress.ts';
import type { Report } from './records.ts';
import { PodStates } from './states.ts';

/**
 * The data of the ConfigMap. It must hold no text of a record, because its readers may lack access to the logs, and an erasure does not
 * reach it.
 */
export type Saved = {
  /** The positions of the watches. */
  readonly events?: string;
  readonly pods?: string;
  readonly states?: string;
  /** An `Ahead`, compressed. */
  readonly ahead?: string;
};

/** The stored changes after the positions. They count only with these positions. */
interface Ahead {
  readonly positions: readonly [events: string, pods: string];
  readonly stored: { readonly events: number[]; readonly pods: number[] };
}

/** What `changesOf` yields. */
export type Watch<T> = AsyncIterable<[changes: Change<T>[], position: string, list?: number]>;

/** For the watch of pods to catch up with an Event about a new pod. */
const POD_WAIT_MS = 500;
/** This many reads of Events wait for their pods at the same time, so that the wait does not limit the rate in a storm. */
const WAITING_READS_MAX = 32;
/** A ConfigMap holds 1 MiB, of which the states take a quarter. */
const AHEAD_CHARS_MAX = 700 * 1024;
const { signal: NEVER } = new AbortController();

/** Empty if it does not fit. The next watcher then repeats those changes. */
function packed(ahead: Ahead): string {
  const text = zstdCompressSync(Buffer.from(JSON.stringify(ahead))).toString('base64');
  return text.length <= AHEAD_CHARS_MAX ? text : '';
}

function unpacked({ events = '', pods = '', ahead }: Saved): Ahead | null {
  if (!ahead) return null;
  const all: Ahead = JSON.parse(zstdDecompressSync(Buffer.from(ahead, 'base64')).toString());
  // Stored data: watchers up to 0.10.0 moved the positions, and left `ahead` unchanged.
  return all.positions[0] === events && all.positions[1] === pods ? all : null;
}

export class Watcher {
  /** True once the API has listed all pods. */
  isListed = false;
  /** False while the watch of pods lists them or waits for the outbox: what is known of them may be stale then. */
  isCurrent = false;
  readonly #outbox: Outbox;
  readonly #known = knownPods();
  readonly #states = new PodStates();
  readonly #progress: { readonly events: Progress; readonly pods: Progress };
  /** The states as they were when all their lines were last stored. */
  #savedStates: string;
  #unsentStates = 0;
  #isStopping = false;

  /** A damaged part of `saved` is reported and ignored. */
  constructor(saved: Saved, outboxFor: (onSettled: OnSettled) => Outbox, onDamage: (error: unknown) => void) {
    const attempt = <T>(read: () => T): T | null => {
      try {
        return read();
      } catch (error) {
        onDamage(error);
        return null;
      }
    };
    attempt(() => this.#states.restore(saved.states ?? '[]'));
    const ahead = attempt(() => unpacked(saved));
    this.#savedStates = this.#states.saved;
    this.#progress = {
      events: new Progress(saved.events, ahead?.stored.events),
      pods: new Progress(saved.pods, ahead?.stored.pods),
    };
    this.#outbox = outboxFor((mark) => this.#settle(mark));
  }

  saved(): Saved {
    const { events, pods } = this.#progress;
    if (this.#unsentStates === 0) this.#savedStates = this.#states.saved;
    const stored = { events: events.storedSteps(), pods: pods.storedSteps() };
    const isAhead = stored.events.length + stored.pods.length > 0;
    return {
      events: events.position,
      pods: pods.position,
      states: this.#savedStates,
      ...(isAhead && { ahead: packed({ positions: [events.position, pods.position], stored }) }),
    };
  }

  async follow(pods: Watch<V1Pod>, events: Watch<CoreV1Event>): Promise<void> {
    for await (const [changes, position, list] of pods) {
      if (this.#isStopping) return;
      this.isCurrent = false;
      const parcels = changes.flatMap((change) => {
        const failures = notePod(this.#known, change);
        this.#states.notePod(change, Date.now(), failures.length > 0, list);
        return this.#parcelOf('pods', change.object, failures);
      });
      this.#progress.pods.advance(position);
      if (position && list !== undefined) this.#states.endList(list, Date.now());
      await this.#outbox.add(parcels);
      if (!position) continue;
      this.isCurrent = true;
      // Events need their pods, so they wait for the end of the list.
      if (!this.isListed) void this.#followEvents(events);
      this.isListed = true;
    }
  }

  async sendStates(): Promise<void> {
    if (!this.isCurrent || this.#isStopping) return;
    const due = this.#states.takeDue(Date.now());
    this.#unsentStates += due.length;
    await this.#outbox.add(due.map((report) => ({ mark: ['states', 0], reports: [report] })));
  }

  /** Afterwards `saved` is final. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#outbox.stop();
  }

  async #followEvents(watch: Watch<CoreV1Event>): Promise<void> {
    const reads: Promise<void>[] = [];
    for await (const [changes, position] of watch) {
      const events = changes.flatMap(({ type, object }) =>
        type === 'OLD' || type === 'DELETED' ? [] : object,
      );
      const lacksPod = events.some((event) => reportOf(this.#known, event).pod === undefined);
      const turn = Promise.all([reads.at(-1), lacksPod && pause(POD_WAIT_MS, NEVER)]);
      reads.push(turn.then(() => this.#sendEvents(events, position)));
      if (reads.length >= WAITING_READS_MAX) await reads.shift();
      if (this.#isStopping) return;
    }
  }

  async #sendEvents(events: readonly CoreV1Event[], position: string): Promise<void> {
    if (this.#isStopping) return;
    for (const event of events) this.#states.noteEvent(event);
    const parcels = events.flatMap((event) =>
      this.#parcelOf('events', event, [reportOf(this.#known, event)]),
    );
    this.#progress.events.advance(position);
    await this.#outbox.add(parcels);
  }

  /** Empty if there is nothing to report, or if this change has been reported before. */
  #parcelOf(
    source: 'events' | 'pods',
    { metadata }: KubernetesObject,
    [first, ...more]: readonly Report[],
  ): Parcel[] {
    const version = Number(metadata?.resourceVersion);
    if (first === undefined || !this.#progress[source].take(version)) return [];
    return [{ mark: [source, version], reports: [first, ...more] }];
  }

  #settle([source, version]: Mark): void {
    if (source === 'states') this.#unsentStates -= 1;
    else this.#progress[source].settle(version);
  }
}
