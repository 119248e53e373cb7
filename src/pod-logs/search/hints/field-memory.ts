// Remembers how far the records were searched for a field. A dashboard repeats its queries, and their hints must then read only the new records.
//
// Committed records never change, and a deletion, an erasure or another reading of the lines gives another key.
import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { nameOf } from '../blocks/indexes.ts';
import type { Range } from '../protocol/types.ts';

const BYTES_MAX = 2 * 1024 * 1024;
/** What each takes of V8's heap, roughly. */
const BYTES = { survey: 400, end: 150, name: 60 } as const;
/** Compaction can remove the last record that has a field, and does not change the key. */
const KEPT_MS = 600_000;

/** The result of the searches for one field, or for the names of all fields. */
export interface Survey {
  readonly isFound: boolean;
  /** False if older records on the volume were left out. */
  readonly isWhole: boolean;
  /** The fields of the newest records, if the searches have shown them. */
  readonly names: ReadonlySet<string> | null;
  /** By `nameOf`, the offset below which a partition needs no further search. */
  readonly ends: ReadonlyMap<string, number>;
}

/** Those of one caller in one set of partitions. The field is null for the names alone. */
export interface Surveys {
  get(field: string | null): Survey | undefined;
  set(field: string | null, survey: Survey): void;
}

function sizeOf({ names, ends }: Survey): number {
  let bytes = BYTES.survey + BYTES.end * ends.size;
  for (const name of names ?? []) bytes += BYTES.name + 2 * name.length;
  return bytes;
}

export class FieldMemory {
  readonly #surveys = new LRUCache<string, Survey>({
    maxSize: BYTES_MAX,
    sizeCalculation: sizeOf,
    ttl: KEPT_MS,
    noUpdateTTL: true,
  });

  clear(): void {
    this.#surveys.clear();
  }

  /** Access control: callers share nothing, and neither do searches that may read different lines. */
  of(caller: string, ranges: readonly Range[], seesPodStates: boolean): Surveys {
    const lines = ranges.map(({ partition, readableSinceMs = 0 }) =>
      JSON.stringify([nameOf(partition), partition.first, readableSinceMs]),
    );
    const scope = hash('sha256', JSON.stringify([caller, seesPodStates, lines.sort()]));
    const keyOf = (field: string | null): string => hash('sha256', JSON.stringify([scope, field]), 'base64');
    return {
      get: (field) => this.#surveys.get(keyOf(field)),
      set: (field, survey) => void this.#surveys.set(keyOf(field), survey),
    };
  }
}
