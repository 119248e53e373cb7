// Answers one term for all records of a block. It tests each entry of the dictionaries once, and gives its verdict to the rows with
// that code. Where a value has placeholders or has overflowed, the hidden words and trigrams may still rule it out.
import type { OpenBlock } from '../blocks/block.ts';
import { hasWords } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { type ColumnLayout, FIRST_ENTRY, OVERFLOW, type PageLayout } from '../blocks/layout.ts';
import { mayContain, mayPlaceholderHide } from '../blocks/trigrams.ts';
import { addMapped, isZero } from '../blocks/vectors.ts';
import { pageBit } from '../blocks/word-table.ts';
import type { Word } from '../words.ts';
import { entriesHiding, entriesWith, markWord } from './entries-with.ts';
import type { IndexTerms, Leaf } from './index-terms.ts';
import type { KeptVerdicts } from './kept-verdicts.ts';
import type { Literal } from './literal.ts';
import { LiteralSearch } from './literal-search.ts';
import { either, forRows, joined, type MatchMask, NO, spread, UNSURE, YES } from './match-mask.ts';
import { UNLIMITED_STEPS_MAX } from './pace.ts';
import type { ValueTest } from './values.ts';

/** One query on one block. */
export interface BlockFilter {
  readonly block: OpenBlock;
  /** After this deadline, skip the index and scan the records: a scan can pause and has time limits. */
  readonly isOver: () => boolean;
  /** Rows with NO here are ruled out already, and may get any verdict. */
  readonly selected?: MatchMask;
}

/** Without `test` and `literal`, each value that has the index terms is unsure. */
export type Probe = Pick<ValueTest, 'cost' | 'holdsWithPlaceholders' | 'literal' | 'onlyWord'> & {
  readonly indexTerms: IndexTerms;
  readonly test: ValueTest['test'] | null;
};

/** To read so many parts takes about as long as to read the dictionaries. */
const FEW_PARTS = 3;
/** Steps to take between two checks of the deadline. */
const STEPS_IN_A_ROW = 100_000;
/** Beside the verdicts: unsure only in the parts where placeholders hide the wanted words, or in those where all are hidden. */
const IF_PLACEHOLDER = 4;
const IF_OVERFLOW = 8;

type Parts = readonly number[] | null;

/** The parts in which all these words are hidden. Null for all parts. */
function hiddenIn(block: OpenBlock, words: readonly Word[]): Parts {
  let common: Parts = null;
  for (const { hash } of words) {
    const { parts } = block.locationsOf(hash);
    if (parts !== null) common = common === null ? parts : common.filter((part) => parts.includes(part));
  }
  return common;
}

/** For records with all these words, if one is in no dictionary and in few parts, as an id is. Otherwise null. */
export function filterRare(block: OpenBlock, words: readonly Word[]): MatchMask | null {
  // It stops at the first word that the block lacks. In an archived block, each look-up is a request.
  if (!hasWords(block, words)) return NO;
  const hidden = words.filter(({ hash }) => block.locationsOf(hash).pages === 0);
  const parts = hiddenIn(block, hidden);
  if (parts === null || parts.length > FEW_PARTS) return null;
  if (parts.length === 0) return NO;
  // Only a value that overflowed hides a word without a digit. Otherwise the table has taken it for another word.
  const hasOverflow = block.contents.columns.some((layout) => layout.hasOverflow && layout.role !== 'time');
  if (!hasOverflow && hidden.some(({ hasDigit }) => !hasDigit)) return NO;
  return filterParts(block, parts);
}

/** UNSURE for the rows of these parts. */
export function filterParts(block: OpenBlock, parts: Parts): MatchMask {
  if (parts === null) return UNSURE;
  if (parts.length === 0) return NO;
  const mask = forRows(block.head.rows);
  const starts = block.contents.parts;
  for (const part of parts) mask.fill(UNSURE, starts[part], starts[part + 1]);
  return mask;
}

