// Keeps the searches of 0.11.0 exact in our blocks, which it takes for current. Columns that only that version reads mark the rows that
// its parser may read differently, so it reads their records. It keeps the marks when it joins small blocks.
import { LEVELS } from '../../contract/search.ts';
import { type Contents, hashOfName, type OpenBlock, UNKNOWN } from '../blocks/block.ts';
import { planesOf, readPlanes } from '../blocks/codes.ts';
import { type CodesLayout, FIRST_ENTRY, OVERFLOW, ROLLBACK_REST } from '../blocks/layout.ts';
import type { SectionWriter } from '../blocks/sections.ts';
import { type Entry, pairsOf } from '../fields/entry.ts';
import { EXTRACTED } from '../fields/source.ts';
import type { BlockTerms } from './block-terms.ts';

export class RollbackWriter {
  readonly #terms: BlockTerms;
  /** By row, OVERFLOW if the fields that the table of words names may differ. */
  readonly #fields: Uint16Array;
  /** The same for the level and the service. */
  readonly #recognized: Uint16Array;

  constructor(terms: BlockTerms, rowsMax: number) {
    this.#terms = terms;
    this.#fields = new Uint16Array(rowsMax);
    this.#recognized = new Uint16Array(rowsMax);
  }

  add(entry: Entry, row: number): void {
    const { inFrames, level, statedLevel, service } = entry;
    for (const { name } of pairsOf(entry)) this.#addField(name, row);
    for (const name of inFrames.names) for (const end of ['', EXTRACTED]) this.#addField(name + end, row);
    if (inFrames.names.length === 0 && (level !== 'error' || statedLevel === 'error')) return;
    this.#recognized[row] = OVERFLOW;
    // A value that has overflowed can only have words that are hidden in its part.
    const words = Buffer.from([...LEVELS, service ?? '', ...inFrames.values].join(' '));
    this.#terms.add(words, 0, words.length, row);
  }

  #addField(name: string, row: number): void {
    this.#terms.words.add(hashOfName(name), this.#terms.parts[row] as number);
    this.#fields[row] = OVERFLOW;
  }

  /** Throws DamagedBlock. */
  addBlock({ contents, file }: OpenBlock, firstRow: number): void {
    const copy = (codes: CodesLayout | undefined, marks: Uint16Array): void => {
      if (codes && 'planes' in codes) marks.set(readPlanes(codes.planes, file), firstRow);
    };
    copy(contents.rollbackRest?.codes, this.#fields);
    copy(contents.revised3?.[0]?.codes, this.#recognized);
  }

  /** Adds the codes that tell streams apart to `keys`. */
  finish(
    sections: SectionWriter,
    rows: number,
    keys: Uint16Array[],
  ): Pick<Contents, 'rollbackRest' | 'revised3'> {
    const layoutOf = (marks: Uint16Array) =>
      marks.includes(OVERFLOW)
        ? { ...UNKNOWN, codes: { planes: planesOf(marks.subarray(0, rows), FIRST_ENTRY, sections) } }
        : undefined;
    const [fields, recognized] = [this.#fields, this.#recognized].map(layoutOf);
    if (recognized) keys.push(this.#recognized.subarray(0, rows));
    return {
      rollbackRest: fields && { ...fields, name: ROLLBACK_REST },
      revised3: recognized
        ? ['level', 'service'].map((name) => ({ ...recognized, name, role: 'revised' }))
        : [],
    };
  }
}
