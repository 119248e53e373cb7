// Counts and statistics as dlog asks for them: to their end, however long that takes, unless the user has given a --timeout.
import type { SearchCounts } from '../../common/contract/search.ts';
import { continued, FIRST_STEP_MS } from '../../common/display/continued.ts';
import { grouped } from '../../common/lib/text.ts';
import { deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';
import { SearchBar } from '../progress.ts';
import type { SearchContext } from './matching.ts';

/** Of --timeout. The rest is for finding a logger and for its answer. */
const COUNTING_SHARE = 0.8;
/** The loggers' limit for one request. */
const REQUEST_MAX_MS = 30_000;
/** A logger that waits for a slow bucket answers just after that limit, which is also the default of --timeout. */
const LATE_ANSWER_MS = 5000;
/** A continued count gives way to other work. Only in this time does it surely cover as much as one whole request. */
const CONTINUED_MIN_MS = 4 * REQUEST_MAX_MS;

type Tally = Pick<SearchCounts, 'complete' | 'matches' | 'searched' | 'total' | 'cursor'>;
type Request = ReturnType<typeof requestOf> & { readonly cursor: string | undefined };

interface Counting {
  /** So many matches are enough. */
  readonly sample?: number | undefined;
  /** Patterns take a sample that fits the time of their request, so a short one would make them less exact. */
  readonly beginsLong?: boolean;
  /** For counts that share one --timeout. */
  readonly whole?: ReturnType<typeof requestOf>;
}

/** For a single request. */
export const requestOf = (context: SearchContext) => ({
  ...context.matches,
  timeoutMs: COUNTING_SHARE * context.invocation.timeoutMs,
  signal: deadlineOf(context),
});

/** Shows the progress meanwhile. The default of --timeout limits only the wait for each answer. */
export async function countToEnd<Answer extends Tally>(
  context: SearchContext,
  ask: (request: Request) => Promise<Answer>,
  { sample, beginsLong = false, whole = requestOf(context) }: Counting = {},
): Promise<Answer> {
  const { invocation, terminal } = context;
  const { isTimeoutGiven } = invocation;
  const bar = new SearchBar(terminal.progress);
  const stepMaxMs = Math.min(whole.timeoutMs, REQUEST_MAX_MS);
  const limitMs = isTimeoutGiven ? whole.timeoutMs : Number.POSITIVE_INFINITY;
  const beginsShort = !beginsLong && terminal.progress !== null && limitMs >= CONTINUED_MIN_MS;
  try {
    const { cursor: _cursor, ...answer } = await continued(
      (step) =>
        ask({ ...whole, ...(!isTimeoutGiven && { signal: deadlineOf(context, LATE_ANSWER_MS) }), ...step }),
      {
        firstMs: beginsShort ? FIRST_STEP_MS : stepMaxMs,
        stepMaxMs,
        limitMs,
        sample,
        onPart: (part) => bar.draw(part),
      },
    );
    return answer as Answer;
  } finally {
    bar.erase();
  }
}

/** After the numbers were printed. A script must not take a part for the whole. */
export function requireComplete({
  complete,
  searched,
  total,
}: Pick<SearchCounts, 'complete' | 'searched' | 'total'>): void {
  if (complete) return;
  if (searched === total) throw new CliError('not-in-time', 'some topics are missing', { hint: 'try again' });
  const message = `time ran out: the results cover only the newest ${grouped(searched)} of ${grouped(total)} records`;
  throw new CliError('not-in-time', message, { hint: 'narrow the search with --since, --topic or a word' });
}
