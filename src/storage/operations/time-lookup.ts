// Looks up the records of a partition by the timestamp that Kafka clients see: the producer's if the record has one, and otherwise the log time.
// Log times never fall, so the log's own index finds them. Only the span of offsets that may have producers' timestamps is read (time-search.ts).

import { endOffsetOf, plainBatches, storedRecordsOf } from '../../common/batch/index.ts';
import type { OffsetSpan, TopicOffset } from '../log/index.ts';
import { TimeSearch } from './time-search.ts';
import type { PartitionLog, TimedOffset } from './types.ts';

type Source = Pick<PartitionLog, 'offsets' | 'settings' | 'read' | 'readBatches' | 'offsetAt'>;

interface LookupParts {
  /** `TablesAt.createTimeSpanOf`, as of the commit offset. The span can grow during every wait. */
  readonly createTimeSpan: () => OffsetSpan | null;
  /** Resolves once this logger may report that there are no more records. */
  readonly caughtUp: () => Promise<void>;
}

export class TimeLookup {
  readonly #source: Source;
  readonly #parts: LookupParts;
  readonly #search: TimeSearch;

  constructor(source: Source, parts: LookupParts) {
    this.#source = source;
    this.#parts = parts;
    this.#search = new TimeSearch({
      get offsets() {
        const { from, to } = parts.createTimeSpan() ?? { from: 0, to: 0 };
        return { first: Math.max(source.offsets.first, from), commit: to, end: to };
      },
      read: (offset, limits) => source.read(offset, limits),
    });
  }

  /** Implements `PartitionLog.firstAtOrAfter`. */
  async firstAtOrAfter(timestampMs: number): Promise<TimedOffset | null> {
    const from = this.#parts.createTimeSpan()?.from ?? Infinity;
    if (from > this.#source.offsets.first) {
      const logged = await this.#firstLoggedSince(timestampMs, 0);
      const hasSpanBegun = (this.#parts.createTimeSpan()?.from ?? Infinity) < from;
      if (hasSpanBegun) return await this.firstAtOrAfter(timestampMs);
      if (from === Infinity || (logged !== null && logged.offset < from)) return logged;
    }
    await this.#parts.caughtUp();
    const { commit } = this.#source.offsets;
    const to = this.#parts.createTimeSpan()?.to ?? 0;
    const found = await this.#search.firstAtOrAfter(timestampMs);
    if (found !== null && found.offset < to) return found;
    const later = to < commit ? await this.#firstLoggedSince(timestampMs, to) : null;
    // Records that were committed during this call may have producers' timestamps, and were not all searched.
    return later !== null && later.offset < commit ? later : null;
  }

  /** Implements `PartitionLog.latestByTime`. */
  async latest(): Promise<TimedOffset | null> {
    await this.#parts.caughtUp();
    const { commit } = this.#source.offsets;
    const span = this.#parts.createTimeSpan();
    const last = await this.#lastIn({ from: span?.to ?? 0, to: commit });
    if (span === null && this.#source.settings.timestampType === 'LogAppendTime') return last;
    const logged = last ?? (await this.#lastIn({ from: 0, to: span?.from ?? 0 }));
    const created = await this.#search.latest();
    if (logged === null || (created !== null && created.timestampMs > logged.timestampMs)) return created;
    return await this.firstAtOrAfter(logged.timestampMs);
  }

  /** The first record from the offset `from` on that has this log time or a later one. */
  async #firstLoggedSince(logMs: number, from: TopicOffset): Promise<TimedOffset | null> {
    const record = await this.#recordFrom(Math.max(from, await this.#source.offsetAt(logMs)));
    return record !== null && record.timestampMs >= logMs ? record : null;
  }

  /** The last record of the span, with its log time. It is usually at the last offset; a gap there needs a binary search. */
  async #lastIn({ from, to }: OffsetSpan): Promise<TimedOffset | null> {
    let last: TimedOffset | null = null;
    let low = Math.max(from, this.#source.offsets.first);
    let high = to;
    for (let offset = to - 1; low < high; offset = Math.floor((low + high) / 2)) {
      const record = await this.#recordFrom(offset);
      if (record === null || record.offset >= high) high = offset;
      else {
        last = record;
        low = record.offset + 1;
      }
    }
    return last;
  }

  /** The record at `offset` or else the next one, with its log time. */
  async #recordFrom(offset: TopicOffset): Promise<TimedOffset | null> {
    for (let from = offset; ;) {
      const batches = await plainBatches(await this.#source.readBatches(from, 1), 1);
      const [record] = storedRecordsOf(batches, from);
      if (record !== undefined)
        return { offset: record.offset, timestampMs: record.timestampMs, epoch: record.epoch };
      // Compaction may have removed the rest of the batch.
      const last = batches.at(-1);
      const next = last?.length ? endOffsetOf(last) : from;
      if (next <= from) return null;
      from = next;
    }
  }
}
