// Answers LogQL's `|=`, and a `|~` without operators, for all records of a block. The index has fields and not lines, so the spelling of each line (blocks/forms.ts)
// says whether its fields decide.
import { hasWords, isField, type OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { ESCAPED_CONTROLS, type Spelling } from '../blocks/forms.ts';
import { addMapped, isZero } from '../blocks/vectors.ts';
import { pageBit } from '../blocks/word-table.ts';
import { EXTRACTED } from '../fields/source.ts';
import { needleOf } from '../records/prefilter.ts';
import { fold, isLetterAt, wordsOf } from '../words.ts';
import {
  type BlockFilter,
  filterColumns,
  filterPresent,
  type Probe,
  pagesWithWords,
} from './filter-block.ts';
import { filterLines, filterWholeWords } from './filter-spanning.ts';
import { allLeaves, fragmentsOf, wholeWordsOf } from './index-terms.ts';
import { Literal } from './literal.ts';
import { both, either, forRows, joined, type MatchMask, NO, possible, UNSURE, YES } from './match-mask.ts';

type Filter = (filter: BlockFilter) => MatchMask;

/** What a line must contain. With `ignoresCase`, the text is ASCII in lower case. */
export interface Substring {
  readonly text: string;
  readonly ignoresCase: boolean;
}

const isIn = (other: string, { text, ignoresCase }: Substring): boolean =>
  (ignoresCase ? fold(other) : other).includes(text);

/** Those at its ends may be parts of longer ones. */
function innerWordsOf(text: string): ReturnType<typeof wordsOf> {
  let from = 0;
  let to = text.length;
  while (isLetterAt(text, from)) from += 1;
  while (isLetterAt(text, to - 1)) to -= 1;
  return wordsOf(text.slice(from, to));
}

function probeOf({ text, ignoresCase }: Substring): Probe {
  const parts = [allLeaves(innerWordsOf(text)), fragmentsOf(needleOf(text, false))];
  return {
    indexTerms: { kind: 'all', parts },
    literal: Literal.substring(text, ignoresCase),
    test: null,
    cost: 0,
  };
}

const isUnescaped = (text: string): boolean => !/["\\\p{Cc}]|[^\S ]/u.test(text);

const mayBeInTime = (text: string, { contents }: OpenBlock): boolean =>
  [...fold(text)].every((one) => one > '~' || fold(contents.timeCharacters).includes(one));

const spellingsOf = ({ columns }: OpenBlock): Column | undefined =>
  columns.find(({ layout }) => layout.role === 'recognized' && layout.name === 'spelling');

/** All letters that JSON has outside of its strings. */
const SCALARS = 'true false null NaN Infinity E';

/** Whether an occurrence of the text may reach beyond one name or value. */
function maySpan(text: string, spelling: Spelling, block: OpenBlock): boolean {
  if (spelling === 'json')
    return /[ ,:[\]{}]/.test(text) && (text.match(/[a-z]/gi) ?? []).every((one) => SCALARS.includes(one));
  const last = text.slice(text.lastIndexOf(' ') + 1);
  return (
    text.includes('=') ||
    (last !== text && block.columns.some(({ layout }) => fold(layout.name).startsWith(fold(last))))
  );
}

/** The name of a column joins those of nested objects with dots, and may have got a suffix. */
function inName(wanted: Substring, { layout: { name, envelope } }: Column): MatchMask {
  if (!isIn(name, wanted)) return NO;
  return envelope === 'none' && !wanted.text.includes('.') && !name.endsWith(EXTRACTED) ? YES : UNSURE;
}

/** A shortcut for the hundreds of small columns that a block may have. `pattern` has a character for each byte. */
function lacks(
  block: OpenBlock,
  { layout: { hasPlaceholders, hasOverflow, pages } }: Column,
  pageBits: number,
  pattern: RegExp,
): boolean {
  const [page] = pages;
  if (hasPlaceholders || hasOverflow || page === undefined || pages.length > 1) return false;
  return (pageBit(page.number) & pageBits) === 0 || !pattern.test(block.page(page).latin1);
}

function bytesPatternOf(texts: readonly string[], ignoresCase: boolean): RegExp {
  const sources = texts.map((text) => Buffer.from(text).toString('hex').replace(/../g, '\\x$&'));
  return new RegExp(sources.join('|'), ignoresCase ? 'i' : '');
}

function inFieldsOf(wanted: Substring): Filter {
  const { text, ignoresCase } = wanted;
  const probe = probeOf(wanted);
  // The line `"a\nb"` has `nb`.
  const control = ESCAPED_CONTROLS[text.charAt(0)];
  const afterEscape = control ? { text: control + text.slice(1), ignoresCase } : null;
  const pattern =
    probe.literal && bytesPatternOf(afterEscape ? [text, afterEscape.text] : [text], ignoresCase);
  const escapeProbe = afterEscape ? probeOf(afterEscape) : null;
  return (filter) => {
    const { columns } = filter.block;
    const pageBits = pagesWithWords(filter.block, probe.indexTerms);
    const own = columns.filter(({ layout }) => isField(layout) && layout.envelope !== 'all');
    return joined(false, own, (column) => {
      const { name, role, envelope } = column.layout;
      let present = inName(wanted, column);
      if ((afterEscape && isIn(name, afterEscape)) || (role === 'time' && mayBeInTime(text, filter.block)))
        present = either(present, UNSURE);
      let mask = present === NO ? NO : both(filterPresent(filter, [column]), present);
      if (role === 'time' || (pattern && lacks(filter.block, column, pageBits, pattern))) return mask;
      if (escapeProbe !== null)
        mask = either(mask, both(filterColumns(filter, [column], escapeProbe, false), UNSURE));
      return either(
        mask,
        both(filterColumns(filter, [column], probe, false), envelope === 'none' ? YES : UNSURE),
      );
    });
  };
}

function inMessageOf(wanted: Substring): Filter {
  const text = wanted.text.trimEnd();
  const probe = probeOf(wanted);
  const trimmed = text === wanted.text ? null : probeOf({ ...wanted, text });
  return (filter) => {
    const columns = filter.block.columns.filter(({ layout }) => layout.role === 'message');
    const mask = filterColumns(filter, columns, probe, false);
    return trimmed === null
      ? mask
      : either(mask, both(filterColumns(filter, columns, trimmed, false), UNSURE));
  };
}

/** YES for the rows with one of these spellings. */
function rowsSpelled(column: Column, isWanted: (spelling: Spelling | null) => boolean): MatchMask {
  const { codes: layout } = column.layout;
  const table = Uint8Array.from(column.values, (value) =>
    isWanted((value ?? null) as Spelling | null) ? YES : NO,
  );
  if ('constant' in layout) return table[layout.constant] as MatchMask;
  if (isZero(table)) return NO;
  const { codes } = column;
  const mask = forRows(codes.length);
  addMapped(mask, codes, table);
  return mask;
}

/** Whether `Entry.line`, without colours, contains the text. The result throws DamagedBlock. */
export function lineFilterOf(wanted: Substring): Filter {
  const { text } = wanted;
  if (text === '') return () => YES;
  const inMessage = inMessageOf(wanted);
  const inFields = inFieldsOf(wanted);
  const needle = needleOf(text, false);
  const fragments = fragmentsOf(needle);
  const words = wholeWordsOf(needle);
  const inLines: Filter = (filter) => filterLines(filter, fragments, 'all');
  const byWords: Filter = ({ block }) => possible(filterWholeWords(block, words) ?? YES);
  const bySpelling: Filter = (filter) => {
    const { block } = filter;
    const filtersOf = (spelling: Spelling | null): Filter[] => {
      if (spelling === 'message') return [inMessage];
      if (!spelling || !isUnescaped(text)) return [inLines];
      return maySpan(text, spelling, block) ? [inFields, inLines] : [inFields];
    };
    const column = spellingsOf(block);
    if (column === undefined) return inLines(filter);
    return joined(false, [inMessage, inFields, inLines], (one) => {
      const spelled = rowsSpelled(column, (spelling) => filtersOf(spelling).includes(one));
      if (typeof spelled === 'number') return spelled === NO ? NO : one(filter);
      const own = both(spelled, filter.selected ?? YES);
      return own === NO || isZero(spelled) ? NO : both(own, one(filter));
    });
  };
  return (filter) => joined(true, [byWords, bySpelling], (one) => one(filter));
}

/** YES for the rows of logfmt in which this phrase cannot span fields, so that their values decide. */
export function filterWithinValues({ block }: BlockFilter, phrase: string): MatchMask {
  const column = spellingsOf(block);
  if (!column?.values.includes('logfmt') || !isUnescaped(phrase) || maySpan(phrase, 'logfmt', block))
    return NO;
  const mayFollowEscape =
    fold(phrase.charAt(0)) in ESCAPED_CONTROLS && hasWords(block, wordsOf(phrase.slice(1)));
  return mayFollowEscape || mayBeInTime(phrase, block)
    ? NO
    : rowsSpelled(column, (spelling) => spelling === 'logfmt');
}
