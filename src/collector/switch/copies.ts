// The OpenTelemetry Collector reads a container's first lines twice, and its reader `first` can be ahead of its reader `all`. Only `all` is
// sure to have sent what it has read, so this collector continues from there. It sends the next lines under that reader's name, and the
// leader drops those that `first` has delivered (api/ingest/repeats/overlap.ts).
import { type Entry, encodeAttribute } from '../../shipping/otlp.ts';
import type { KnownFile } from './state.ts';

/** As in the chart's _operators.tpl. */
const SHARED_LINES = 2000;
const GZIP_START = 0x1f;
const READER = encodeAttribute('dlog.reader', 'all');
const SHARED_TIME = encodeAttribute('dlog.shared_time', 'true');
/** CRI-O gives all lines of one write the same time. It always writes a numeric zone. */
const NUMERIC_ZONE = /^\d[\dT:.-]+[+-]\d\d:\d\d /;

/** The lines of one container that `first` may have sent. */
export interface Copies {
  readonly untilSeconds: number;
  readonly isTimeShared: boolean;
}

/** Takes what the two readers know of one container. Undefined unless `first` is ahead. */
export function copiesOf(
  first: readonly KnownFile[],
  all: readonly KnownFile[],
  nowMs: number,
): Copies | undefined {
  const isSame = (one: Buffer, other: Buffer): boolean =>
    one.subarray(0, other.length).equals(other.subarray(0, one.length));
  const ahead = first.find(({ firstBytes, offset }) => {
    // `first` does not decompress a file, and sends nothing of it.
    if (firstBytes[0] === GZIP_START) return false;
    const other = all.find((one) => isSame(one.firstBytes, firstBytes));
    return offset > (other?.offset ?? 0) && (other?.lines ?? 0) < SHARED_LINES;
  });
  if (ahead === undefined) return undefined;
  return {
    untilSeconds: Math.ceil(nowMs / 1000),
    isTimeShared: NUMERIC_ZONE.test(ahead.firstBytes.toString('latin1', 0, 64)),
  };
}

export function withReader(entry: Entry, copies: Copies | undefined): Entry {
  if (copies === undefined || entry.seconds > copies.untilSeconds) return entry;
  return {
    ...entry,
    attributes: [...entry.attributes, READER, ...(copies.isTimeShared ? [SHARED_TIME] : [])],
  };
}
