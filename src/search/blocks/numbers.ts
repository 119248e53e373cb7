// The kept numbers of a masked column. They are stored by entry, and within that by row: the lines of one message repeat their numbers.
import { planesOf, readPlanes } from './codes.ts';
import type { NumbersLayout } from './layout.ts';
import type { SectionReader, SectionWriter } from './sections.ts';

export interface Numbers {
  readonly values: Uint16Array;
  /** By code, how many numbers each of its rows has. */
  readonly widths: Uint16Array;
  /** By row, the place of its first number in `values`. */
  readonly starts: Int32Array;
}

function startsOf(codes: Uint16Array, widths: Uint16Array): Int32Array {
  const next = new Int32Array(widths.length + 1);
  for (let row = 0; row < codes.length; row += 1) (next[(codes[row] as number) + 1] as number) += 1;
  for (let code = 0; code < widths.length; code += 1)
    next[code + 1] = (next[code] as number) + (next[code + 1] as number) * (widths[code] as number);
  const starts = new Int32Array(codes.length);
  for (let row = 0; row < codes.length; row += 1) {
    const code = codes[row] as number;
    starts[row] = next[code] as number;
    (next[code] as number) += widths[code] as number;
  }
  return starts;
}

const SIZE = 2 ** 16;

export function writeNumbers(
  byRow: Uint16Array,
  codes: Uint16Array,
  widths: Uint16Array,
  sections: SectionWriter,
): NumbersLayout {
  const starts = startsOf(codes, widths);
  const values = new Uint16Array(byRow.length);
  for (let row = 0, from = 0; row < codes.length; row += 1) {
    const to = from + (widths[codes[row] as number] as number);
    for (let at = starts[row] as number; from < to; from += 1) values[at++] = byRow[from] as number;
  }
  return { values: planesOf(values, SIZE, sections, 'numbers'), widths: planesOf(widths, SIZE, sections) };
}

export function readNumbers(
  layout: NumbersLayout,
  codes: Uint16Array,
  file: Pick<SectionReader, 'read'>,
): Numbers {
  const widths = readPlanes(layout.widths, file);
  return { values: readPlanes(layout.values, file), widths, starts: startsOf(codes, widths) };
}
