// The last leaderships: who led in each epoch, why it began, and how long writes had stopped. A new leader knows this of itself; the others
// learn it from reports (reports.ts) and keep it in a file. It is for people only, so a failure costs no more than these details.
// The log's checkpoint has all epochs, also those without a known leader. They get the time of their first record, if it still exists.
import { readFile, rename, writeFile } from 'node:fs/promises';
import { recordsOf } from '../common/batch/index.ts';
import { LEADERSHIP_REASONS, type LeadershipEpoch } from '../common/contract/index.ts';
import {
  type FieldsOf,
  nullable,
  object,
  oneOf,
  optional,
  positive,
  text,
  time,
  whole,
} from '../common/lib/shapes.ts';
import type { EpochEntry } from '../consensus/replica/index.ts';

/** What the history reads of the log. */
interface EpochLog {
  readonly epochs: readonly EpochEntry[];
  readonly first: number;
  readonly end: number;
  read(offset: number, limits: { maxBytes: number; below: number }): Promise<Buffer[]>;
}

/** Number of epochs that are kept and returned: the last ones. */
const MAX_EPOCHS = 100;
/** In the data directory. */
const FILE = 'leaderships.json';

export type Leadership = Pick<
  LeadershipEpoch,
  'epoch' | 'reason' | 'fault' | 'withoutLeaderMs' | 'withoutWritesMs'
> & {
  readonly leader: string;
  /** When it began, in milliseconds since 1970. */
  readonly time: number;
};

const LEADERSHIP: FieldsOf<Leadership> = {
  epoch: positive,
  leader: text,
  time,
  reason: nullable(oneOf(...LEADERSHIP_REASONS)),
  fault: optional(text),
  withoutLeaderMs: nullable(whole),
  withoutWritesMs: nullable(whole),
};

/** The valid entries. Later versions may have reasons that this one does not know. */
export const leadershipsIn = (value: unknown): readonly Leadership[] =>
  Array.isArray(value) ? value.slice(0, MAX_EPOCHS).filter(object(LEADERSHIP)) : [];

/** The new leader knows its reason at once, and `withoutWritesMs` a moment later. Its followers know neither. */
const detail = ({ reason, withoutWritesMs }: Leadership): number =>
  (reason === null ? 0 : 1) + (withoutWritesMs === null ? 0 : 1);

/** Whether `one` replaces `other`. All loggers decide alike, so they end up with the same history. */
const isBetter = (one: Leadership, other: Leadership): boolean =>
  detail(one) === detail(other) ? one.time < other.time : detail(one) > detail(other);

export class LeadershipHistory {
  readonly #log: EpochLog;
  readonly #known = new Map<number, Leadership>();
  /** Grows whenever a leadership is added or completed. */
  #version = 0;
  /** Time of the first record by epoch; null if there is none. */
  readonly #recordTimes = new Map<number, number | null>();

  readonly #path: string;
  #savedVersion = 0;

  constructor(log: EpochLog, directory: string) {
    this.#log = log;
    this.#path = `${directory}/${FILE}`;
  }

  /** Adds what the file contains, if it is valid. */
  async load(): Promise<void> {
    try {
      this.learn(leadershipsIn(JSON.parse(await readFile(this.#path, 'utf8'))));
    } catch {
      // It is missing or damaged. The other loggers report its content again.
    }
    this.#savedVersion = this.#version;
  }

  /** Writes the file after a change. It is not synced, because nothing depends on it. */
  async save(): Promise<void> {
    if (this.#version === this.#savedVersion) return;
    // A failure is not repeated before the next change.
    this.#savedVersion = this.#version;
    const temporary = `${this.#path}.tmp`;
    await writeFile(temporary, `${JSON.stringify(this.known)}\n`);
    await rename(temporary, this.#path);
  }

  get version(): number {
    return this.#version;
  }

  get known(): readonly Leadership[] {
    return [...this.#known.values()];
  }

  /** Keeps the best entry of each epoch. */
  learn(leaderships: readonly Leadership[]): void {
    for (const leadership of leaderships) {
      const known = this.#known.get(leadership.epoch);
      if (known && !isBetter(leadership, known)) continue;
      this.#known.set(leadership.epoch, leadership);
      this.#version += 1;
    }
    const lowest = [...this.#known.keys()].sort((one, other) => one - other);
    for (const epoch of lowest.slice(0, -MAX_EPOCHS)) this.#known.delete(epoch);
  }

  /** Latest first. */
  async epochs(): Promise<readonly LeadershipEpoch[]> {
    const starts = new Map(this.#log.epochs.slice(-MAX_EPOCHS).map((entry) => [entry.epoch, entry]));
    const numbers = new Set([...starts.keys(), ...this.#known.keys()]);
    const latest = [...numbers].sort((one, other) => other - one).slice(0, MAX_EPOCHS);
    const epochs: LeadershipEpoch[] = [];
    for (const epoch of latest) {
      const entry = starts.get(epoch);
      const start = entry?.start ?? null;
      const known = this.#known.get(epoch);
      if (known) epochs.push({ ...known, start, seen: true });
      else epochs.push({ ...UNKNOWN, epoch, start, time: entry ? await this.#recordTime(entry) : null });
    }
    return epochs;
  }

  async #recordTime({ epoch, start }: EpochEntry): Promise<number | null> {
    const known = this.#recordTimes.get(epoch);
    if (known !== undefined) return known;
    // The epoch has no records yet.
    if (start >= this.#log.end) return null;
    const time = await this.#timeAt(start, epoch);
    this.#recordTimes.set(epoch, time);
    const [oldest] = this.#recordTimes.keys();
    if (this.#recordTimes.size > MAX_EPOCHS && oldest !== undefined) this.#recordTimes.delete(oldest);
    return time;
  }

  async #timeAt(offset: number, epoch: number): Promise<number | null> {
    const { first, end } = this.#log;
    if (offset < first) return null;
    try {
      const batches = await this.#log.read(offset, { maxBytes: 1, below: end });
      for (const record of recordsOf(batches, offset, offset + 1))
        return record.epoch === epoch ? record.timestampMs : null;
      return null;
    } catch {
      return null; // it was truncated or deleted meanwhile
    }
  }
}

const UNKNOWN = {
  leader: null,
  seen: false,
  reason: null,
  withoutLeaderMs: null,
  withoutWritesMs: null,
} as const;
