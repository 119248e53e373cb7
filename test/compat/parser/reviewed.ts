// The reviewed kinds of difference between the last release's parser and today's. A kind must not call the parser: it judges by the text,
// and by what is known of the sample. The list is emptied at each release.
import type { Sample } from './samples.ts';

/** One value that differs. Null stands for a value that one version lacks. */
export interface Difference {
  readonly sample: Sample;
  /** The name of a field, `level`, `service`, `message`, `@time` or `@source`. */
  readonly field: string;
  readonly before: string | null;
  readonly now: string | null;
}

/** By its description, whether each kind covers a difference. */
export const KINDS: Readonly<Record<string, (difference: Difference) => boolean>> = {
  'a failure is an error although its line ends with space': ({ sample, field, before, now }) =>
    field === 'level' &&
    before === null &&
    now === 'error' &&
    sample.nature === 'failure' &&
    /\s$/.test(sample.line),
};
