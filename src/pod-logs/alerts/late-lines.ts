// Finds the workloads that reach the threshold of a search with lines whose timestamps are no longer recent: late lines, and the
// start of a burst that an outage has split.
//
// A line is *new* while its timestamp or its time of storage is recent. Only a new line raises an alert, but older ones count towards
// the threshold. The log alone decides this, and no line becomes new again, so a restart or a failover repeats no alert.
//
// One count of the newly stored lines divides the last day into *slices*. It usually finds nothing. Only the slices with a match are
// counted in steps, and their results are kept while their lines stay the same.
import {
  type Burst,
  burstOf,
  type Count,
  type Counted,
  type Groups,
  LOOKBACK_MS,
  mostInWindow,
  STEP_MS,
  type Steps,
  WINDOW_MS,
} from './counts.ts';

const AGE_MS_MAX = 24 * 3_600_000;
/** In one run: the slices that are counted for the first time, and those that are counted again. */
const SLICES_MAX = { first: 12, again: 4 } as const;
/** After this long, a run counts at most one more slice. */
const BUDGET_MS = 3000;

/** By the keys of `Groups`. */
type Bursts = Map<string, Burst>;

interface Run {
  readonly count: Count;
  readonly nowMs: number;
  /** The lines from `recentMs` on, in steps. */
  readonly recent: Groups;
  readonly recentMs: number;
  readonly storedSince: number;
}

interface Slice {
  readonly startMs: number;
  readonly endMs: number;
  /** The workloads with new lines in it. */
  readonly groups: Groups;
}

interface Result {
  readonly bursts: Bursts;
  readonly gap: string | null;
}

const within = (steps: Steps, fromMs: number, toMs: number): Steps =>
  new Map([...steps].filter(([ms]) => ms >= fromMs && ms <= toMs));

const stepsOf = (key: string, counts: readonly Groups[]): Steps =>
  new Map(counts.flatMap((groups) => [...(groups.get(key)?.steps ?? [])]));

/** A response has too few buckets for the steps of a longer period. */
async function countInSteps(count: Count, lines: Parameters<Count>[0]): Promise<Counted[]> {
  const parts: Counted[] = [];
  for (let { since } = lines; since < lines.until; since += LOOKBACK_MS)
    parts.push(await count({ ...lines, since, until: Math.min(lines.until, since + LOOKBACK_MS) }));
  return parts;
}

/** The steps of the bursts that have a new line in the slice. A few more lines of a burst that has had its alert raise no second one. */
function burstStepsOf({ startMs, endMs }: Slice, fresh: Steps, all: Steps, atLeast: number): Steps {
  if (mostInWindow(all) < atLeast) return new Map();
  const old = new Map([...all].map(([ms, count]) => [ms, count - (fresh.get(ms) ?? 0)]));
  const alerting = [...within(fresh, startMs, endMs - 1).keys()].filter((ms) => {
    const reaches = (steps: Steps) => mostInWindow(within(steps, ms - WINDOW_MS, ms + WINDOW_MS)) >= atLeast;
    return reaches(fresh) || (reaches(all) && !reaches(old));
  });
  return within(all, Math.min(...alerting) - WINDOW_MS, Math.max(...alerting) + WINDOW_MS);
}

export class LateLines {
  readonly #atLeast: number;
  /** By the start of the slice. `lines` has the counts from which the result was made. */
  readonly #results = new Map<number, Result & { readonly lines: string }>();

  constructor(atLeast: number) {
    this.#atLeast = atLeast;
  }

