// The wrong results of the last release that today's code corrects. No other answer may differ. The list is emptied at each release.
import type { Answer } from './answers.ts';
import { type Input, PERIODS } from './generated.ts';
import { isKept } from './kept.ts';
import { fieldsIn, LONG_VALUES } from './long-values.ts';
import { SCOPE_CORRECTIONS } from './scope-corrections.ts';

export interface Correction {
  /** Words that describe it in CHANGELOG.md, under the newest "Fixes". */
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

/** The same for `dlog fields --json`. */
const otherJsonFieldsIn = (answer: Answer) => ({
  outcome: answer.outcome,
  matches: answer.rows[0]?.matches,
  fields: fieldsIn(answer).filter((field) => !/^(?:items|total|user)$/.test(field?.name)),
});

const QUOTED_PAIRS = {
  note: 'The frames of a stack trace give no pairs',
  reason: 'A traceback quotes `user=%d items=%d` from source code, and no request had these values.',
};

/** `dlog patterns --changed` begins with the rows of trouble, and each of them ends with its query. */
function troubleIn({ rows }: Answer) {
  const end = rows.findLastIndex((row) => String(row).startsWith('  query  ')) + 1;
  const headings = rows.slice(0, end).flatMap((row) => (/^\S/.test(String(row)) ? String(row) : []));
  return { headings, names: headings.map((heading) => heading.split('  ')[0]), rest: rows.slice(end) };
}

const URGENCY: Correction = {
  note: 'Rows that raise no alert no longer stand above critical ones',
  reason: 'A row did not say whether it raises an alert, and a single crash came before an outage.',
  example: { args: ['patterns', '--changed', ...PERIODS[0].split(' '), '--topic', 'pods*'] },
  isWrong: (input, answer) =>
    'args' in input &&
    input.args.includes('--changed') &&
    troubleIn(answer).headings.some(
      (heading) => !/ {2}\[(?:critical|warning|no alert|ended)\] /.test(heading),
    ),
  keepsTheRest(_input, before, now) {
    const [earlier, later] = [before, now].map(troubleIn);
    return (
      before.outcome === now.outcome &&
      isKept(earlier.rest, later.rest) &&
      earlier.names.every((name) => later.names.includes(name))
    );
  },
};

export const CORRECTIONS: readonly Correction[] = [
  {
    ...QUOTED_PAIRS,
    example: {
      args: ['fields', '--since', '2026-01-31T11:48:20Z', '--until', '2026-01-31T12:00:00Z', 'level:>=warn'],
    },
    isWrong: (input, { rows }) =>
      'args' in input && input.args[0] === 'fields' && rows.some((row) => /^user .* %d \(/.test(String(row))),
    keepsTheRest: (_input, before, now) => otherFieldsIn(before) === otherFieldsIn(now),
  },
  {
    ...QUOTED_PAIRS,
    example: { args: ['fields', '--json', ...PERIODS[0].split(' '), '--topic', 'pods*'] },
    isWrong: (input, answer) =>
      'args' in input &&
      input.args[0] === 'fields' &&
      fieldsIn(answer).some(
        (field) => field?.name === 'user' && field.values.some(({ value }) => value === '%d'),
      ),
    keepsTheRest: (_input, before, now) => isKept(otherJsonFieldsIn(before), otherJsonFieldsIn(now)),
  },
  LONG_VALUES,
  URGENCY,
  ...SCOPE_CORRECTIONS,
];
