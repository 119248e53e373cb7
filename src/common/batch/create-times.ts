// The timestamps that a producer gave its records. The header of a batch does not bound them, so each record is read.
import type { Steps } from '../lib/turns.ts';
import { readHeader } from './batch.ts';
import { NO_TIME } from './records.ts';
import { KEYS_PER_STEP, keyedRecordsOf } from './thinned.ts';

/** `minMs` is above `maxMs` if no record has a time. */
export interface TimeRange {
  readonly minMs: number;
  readonly maxMs: number;
}

/** Of a batch without compression. */
export function* createTimeRange(batch: Buffer): Steps<TimeRange> {
  const { baseTimestampMs } = readHeader(batch, 0);
  let minMs = Number.POSITIVE_INFINITY;
  let maxMs = Number.NEGATIVE_INFINITY;
  let seen = 0;
  for (const { deltaMs } of keyedRecordsOf(batch)) {
    if (++seen % KEYS_PER_STEP === 0) yield;
    const timeMs = baseTimestampMs + deltaMs;
    if (timeMs === NO_TIME) continue;
    minMs = Math.min(minMs, timeMs);
    maxMs = Math.max(maxMs, timeMs);
  }
  return { minMs, maxMs };
}
