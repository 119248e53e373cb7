// The patterns of Logs Drilldown. The engine's are patterns of messages, but Drilldown sends one back as a filter on whole lines.
import { Patterns } from '../aggregate/patterns.ts';
import { withoutColours } from '../fields/colours.ts';
import { MESSAGE_PATTERNS } from '../filter/patterns.ts';
import type { Answers } from '../protocol/logql.ts';
import type { Period } from '../protocol/types.ts';
import type { Plan } from './plan.ts';
import type { Scans, Sliced } from './scans.ts';

const ANY = '<_>';
const PATTERNS_MAX = 300;
/** What JSON or logfmt may write as an escape. */
const ESCAPED = /["\\/<>&']|[^ -~]/gu;

/** `example` shows how the lines of the pattern write its message. */
function linePatternOf(pattern: string, example: string): string {
  const texts = pattern
    // A filter would take <nil> for a capture.
    .split(/<[a-z_]\w*>/i)
    .map((text) => (example.includes(text) ? text : text.replace(ESCAPED, ANY)));
  const start = example.startsWith(texts[0] as string) ? '' : ANY;
  const rest = example.endsWith(texts.at(-1) as string) ? '' : ANY;
  return (start + texts.join(ANY) + rest).replace(/(?:<_>)+/g, ANY);
}

export async function* patternsOf(
  scans: Scans,
  plan: Plan,
  period: Period,
  stepMs: number,
): Sliced<Answers['patterns']> {
  const found = new Patterns({
    limit: PATTERNS_MAX,
    compared: null,
    timing: { buckets: 1, span: [] },
    bucketOf: (timeMs) => Math.floor(timeMs / stepMs),
    reader: MESSAGE_PATTERNS,
  });
  yield* scans.run(plan, period, found);
  const patterns = found
    .ranked()
    .filter(({ pattern }) => pattern !== '')
    .slice(0, PATTERNS_MAX)
    .map(({ pattern, level, cells, example }) => ({
      pattern: linePatternOf(pattern, withoutColours(example.line)),
      level: level ?? 'unknown',
      samples: [...cells]
        .sort(([one], [other]) => one - other)
        .map(([bucket, count]) => [(bucket * stepMs) / 1000, count] as const),
    }));
  return { patterns, isExact: found.isExact };
}
