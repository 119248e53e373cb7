// A logger's bucket. Every logger reads old records from it and watches it; the leader also saves and sweeps. Each of these is a job
// of its own, and nothing else in the logger waits for any of them.

import type { Job, Runner } from '../../common/lib/runner.ts';
import { SILENT_BUCKET } from '../../common/memory/queues.ts';
import {
  type BucketState,
  type ErasedTopic,
  type Erasure,
  erasureIn,
  isSaved,
  type LogOffset,
  noteErasure,
  type OffsetSpan,
  type OldRecords,
  type TopicOffset,
} from '../log/index.ts';
import { type Survey, survey, sweepErased } from './erasure-sweep.ts';
import { backupsIn } from './find.ts';
import { IndexObjects } from './index-objects.ts';
import { folderOf } from './keys.ts';
import type { BucketParts } from './parts.ts';
import { type OwnBackup, Probe } from './probe.ts';
import { type Pointer, Reader } from './reader.ts';
import { Repair } from './repair.ts';
import { hasRival } from './rivals.ts';
import { Saver } from './saver.ts';
import { type Damage, damaged, isBucketGone, isDamage, unavailable } from './store.ts';
import { horizonOf, sweep } from './sweep.ts';

const SAVE_POLL_MS = 100;
const POLL_MS = 1000;
const RETRY_MS = 1000;
/** A failed backup may have uploaded a whole step. */
const SAVE_BACKOFF_MAX_MS = 30_000;
const PROBE_BACKOFF_MAX_MS = 30_000;
/** The rest of `backupMs` is for the upload. */
const DUE_SHARE = 0.8;
/** The pause after a sweep, as a multiple of its duration. */
const SWEEP_PAUSE = 20;
const SWEEP_BACKOFF_MAX_MS = 60_000;

export class Bucket implements OldRecords {
  readonly #parts: BucketParts;
  readonly #reader: Reader;
  readonly #saver: Saver;
  #problem = (): string | null => null;
  readonly #repair: Repair;
  readonly #probe: Probe;
  readonly index: IndexObjects;
  /** When everything was last seen to be saved, in log time. */
  #savedMs = 0;
  #unrivalledEpoch = 0;
  #swept = { horizon: '', nextMs: 0 };
  /** The last erasure for which this logger has made a backup. A successor makes its own. */
  #rewrittenId = -1;
  /** An object that this backup could not rewrite. */
  #uncopied: Damage | null = null;

  constructor(parts: BucketParts, ending: AbortSignal) {
    this.#parts = parts;
    // A sweep deletes the first copy of a backup before the second, so only a wrong content is certainly damage.
    this.#reader = new Reader(
      parts.stores,
      (damage) => damage.isMissing || this.#repair.note(damage),
      parts.memory,
      parts.clock,
    );
    this.#repair = new Repair(parts, this.#reader);
    this.#saver = new Saver(parts, this.#reader, ending, (damage) => this.#repair.note(damage));
    this.#probe = new Probe(parts);
    const last = () => {
      const state = parts.log.tables.committed.bucket;
      const isWriter = this.#leads && this.#ownBackup?.url === parts.settings.url;
      return state?.backup ? { ...state, backup: state.backup, isWriter } : null;
    };
    this.index = new IndexObjects(parts.stores, last, (pointer) => this.#reader.backup(pointer));
  }

