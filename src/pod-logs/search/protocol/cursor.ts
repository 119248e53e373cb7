// Where a search continues. It holds offsets and times only, so any logger can take it.
//
// Its numbers are in base 36: the order, a check, `-SINCE-UNTIL`, and `-POSITION` for each partition. In a search of several topics,
// `_TAG` stands before the positions of each. A search by time adds `.` and the numbers of its sort key. The key's nanoseconds
// come before that as `_0-NANOS`. After an early page, `-STAGE` follows them.
//
// Thousands of topics do not fit into a URL. Their cursor has `-MARK` after the period, and lists only those that the mark does not
// describe. Its order is a capital letter.
//
// A live tail's beginning comes after the period and the mark, as `-TIME` and a `-DIGEST` for each tie.
import { hash } from 'node:crypto';
import { crc32c } from 'node:zlib';
import { LoggerError } from '../../../common/errors.ts';
import type { Period, SortKey } from './types.ts';

/** The log time at which a live tail began. */
export interface Beginning {
  readonly logMs: number;
  /** Digests of the hidden topics that already had records of that millisecond. They start in the next one. */
  readonly ties: readonly number[];
}

export interface Positions {
  /** The listed topics, by tag. For each partition: the next offset, or backward the one above it. */
  readonly offsets: ReadonlyMap<number, readonly number[]>;
  /** A watermark in log time, if there are too many partitions to list. Unlisted topics are at their first record from then on. */
  readonly markMs: number | null;
  /** Where a live tail starts an unlisted topic. It takes precedence over the mark, which then only says that no later row was sent. */
  readonly beginning: Beginning | null;
}

/** `early`: a page so far may have skipped lines, as the index was behind. `ended`: an empty page has then said that no more follow. */
const STAGES = [undefined, 'early', 'ended'] as const;

/** The period is kept because `since=10m` means another time at each request. */
export interface Cursor extends Period {
  readonly isBackward: boolean;
  /** In a search by time they do not move: they are the commits at its start. */
  readonly positions: Positions;
  /** Only in a search by time. */
  readonly byTime?: { readonly after: SortKey | null; readonly stage?: (typeof STAGES)[number] } | undefined;
}

/** What a cursor is good for: one topic, or the topics that the parameter `topic` selects. */
export type CursorScope = { readonly topicId: string } | { readonly patterns: readonly string[] };

const RADIX = 36;
const NUMBER = '[0-9a-z]{1,11}';
const CURSOR = new RegExp(
  `^([noNO])([0-9a-z]{1,7})(((?:-${NUMBER}){2,})((?:_${NUMBER}(?:-${NUMBER})+)*)(\\.(?:-${NUMBER}){5}|\\.)?)$`,
);
/** Stands for no end. The others are stored one higher. */
const OPEN = 0;
/** No topic has this tag. */
const NANOS_TAG = 0;

/** 48 bits, so that no two topics of a log have the same. */
export const topicTagOf = (topicId: string): number => 1 + hash('sha256', topicId, 'buffer').readUIntBE(0, 6);

/** Also covers the scope, so that the offsets of one topic are never applied to another. */
const checkOf = (scope: CursorScope, rest: string): string =>
  crc32c(`${'topicId' in scope ? scope.topicId : scope.patterns.join()} ${rest}`).toString(RADIX);

const textOf = (numbers: readonly number[]): string =>
  numbers.map((one) => `-${one.toString(RADIX)}`).join('');
const numbersIn = (text: string): number[] =>
  (text.match(/[0-9a-z]+/g) ?? []).map((digits) => Number.parseInt(digits, RADIX));

function sortKeyText({ after, stage }: NonNullable<Cursor['byTime']>): string {
  if (after === null) return '.';
  const [timeMs, nanos, ...stored] = after;
  const added = stage === undefined ? [nanos] : [nanos, STAGES.indexOf(stage)];
  return `_${NANOS_TAG}${textOf(added)}.${textOf([timeMs, ...stored])}`;
}

