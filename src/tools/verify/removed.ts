// Loggers learn of a compaction at different times, so one may lack a record that another still has. That is right only for a
// tombstone, or if a later record has the same key.
import type { LogClient, ReadRecord } from '../../client/index.ts';

/** More are not followed up. */
const KEYS_MAX = 100_000;
const PAGE_ROWS = 1000;

interface Missing {
  readonly record: ReadRecord;
  readonly logger: string;
}

const nameOf = ({ key, offset }: ReadRecord): string =>
  key === null ? `at ${offset}` : Buffer.from(key).toString('base64');

export class Removed {
  /** By key. */
  readonly #missing = new Map<string, Missing>();

  /** Call it for each record in order. `logger` lacks it. */
  see(record: ReadRecord, logger?: string): void {
    if (this.#missing.size > 0) this.#missing.delete(nameOf(record));
    if (logger !== undefined && record.value !== null && this.#missing.size < KEYS_MAX)
      this.#missing.set(nameOf(record), { record, logger });
  }

  /** The later record may have come after the compared range, so the rest of the partition is read too. */
  async unexplained(
    client: LogClient,
    { partition, to }: { readonly partition: number; readonly to: number },
    deadline: () => AbortSignal,
  ): Promise<Missing[]> {
    for (let offset = to, end = Infinity; this.#missing.size > 0 && offset < end;) {
      const options = { offset, limit: PAGE_ROWS, partition, linearizable: true, signal: deadline() };
      const { records, next, commit } = await client.read(options);
      for (const record of records) this.see(record);
      end = Math.min(end, commit);
      offset = next;
    }
    return [...this.#missing.values()];
  }
}
