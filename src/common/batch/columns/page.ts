// A page of a batch with columns: some hundred lines, which are unpacked together. It has three sections: their milliseconds, their
// nanoseconds, and their text.
import { VarintReader } from '../records.ts';
import { Encoding } from '../writer.ts';
import type { Rows } from './rows.ts';

/** Ends each line. UTF-8 has no such byte, and it compresses far better than a length. */
export const LINE_END = 0xff;

// Most programs write the time into their lines, and it takes a seventh of the compressed text. So a clock, `MM:SS.mmm`, is stored as its
// distance from the line's own time, in the same notation. That is nearly always the same few digits.

const CLOCK_BYTES = 9;
/** A position takes one byte. */
const NO_CLOCK = 0xff;
const CLOCK_AT_MAX = 100;
const HOUR_MS = 3_600_000;
const [ZERO, COLON, POINT, COMMA] = [0x30, 0x3a, 0x2e, 0x2c];
/** By position in a clock: how many digits are possible. 0 for a separator. */
const BASES = Uint8Array.of(6, 10, 0, 6, 10, 0, 10, 10, 10);

function hasClockDigits(text: Buffer, at: number): boolean {
  for (let index = 0; index < CLOCK_BYTES; index += 1) {
    const digit = (text[at + index] as number) - ZERO;
    const base = BASES[index] as number;
    if (base > 0 && (digit < 0 || digit >= base)) return false;
  }
  return true;
}

function findClock(text: Buffer, from: number, to: number): number {
  for (let at = from, last = Math.min(from + CLOCK_AT_MAX, to - CLOCK_BYTES); at <= last; at += 1)
    if (
      text[at + 2] === COLON &&
      (text[at + 5] === POINT || text[at + 5] === COMMA) &&
      hasClockDigits(text, at)
    )
      return at - from;
  return NO_CLOCK;
}

const canBeAt = (index: number, character: string): boolean =>
  (index === 2 ? /:/ : index === 5 ? /[.,]/ : /\d/).test(character);

/** The positions of a text that may be digits of a clock, and so may be stored as other digits. */
export function clockDigitsIn(text: string): Set<number> {
  const positions = new Set<number>();
  for (let start = 1 - CLOCK_BYTES; start < text.length; start += 1) {
    const covered = [...BASES.keys()].filter((index) => text[start + index] !== undefined);
    if (!covered.every((index) => canBeAt(index, text.charAt(start + index)))) continue;
    for (const index of covered) if (BASES[index] !== 0) positions.add(start + index);
  }
  return positions;
}

const pairAt = (text: Buffer, at: number): number =>
  10 * (text[at] as number) + (text[at + 1] as number) - 11 * ZERO;

function writePair(text: Buffer, value: number, at: number): void {
  text[at] = ZERO + ((value / 10) | 0);
  text[at + 1] = ZERO + (value % 10);
}

/** Replaces the clock by `timeMs` minus the clock, within an hour. A second call undoes the first. */
function invertClock(text: Buffer, at: number, timeMs: number): void {
  const seconds = 60 * pairAt(text, at) + pairAt(text, at + 3);
  const clockMs = 1000 * seconds + 10 * pairAt(text, at + 6) + (text[at + 8] as number) - ZERO;
  const inHourMs = (timeMs - HOUR_MS * Math.floor(timeMs / HOUR_MS)) | 0;
  const ms = (inHourMs + HOUR_MS - clockMs) % HOUR_MS;
  writePair(text, (ms / 60_000) | 0, at);
  writePair(text, ((ms / 1000) | 0) % 60, at + 3);
  writePair(text, ((ms / 10) | 0) % 100, at + 6);
  text[at + 8] = ZERO + (ms % 10);
}

// Nanoseconds are random, so they are not compressed: two take five bytes. The section is empty if all are 0.

const nanosAt = (cell: number): number => (5 * cell) >> 1;
const shiftOf = (cell: number): number => 4 * (cell & 1);

export const readNanos = (section: Buffer, cell: number): number =>
  section.length === 0 ? 0 : (section.readUIntLE(nanosAt(cell), 3) >> shiftOf(cell)) & 0xfffff;

function encodeNanos(rows: Rows, page: readonly number[]): Buffer {
  if (page.every((row) => rows.nanos(row) === 0)) return Buffer.alloc(0);
  const section = Buffer.alloc(nanosAt(page.length - 1) + 3);
  page.forEach((row, cell) => {
    const at = nanosAt(cell);
    section.writeUIntLE((section[at] as number) | (rows.nanos(row) << shiftOf(cell)), at, 3);
  });
  return section;
}

/** The sections, without compression. `page` has the row of each cell. */
export function encodePage(
  rows: Rows,
  page: readonly number[],
): { times: Buffer; nanos: Buffer; text: Buffer } {
  const text = Buffer.allocUnsafe(page.reduce((sum, row) => sum + rows.valueBytes(row) + 1, 0));
  const times = new Encoding(4 * page.length);
  times.end = page.length;
  let from = 0;
  let lastMs = 0;
  page.forEach((row, cell) => {
    const timeMs = rows.timeMs(row);
    const to = rows.copyValue(row, text, from);
    text[to] = LINE_END;
    const clockAt = timeMs === 0 ? NO_CLOCK : findClock(text, from, to);
    if (clockAt !== NO_CLOCK) invertClock(text, from + clockAt, timeMs);
    times.bytes[cell] = clockAt;
    times.addNumber(timeMs - lastMs);
    from = to + 1;
    lastMs = timeMs;
  });
  return { times: times.written, nanos: encodeNanos(rows, page), text };
}

export interface PageTimes {
  /** By cell: the position of the clock in its line, and the time. */
  readonly clocks: Uint8Array;
  readonly timesMs: Float64Array;
}

export function decodeTimes(section: Buffer, cells: number): PageTimes {
  const timesMs = new VarintReader(section, cells, section.length).list(cells);
  for (let cell = 1; cell < cells; cell += 1) (timesMs[cell] as number) += timesMs[cell - 1] as number;
  return { clocks: section, timesMs };
}

export interface PageText {
  /** Each line is followed by LINE_END. */
  readonly bytes: Buffer;
  /** Where each cell begins, and where the last one ends. */
  readonly starts: Int32Array;
}

/** Restores the lines within `bytes`. */
export function decodeText(bytes: Buffer, { clocks, timesMs }: PageTimes): PageText {
  const starts = new Int32Array(timesMs.length + 1);
  for (let cell = 0, from = 0, { length } = timesMs; cell < length; cell += 1) {
    const clockAt = clocks[cell] as number;
    if (clockAt !== NO_CLOCK) invertClock(bytes, from + clockAt, timesMs[cell] as number);
    from = bytes.indexOf(LINE_END, from) + 1;
    if (from === 0) break;
    starts[cell + 1] = from;
  }
  if (starts.at(-1) !== bytes.length) throw new RangeError('the lines do not fill their page');
  return { bytes, starts };
}