/** An event stream needs a cursor for each row, in which one of perhaps hundreds of topics has moved. */
const topicTexts = new WeakMap<readonly number[], { readonly tag: number; readonly text: string }>();

function taggedTextOf(positions: Positions): string {
  let all = '';
  for (const [tag, offsets] of positions.offsets) {
    let known = topicTexts.get(offsets);
    if (known?.tag !== tag) {
      known = { tag, text: `_${tag.toString(RADIX)}${textOf(offsets)}` };
      topicTexts.set(offsets, known);
    }
    all += known.text;
  }
  return all;
}

export function encodeCursor(scope: CursorScope, cursor: Cursor): string {
  const { isBackward, sinceMs, untilMs, positions, byTime } = cursor;
  const { markMs, beginning } = positions;
  const mark = markMs === null ? [] : [markMs];
  const begin = beginning === null ? [] : [beginning.logMs, ...beginning.ties];
  const order = (mark.length > 0 ? 'ON' : 'on').charAt(isBackward ? 1 : 0);
  const rest = [
    textOf([sinceMs, Number.isFinite(untilMs) ? untilMs + 1 : OPEN, ...mark, ...begin]),
    'topicId' in scope ? textOf([...positions.offsets.values()].flat()) : taggedTextOf(positions),
    byTime === undefined ? '' : sortKeyText(byTime),
  ].join('');
  return `${order}${checkOf(scope, order + rest)}${rest}`;
}

/** Each of `tagged` is a tag and its offsets. One topic has its offsets right after the period, and too few partitions for a mark. */
function positionsOf(
  scope: CursorScope,
  hasMark: boolean,
  afterPeriod: readonly number[],
  tagged: readonly number[][],
): Positions {
  if ('topicId' in scope)
    return { offsets: new Map([[topicTagOf(scope.topicId), afterPeriod]]), markMs: null, beginning: null };
  const [logMs, ...ties] = afterPeriod.slice(hasMark ? 1 : 0);
  return {
    offsets: new Map(tagged.map(([tag = 0, ...offsets]) => [tag, offsets])),
    markMs: hasMark ? (afterPeriod[0] ?? 0) : null,
    beginning: logMs === undefined ? null : { logMs, ties },
  };
}

export function isCursorOf(scope: CursorScope, text: string): boolean {
  const [, order = '', check, rest = ''] = CURSOR.exec(text) ?? [];
  return check === checkOf(scope, order + rest);
}

/** Throws LoggerError: invalid-request. */
export function decodeCursor(scope: CursorScope, text: string): Cursor {
  const [, order = '', , rest = '', start = '', topics = '', sortKey] = CURSOR.exec(text) ?? [];
  if (!isCursorOf(scope, text) || !numbersIn(rest).every(Number.isSafeInteger))
    throw new LoggerError('invalid-request', 'the cursor is damaged, or is not from a search of this topic');
  const [sinceMs = 0, until = OPEN, ...afterPeriod] = numbersIn(start);
  const parts = topics.split('_').slice(1).map(numbersIn);
  const [, nanos, stageAt = 0] = parts.find(([tag]) => tag === NANOS_TAG) ?? [];
  const stage = STAGES[stageAt];
  const tagged = parts.filter(([tag]) => tag !== NANOS_TAG);
  const [timeMs, ...stored] = numbersIn(sortKey ?? '');
  if (timeMs !== undefined && nanos === undefined)
    throw new LoggerError(
      'invalid-request',
      'the cursor is from a version that is too old: begin the search again',
    );
  const after = timeMs === undefined ? null : ([timeMs, nanos, ...stored] as unknown as SortKey);
  return {
    isBackward: order.toLowerCase() === 'n',
    sinceMs,
    untilMs: until === OPEN ? Number.POSITIVE_INFINITY : until - 1,
    positions: positionsOf(scope, order !== order.toLowerCase(), afterPeriod, tagged),
    byTime: sortKey === undefined ? undefined : { after, ...(stage && { stage }) },
  };
}
