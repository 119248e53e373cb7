// Sends the log to followers, over one stream per connection. The core opens, stops and restarts the streams. Both ends of a stream also
// compare the CRC of the last batch that they share: see `differenceFrom`.

import { baseOffsetOf, crcOf, endOffsetOf } from '../../common/batch/index.ts';
import type { Clock } from '../../common/lib/clock.ts';
import { CHUNK_BYTES, WINDOW_BYTES } from '../../common/limits.ts';
import type { Transport } from '../../consensus/peers/index.ts';
import type { Effect, Event, Position, SharedBatch, State } from '../../consensus/replica/index.ts';
import type { Log } from '../../storage/log/index.ts';

type StreamEffect = Extract<Effect, { type: 'stream' | 'stream-stop' | 'stream-restart' }>;

export interface StreamParts {
  readonly log: Log;
  readonly transport: Pick<Transport, 'send'>;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  event(event: Event): void;
  note(text: string): void;
  commit(): number;
}

export class Streams {
  readonly #parts: StreamParts;
  readonly #open = new Map<number, Stream>();
  #cancelCommit: (() => void) | null = null;

  constructor(parts: StreamParts) {
    this.#parts = parts;
  }

  /** True if `pump` has nothing to do: every batch is sent, and a timer will send the commit. */
  get canWait(): boolean {
    for (const stream of this.#open.values()) if (!stream.hasSentAll || !this.#cancelCommit) return false;
    return true;
  }

  /** True if the next record should be sent at once, without waiting for others. */
  get waitForNone(): boolean {
    for (const stream of this.#open.values()) if (!stream.isAlone) return false;
    return true;
  }

  carryOut(effect: StreamEffect): void {
    if (effect.type === 'stream-restart') {
      void this.#restart(effect);
      return;
    }
    const { link, stream } = effect;
    const present = this.#open.get(link);
    if (effect.type === 'stream-stop' && present?.id !== stream) return;
    present?.stop();
    this.#open.delete(link);
    if (effect.type === 'stream-stop') return;
    const opened = new Stream(this.#parts, effect);
    this.#open.set(link, opened);
    this.pump();
  }

  acked({ link, stream, end }: Extract<Effect, { type: 'stream-acked' }>): void {
    const present = this.#open.get(link);
    if (present?.id === stream) present.acked(end);
  }

  /** Sends everything that is available, and schedules the commit message. */
  pump(): void {
    for (const stream of [...this.#open.values()]) stream.pump();
    this.#sendCommits();
  }

  #sendCommits(): void {
    if (this.#cancelCommit) return;
    let soonestMs = Number.POSITIVE_INFINITY;
    for (const stream of this.#open.values()) {
      stream.sendCommit();
      soonestMs = Math.min(soonestMs, stream.commitDueMs ?? Number.POSITIVE_INFINITY);
    }
    if (soonestMs === Number.POSITIVE_INFINITY) return;
    this.#cancelCommit = this.#parts.clock.after(soonestMs, () => {
      this.#cancelCommit = null;
      this.#sendCommits();
    });
  }

  stop(): void {
    this.#cancelCommit?.();
    for (const stream of this.#open.values()) stream.stop();
    this.#open.clear();
  }

  async #restart({ link, epoch, stream }: Extract<Effect, { type: 'stream-restart' }>): Promise<void> {
    const { log, transport, note, event } = this.#parts;
    try {
      const { first } = log;
      const snapshot = await log.snapshotAt(first);
      const epochs = log.epochs.filter(({ start }) => start <= first);
      transport.send(link, { type: 'restart', epoch, stream, first, epochs, snapshot });
    } catch (error) {
      note(`cannot restart a follower: ${(error as Error).message}`);
      event({ type: 'stream-behind', link, stream });
    }
  }
}

interface StreamOptions {
  readonly link: number;
  readonly epoch: number;
  readonly stream: number;
  readonly position: Position;
  readonly until: Position | null;
}

/**
 * The commit waits this long for a batch to carry it. A separate message costs both sides almost as much as the batch.
 */
const COMMIT_WAIT_MS = 5;

/**
 * Sends the log to one receiver: batches unchanged, epoch entries between them, at most `WINDOW_BYTES` ahead of the acknowledgements.
 * Batches near the end of the log come from memory. For a receiver that is far behind they are read from disk, one chunk at a time,
 * which does not delay the other streams.
 */
export class Stream {
  readonly #options: StreamOptions;
  readonly #log: Log;
  readonly #parts: StreamParts;
  /** Position after the last entry sent. */
  #epoch: number;
  #next: number;
  /** Ends and sizes of what is in flight, oldest first. */
  readonly #flight: { end: number; bytes: number }[] = [];
  #flightBytes = 0;
  #reading = false;
  #stopped = false;
  #commitSent = -1;
  #firstSent = -1;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  /** Batches in the last message. */
  #sentTogether = 0;

  constructor(parts: StreamParts, options: StreamOptions) {
    const { log } = parts;
    this.#log = log;
    this.#parts = parts;
    this.#options = options;
    this.#epoch = options.position.epoch;
    this.#next = options.position.end;
    void sharedBatch(log, options.position.end).then((shared) => shared && this.#showShared(shared));
  }

  get id(): number {
    return this.#options.stream;
  }

  /**
   * True if the next record should be sent at once, not with the others of this turn of the event loop: nothing is in flight, and the last
   * record was alone too. Most of the time until the answer is spent on the way to the followers' disks.
   */
  get isAlone(): boolean {
    return this.#flight.length === 0 && this.#sentTogether <= 1;
  }

  get hasSentAll(): boolean {
    return this.#next === this.#log.end && this.#nextEpochEntry() === undefined;
  }

  stop(): void {
    this.#stopped = true;
  }

  acked(end: number): void {
    while (this.#flight.length > 0 && this.#flight[0]!.end <= end) {
      this.#flightBytes -= this.#flight[0]!.bytes;
      this.#flight.shift();
    }
  }

  /** Sends everything that the window allows. */
  pump(): void {
    while (!this.#stopped && !this.#reading && this.#flightBytes < WINDOW_BYTES) if (!this.#sendNext()) break;
  }

  /** Milliseconds until the follower must be sent the commit unless a batch carries it first; null if it has it. */
  get commitDueMs(): number | null {
    if (this.#stopped || this.#options.until || this.#flight.length > 0) return null;
    const commit = this.#parts.commit();
    if (commit <= this.#commitSent && firstToTell(this.#log) <= this.#firstSent) return null;
    return Math.max(0, this.#sentAtMs + COMMIT_WAIT_MS - this.#parts.clock.now());
  }

  /** Sends the commit, if it is due. */
  sendCommit(): void {
    if (this.commitDueMs !== 0) return;
    const { link, epoch, stream } = this.#options;
    const commit = this.#parts.commit();
    const first = firstToTell(this.#log);
    this.#noteSent(commit, first);
    this.#parts.transport.send(link, { type: 'commit', epoch, stream, commit, first });
  }

  #showShared(shared: SharedBatch): void {
    if (this.#stopped) return;
    const { link, epoch, stream } = this.#options;
    const commit = this.#parts.commit();
    const first = firstToTell(this.#log);
    this.#parts.transport.send(link, { type: 'commit', epoch, stream, commit, first, shared });
  }

  #noteSent(commit: number, first: number): void {
    this.#commitSent = commit;
    this.#firstSent = first;
    this.#sentAtMs = this.#parts.clock.now();
  }

  /** Sends one entry or chunk. Returns false if nothing can be sent now. */
  #sendNext(): boolean {
    const { until, link, epoch, stream } = this.#options;
    const epochEntry = this.#nextEpochEntry();
    if (epochEntry && epochEntry.start === this.#next) {
      this.#epoch = epochEntry.epoch;
      this.#parts.transport.send(link, { type: 'epoch-entry', epoch, stream, epochEntry });
      return true;
    }
    const below = Math.min(this.#log.end, epochEntry?.start ?? this.#log.end, until?.end ?? this.#log.end);
    if (this.#next < this.#log.first) {
      this.stop();
      this.#parts.event({ type: 'stream-behind', link, stream });
      return false;
    }
    if (this.#next >= below) return false;
    const limits = { maxBytes: CHUNK_BYTES, below };
    const recent = this.#log.readRecent(this.#next, limits);
    if (recent && recent.length > 0) this.#send(recent);
    else void this.#readFromDisk(limits);
    return recent !== null;
  }

  #nextEpochEntry(): { epoch: number; start: number } | undefined {
    const { epochs } = this.#log;
    if ((epochs.at(-1)?.epoch ?? 0) <= this.#epoch) return undefined;
    return epochs.find(({ epoch }) => epoch > this.#epoch);
  }

  async #readFromDisk(limits: { maxBytes: number; below: number }): Promise<void> {
    this.#reading = true;
    try {
      const batches = await this.#log.read(this.#next, limits);
      this.#reading = false;
      if (this.#stopped) return;
      if (batches.length === 0)
        throw new Error(`the log has nothing at ${this.#next}, below ${limits.below}`);
      this.#send(batches);
      this.pump();
    } catch (error) {
      this.#reading = false;
      if (this.#stopped) return;
      this.stop();
      // Retention may have deleted the segments meanwhile; any other error means that this part of the disk cannot be read. In both cases a
      // new stream tries again later, because other receivers may need readable parts of the log.
      if (this.#next >= this.#log.first)
        this.#parts.note(`the log cannot be read for a follower: ${(error as Error).message}`);
      const { link, stream } = this.#options;
      this.#parts.event({ type: 'stream-behind', link, stream });
    }
  }

  #send(batches: readonly Buffer[]): void {
    const { link, epoch, stream } = this.#options;
    const from = this.#next;
    if (baseOffsetOf(batches[0]!) !== from) throw new Error(`no batch begins at ${from}`);
    const end = endOffsetOf(batches.at(-1)!);
    let bytes = 0;
    for (const batch of batches) bytes += batch.length;
    this.#sentTogether = batches.length;
    this.#flight.push({ end, bytes });
    this.#flightBytes += bytes;
    this.#next = end;
    const commit = this.#parts.commit();
    const first = firstToTell(this.#log);
    this.#noteSent(commit, first);
    this.#parts.transport.send(link, { type: 'batches', epoch, stream, from, end, commit, first, batches });
  }
}

/**
 * A follower may delete its log below this offset. Once commands allow deletions, it is told none: one that is behind would delete
 * records before it has their packs, or even the setting that keeps them.
 */
export const firstToTell = (log: Log): number => (log.tables.guardsDeletion ? 0 : log.first);

/** The batch that ends at `end`; null if there is none, or if it is no longer kept or readable. */
export async function sharedBatch(log: Log, end: number): Promise<SharedBatch | null> {
  if (end <= log.first || end > log.end) return null;
  const { generation } = log;
  try {
    const [batch] = await log.read(end - 1, { maxBytes: 1, below: end });
    if (!batch || endOffsetOf(batch) !== end || log.generation !== generation) return null;
    return { end, crc: crcOf(batch) };
  } catch {
    // A batch that cannot be read is reported by the readers that need it.
    return null;
  }
}

/**
 * Describes the difference if the sender of the own stream has another batch at the same place; null if there is none. Matching compares
 * only epochs, so it would miss two leaders with one epoch, or a disk that returns wrong data. Nothing waits for this check. A
 * difference ends the receiver's process.
 */
export async function differenceFrom(
  log: Log,
  { receiver }: Pick<State, 'receiver'>,
  stream: number,
  theirs: SharedBatch,
): Promise<string | null> {
  if (receiver?.stream !== stream || receiver.phase !== 'ready') return null;
  const { end, crc } = theirs;
  const own = await sharedBatch(log, end);
  if (own === null || own.crc === crc) return null;
  return `the batch that ends at ${end} has CRC ${own.crc}, and ${crc} in the log of the leader, in the same epoch`;
}
