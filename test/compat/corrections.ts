// The wrong results of the last release that today's code corrects. No other answer may differ. The list is emptied at each release.
import type { Answer } from './answers.ts';
import type { Input } from './generated.ts';
import { LONG_VALUES } from './long-values.ts';
import { SCOPE_CORRECTIONS } from './scope-corrections.ts';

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

/** The table of `dlog fields`, without the fields that a traceback of the demo quotes. */
const otherFieldsIn = ({ rows }: Answer): string =>
  rows
    .filter((row) => !/^(?:items|total|user) /.test(String(row)))
    .join('\n')
    .replace(/ +/g, ' ');

export const CORRECTIONS: readonly Correction[] = [
  {
    note: 'The frames of a stack trace give no pairs',
    reason: 'A traceback quotes `user=%d items=%d` from source code, and no request had these values.',
    example: {
      args: ['fields', '--since', '2026-01-31T11:48:20Z', '--until', '2026-01-31T12:00:00Z', 'level:>=warn'],
    },
    isWrong: (input, { rows }) =>
      'args' in input && input.args[0] === 'fields' && rows.some((row) => /^user .* %d \(/.test(String(row))),
    keepsTheRest: (_input, before, now) => otherFieldsIn(before) === otherFieldsIn(now),
  },
  LONG_VALUES,
  ...SCOPE_CORRECTIONS,
];
