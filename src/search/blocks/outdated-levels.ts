// Derives the revised levels of an outdated block (fields/revised.ts) from its former levels and its messages. The default histogram and
// most alerts ask for levels, so they must not depend on the records, which may be in a bucket.
import { LEVELS, type Level } from '../../contract/search.ts';
import {
  CRASH_PHRASES,
  FAILURE_SIGNS,
  HIDDEN_CLASS_ENDS,
  mayBeFailure,
  mayHideClass,
  mayHideMeasurement,
} from '../fields/failures.ts';
import { WORKER_PHRASES, WORKER_SIGNS, workerLineIn } from '../fields/php-fpm.ts';
import { mayHideLevel, mayWrapLevel, revisedLevelOf } from '../fields/revised.ts';
import { type Word, wordsOf } from '../words.ts';
import { type Column, DictionaryPage } from './column.ts';
import { type ColumnLayout, END, FIRST_ENTRY, MISSING, OVERFLOW, PLACEHOLDERS } from './layout.ts';
import { hasWords, type Indexed, narrow, recognizedIn, textRowsOf } from './signs.ts';
import { mayPlaceholderHide } from './trigrams.ts';
import { ANY_PAGE } from './word-table.ts';

const SIGNS = new RegExp(
  [FAILURE_SIGNS.source, '\u001b', `${String.fromCharCode(PLACEHOLDERS.name)}: `, ...WORKER_SIGNS].join('|'),
);
/** The format of PHP's own errors, in which no digit comes before the level. */
const PHP_ERROR = /^PHP (?:Fatal|Parse|Warning|Notice|Deprecated)(?: error)?:/;

/** Whether the level depends on words that placeholders have replaced. */
function needsDigits(former: Level | null, message: string): boolean {
  // A placeholder takes the end of an escape sequence together with the next word.
  if (mayHideLevel(former, message)) return true;
  const inner = mayWrapLevel(former) ? workerLineIn(message) : null;
  if (inner !== null) return inner.includes('\ufffd') && !PHP_ERROR.test(inner);
  return mayBeFailure(former) && mayHideMeasurement(message);
}

/** The code of the revised level, MISSING if the former one stays, and OVERFLOW if placeholders hide the answer. */
function codeOf(block: Indexed, former: Level | null, message: string): number {
  const hasPlaceholders = message.includes('\ufffd');
  if (hasPlaceholders && needsDigits(former, message)) return OVERFLOW;
  const level = revisedLevelOf(former, message);
  if (level !== null) return level === former ? MISSING : FIRST_ENTRY + LEVELS.indexOf(level);
  const isHidden = (end: string): boolean => mayPlaceholderHide(block.trigrams('placeholderTrigrams'), end);
  return hasPlaceholders && mayHideClass(message) && HIDDEN_CLASS_ENDS.some(isHidden) ? OVERFLOW : MISSING;
}

const CRASH_WORDS = CRASH_PHRASES.map(wordsOf);
const WORKER_WORDS = WORKER_PHRASES.map(wordsOf);

function mayChange(block: Indexed, level: string | null): boolean {
  const isInBlock = (words: readonly Word[]): boolean => hasWords(block, words);
  const mayFail = level === 'warn' ? CRASH_WORDS.some(isInBlock) : mayBeFailure(level);
  return mayFail || (mayWrapLevel(level) && WORKER_WORDS.some(isInBlock));
}

/** By code, the messages of the rows of `among` that have SIGNS. The others, such as those of info lines, are most of the dictionary. */
function suspectsIn(block: Indexed, column: Column, among: Uint8Array): Map<number, string> {
  const { codes } = column;
  const isUsed = new Uint8Array(column.size);
  for (let row = 0, { length } = among; row < length; row += 1)
    (isUsed[codes[row] as number] as number) |= among[row] as number;
  const messages = new Map<number, string>();
  let first = FIRST_ENTRY;
  for (const layout of column.layout.pages) {
    for (let entry = 0; entry < layout.entries; entry += 1) {
      if (isUsed[first + entry] === 0) continue;
      const page = block.page(layout);
      if (SIGNS.test(page.latin1.slice(page.starts[entry], page.starts[entry + 1])))
        messages.set(first + entry, page.textOf(entry));
    }
    first += layout.entries;
  }
  return messages;
}

/** By row, as `codeOf`. Null if no row can change. Throws DamagedBlock. */
export function revisedLevelsIn(block: Indexed): Uint16Array | null {
  const among = textRowsOf(block);
  if (among.includes(1)) narrow(among, block, 'level', (level) => mayChange(block, level ?? null));
  if (!among.includes(1)) return null;
  const found = new Uint16Array(among.length);
  const levels = recognizedIn(block, 'level');
  const formers = (levels?.values ?? [null]) as (Level | null | undefined)[];
  const levelCodes = levels?.codes;
  const isPlain = among.slice();
  narrow(isPlain, block, 'spelling', (spelling) => spelling === 'message');
  for (const column of block.columnsOf('message')) {
    const messages = suspectsIn(block, column, among);
    if (messages.size === 0 && !column.layout.hasOverflow) continue;
    const known = new Map<number, number>();
    const { codes } = column;
    for (let row = 0, { length } = among; row < length; row += 1) {
      const code = among[row] === 1 ? (codes[row] as number) : MISSING;
      const message = messages.get(code);
      if (code === OVERFLOW) found[row] = OVERFLOW;
      if (message === undefined || found[row] === OVERFLOW) continue;
      const levelCode = levelCodes?.[row] ?? MISSING;
      const former = formers[levelCode];
      const key = code * formers.length + levelCode;
      const revised = known.get(key) ?? (former === undefined ? OVERFLOW : codeOf(block, former, message));
      known.set(key, revised);
      // Without that spelling, the line may be JSON or logfmt after all.
      found[row] = revised === MISSING || isPlain[row] === 1 ? revised : OVERFLOW;
    }
  }
  return found;
}

/** The dictionary of DERIVED_LEVELS. */
export const LEVEL_NAMES = new DictionaryPage(
  Buffer.concat(LEVELS.flatMap((level) => [Buffer.from(level), Buffer.of(END)])),
  LEVELS.length,
);

/** It does not have the role `revised`, because a stream of the block's summary may have several of its values. */
export const DERIVED_LEVELS: ColumnLayout = {
  name: 'level',
  role: 'field',
  envelope: 'none',
  hasPlaceholders: false,
  hasOverflow: false,
  isCommon: false,
  pages: [{ number: ANY_PAGE, entries: LEVELS.length, text: [0, 0, 0] }],
  codes: { planes: [] },
  numbers: undefined,
};
