// Finds the containers of a node, and reads them in turns into the queue. It has no timers and does no I/O of its own.
//
// A container whose files are deleted cannot wait in them, so it is read at once, into deferred batches.
import { messageOf } from '../../common/errors.ts';
import { encodeRequests } from '../shipping/otlp.ts';
import { matchesAny, topicOf } from '../shipping/settings.ts';
import { Consent, NO_ATTRIBUTES, OPTED_OUT } from './consent.ts';
import { Container } from './container.ts';
import type { Files } from './files.ts';
import { secondsOfHead } from './format.ts';
import { Handover } from './handover.ts';
import { Lane, type Tracked } from './lane.ts';
import { listLogs, mayExist } from './listing.ts';
import { Pace, POLL_MS } from './pace.ts';
import type { Pods } from './pods.ts';
import { deferred, type Positions, type Queue, type SavedPosition } from './queue.ts';
import type { Reserve, Unsaved } from './reserve.ts';
import { addressOf, isOwn, namesOf, type Policy, Source } from './source.ts';

/** Only `cause` differs between repeats of a problem. */
type Warn = (text: string, cause: unknown) => void;

export interface CollectorParts extends Policy {
  readonly files: Files;
  readonly queue: Queue;
  readonly reserve?: Reserve;
  /** Null outside Kubernetes. */
  readonly pods: Pick<Pods, 'find' | 'absentMs' | 'createdMs' | 'hasEnded'> | null;
  /** True if a rollout has created this pod, and no state outlasts a pod. */
  readonly mayHaveLostState?: boolean;
  /** Takes the header Dlog-Topic. */
  readonly isDown: (topic: string) => boolean;
  /** The time of day, for the records and for comparisons with the times of files. All other times are monotonic. */
  readonly dateMs: () => number;
  readonly warn: Warn;
  readonly limits?: Partial<typeof LIMITS>;
}

const MiB = 1024 * 1024;
const LIMITS = {
  /** A quiet container waits for about three batches. */
  batchBytes: MiB / 2,
  /** Of deleted files that are still open, which take space on the node's disk. */
  deletedBytes: 512 * MiB,
  /** Of the lines that all containers hold back. */
  heldChars: 16 * MiB,
};
/** After this, a container that waits for its pod causes warnings. */
const POD_WARNING_MS = 10_000;

export class Collector {
  readonly #parts: CollectorParts;
  readonly #limits: typeof LIMITS;
  /** The main topic's is the first, and the deferred ones are the last. */
  readonly #lanes: readonly Lane[];
  readonly #consent: Consent;
  readonly #handover: Handover;
  readonly #pace: Pace;
  /** Null for a container that is not collected. */
  readonly #tracked = new Map<string, Tracked | null>();
  /** The positions of deleted containers that the former process could not save. */
  readonly #rescued = new Map<string, SavedPosition>();
  #heldChars = 0;

