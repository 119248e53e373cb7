// The times of a block's records. Each part has its bounds, so a search decodes only the parts that reach across an edge of its buckets
// or its period.
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Section, SectionReader, SectionWriter } from './sections.ts';

export interface TimesLayout {
  /** Each has those of SECTION_PARTS parts. So a short period fetches little of an archived block. */
  readonly steps: readonly Section[];
  /** Of each part: its lowest and highest time, and where its steps begin in their section. */
  readonly bounds: Section;
}

/** The rows [from, to). */
export interface TimedPart {
  readonly from: number;
  readonly to: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Counted from the row `from`. Do not change them. Throws DamagedBlock. */
  timesMs(): Float64Array;
}

const SECTION_PARTS = 12;
const STEP_BYTES_MAX = 8;
const NUMBER_BYTES = 8;
const BOUNDS_BYTES = 3 * NUMBER_BYTES;

/** The steps between the times as varints. The first byte of each has the sign in its lowest bit. */
export function encodeTimes(timesMs: ArrayLike<number>): Uint8Array {
  const bytes = new Uint8Array(STEP_BYTES_MAX * timesMs.length);
  let at = 0;
  for (let row = 0, lastMs = 0, { length } = timesMs; row < length; row += 1) {
    const stepMs = (timesMs[row] as number) - lastMs;
    lastMs = timesMs[row] as number;
    let left = Math.floor(Math.abs(stepMs) / 0x40);
    bytes[at] = ((Math.abs(stepMs) - 0x40 * left) << 1) | (stepMs < 0 ? 1 : 0);
    for (; left > 0; left = Math.floor(left / 0x80)) {
      (bytes[at++] as number) |= 0x80;
      bytes[at] = left % 0x80;
    }
    at += 1;
  }
  return bytes.subarray(0, at);
}

export function decodeTimes(bytes: Uint8Array, rows: number): Float64Array {
  const timesMs = new Float64Array(rows);
  for (let row = 0, at = 0, lastMs = 0; row < rows; row += 1) {
    const first = bytes[at++] as number;
    let stepMs = (first & 0x7f) >>> 1;
    for (let byte = first, factor = 0x40; byte >= 0x80; factor *= 0x80) {
      byte = bytes[at++] as number;
      stepMs += (byte & 0x7f) * factor;
    }
    lastMs += stepMs * (1 - 2 * (first & 1));
    timesMs[row] = lastMs;
  }
  return timesMs;
}

function boundsOf(timesMs: readonly number[]): { minMs: number; maxMs: number } {
  let minMs = Number.MAX_SAFE_INTEGER;
  let maxMs = 0;
  for (let row = 0; row < timesMs.length; row += 1) {
    minMs = Math.min(minMs, timesMs[row] as number);
    maxMs = Math.max(maxMs, timesMs[row] as number);
  }
  return { minMs, maxMs };
}

/** `starts` has the first row of each part. */
export function writeTimes(
  timesMs: readonly number[],
  starts: readonly number[],
  sections: SectionWriter,
): TimesLayout {
  const bounds = Buffer.alloc(BOUNDS_BYTES * starts.length);
  const steps: Buffer[] = [];
  for (const [part, from] of starts.entries()) {
    const section = Math.floor(part / SECTION_PARTS);
    const before = steps[section] ?? Buffer.alloc(0);
    const own = timesMs.slice(from, starts[part + 1]);
    const { minMs, maxMs } = boundsOf(own);
    for (const [at, number] of [minMs, maxMs, before.length].entries())
      bounds.writeDoubleLE(number, BOUNDS_BYTES * part + NUMBER_BYTES * at);
    steps[section] = Buffer.concat([before, encodeTimes(own)]);
  }
  return { steps: steps.map((bytes) => sections.add(bytes, 'codes')), bounds: sections.add(bounds, 'plain') };
}

/** Throws DamagedBlock. */
export function readTimes(
  layout: TimesLayout,
  starts: readonly number[],
  rows: number,
  file: SectionReader,
): TimedPart[] {
  const bounds = file.read(layout.bounds);
  const stepsIn = remembered((section: Section) => file.read(section));
  return starts.map((from, part) => {
    const to = starts[part + 1] ?? rows;
    const at = BOUNDS_BYTES * part;
    const steps = (): Buffer => stepsIn(layout.steps[Math.floor(part / SECTION_PARTS)] as Section);
    let timesMs: Float64Array | undefined;
    return {
      from,
      to,
      minMs: bounds.readDoubleLE(at),
      maxMs: bounds.readDoubleLE(at + NUMBER_BYTES),
      timesMs() {
        timesMs ??= decodeTimes(steps().subarray(bounds.readDoubleLE(at + 2 * NUMBER_BYTES)), to - from);
        return timesMs;
      },
    };
  });
}
