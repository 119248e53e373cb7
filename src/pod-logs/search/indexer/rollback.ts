// Keeps the searches of 0.12.0 exact in our blocks, which it takes for current. If its parser may give some rows another level, the block
// gets a second column of levels that only 0.12.0 reads. Those rows have no known value there, so it reads their records.
import { LEVELS } from '../../../common/contract/search.ts';
import { type OpenBlock, UNKNOWN } from '../blocks/block.ts';
import { planesOf, readPlanes } from '../blocks/codes.ts';
import { type ColumnLayout, FIRST_ENTRY, MISSING, OVERFLOW } from '../blocks/layout.ts';
import type { SectionWriter } from '../blocks/sections.ts';
import { type Entry, visibleFieldsOf } from '../fields/entry.ts';
import { trimmedMessageOf } from '../fields/inferred-level.ts';
import { jsonEndIn } from '../fields/layers.ts';
import { containerEntryOf } from '../fields/parse.ts';
import type { Reading } from '../fields/reading.ts';
import { kubernetesLevelOf } from '../fields/roles.ts';
import type { BlockTerms } from './block-terms.ts';
import type { Rest } from './source-writer.ts';

const LEVEL_WORDS = Buffer.from(LEVELS.join(' '));

/** 0.12.0 does not see Kubernetes' format in a line that was collected with its time. */
const mayBeOfKubernetes = ({ source, level, names, jsonLines, lineFrom }: Entry): boolean =>
  source !== null &&
  level !== null &&
  names.includes('ts') &&
  // The field may be that of a line within the message.
  (!names.includes('level', lineFrom) || jsonLines.slice(0, -1).some((line) => line.includes('"ts"')));

/** It does see that format in pairs. */
const hasKubernetesPairs = ({ syntax, names, values }: Entry): boolean =>
  syntax !== 'json' && kubernetesLevelOf((name) => values[names.lastIndexOf(name)]) !== null;

/** It reads the message of JSON or logfmt as a line of text if the line has colours, or space at its end. */
const isUntidy = ({ syntax, line, jsonLines, textLines }: Entry): boolean =>
  syntax !== null && !(syntax === 'json' ? jsonLines : textLines).includes(line);

/** It also lets the space at the end of a text count, and takes the level of JSON with a stack trace from only one of the two. */
const isUnusualText = (entry: Entry): boolean =>
  entry.syntax === null &&
  (trimmedMessageOf(entry) !== entry.message ||
    jsonEndIn(entry.prose) >= 0 ||
    entry.jsonLines.some((line) => jsonEndIn(line) >= 0));

/** The fields that 0.12.0 may find in the message, because it reads that as a line. They must go to the rest. */
function formerFieldsOf(entry: Entry, reading: Reading): Rest {
  const { names, values, message, timeMs } = entry;
  const isRead = isUntidy(entry) ? message.includes('{') : names[values.indexOf(message)] !== 'msg';
  const fields = isRead ? visibleFieldsOf(containerEntryOf(message, timeMs, reading)) : [];
  const isPlain = fields.length === 1 && fields[0]?.[0] === 'message';
  return isPlain ? [] : fields.map(([name, value]) => [name, value]);
}

export class RollbackWriter {
  readonly #terms: BlockTerms;
  /** By row, OVERFLOW if the level may differ. */
  readonly #marks: Uint16Array;
  #markedPart = -1;

  constructor(terms: BlockTerms, rowsMax: number) {
    this.#terms = terms;
    this.#marks = new Uint16Array(rowsMax);
  }

  /** Returns the fields that only 0.12.0 may find. */
  add(entry: Entry, row: number, reading: Reading): Rest {
    const mayHaveFields = mayBeOfKubernetes(entry) || isUntidy(entry);
    if (mayHaveFields || isUnusualText(entry) || hasKubernetesPairs(entry)) this.mark(row);
    return mayHaveFields ? formerFieldsOf(entry, reading) : [];
  }

  mark(row: number): void {
    this.#marks[row] = OVERFLOW;
    const part = this.#terms.parts[row] as number;
    if (part === this.#markedPart) return;
    this.#markedPart = part;
    // A value that has overflowed can only have words that are hidden in its part.
    this.#terms.add(LEVEL_WORDS, 0, LEVEL_WORDS.length, row);
  }

  /** Throws DamagedBlock. */
  addBlock({ contents, file }: OpenBlock, firstRow: number): void {
    const codes = contents.rollbackLevel?.codes;
    if (codes === undefined || !('planes' in codes)) return;
    const marks = readPlanes(codes.planes, file).map((code) => (code === OVERFLOW ? code : MISSING));
    this.#marks.set(marks, firstRow);
  }

  /** If the block has a column of levels, its codes are the last of `keys`, which tell streams apart. Adds the marks to those. */
  finish(
    level: ColumnLayout | undefined,
    sections: SectionWriter,
    rows: number,
    keys: Uint16Array[],
  ): ColumnLayout | undefined {
    const marks = this.#marks.subarray(0, rows);
    if (!marks.includes(OVERFLOW)) return undefined;
    const codes = level ? (keys.at(-1) as Uint16Array).map((code, row) => marks[row] || code) : marks;
    const layout = level ?? { ...UNKNOWN, name: 'level', role: 'recognized' };
    const size = layout.pages.reduce((sum, { entries }) => sum + entries, FIRST_ENTRY);
    keys.push(marks);
    return { ...layout, hasOverflow: true, codes: { planes: planesOf(codes, size, sections) } };
  }
}
