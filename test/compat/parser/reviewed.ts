// The reviewed kinds of difference between the parsers of the last two releases and today's. A kind must not call the parser: it judges by
// the text, and by what is known of the sample. At a release, drop the oldest version from each `since`, and the kinds that have none left.
import { LEVELS, type Level } from '../../../src/contract/search.ts';
import type { ReleaseName } from '../../support/releases.ts';
import type { Sample } from './samples.ts';

/** One value that differs. Null stands for a value that one version lacks. */
export interface Difference {
  readonly sample: Sample;
  /** The name of a field, `level`, `service`, `message`, `@time` or `@source`. */
  readonly field: string;
  readonly before: string | null;
  readonly now: string | null;
}

export interface Kind {
  /** The releases that today's parser differs from in this way. */
  readonly since: readonly ReleaseName[];
  readonly covers: (difference: Difference) => boolean;
}

const [V0_9, V0_10] = ['ad96d2f7', 'ba114533'] as const;

const rankOf = (level: string | null): number => LEVELS.indexOf(level as Level);
const isPair = ({ field }: Difference): boolean => !['level', 'message', '@time', '@source'].includes(field);
const isUnprinted = (one: Difference): boolean =>
  isPair(one) && one.sample.printed?.[one.field] === undefined;
/** The line may be wrapped in JSON. */
const textOf = ({ line }: Sample): string => `${line} ${line.replaceAll('\\"', '"')}`;
const hasNoPadding = (value: string): boolean => value === value.trim();
const count = (text: string, characters: RegExp): number => text.match(characters)?.length ?? 0;
const isUnclosed = (word: string): boolean => count(word, /[([{]/g) > count(word, /[)\]}]/g);

/** An exception's name and a message that is no bare number, or the error of a tool. */
const NAMES_FAILURE =
  /(?:Error|Exception|Rejection)(?:: +(?![\d.]+\W*$)| \[| \(|\) |\W*$)|\.exceptions\.|::\w+ \(|syntax error|npm ERR!/;

export const KINDS: Readonly<Record<string, Kind>> = {
  'a pair gets the value that was printed': {
    since: [V0_9, V0_10],
    covers: ({ sample, field, now }) => now === sample.printed?.[field],
  },
  'a value loses the punctuation after it, or its quotes': {
    since: [V0_9],
    covers(one) {
      const { before, now } = one;
      if (!isUnprinted(one) || before === null || now === null) return false;
      if (before.startsWith("'")) return textOf(one.sample).includes(`='${now}'`);
      return before.startsWith(now) && /^[,;.:)\]}"]/.test(before.slice(now.length));
    },
  },
  'a value that was cut within its brackets is whole': {
    since: [V0_9],
    covers(one) {
      const { before, now } = one;
      if (!isUnprinted(one) || before === null || now === null) return false;
      return isUnclosed(before) && now.startsWith(before) && !isUnclosed(now) && hasNoPadding(now);
    },
  },
  'a pair directly after a bracket or a comma is a field': {
    since: [V0_9],
    covers(one) {
      const { sample, field, before, now } = one;
      if (!isUnprinted(one) || before !== null || now === null || !hasNoPadding(now)) return false;
      const name = RegExp.escape(field.replace('_extracted', ''));
      return new RegExp(`[([{,;]${name}=["']?${RegExp.escape(now)}`).test(textOf(sample));
    },
  },
  'a failure gets the level error': {
    since: [V0_9],
    covers: ({ sample: { nature, line }, field, before, now }) =>
      field === 'level' &&
      now === 'error' &&
      before !== 'info' &&
      (nature === 'failure' || (nature === 'fixture' && NAMES_FAILURE.test(line))),
  },
  'an escape sequence hides no level': {
    since: [V0_9],
    covers: ({ sample: { nature, line }, field, before }) =>
      field === 'level' && before === null && nature !== 'measurement' && /\[\?\d+[hl]/.test(line),
  },
  'a value loses the space after it': {
    since: [V0_10],
    covers: (one) => isUnprinted(one) && one.before?.trimEnd() === one.now,
  },
  'a measurement is no error': {
    since: [V0_10],
    covers: ({ sample, field, before, now }) =>
      field === 'level' && sample.nature === 'measurement' && before === 'error' && now === null,
  },
  "a worker's level raises that of PHP-FPM": {
    since: [V0_9, V0_10],
    covers: ({ sample, field, before, now }) =>
      field === 'level' && sample.nature === 'worker' && rankOf(now) > rankOf(before),
  },
};
