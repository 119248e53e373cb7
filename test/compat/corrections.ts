// The wrong results of the last release that today's code corrects. No other answer may differ: to change a right answer, add the new
// behaviour beside the old. The list is emptied at each release.
import type { Answer } from './answers.ts';
import type { Input } from './generated.ts';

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

export const CORRECTIONS: readonly Correction[] = [
  {
    note: '`dlog logs --plain reason:OOMKilled` prints the Events again',
    reason: 'The query names a field of Events, and Events match it, but dlog printed nothing and succeeded.',
    example: { args: ['logs', '-n', 'depot', '--plain', 'reason:BackOff'] },
    isWrong: ({ args = [] }, { rows }) =>
      args[0] === 'logs' && args.includes('--plain') && args.includes('reason:BackOff') && rows.length === 0,
    keepsTheRest: (_, before, now) =>
      now.outcome === before.outcome && now.rows.every(({ reason }) => reason === 'BackOff'),
  },
  {
    note: 'are searched as text instead of being refused',
    reason: 'A pasted message must find its line, but these were taken for mistyped queries.',
    example: { query: '1) no table' },
    isWrong: ({ query = '' }, { outcome }) =>
      outcome === 'invalid-query' && /(^|[\s(])(\d\) |[│└]|level=10,)/.test(query),
    keepsTheRest: (_, __, now) => now.outcome === 'ok' && now.rows.every((line) => /\d\) |[│└]/.test(line)),
  },
];