  constructor(parts: CollectorParts, nowMs: number) {
    this.#parts = parts;
    this.#limits = { ...LIMITS, ...parts.limits };
    const { settings, files, queue, reserve, pods } = parts;
    this.#pace = new Pace(queue, { batchBytes: this.#limits.batchBytes, queueBytes: settings.queueBytes });
    this.#lanes = [false, true].flatMap((isDeferred) =>
      settings.topics.map((topic) => new Lane(topic, isDeferred)),
    );
    for (const [key, unsaved] of reserve?.read(queue.last) ?? [])
      if (!mayExist(files, `${settings.logsDirectory}/${key}`))
        this.#rescued.set(key, { ...unsaved, files: [{ head: 'deleted', from: 0 }] });
    const saved = new Map([...queue.positions, ...this.#rescued]);
    this.#handover = new Handover(parts, saved.size === 0 ? nowMs + POLL_MS : -Infinity);
    this.#consent = new Consent(pods, saved, this.#handover);
    // Their files may be gone, which needs a notice.
    for (const key of saved.keys()) this.#track(key, nowMs);
  }

  /** The number of containers whose lines wait to be read. */
  get backlog(): number {
    const all = [...this.#tracked.values()];
    const isBehind = (one: Tracked): boolean => one.lane.waiting.has(one) || !one.source.isIdentified;
    return all.filter((one) => one !== null && isBehind(one) && one.container.files.unreadBytes > 0).length;
  }

  /** From now on, no line waits for others to share its batch, because the node may be shutting down. */
  hurry(): void {
    this.#pace.isHurried = true;
  }

  /** Call it every POLL_MS. */
  poll(nowMs: number): void {
    const { files, settings, warn } = this.#parts;
    const { keys, lacks } = listLogs(files, settings.logsDirectory, (error) =>
      warn('cannot list log files', error),
    );
    // A static pod can come back with the same path. The end of its former files must be saved first.
    const isEnding = (key: string): boolean => this.#lanes.some(({ changed }) => changed.get(key) === null);
    for (const key of keys) if (!this.#tracked.has(key) && !isEnding(key)) this.#track(key, nowMs);
    for (const [key, tracked] of this.#tracked) {
      const isGone = lacks(key);
      if (tracked !== null) this.#guarded(key, () => this.#pollOne(tracked, isGone, nowMs));
      else if (isGone) this.#forget(key);
    }
    this.#guarded('deleted files', () => this.#limitDeletedFiles());
  }

  /** Gives each topic one turn, and writes the batches that are due. Returns whether it should be called again at once. */
  work(nowMs: number): boolean {
    let isBusy = false;
    for (const lane of this.#lanes) {
      const isDown = this.#parts.isDown(lane.topic.header);
      const [next] = lane.waiting;
      if (next !== undefined && this.#pace.hasRoom(lane, isDown)) {
        // Once its deleted rotations are read, a flood waits in its files again, so that it does not fill the queue.
        if (this.#pace.isHurried && lane.isDeferred && !this.#cannotWait(next)) lane.waiting.delete(next);
        else this.#turn(next, nowMs);
        isBusy = true;
      }
      if (this.#pace.isDue(lane, isDown, nowMs)) this.#flush(lane, nowMs);
    }
    return isBusy;
  }

  /**
   * Before the process ends: saves what only it still has, as far as `mayContinue` allows. Returns the containers with lines that are not
   * in the queue. The next collector reads those lines, or stores a notice.
   */
  stop(nowMs: number, mayContinue: () => boolean): [key: string, unsaved: Unsaved][] {
    this.poll(nowMs);
    for (const lane of this.#lanes.toReversed()) {
      for (const tracked of lane.waiting) {
        const { files } = tracked.container;
        const hasRoom = this.#pace.hasRoom(lane, true) && mayContinue();
        if (hasRoom && (tracked.isGone || files.deletedBytes > 0 || files.unreadBytes < MiB / 16)) {
          this.#turn(tracked, nowMs);
          // Its pod may be deleted before the next start.
          if (!lane.waiting.has(tracked)) this.#change(tracked, () => tracked.container.flush(false));
        }
        // The next collector may be of a release without limits.
        if (tracked.container.isThrottled) this.#change(tracked, () => tracked.container.flushLimits());
        if (this.#pace.isFull(lane)) this.#flush(lane, nowMs);
      }
      this.#flush(lane, nowMs);
    }
    return this.#pace.failed === null ? this.#unsaved() : this.#reserve();
  }

  #track(key: string, nowMs: number): void {
    const { settings, files } = this.#parts;
    this.#tracked.set(key, null);
    const names = namesOf(key);
    if (names === null) return;
    this.#guarded(key, () => this.#handover.note(key, names, nowMs));
    const topic = matchesAny(settings.excludeContainers, names.container)
      ? undefined
      : topicOf(settings, names.namespace);
    const lane =
      this.#lanes.find((one) => one.topic === topic) ??
      (isOwn(names, this.#parts) ? this.#lanes[0] : undefined);
    if (lane === undefined) return;
    const source = new Source(names, topic !== undefined, this.#parts, (entry, chars) =>
      tracked.lane.add(tracked, entry, chars),
    );
    const path = `${settings.logsDirectory}/${key}`;
    const container = new Container(files, path, this.#savedOf(key), source.joins, source);
    const tracked: Tracked = {
      key,
      source,
      container,
      lane,
      foundMs: nowMs,
      isGone: false,
      isUnnamed: false,
    };
    this.#tracked.set(key, tracked);
    if (this.#rescued.has(key)) lane.changed.set(key, tracked);
  }

  #savedOf(key: string): SavedPosition | undefined {
    return this.#rescued.get(key) ?? this.#parts.queue.positions.get(key);
  }

  #forget(key: string): void {
    this.#tracked.delete(key);
    if (this.#parts.queue.positions.has(key)) this.#lanes[0]?.changed.set(key, null);
  }

  #pollOne(tracked: Tracked, isGone: boolean, nowMs: number): void {
    const { key, source, container } = tracked;
    const wasGone = tracked.isGone;
    const hasNews = !(isGone && wasGone) && container.poll(nowMs);
    tracked.isGone = isGone;
    this.#identify(tracked, nowMs);
    if (!hasNews && !isGone) return;
    const { unreadBytes } = container.files;
    if (source.isIdentified) this.#chooseLane(tracked, nowMs);
    const { lane } = tracked;
    const saved = this.#parts.queue.positions.get(key);
    // Even without a turn: the position says how much is unread.
    if (unreadBytes !== saved?.unreadBytes) lane.changed.set(key, tracked);
    lane.isUrgent ||= saved === undefined || (isGone && !wasGone);
    lane.hasUnsaved ||= unreadBytes > 0 && saved?.unreadBytes === 0;
    if (!source.isIdentified) return;
    // Finishing it needs no room in the queue.
    if (isGone && unreadBytes === 0 && this.#pace.failed === null) this.#turn(tracked, nowMs);
    else lane.waiting.add(tracked);
  }

  /** After SIGTERM, the process may be killed at any time, so the deleted rotations of a running container cannot wait either. */
  #cannotWait({ isGone, container }: Tracked): boolean {
    return isGone || (this.#pace.isHurried && container.files.deletedBytes > 0);
  }

  #identify(tracked: Tracked, nowMs: number): void {
    const { key, source, foundMs, lane } = tracked;
    const { pods, queue, warn } = this.#parts;
    const before = withheldOf(tracked);
    const verdict = source.isIdentified
      ? pods?.find(source.names.directory)
      : this.#consent.verdictOf(key, source.names, foundMs, nowMs);
    if (verdict === undefined) return;
    if (verdict === 'unnamed' || verdict === 'missed') this.#giveUp(tracked, verdict);
    else if (verdict !== 'wait') {
      tracked.isUnnamed = false;
      source.identify(verdict);
    } else if (nowMs - foundMs >= POD_WARNING_MS)
      warn(
        'the lines of a pod are held back until the Kubernetes API reports it, because it may have opted out of collection',
        key,
      );
    const withheld = withheldOf(tracked);
    if (withheld === before) return;
    const saved = queue.positions.get(key);
    if (saved !== undefined && saved.withheld === withheld) return;
    lane.changed.set(key, tracked);
    lane.isUrgent = true;
  }

  /** Stores a notice, and skips the lines. */
  #giveUp(tracked: Tracked, verdict: 'unnamed' | 'missed'): void {
    const { key, source, container } = tracked;
    const bytes = container.files.unreadBytes || (this.#savedOf(key)?.unreadBytes ?? 0);
    const message = 'the pod was deleted before the Kubernetes API could tell whether it had opted out';
    const firstLineMs = 1000 * secondsOfHead(container.files.head ?? '0');
    const lost = verdict === 'unnamed' ? 'all' : this.#handover.missedOf(key, firstLineMs);
    const amount = { bytes: lost === 'all' ? bytes : null, isUncertain: lost === 'perhaps none' };
    if (bytes > 0) container.files.losses.push({ reason: 'deleted', message, ...amount });
    source.identify(NO_ATTRIBUTES);
    // This reports the losses.
    this.#change(tracked, () => container.position());
    source.identify(OPTED_OUT);
    tracked.isUnnamed = true;
  }

  /** A container changes its lane only if none of its later lines can then overtake an earlier one. */
  #chooseLane(tracked: Tracked, nowMs: number): void {
    const { key, lane } = tracked;
    if (lane.isDeferred === this.#cannotWait(tracked)) return;
    if (lane.shares.has(tracked) && this.#pace.failed === null) this.#flush(lane, nowMs);
    if (
      this.#pace.failed !== null ||
      (lane.isDeferred && this.#parts.queue.deferredOf(lane.topic.header) > 0)
    )
      return;
    lane.waiting.delete(tracked);
    lane.changed.delete(key);
    tracked.lane = this.#lanes.find((one) => one.topic === lane.topic && one !== lane) ?? lane;
    tracked.lane.changed.set(key, tracked);
  }

  /** Closes the files of the container with the most bytes first. Only a container with a backlog can have any. */
  #limitDeletedFiles(): void {
    const sized = [...this.#tracked.values()].flatMap((one) =>
      one !== null && one.container.files.unreadBytes > 0
        ? { one, bytes: one.container.files.deletedBytes }
        : [],
    );
    while (sized.reduce((sum, { bytes }) => sum + bytes, 0) > this.#limits.deletedBytes) {
      const largest = sized.reduce((most, other) => (other.bytes > most.bytes ? other : most));
      const { container, lane, key } = largest.one;
      container.files.releaseDeleted();
      largest.bytes = container.files.deletedBytes;
      lane.changed.set(key, largest.one);
    }
  }

  /** Undefined if it cannot be saved yet: a notice must be saved with it, and needs the pod. */
  #positionOf(tracked: Tracked): SavedPosition | undefined {
    const { source, container } = tracked;
    if (!source.isIdentified && container.files.losses.length > 0) return undefined;
    // Reporting them passes on records.
    if (container.files.losses.length > 0) tracked.lane.changed.set(tracked.key, tracked);
    const before = container.heldChars;
    const position = container.position();
    this.#heldChars += container.heldChars - before;
    const unreadBytes = source.isCollected ? position.unreadBytes : 0;
    return { ...position, unreadBytes, withheld: this.#withheldToSave(tracked) };
  }

  #withheldToSave(tracked: Tracked): SavedPosition['withheld'] {
    const saved = tracked.source.isIdentified ? undefined : this.#savedOf(tracked.key);
    return saved === undefined ? withheldOf(tracked) : saved.withheld;
  }

  #turn(tracked: Tracked, nowMs: number): void {
    const { key, container, lane } = tracked;
    lane.waiting.delete(tracked);
    if (lane.entries.length === 0) lane.firstMs = nowMs;
    this.#change(tracked, () => {
      if (container.turn(nowMs, tracked.isGone)) lane.waiting.add(tracked);
      else if (tracked.isGone) {
        container.close();
        this.#tracked.delete(key);
      }
      // The cause of a crash must not wait for the allowance.
      else if (container.isThrottled && this.#parts.pods?.hasEnded(tracked.source.names))
        container.flush(true);
    });
    if (this.#heldChars > this.#limits.heldChars) this.#flushLargest();
  }

  /** One container with many long lines must not split the stack traces of the others. */
  #flushLargest(): void {
    const all = [...this.#tracked.values()].filter((one) => one !== null);
    const largest = all.reduce((most, one) =>
      one.container.heldChars > most.container.heldChars ? one : most,
    );
    this.#change(largest, () => largest.container.flush(true));
  }

  /** For each call that may pass on records. */
  #change(tracked: Tracked, call: () => void): void {
    const { key, container, lane } = tracked;
    const before = container.heldChars;
    this.#guarded(key, call);
    this.#heldChars += container.heldChars - before;
    lane.changed.set(key, this.#tracked.get(key) === tracked ? tracked : null);
  }

  #flush(lane: Lane, nowMs: number): void {
    const { queue, dateMs, warn } = this.#parts;
    if (this.#pace.failed !== null && this.#pace.failed !== lane) return;
    const positions: Positions = {};
    for (const [key, tracked] of lane.changed) {
      const position = tracked && this.#positionOf(tracked);
      if (position === undefined) continue;
      if (JSON.stringify(position) !== JSON.stringify(queue.positions.get(key) ?? null))
        positions[key] = position;
    }
    lane.flushedMs = nowMs;
    try {
      const address = addressOf(lane.topic, this.#parts);
      if (lane.entries.length > 0 || Object.keys(positions).length > 0 || this.#pace.failed !== null)
        queue.add(
          lane.isDeferred ? deferred(address) : address,
          encodeRequests(lane.entries, dateMs()),
          positions,
        );
      this.#pace.failed = null;
    } catch (error) {
      warn('the lines wait in their files, because the queue in collector.hostPath cannot be written', error);
      this.#pace.failed = lane;
      this.#reserve();
      return;
    }
    for (const key of lane.changed.keys()) this.#rescued.delete(key);
    lane.clear();
  }

  #reserve(): [key: string, unsaved: Unsaved][] {
    const unsaved = this.#unsaved();
    this.#parts.reserve?.write(this.#parts.queue.last, unsaved);
    return unsaved;
  }

  /** The containers with lines that are not in the queue, the deleted ones first. */
  #unsaved(): [key: string, unsaved: Unsaved][] {
    const all = new Set([
      ...this.#tracked.values(),
      ...this.#lanes.flatMap(({ shares }) => [...shares.keys()]),
    ]);
    const listed = [...all]
      .filter((one) => one !== null)
      .sort((one, other) => Number(other.isGone) - Number(one.isGone));
    return listed.flatMap((one): [string, Unsaved][] => {
      const position = this.#tracked.get(one.key) === one ? this.#positionOf(one) : undefined;
      const share = one.lane.shares.get(one);
      const chars = share?.chars ?? 0;
      const dropped = (position?.allowances ?? []).reduce((sum, one) => sum + (one.dropped?.bytes ?? 0), 0);
      // The only entry of a finished container may be the notice for its saved bytes.
      const unreadBytes = position
        ? position.unreadBytes + dropped + chars
        : this.#savedOf(one.key)?.unreadBytes || chars;
      const seconds = position?.seconds ?? share?.seconds ?? 0;
      return unreadBytes > 0
        ? [[one.key, { unreadBytes, seconds, withheld: this.#withheldToSave(one) }]]
        : [];
    });
  }

  /** One container's problem must not stop the others. */
  #guarded(about: string, call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#parts.warn('cannot read a log file', `${about}: ${messageOf(error)}`);
    }
  }
}

function withheldOf({ source, isUnnamed }: Tracked): SavedPosition['withheld'] {
  if (isUnnamed || !source.isIdentified) return 'unknown';
  return source.isCollected ? undefined : 'opted-out';
}
