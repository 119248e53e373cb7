// The wrong results of the last release that today's code corrects. No other answer may differ: to change a right answer, add the new
// behaviour beside the old. The list is emptied at each release.
import { correctedOf } from '../../src/search/fields/entry.ts';
import { entryOf } from '../../src/search/fields/parse.ts';
import { queryOf } from '../../src/search/filter/query.ts';
import { fixtureLines } from '../support/fixture-lines.ts';
import type { Answer } from './answers.ts';
import type { Input } from './generated.ts';
import { isKept } from './kept.ts';

export interface Correction {
  /** Words that describe it in CHANGELOG.md, under the newest "Corrected wrong results". */
  readonly note: string;
  /** Why the release's answer was wrong, and not merely different. */
  readonly reason: string;
  /** It is asked in every run, and must differ. */
  readonly example: Input;
  /** Whether an answer has the fault. It must hold for the release's answer, and not for today's. */
  readonly isWrong: (input: Input, answer: Answer) => boolean;
  /** Whether today's answer differs in nothing but the fault. */
  readonly keepsTheRest: (input: Input, before: Answer, now: Answer) => boolean;
}

const entries = (await fixtureLines()).map((line) => entryOf(line, 0));
const withPairs = entries.filter((entry) => correctedOf(entry).names.length > 0);
const withLevel = entries.filter(({ level, formerLevel }) => level !== formerLevel);
const corrected = new Set<unknown>([...withPairs, ...withLevel].map(({ text }) => text));

/** For a fix of the parser: only the lines that it reads differently may come or go. */
const onlyIn = (affected: typeof entries): Pick<Correction, 'isWrong' | 'keepsTheRest'> => ({
  isWrong(input, { outcome, rows }) {
    if (!('query' in input) || outcome !== 'ok') return false;
    const { matches } = queryOf(input.query);
    return affected.some((entry) => rows.includes(entry.text) !== matches(entry));
  },
  keepsTheRest(_, before, now) {
    const rest = (answer: Answer): Answer => ({
      ...answer,
      rows: answer.rows.filter((row) => !corrected.has(row)),
    });
    return isKept(rest(before), rest(now));
  },
});

export const CORRECTIONS: readonly Correction[] = [
  {
    note: 'is searched as text instead of being refused',
    reason: 'A pasted line of a traceback must find that line, but it was taken for a mistyped query.',
    example: { query: '{}["basket"]' },
    isWrong: ({ query = '' }, { outcome }) => outcome === 'invalid-query' && query.includes('}["'),
    keepsTheRest: (_, __, now) =>
      now.outcome === 'ok' && now.rows.every((line) => String(line).includes('}["')),
  },
  {
    note: 'no longer keep the punctuation around them',
    reason:
      'In `Order(id=7, city=oslo)`, the city was `oslo)` and there was no id, so exact searches and ranges silently missed the line.',
    example: { query: 'town:=oslo' },
    ...onlyIn(withPairs),
  },
  {
    note: 'names an exception now has the level `error`',
    reason: 'The line that names an uncaught exception had no level, so a search for errors missed it.',
    example: { query: 'pear level:>=error' },
    ...onlyIn(withLevel),
  },
];
