// The kept numbers of a column with placeholders. They are stored by entry, and within that by row: the lines of one message repeat their numbers.
import { planesOf, readPlanes } from './codes.ts';
import type { NumbersLayout } from './layout.ts';
import type { SectionReader, SectionWriter } from './sections.ts';

export interface Numbers {
  readonly values: Uint16Array;
  /** By code, how many numbers each of its rows has. */
  readonly widths: Uint16Array;
  /** By code, the position of its first number in `values`. */
  readonly starts: Int32Array;
  /** By code, how many rows have a lower one. */
  readonly firsts: Int32Array;
}

function positionsOf(codes: Uint16Array, widths: Uint16Array): Pick<Numbers, 'starts' | 'firsts'> {
  const starts = new Int32Array(widths.length + 1);
  const firsts = new Int32Array(widths.length + 1);
  for (let row = 0, { length } = codes; row < length; row += 1)
    (firsts[(codes[row] as number) + 1] as number) += 1;
  for (let code = 0, { length } = widths; code < length; code += 1) {
    starts[code + 1] = (starts[code] as number) + (firsts[code + 1] as number) * (widths[code] as number);
    (firsts[code + 1] as number) += firsts[code] as number;
  }
  return { starts, firsts };
}

const SIZE = 2 ** 16;

export function writeNumbers(
  byRow: Uint16Array,
  codes: Uint16Array,
  widths: Uint16Array,
  sections: SectionWriter,
): NumbersLayout {
  const { starts } = positionsOf(codes, widths);
  const values = new Uint16Array(byRow.length);
  for (let row = 0, from = 0, { length } = codes; row < length; row += 1) {
    const code = codes[row] as number;
    for (let left = widths[code] as number; left > 0; left -= 1)
      values[(starts[code] as number)++] = byRow[from++] as number;
  }
  return { values: planesOf(values, SIZE, sections, 'numbers'), widths: planesOf(widths, SIZE, sections) };
}

export function readNumbers(
  layout: NumbersLayout,
  codes: Uint16Array,
  file: Pick<SectionReader, 'read'>,
): Numbers {
  const widths = readPlanes(layout.widths, file);
  const { starts, firsts } = positionsOf(codes, widths);
  return { values: readPlanes(layout.values, file), widths, starts, firsts };
}
