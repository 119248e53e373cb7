// The wrong results of the last release that today's code corrects. No other answer may differ: to change a right answer, add the new
// behaviour beside the old. The list is emptied at each release.

import { entryOf } from '../../src/search/fields/parse.ts';
import { queryWithGroupsOf } from '../../src/search/filter/named-groups.ts';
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

/** The lines of the fixtures that the parser reads differently. parser.test.ts judges how. */
const REREAD = {
  object: 'shipped Crate { mass=7, harbour=bergen }',
  measurement: 'DriftError: 0.3 m',
  worker: 'NOTICE: PHP message: PHP Fatal error:  quince undefined',
  group: 'ferried (voyage=1200ms, deck=2)',
};

/** Only those lines may come or go. */
const onlyIn = (line: string): Pick<Correction, 'isWrong' | 'keepsTheRest'> => ({
  isWrong(input, { outcome, rows }) {
    if (!('query' in input) || outcome !== 'ok') return false;
    const { matches } = queryWithGroupsOf({ query: input.query, output: { kind: 'rows', limit: 1 } });
    return rows.includes(line) !== matches(entryOf(line, 0));
  },
  keepsTheRest(_, before, now) {
    const rest = (answer: Answer): Answer => ({
      ...answer,
      rows: answer.rows.filter((row) => !Object.values<unknown>(REREAD).includes(row)),
    });
    return isKept(rest(before), rest(now));
  },
});

export const CORRECTIONS: readonly Correction[] = [
  {
    note: 'no longer includes the text after it',
    reason: 'The value ended with a space, so an exact search missed a line that 0.9.0 found.',
    example: { query: 'harbour:=bergen' },
    ...onlyIn(REREAD.object),
  },
  {
    note: 'no longer has the level `error`',
    reason: 'A measurement of a healthy program counted as an error, and raised alerts.',
    example: { query: 'DriftError level:error' },
    ...onlyIn(REREAD.measurement),
  },
  {
    note: "has the level of the worker's line",
    reason: 'A fatal error of PHP had the level info, so a search for errors missed it.',
    example: { query: 'quince level:fatal' },
    ...onlyIn(REREAD.worker),
  },
  {
    note: 'is no longer hidden by a pair',
    reason: 'A saved query of 0.9.0 silently found nothing, because a new field hid its group.',
    example: { query: String.raw`/voyage=(?<voyage>\d+)ms/ voyage:>=1000` },
    ...onlyIn(REREAD.group),
  },
];
