// Checks that the trouble list changes only when the facts do, by moving `until` over fixed lines.
import type { TroubleRow } from '../../src/common/contract/trouble.ts';
import { linesOf, type PodStory } from './pod-story.ts';
import { Random, SEED } from './random.ts';

const PERIOD_MS = 3_600_000;
/** An ended row may leave this long before its end leaves the period, because the oldest lines of a period are counted coarsely. */
const EDGE_MS = 60_000;

/** The moments to ask for, on average `stride` seconds apart. `TROUBLE_STRIDE=1` asks for every second, and `SEED` for other moments. */
export function momentsOf(fromMs: number, toMs: number, stride: number): number[] {
  const random = new Random(SEED);
  const mean = Number(process.env.TROUBLE_STRIDE ?? stride);
  const moments = [];
  for (let atMs = fromMs; atMs < toMs; atMs += 1000 * random.whole(1, 2 * mean - 1)) moments.push(atMs);
  return [...moments, toMs];
}

/** The list of a logger from `loggerOf` or `loggerWith`, for the hour before a moment. */
export const listerOf =
  (logger, periodMs = PERIOD_MS) =>
  async (untilMs: number): Promise<TroubleRow[]> => {
    const period = { sinceMs: untilMs - periodMs, untilMs };
    const output = { kind: 'trouble', limit: 1000, period, timeoutMs: 600_000 };
    return (await logger.search({ query: '', isBackward: true, output })).trouble;
  };

/** For `hasLines`: whether the story of that name has a line, an Event or a record in the time. */
export const linesIn = (stories: readonly PodStory[]) => {
  const lines = new Map(stories.map((story) => [story.name, linesOf([story])]));
  return (workload: string, fromMs: number, toMs: number): boolean =>
    lines.get(workload)?.some(({ timeMs }) => timeMs >= fromMs && timeMs < toMs) === true;
};

function flawOf(before: TroubleRow | undefined, now: TroubleRow | undefined, hasLines: boolean, sinceMs) {
  if (before === undefined) return now && now.kind !== 'silence' && !hasLines && 'appears without new lines';
  if (before.ended === undefined)
    return now === undefined && !(before.kind === 'silence' && hasLines) && 'vanishes without having ended';
  if (now === undefined) return before.ended >= sinceMs + EDGE_MS && 'vanishes within the period';
  if (now.ended !== undefined || now.kind === 'silence') return false;
  // A problem that began after the last one ended is another problem.
  return (!hasLines || now.since < before.ended) && 'goes on after it has ended';
}

/**
 * Asks `listAt` for each of the ascending `moments`. `flaws` has a sentence for each change that the facts do not explain. `stories` has
 * each listed workload's states in order, such as `-oe` for not listed, ongoing and ended.
 */
export async function stabilityOf(
  listAt: (untilMs: number) => Promise<TroubleRow[]>,
  moments: readonly number[],
  hasLines: (workload: string, fromMs: number, toMs: number) => boolean,
  periodMs = PERIOD_MS,
): Promise<{ flaws: string[]; stories: Record<string, string> }> {
  const flaws = [];
  const stories = {};
  let earlier = new Map<string, TroubleRow>();
  for (const [at, untilMs] of moments.entries()) {
    const rows = new Map((await listAt(untilMs)).map((row) => [row.workload, row]));
    for (const name of new Set([...earlier.keys(), ...rows.keys()])) {
      const [before, now] = [earlier.get(name), rows.get(name)];
      const state = now === undefined ? '-' : now.ended === undefined ? 'o' : 'e';
      stories[name] ??= at === 0 ? '' : '-';
      if (!stories[name].endsWith(state)) stories[name] += state;
      const flaw =
        at > 0 && flawOf(before, now, hasLines(name, moments[at - 1], untilMs), untilMs - periodMs);
      const { kind, problem } = now ?? before;
      if (flaw) flaws.push(`${name} (${kind}: ${problem}) ${flaw}, after ${(untilMs - moments[0]) / 1000} s`);
    }
    earlier = rows;
  }
  return { flaws, stories };
}