  start(runner: Runner): void {
    const confirmed = (work: () => Promise<void>) => (): Promise<void> =>
      work().catch((error: unknown) => this.#confirm(error));
    const jobs: Job[] = [
      {
        name: 'Reaching the bucket',
        everyMs: POLL_MS,
        work: confirmed(() => this.#probe.run(this.#ownBackup, this.#leads)),
        backoffMaxMs: PROBE_BACKOFF_MAX_MS,
      },
      {
        name: 'The backup',
        everyMs: SAVE_POLL_MS,
        work: confirmed(() => this.#save()),
        backoffMaxMs: SAVE_BACKOFF_MAX_MS,
        progress: () => this.#parts.log.tables.atEnd.bucket?.at,
      },
      {
        name: 'Cleaning up the bucket',
        everyMs: POLL_MS,
        work: confirmed(() => this.#sweep()),
        backoffMaxMs: SWEEP_BACKOFF_MAX_MS,
      },
    ];
    for (const job of jobs) runner.start(job);
    this.#problem = () => runner.problemOf(jobs);
  }

  /** Why the bucket cannot be used; null if the last attempt of each job succeeded. */
  get problem(): string | null {
    return this.#problem();
  }

  /** The last object that was found missing or damaged since the start; null if none was. */
  get damage(): string | null {
    return this.#repair.last?.message ?? null;
  }

  /** For how long something committed has been unsaved. Null until the log has a folder. */
  get backupAgeMs(): number | null {
    const { log, replicated } = this.#parts;
    const state = log.tables.committed.bucket;
    if (state === null) return null;
    const nowMs = replicated.time.now();
    if (isSaved(state, replicated.commit)) this.#savedMs = nowMs;
    return Math.max(0, nowMs - Math.max(this.#savedMs, state.timeMs));
  }

  read(id: string, span: OffsetSpan, maxBytes: number): Promise<Buffer> {
    return this.#reading((pointer) => this.#reader.read(pointer, id, span, maxBytes));
  }

  sizeOf(id: string, span: OffsetSpan): Promise<number> {
    return this.#reading((pointer) => this.#reader.sizeOf(pointer, id, span));
  }

  offsetAt(id: string, timeMs: number): Promise<TopicOffset | null> {
    return this.#reading((pointer) => this.#reader.offsetAt(pointer, id, timeMs));
  }

  startWithin(id: string, sinceMs: number, bytes: number): Promise<TopicOffset> {
    return this.#reading((pointer) => this.#reader.startWithin(pointer, id, sinceMs, bytes));
  }

  async confirm(offset: LogOffset, ends: readonly TopicOffset[]): Promise<void> {
    const pointer = this.#pointer;
    if (this.#repair.pending !== null) throw this.#repair.pending;
    if (pointer === null) throw unavailable('this logger does not know of any backup yet');
    try {
      await this.#repair.confirm(pointer, offset, ends, (request) => this.#reading(request, pointer));
    } catch (error) {
      const found = isBucketGone(error)
        ? damaged(this.#parts.stores(pointer.url), pointer.backup, 'is missing')
        : error;
      if (isDamage(found)) this.#repair.pending = found;
      throw found;
    }
  }

  /** What an erasure of these topics would delete and leave. Null for a log without a backup. */
  async survey(topics: readonly ErasedTopic[], lost: readonly string[]): Promise<Survey | null> {
    if (this.#pointer === null) return null;
    if (this.#ownBackup === null) throw unavailable('this restored log has made no backup yet');
    const { stores } = this.#parts;
    return await this.#reading(async (pointer) =>
      survey({ stores, url: pointer.url, head: await this.#reader.backup(pointer) }, topics, lost),
    );
  }

  #reading<T>(read: (pointer: Pointer) => Promise<T>, pointer = this.#pointer): Promise<T> {
    if (pointer === null) return Promise.reject(unavailable('this logger does not know of any backup yet'));
    const { waitMs } = SILENT_BUCKET;
    const result = read(pointer).catch((error: unknown) => this.#judge(error, pointer));
    return new Promise((resolve, reject) => {
      // The read goes on, so its repetition finds the bytes in the cache.
      const cancel = this.#parts.clock.after(waitMs, () =>
        reject(unavailable(`${pointer.url} has not responded within ${waitMs} ms`)),
      );
      result.then(resolve, reject).finally(cancel);
    });
  }

  /** Rejects with the error, unless that is about an object which a later leader has swept. */
  async #judge(error: unknown, pointer: Pointer): Promise<never> {
    if (!isDamage(error)) throw error;
    if (await this.#isSwept(pointer))
      throw unavailable(`${pointer.url}/${pointer.backup} is no longer the last backup`);
    this.#repair.note(error);
    throw error;
  }

  /** A sweep deletes a backup before its objects, and only if there is a newer one. Older ones may outlast it. */
  async #isSwept({ url, backup }: Pointer): Promise<boolean> {
    const keys = await backupsIn(this.#parts.stores(url), folderOf(backup));
    return !keys.includes(backup) && keys.some((key) => key > backup);
  }

  get #pointer(): Pointer | null {
    const { url = '', backup = null } = this.#parts.log.tables.committed.bucket ?? {};
    return backup === null ? null : { url, backup };
  }

  /** The erasure that waits for the bucket. */
  get #erasure(): Erasure | undefined {
    const erasure = erasureIn(this.#parts.log.tables.committed);
    return erasure?.below === undefined || erasure.remaining ? undefined : erasure;
  }

  get #leads(): boolean {
    const { role, catchUp } = this.#parts.replicated;
    return role.kind === 'leader' && catchUp === 'current';
  }

  /** Rejects with the error. A deposed leader may miss objects that its successor has swept, so only the leader reports damage. */
  async #confirm(error: unknown): Promise<never> {
    if (!isDamage(error)) throw error;
    await this.#parts.replicated.confirmLeadership();
    this.#repair.note(error);
    throw error;
  }

  get #ownBackup(): OwnBackup | null {
    const state = this.#parts.log.tables.committed.bucket;
    return state?.backup && this.#isOwn(state) ? { ...state, backup: state.backup } : null;
  }

  #isOwn(state: BucketState): boolean {
    return state.backup !== null && folderOf(state.backup) === state.folder && this.#saver.owns(state);
  }

  async #save(): Promise<void> {
    const { settings, log, replicated } = this.#parts;
    // Followers ask too: the age is right only if somebody looks while everything is saved.
    const ageMs = this.backupAgeMs ?? 0;
    if (!this.#leads) return;
    const state = log.tables.atEnd.bucket;
    if (!state?.backup && !this.#parts.isWanted())
      throw unavailable(
        'backups start once a majority of the members has DLOG_BUCKET_URL, with the same value and endpoint',
      );
    if (state === null || !this.#saver.owns(state)) return await this.#saver.takeFolder();
    // Retention without a bucket deletes records and says nothing. The cleaner is about to record that.
    if (state.backup === null && log.partitions().some(({ start, firstHeld }) => firstHeld > start)) return;
    const erasure = this.#erasure?.id === this.#rewrittenId ? undefined : this.#erasure;
    const isDue =
      erasure !== undefined ||
      !this.#isOwn(state) ||
      state.progress !== undefined ||
      state.savedBelow < (this.#parts.wantedBelow?.() ?? 0) ||
      state.url !== settings.url ||
      // Otherwise an idle log could lose all its owners, one volume after another.
      replicated.members.some(({ uid }) => !state.owners.includes(uid)) ||
      ageMs >= settings.backupMs * DUE_SHARE ||
      this.#repair.pending !== null ||
      (this.#waitsForBackup(state) && ageMs >= RETRY_MS) ||
      log.bytesFrom(state.savedBelow) >= settings.backupBytes;
    if (!isDue) return;
    const { epoch } = replicated.role;
    // Before a leader's first backup, whose stamp would hide those of a rival.
    const isRivalled = epoch !== this.#unrivalledEpoch && (await hasRival(this.#parts));
    if (!this.#leads || replicated.role.epoch !== epoch) return;
    if (isRivalled) return await this.#saver.takeFolder();
    this.#unrivalledEpoch = epoch;
    await this.#backUp(erasure);
  }

  /** True if space is short, and only a backup can free some. */
  #waitsForBackup({ savedBelow }: BucketState): boolean {
    const { log } = this.#parts;
    return log.full || (log.isTight && savedBelow < (log.layout.segments[0]?.end ?? 0));
  }

  async #backUp(erasure?: Erasure): Promise<void> {
    const { pending } = this.#repair;
    const pointer = this.#pointer;
    if (pending !== null && pointer !== null && (await this.#repair.lacksLocal(pointer))) this.#saver.redo();
    const uncopied = await this.#saver.save(erasure);
    if (erasure) {
      this.#rewrittenId = erasure.id;
      this.#uncopied = uncopied;
    }
    if (this.#repair.pending === pending) this.#repair.pending = null;
  }

  async #sweep(): Promise<void> {
    const { settings, stores, log, replicated, clock, command } = this.#parts;
    const state = log.tables.committed.bucket;
    const pointer = this.#pointer;
    if (!this.#leads || !state || !pointer || !this.#isOwn(state) || pointer.url !== settings.url) return;
    const startedMs = clock.now();
    const erasure = this.#erasure?.id === this.#rewrittenId ? this.#erasure : undefined;
    if (!erasure && startedMs < this.#swept.nextMs) return;
    const head = await this.#reader.backup(pointer);
    const horizon = erasure ? head : horizonOf(head, replicated.time.certainMs(), this.#parts.historyMs());
    if (horizon === null || (!erasure && horizon.key === this.#swept.horizon)) return;
    if (await hasRival(this.#parts)) {
      // A leader that was deposed meanwhile cannot take another folder, but must not sweep this one either.
      if (this.#leads) await this.#saver.takeFolder();
      return;
    }
    const { damage, missing, ...swept } = erasure
      ? await sweepErased({ stores, url: pointer.url, head }, erasure)
      : await sweep(stores, pointer.url, head, horizon.key);
    // A slow sweep may be overtaken by that of a successor.
    if ((damage !== null || missing.length > 0) && (await this.#isSwept(pointer))) return;
    const found = [
      ...missing.map((key) => damaged(stores(pointer.url), key, 'is missing')),
      ...(damage ? [damage] : []),
    ];
    if (found.length > 0) await replicated.confirmLeadership();
    for (const one of found) this.#repair.note(one);
    this.#swept = { horizon: horizon.key, nextMs: clock.now() + (clock.now() - startedMs) * SWEEP_PAUSE };
    if (!erasure) return;
    const { id, below, hasAppliedTombstones, hasOverwrittenLines } = erasure;
    const remaining = [...swept.remaining, ...(this.#uncopied ? [this.#uncopied.message] : [])];
    await command(
      noteErasure('progress', { id, below, hasAppliedTombstones, hasOverwrittenLines, remaining }),
    );
  }
}
