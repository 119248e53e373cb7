// Stores the codes of a block's columns. Zstd's entropy coding leaves a few bits of each.

import assert from 'node:assert';
import type { CodesLayout } from './layout.ts';
import type { Section, SectionReader, SectionWriter } from './sections.ts';
import { interleaved } from './vectors.ts';

const BASES_MAX = 16;
/** A base has so many rows for each of its codes. Otherwise the map is about as large as the codes that it replaces. */
const ROWS_PER_CODE_MIN = 8;
const NO_CODE = 0xffff;

export interface Base {
  readonly column: number;
  readonly codes: Uint16Array;
  readonly size: number;
}

/** For each code of the base, the one code that its rows have. Null if some have several. */
function mapOf(base: Base, codes: Uint16Array): Uint16Array | null {
  const map = new Uint16Array(base.size).fill(NO_CODE);
  const keys = base.codes;
  for (let row = 0, { length } = codes; row < length; row += 1) {
    const key = keys[row] as number;
    if (map[key] === NO_CODE) map[key] = codes[row] as number;
    else if (map[key] !== codes[row]) return null;
  }
  return map.map((code) => (code === NO_CODE ? 0 : code));
}

function isConstant(codes: Uint16Array): boolean {
  for (let row = 1, { length } = codes; row < length; row += 1) if (codes[row] !== codes[0]) return false;
  return true;
}

/** A larger code would lose its high byte, or stand for no entry. */
function assertBelow(codes: Uint16Array, size: number): void {
  const { length } = codes;
  let row = 0;
  while (row < length && (codes[row] as number) < size) row += 1;
  assert(row === length, "each code must be below its column's size");
}

function highBytesOf(codes: Uint16Array): Uint8Array {
  const bytes = new Uint8Array(codes.length);
  for (let row = 0, { length } = codes; row < length; row += 1) bytes[row] = (codes[row] as number) >>> 8;
  return bytes;
}

/** Give it the columns with more different codes first: only those can be the base of another. */
export class CodesWriter {
  readonly #sections: SectionWriter;
  readonly #bases: Base[];

  constructor(sections: SectionWriter, first: Base | null) {
    this.#sections = sections;
    this.#bases = first === null ? [] : [first];
  }

  /** All codes are below `size`. Those that take little room are kept as they are, and so are read faster. */
  add(column: number, codes: Uint16Array, size: number, isSmall: boolean): CodesLayout {
    if (isConstant(codes)) {
      assertBelow(codes.subarray(0, 1), size);
      return { constant: codes[0] ?? 0 };
    }
    for (const base of isSmall ? [] : this.#bases.toReversed()) {
      const map = mapOf(base, codes);
      if (map !== null) return { base: base.column, planes: planesOf(map, size, this.#sections) };
    }
    if (this.#bases.length < BASES_MAX && ROWS_PER_CODE_MIN * size <= codes.length)
      this.#bases.push({ column, codes, size });
    return { planes: planesOf(codes, size, this.#sections) };
  }
}

/** Writes the low bytes of the codes, and the high ones if `size` needs them. */
export function planesOf(
  codes: Uint16Array,
  size: number,
  sections: SectionWriter,
  kind: 'codes' | 'numbers' = 'codes',
): Section[] {
  if (size <= NO_CODE) assertBelow(codes, size);
  const planes = [new Uint8Array(codes), ...(size > 0x100 ? [highBytesOf(codes)] : [])];
  return planes.map((plane) => sections.add(plane, kind));
}

function picked(plane: Uint8Array, rows: Uint16Array): Uint8Array {
  const bytes = new Uint8Array(rows.length);
  for (let at = 0, { length } = rows; at < length; at += 1) bytes[at] = plane[rows[at] as number] as number;
  return bytes;
}

/** The codes of these rows, or of all. */
export function readPlanes(
  planes: readonly Section[],
  file: Pick<SectionReader, 'read'>,
  rows?: Uint16Array,
): Uint16Array {
  const [low, high] = planes.map((plane) =>
    rows === undefined ? file.read(plane) : picked(file.read(plane), rows),
  );
  return high === undefined ? new Uint16Array(low as Uint8Array) : interleaved(low as Uint8Array, high);
}
