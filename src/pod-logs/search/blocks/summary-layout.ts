// How the summary of a block is stored. Rows with the same source and the same recognized values, such as the level, form a stream.
// The summary has the lines and bytes of each stream, and its lines in each slot of time.
import type { Section, SectionWriter } from './sections.ts';
import { encodeTimes } from './times.ts';

export interface SummaryLayout {
  /** Three lists of 32-bit numbers, by stream: its first row, its lines, and their bytes. */
  readonly streams: Section;
  /** Null if they would be nearly as large as the rows. */
  readonly slots: SlotsLayout | null;
}

export interface SlotsLayout {
  readonly widthMs: number;
  readonly count: number;
  /** The numbers of the slots that have lines, ascending, as `encodeTimes` writes them. */
  readonly numbers: Section;
  /** Pairs of bytes: the distance from the previous stream, and lines to add. Two zeros end a slot. */
  readonly cells: Section;
}

/** By row. */
export interface Summarized {
  /** The numbers of the sources, and the codes of each column with the role `recognized`. */
  readonly keys: readonly Uint16Array[];
  readonly timesMs: ArrayLike<number>;
  readonly lineBytes: Uint16Array;
}

/** In place of the bytes of a stream with a line whose size does not fit into `lineBytes`. */
export const UNKNOWN_BYTES = 0xffffffff;
const STREAMS_MAX = 4096;
/** The narrowest width is chosen that gives at most one cell for two rows, beyond CELLS_MIN. */
const WIDTHS_MS = [1000, 10_000, 60_000, 600_000, 3_600_000];
const CELLS_MIN = 256;
const BYTE_MAX = 0xff;

/** A round time has a slot to itself, since it begins a bucket of a histogram but ends a range of LogQL. */
const slotOf = (timeMs: number, widthMs: number): number =>
  Math.floor(timeMs / widthMs) + Math.ceil(timeMs / widthMs);

export const slotStartMs = (slot: number, widthMs: number): number => {
  const round = Math.floor(slot / 2);
  return round * widthMs + (slot - 2 * round);
};

/** Numbers the streams in the order of their first rows. Null if there are too many. */
function streamsOf(keys: Summarized['keys'], rows: number): { streams: Uint16Array; count: number } | null {
  const streams = new Uint16Array(rows);
  let count = 1;
  for (const codes of keys) {
    const numbers = new Map<number, number>();
    for (let row = 0, last = -1, number = 0; row < rows; row += 1) {
      const pair = (codes[row] as number) * STREAMS_MAX + (streams[row] as number);
      if (pair !== last) number = numbers.get(pair) ?? numbers.set(pair, numbers.size).size - 1;
      if (number === STREAMS_MAX) return null;
      streams[row] = number;
      last = pair;
    }
    count = numbers.size;
  }
  return { streams, count };
}

function totalsOf(streams: Uint16Array, count: number, lineBytes: Uint16Array): Uint32Array {
  const totals = new Uint32Array(3 * count);
  for (let row = streams.length - 1; row >= 0; row -= 1) {
    const stream = streams[row] as number;
    const sizeBytes = lineBytes[row] === 0xffff ? UNKNOWN_BYTES : (lineBytes[row] as number);
    totals[stream] = row;
    (totals[count + stream] as number) += 1;
    totals[2 * count + stream] = Math.min(UNKNOWN_BYTES, (totals[2 * count + stream] as number) + sizeBytes);
  }
  return totals;
}

/** By slot, the stream of each of its rows. Null if there are more than `slotsMax`. */
function bySlot(
  streams: Uint16Array,
  timesMs: ArrayLike<number>,
  widthMs: number,
  slotsMax: number,
): Map<number, number[]> | null {
  const slots = new Map<number, number[]>();
  let own: number[] = [];
  for (let row = 0, last = Number.NaN, { length } = streams; row < length; row += 1) {
    const slot = slotOf(timesMs[row] as number, widthMs);
    if (slot !== last) own = slots.get(slot) ?? [];
    if (own.push(streams[row] as number) === 1) slots.set(slot, own);
    if (slots.size > slotsMax) return null;
    last = slot;
  }
  return slots;
}

/** `lines` has a zero for each stream, before and after. */
function addSlot(cells: number[], streams: readonly number[], lines: Int32Array): void {
  const distinct = streams.filter((stream) => (lines[stream] as number)++ === 0);
  let previous = 0;
  for (const stream of new Uint16Array(distinct).sort()) {
    for (; stream - previous > BYTE_MAX; previous += BYTE_MAX) cells.push(BYTE_MAX, 0);
    for (let left = lines[stream] as number; left > 0; left -= BYTE_MAX, previous = stream)
      cells.push(stream - previous, Math.min(left, BYTE_MAX));
    lines[stream] = 0;
  }
  cells.push(0, 0);
}

function writeSlots(
  streams: Uint16Array,
  timesMs: ArrayLike<number>,
  sections: SectionWriter,
): SlotsLayout | null {
  const cellsMax = CELLS_MIN + streams.length / 2;
  const lines = new Int32Array(STREAMS_MAX);
  for (const widthMs of WIDTHS_MS) {
    const slots = bySlot(streams, timesMs, widthMs, cellsMax / 2);
    if (slots === null) continue;
    const numbers = [...slots.keys()].sort((one, other) => one - other);
    const cells: number[] = [];
    for (const slot of numbers)
      if (cells.length / 2 <= cellsMax) addSlot(cells, slots.get(slot) as number[], lines);
    if (cells.length / 2 > cellsMax) continue;
    return {
      widthMs,
      count: numbers.length,
      numbers: sections.add(encodeTimes(numbers), 'codes'),
      cells: sections.add(new Uint8Array(cells), 'codes'),
    };
  }
  return null;
}

/** Null if the block has too many streams for a summary. */
export function writeSummary(
  { keys, timesMs, lineBytes }: Summarized,
  sections: SectionWriter,
): SummaryLayout | null {
  const found = lineBytes.length === 0 ? null : streamsOf(keys, lineBytes.length);
  if (found === null) return null;
  return {
    streams: sections.add(new Uint8Array(totalsOf(found.streams, found.count, lineBytes).buffer), 'text'),
    slots: writeSlots(found.streams, timesMs, sections),
  };
}
