// Follows the cursor of a count or statistic to its end. Each answer covers all that was searched so far, and replaces the one before.
// So a logger that takes over may begin again, and nothing is counted twice.

export type Tally = { complete: boolean; matches: number; searched: number; total: number; cursor?: string };

/** Long enough to be efficient, and short enough to show progress. */
const STEP_MS = 2000;
/** A logger keeps a search only from its second request on, so the work of the first is partly repeated. */
export const FIRST_STEP_MS = 1000;
/** After so many more answers without progress than with it, the result stays incomplete. */
const SETBACKS_MAX = 8;

interface Steps<Answer> {
  /** The timeout of the first request. */
  readonly firstMs: number;
  /** The longest timeout of a request. */
  readonly stepMaxMs: number;
  /** For all requests together. */
  readonly limitMs?: number | undefined;
  /** So many matches are enough. */
  readonly sample?: number | undefined;
  /** The next request waits for its promise. */
  readonly onPart?: ((part: Answer) => unknown) | undefined;
}

/** The result is not `complete` if the time is up, or if the loggers get no further. */
export async function continued<Answer extends Tally>(
  ask: (step: { cursor: string | undefined; timeoutMs: number }) => Promise<Answer>,
  { firstMs, stepMaxMs, limitMs = Infinity, sample = Infinity, onPart }: Steps<Answer>,
): Promise<Answer> {
  const endMs = performance.now() + limitMs;
  let last = await ask({ cursor: undefined, timeoutMs: Math.min(firstMs, stepMaxMs, limitMs) });
  let best = last;
  let setbacks = 0;
  while (!last.complete && last.matches < sample && last.cursor !== undefined) {
    await onPart?.(best);
    const leftMs = Math.floor(endMs - performance.now());
    if (leftMs <= 0 || setbacks > SETBACKS_MAX) return best;
    // Behind a load balancer each request may begin again, and only a longer one gets further.
    const timeoutMs = Math.min(STEP_MS * 2 ** setbacks, stepMaxMs, leftMs);
    const next = await ask({ cursor: last.cursor, timeoutMs });
    if (next.searched <= last.searched) setbacks += 1;
    else if (next.searched > best.searched) setbacks = Math.max(0, setbacks - 1);
    last = next;
    if (last.searched >= best.searched) best = last;
  }
  return last;
}