function mayBeReplaced(block: OpenBlock, leaf: Leaf): boolean {
  if (leaf.kind === 'fragment') return mayPlaceholderHide(block.trigrams('placeholderTrigrams'), leaf.text);
  return leaf.hasDigit && block.locationsOf(leaf.hash).parts?.length !== 0;
}

function mayBeInOverflow(block: OpenBlock, leaf: Leaf): boolean {
  if (leaf.kind === 'word') return block.locationsOf(leaf.hash).parts?.length !== 0;
  return mayBeReplaced(block, leaf) || mayContain(block.trigrams('overflowTrigrams'), leaf.text);
}

export const byLeaves = (indexTerms: IndexTerms, filterBlock: (leaf: Leaf) => MatchMask): MatchMask =>
  'parts' in indexTerms
    ? joined(indexTerms.kind === 'all', indexTerms.parts, (part) => byLeaves(part, filterBlock))
    : filterBlock(indexTerms);

/** Those that every match has. */
export const wordsIn = (indexTerms: IndexTerms): Word[] =>
  indexTerms.kind === 'word'
    ? [indexTerms]
    : indexTerms.kind === 'all'
      ? indexTerms.parts.flatMap(wordsIn)
      : [];

const mayBeIn = (block: OpenBlock, { number }: PageLayout, leaf: Leaf): boolean =>
  leaf.kind !== 'word' || (block.locationsOf(leaf.hash).pages & pageBit(number)) !== 0;

/** By entry: YES if it shows all index terms, and UNSURE if its placeholders may hide some. */
function candidatesIn(
  { block, isOver }: BlockFilter,
  { layout: { hasPlaceholders } }: Column,
  layout: PageLayout,
  { indexTerms, literal }: Probe,
): MatchMask {
  const isHidden = (leaf: Leaf): boolean => hasPlaceholders && mayBeReplaced(block, leaf);
  if (byLeaves(indexTerms, (leaf) => (mayBeIn(block, layout, leaf) || isHidden(leaf) ? YES : NO)) === NO)
    return NO;
  if (isOver()) return YES;
  const page = block.page(layout);
  // Each number of an address is in many entries, and all together in few.
  if (literal && !hasPlaceholders) return entriesWith(literal, page, layout.entries);
  return byLeaves(indexTerms, (leaf) => {
    if (isOver()) return YES;
    // Placeholders have replaced every digit of their column.
    const mayShow = mayBeIn(block, layout, leaf) && !(hasPlaceholders && /\d/.test(leaf.text));
    const showing = mayShow ? entriesWith(leaf, page, layout.entries) : NO;
    return isHidden(leaf) ? either(showing, entriesHiding(leaf, page, layout.entries)) : showing;
  });
}

/** Fills in the verdict of each entry of a page. */
function filterPage(
  filter: BlockFilter,
  column: Column,
  layout: PageLayout,
  probe: Probe,
  table: Uint8Array,
): void {
  const { block, isOver } = filter;
  const { hasPlaceholders } = column.layout;
  // A common word is in thousands of entries, and to decode and test each would take longer than all the rest.
  if (probe.onlyWord !== undefined && !isOver()) {
    if (mayBeIn(block, layout, probe.onlyWord)) markWord(probe.onlyWord, block.page(layout), table);
    return;
  }
  const candidates = candidatesIn(filter, column, layout, probe);
  if (candidates === NO) return;
  if (isOver()) return void table.fill(UNSURE);
  const page = block.page(layout);
  const { test, cost, holdsWithPlaceholders } = probe;
  const marks = spread(candidates, layout.entries);
  for (let entry = marks.indexOf(UNSURE); entry >= 0; entry = marks.indexOf(UNSURE, entry + 1))
    table[entry] = IF_PLACEHOLDER;
  for (let entry = marks.indexOf(YES), steps = 0; entry >= 0; entry = marks.indexOf(YES, entry + 1)) {
    const isInexact = hasPlaceholders && page.hasPlaceholders(entry);
    table[entry] = isInexact ? IF_PLACEHOLDER : UNSURE;
    if (test === null || (isInexact && !holdsWithPlaceholders)) continue;
    const text = page.textOf(entry);
    if (text.length * cost > UNLIMITED_STEPS_MAX) table[entry] = UNSURE;
    else if (test(text)) table[entry] = YES;
    else if (!isInexact) table[entry] = NO;
    steps += text.length * cost;
    if (steps < STEPS_IN_A_ROW) continue;
    if (isOver()) return void table.fill(UNSURE, entry + 1, layout.entries);
    steps = 0;
  }
}

