// Stores the sources of a block's records. Each record has the number of its source, and each field of the sources is a column that maps
// those numbers to its values. So a source costs its fields once, however many lines it has, and its values are never masked.
import { SOURCE_NAMES } from '../../contract/search.ts';
import type { Steps } from '../../lib/turns.ts';
import { fieldsOfSource, isSourceName, type Source } from '../fields/source.ts';
import { planesOf } from './codes.ts';
import { ColumnWriter, fitsDictionary, type Hidden } from './column-writer.ts';
import type { ColumnLayout } from './layout.ts';
import type { Section, SectionWriter } from './sections.ts';

export interface SourcesLayout {
  /** By row, the number of its source. 0 is none. */
  readonly numbers: readonly Section[];
  /** Their planes have a code for each of those numbers. */
  readonly columns: readonly ColumnLayout[];
}

/** A block ends at these. The first is below the size at which a dictionary takes no more values. */
const VALUE_BYTES_MAX = 1024 * 1024;
const CELLS_MAX = 2 ** 19;

interface Known {
  readonly number: number;
  /** The fields that got no column. */
  readonly rest: readonly (readonly [name: string, value: string])[];
}

export class SourceWriter {
  readonly #hidden: Hidden;
  readonly #columnsMax: number;
  readonly #columns = new Map<string, ColumnWriter>();
  /** Weak, so that the cache of sources alone bounds their memory. A source that is made again gets another number. */
  readonly #known = new WeakMap<Source, Known>();
  readonly #numbers: Uint16Array;
  #count = 1;
  #cells = 0;
  #valueBytes = 0;

  constructor(hidden: Hidden, rowsMax: number, columnsMax: number) {
    this.#hidden = hidden;
    this.#numbers = new Uint16Array(rowsMax);
    this.#columnsMax = SOURCE_NAMES.length + columnsMax;
  }

  get isFull(): boolean {
    return this.#valueBytes >= VALUE_BYTES_MAX || this.#cells >= CELLS_MAX;
  }

  /** Returns the fields that got no column. */
  add(source: Source, row: number): Known['rest'] {
    const known = this.#known.get(source) ?? this.#admit(source);
    this.#numbers[row] = known.number;
    return known.rest;
  }

  #admit(source: Source): Known {
    const number = this.#count++;
    const rest = fieldsOfSource(source).filter(([name, value]) => {
      const column = fitsDictionary(value) ? this.#columnOf(name) : null;
      if (column === null) return true;
      const { size } = column;
      column.addText(value, number);
      this.#cells += 1;
      if (column.size > size) this.#valueBytes += Buffer.byteLength(value);
      return false;
    });
    this.#known.set(source, { number, rest });
    return { number, rest };
  }

  #columnOf(name: string): ColumnWriter | null {
    const known = this.#columns.get(name);
    if (known !== undefined) return known;
    if (this.#columns.size >= this.#columnsMax && !isSourceName(name)) return null;
    const column = new ColumnWriter(name, 'recognized', this.#hidden, Number.POSITIVE_INFINITY);
    this.#columns.set(name, column);
    return column;
  }

  *finish(sections: SectionWriter, rows: number, pageBytes: number): Steps<SourcesLayout> {
    const columns: ColumnLayout[] = [];
    for (const [name, column] of this.#columns) {
      const { pages, isInVocabulary, codes } = column.finish(sections, this.#count, pageBytes);
      columns.push({
        name,
        role: column.role,
        isMasked: false,
        hasUnknown: false,
        isCommon: isSourceName(name),
        isInVocabulary,
        pages,
        codes: { planes: planesOf(codes, column.size, sections) },
      });
      yield;
    }
    const numbers =
      columns.length === 0 ? [] : planesOf(this.#numbers.subarray(0, rows), this.#count, sections);
    return { numbers, columns };
  }
}