  /** `bursts` has those that the recent lines reach alone. See `Found` for the result. */
  async addTo(bursts: Bursts, run: Run): Promise<{ gap: string | null; isPending?: boolean }> {
    const { count, nowMs, recent, recentMs, storedSince } = run;
    const late = await count({ since: nowMs - AGE_MS_MAX, until: recentMs, storedSince });
    const stopMs = performance.now() + BUDGET_MS;
    let { gap } = late;
    const add = (result: Result): void => {
      gap ??= result.gap;
      for (const [key, burst] of result.bursts) if (!bursts.has(key)) bursts.set(key, burst);
    };
    const groupsAt = (startMs: number) => [...late.groups].filter(([, { steps }]) => steps.has(startMs));
    // The link of an alert covers the workload's earlier late lines too.
    const widenTo = (startMs: number): void => {
      for (const [key, burst] of bursts)
        if (late.groups.get(key)?.steps.has(startMs))
          bursts.set(key, { ...burst, firstMs: Math.min(burst.firstMs, startMs) });
    };
    const starts = [...new Set([...late.groups.values()].flatMap(({ steps }) => [...steps.keys()]))];
    starts.sort((one, other) => other - one);
    for (const startMs of this.#results.keys()) if (!starts.includes(startMs)) this.#results.delete(startMs);

    // The newest slice includes the recent lines, so it changes in each run.
    const newestMs = starts.find((startMs) => startMs + late.stepMs >= recentMs) ?? recentMs;
    widenTo(newestMs);
    const waiting = new Map([...groupsAt(newestMs), ...recent].filter(([key]) => !bursts.has(key)));
    add(await this.#count({ startMs: newestMs, endMs: recentMs + WINDOW_MS, groups: waiting }, late, run));

    const counted = { first: 0, again: 0 };
    let isPending = false;
    for (const startMs of starts.filter((ms) => ms < newestMs)) {
      const groups = groupsAt(startMs);
      widenTo(startMs);
      if (groups.every(([key]) => bursts.has(key))) continue;
      const lines = JSON.stringify(groups.map(([key, { steps }]) => [key, steps.get(startMs)]).sort());
      let result = this.#results.get(startMs);
      const kind = result === undefined ? 'first' : 'again';
      const hasTime = counted[kind] === 0 || performance.now() < stopMs;
      if ((result?.lines !== lines || result.gap !== null) && counted[kind] < SLICES_MAX[kind] && hasTime) {
        counted[kind] += 1;
        const slice = { startMs, endMs: startMs + late.stepMs, groups: new Map(groups) };
        result = { ...(await this.#count(slice, late, run)), lines };
        this.#results.set(startMs, result);
      }
      if (result === undefined) isPending = true;
      else add(result);
    }
    return { gap, isPending };
  }

  async #count(slice: Slice, late: Counted, run: Run): Promise<Result> {
    const { count, nowMs, recent, recentMs, storedSince } = run;
    const { startMs, endMs, groups } = slice;
    const atLeast = this.#atLeast;
    const around = (firstMs: number, lastMs: number) => {
      const marginMs = atLeast > 1 ? WINDOW_MS : 0;
      return { since: firstMs - marginMs, until: Math.min(recentMs, lastMs + marginMs) };
    };
    const period = around(startMs, endMs);
    const since = Math.max(period.since, nowMs - AGE_MS_MAX);
    const hasLate = [...groups.keys()].some((key) => late.groups.has(key));
    const stored = hasLate ? await countInSteps(count, { ...period, since, storedSince }) : [];
    const freshOf = (key: string): Steps => stepsOf(key, [...stored.map((one) => one.groups), recent]);

    // Only the workloads whose new lines are too few need the older ones.
    const lacking = [...groups.keys()]
      .map((key) => within(freshOf(key), startMs, endMs - 1))
      .filter((steps) => mostInWindow(steps) < atLeast)
      .flatMap((steps) => [...steps.keys()]);
    const all = await countInSteps(count, around(Math.min(...lacking), Math.max(...lacking) + STEP_MS));

    const bursts: Bursts = new Map();
    for (const [key, group] of groups) {
      const fresh = freshOf(key);
      const total = new Map([
        ...fresh,
        ...stepsOf(
          key,
          all.map((one) => one.groups),
        ),
      ]);
      const steps = burstStepsOf(slice, fresh, total, atLeast);
      if (steps.size > 0) bursts.set(key, burstOf(group, steps));
    }
    return { bursts, gap: [...stored, ...all].find(({ gap }) => gap !== null)?.gap ?? null };
  }
}