/** By code. `kept` has the verdicts that the kept numbers of each row decide. */
interface Verdicts {
  readonly table: Uint8Array;
  kept: KeptVerdicts | null;
}

/** The same as `filterPage`, for all pages. */
function findLiteral(
  { block, isOver }: BlockFilter,
  column: Column,
  literal: Literal,
  indexTerms: IndexTerms,
  verdicts: Verdicts,
): void {
  const { hasPlaceholders, pages } = column.layout;
  const mayBeHidden = (leaf: Leaf): boolean => hasPlaceholders && mayBeReplaced(block, leaf);
  let search: LiteralSearch | undefined;
  let first = FIRST_ENTRY;
  for (const layout of pages) {
    if (isOver()) return void verdicts.table.fill(UNSURE, first);
    if (
      byLeaves(indexTerms, (leaf) => (mayBeHidden(leaf) || mayBeIn(block, layout, leaf) ? YES : NO)) !== NO
    ) {
      search ??= new LiteralSearch(column, literal, (text) => mayBeHidden({ kind: 'fragment', text }));
      const table = verdicts.table.subarray(first, first + layout.entries);
      search.filterPage(block.page(layout), first, table, hasPlaceholders ? IF_PLACEHOLDER : UNSURE);
      verdicts.kept = search.kept;
    }
    first += layout.entries;
  }
}

/** Adds the verdicts that kept numbers gave. An unsure one holds only in the parts that have the replaced words. */
function addKept(mask: Uint8Array, kept: KeptVerdicts, ranges: readonly RowRange[]): void {
  let range = 0;
  kept.forEach((row, verdict) => {
    while (row >= (ranges[range] as RowRange).to) range += 1;
    if (verdict === YES || (ranges[range] as RowRange).conditions & IF_PLACEHOLDER)
      (mask[row] as number) |= verdict;
  });
}

function verdictsOf(filter: BlockFilter, column: Column, probe: Probe, isOfField: boolean): Verdicts {
  const { role, hasOverflow, pages } = column.layout;
  const table = new Uint8Array(column.size);
  // A field of the rest may decide what another means, as `log` does.
  if (role === 'time' || (role === 'rest' && isOfField)) table[OVERFLOW] = UNSURE;
  else if (
    hasOverflow &&
    byLeaves(probe.indexTerms, (leaf) => (mayBeInOverflow(filter.block, leaf) ? YES : NO)) !== NO
  )
    table[OVERFLOW] = IF_OVERFLOW;
  const verdicts = { table, kept: null };
  if (probe.literal && (column.layout.hasPlaceholders || probe.test === null)) {
    findLiteral(filter, column, probe.literal, probe.indexTerms, verdicts);
    return verdicts;
  }
  let first = FIRST_ENTRY;
  for (const page of pages) {
    const own = table.subarray(first, first + page.entries);
    filterPage(filter, column, page, probe, own);
    first += page.entries;
  }
  return verdicts;
}

/**
 * Resolves a column's conditional verdicts for one range of rows: unsure if the range may hide the term's words, otherwise no.
 * Null if all verdicts are no.
 */
