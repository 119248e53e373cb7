// The wrong results of the last release that today's code corrects. No other answer may differ. The list is emptied at each release.
import type { Answer } from './answers.ts';
import type { Input } from './generated.ts';
import { WHOLE_NAMES } from './name-corrections.ts';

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

export const CORRECTIONS: readonly Correction[] = [WHOLE_NAMES];
