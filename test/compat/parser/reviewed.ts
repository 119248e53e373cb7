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

/** The later lines that are indented or numbered, as frames are. */
const framesOf = ({ line }: Sample): string[] =>
  line
    .split(/\n|\\n/)
    .slice(1)
    .filter((one) => /^(?:\s|\\t|#\d)/.test(one));

/** By its description, whether each kind covers a difference. */
export const KINDS: Readonly<Record<string, (difference: Difference) => boolean>> = {
  'a failure whose message begins like a measurement is an error': ({ sample, field, before, now }) =>
    sample.nature === 'failure' && field === 'level' && before === null && now === 'error',
  'a value goes on after a separator, unless a request follows': ({ sample, before, now }) =>
    before !== null &&
    now?.startsWith(before) === true &&
    sample.line.includes(now) &&
    /^\s+(?:[-|:] (?![A-Z]+ \/)|GET \/)/.test(now.slice(before.length)),
  'the frames of a stack trace have no pairs': ({ sample, field, before, now }) =>
    now === null &&
    framesOf(sample).some(
      (frame) => frame.includes(` ${field.replace(/_extracted$/, '')}=`) && frame.includes(before ?? ''),
    ),
};