function resolved(table: Uint8Array, conditions: number): Uint8Array | null {
  const result = new Uint8Array(table.length);
  let any = NO;
  for (let code = 0, { length } = table; code < length; code += 1) {
    const verdict = table[code] as number;
    result[code] = verdict & conditions ? UNSURE : verdict & YES;
    any |= result[code] as number;
  }
  return any === NO ? null : result;
}

/** The rows [from, to), and those of IF_PLACEHOLDER and IF_OVERFLOW that hold in them. */
interface RowRange {
  readonly from: number;
  to: number;
  readonly conditions: number;
}

function rowRangesOf(block: OpenBlock, indexTerms: IndexTerms): RowRange[] {
  const words = wordsIn(indexTerms);
  const replaced = hiddenIn(
    block,
    words.filter(({ hasDigit }) => hasDigit),
  );
  const overflowed = hiddenIn(block, words);
  const starts = block.contents.parts;
  const ranges: RowRange[] = [];
  starts.forEach((from, part) => {
    const to = starts[part + 1] ?? block.head.rows;
    const conditions =
      (replaced?.includes(part) === false ? 0 : IF_PLACEHOLDER) |
      (overflowed?.includes(part) === false ? 0 : IF_OVERFLOW);
    const last = ranges.at(-1);
    if (last?.conditions === conditions) last.to = to;
    else ranges.push({ from, to, conditions });
  });
  return ranges;
}

/** The pages that may have all words which every match has. */
export const pagesWithWords = (block: OpenBlock, indexTerms: IndexTerms): number =>
  wordsIn(indexTerms).reduce((pages, { hash }) => pages & block.locationsOf(hash).pages, -1);

/** A shortcut for the hundreds of small columns that a block may have. */
const isRuledOut = ({ hasPlaceholders, hasOverflow, pages }: ColumnLayout, pageBits: number): boolean =>
  !hasPlaceholders && !hasOverflow && !pages.some(({ number }) => pageBit(number) & pageBits);

/** Whether one of these columns has a matching value. `isOfField` is false for a term that is searched in all fields. */
export function filterColumns(
  filter: BlockFilter,
  columns: readonly Column[],
  probe: Probe,
  isOfField: boolean,
): MatchMask {
  if (columns.length === 0) return NO;
  const { block, isOver } = filter;
  let ranges: RowRange[] | null = null;
  let mask: Uint8Array | null = null;
  const pages = pagesWithWords(block, probe.indexTerms);
  for (const column of columns) {
    if (isRuledOut(column.layout, pages)) continue;
    const { table, kept } = verdictsOf(filter, column, probe, isOfField);
    if (!kept?.hasAny && isZero(table)) continue;
    const { codes: layout } = column.layout;
    if ('constant' in layout && table[layout.constant] === YES) return YES;
    const tables = new Map<number, Uint8Array | null>();
    let codes: Uint16Array | null = null;
    ranges ??= rowRangesOf(block, probe.indexTerms);
    if (kept?.hasAny) {
      mask ??= forRows(block.head.rows);
      addKept(mask, kept, ranges);
    }
    for (const { from, to, conditions } of ranges) {
      if (!tables.has(conditions)) tables.set(conditions, resolved(table, conditions));
      const own = tables.get(conditions) ?? null;
      if (own === null) continue;
      if (codes === null && isOver()) return UNSURE;
      mask ??= forRows(block.head.rows);
      codes ??= column.codes;
      addMapped(mask.subarray(from, to), codes.subarray(from, to), own);
    }
  }
  return mask ?? NO;
}

/** Whether one of these columns has a value. */
export function filterPresent({ block }: BlockFilter, columns: readonly Column[]): MatchMask {
  if (columns.length === 0) return NO;
  const mask = forRows(block.head.rows);
  for (const { size, layout, codes } of columns) {
    const table = new Uint8Array(size).fill(layout.role === 'rest' ? UNSURE : YES, OVERFLOW);
    addMapped(mask, codes, table);
  }
  return mask;
}
