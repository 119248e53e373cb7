// Tells a flood from growth. Each topic in a budget has an allowance, which follows its size slowly. What it holds beyond that gives way
// first, so a topic that writes far above its usual rate costs the others next to nothing. One that goes on gets its share in days.
//
// The allowances are a hidden setting of the topic with the budget. So they are replicated without a format level, and every leader
// decides the same. Only large topics are listed.
import { fairShareOf, sumOf } from './policy.ts';

const HOUR_MS = 3_600_000;
/** Of the budget: the allowance of every topic that is not listed. */
export const ALLOWANCE_MIN_SHARE = 1 / 64;
/** An allowance doubles or halves in this time at most. */
const DOUBLING_MS = 24 * HOUR_MS;
const PERIOD_MAX_MS = 4 * HOUR_MS;
const PERIOD_MIN_MS = 1000;
/** A young budget's allowances move each time that its age has grown by this part. */
const PERIOD_SHARE = 1 / 16;
/** Allowances that stay the same are recorded at most this often. */
const UNCHANGED_MS = 60_000;
/** A new budget's topics have no usual size yet. */
export const LEARNING_MS = 10_000;
/** Room for a topic's usual swings. It is also how much a topic can grow that writes only once a day. */
const HEADROOM = 1.25;
const LISTED_MAX = 128;

export interface Allowances {
  /** The log times of the first record and of this one. */
  readonly sinceMs: number;
  readonly atMs: number;
  /** By the id of the topic. */
  readonly bytes: Readonly<Record<string, number>>;
  /** The size of all topics. */
  readonly usedBytes?: number;
  /** Nothing has changed since the record before, so no further one follows until something does. */
  readonly isIdle?: boolean;
}

export interface SizedTopic {
  readonly id: string;
  readonly sizeBytes: number;
}

/** How much each topic keeps. First the sizes within the allowances share the budget, then the others share the rest. */
export function keptOf(
  topics: readonly SizedTopic[],
  budgetBytes: number,
  allowances: Allowances | null,
  nowMs: number,
): number[] {
  const isKnown = allowances !== null && nowMs - allowances.sinceMs >= LEARNING_MS;
  const minBytes = Math.ceil(ALLOWANCE_MIN_SHARE * budgetBytes);
  const usual = topics.map(({ id, sizeBytes }) =>
    isKnown ? Math.min(sizeBytes, Math.max(minBytes, allowances.bytes[id] ?? 0)) : sizeBytes,
  );
  const beyond = topics.map(({ sizeBytes }, at) => sizeBytes - (usual[at] as number));
  const usualMaxBytes = fairShareOf(usual, budgetBytes);
  const beyondMaxBytes = fairShareOf(beyond, Math.max(0, budgetBytes - sumOf(usual)));
  return usual.map(
    (usualBytes, at) => Math.min(usualBytes, usualMaxBytes) + Math.min(beyond[at] as number, beyondMaxBytes),
  );
}

/** The next record; null while none is due. `kept` is the result of `keptOf`. */
export function nextAllowances(
  topics: readonly SizedTopic[],
  kept: readonly number[],
  budgetBytes: number,
  former: Allowances | null,
  nowMs: number,
): Allowances | null {
  const { sinceMs, atMs, bytes }: Allowances = former ?? { sinceMs: nowMs, atMs: -Infinity, bytes: {} };
  const ageMs = nowMs - sinceMs;
  const periodMs = Math.min(PERIOD_MAX_MS, Math.max(PERIOD_MIN_MS, PERIOD_SHARE * ageMs));
  if (nowMs - atMs < periodMs) return null;
  // A flood must not get the growth of the idle time at once.
  const elapsedMs = former?.isIdle ? periodMs : nowMs - atMs;
  // In a budget's first days, a steady topic grows with its age. The square lets it catch up.
  const byAge = (ageMs / Math.max(PERIOD_MIN_MS, ageMs - elapsedMs)) ** 2;
  const factor = ageMs < LEARNING_MS ? Infinity : Math.max(byAge, 2 ** (elapsedMs / DOUBLING_MS));
  const minBytes = ALLOWANCE_MIN_SHARE * budgetBytes;
  const listed: [string, number][] = [];
  for (const [at, { id, sizeBytes }] of topics.entries()) {
    const [keptBytes, formerBytes] = [kept[at] as number, Math.max(minBytes, bytes[id] ?? 0)];
    const wantedBytes = Math.max(HEADROOM * keptBytes, Math.min(sizeBytes, 2 * keptBytes));
    const nextBytes = Math.min(Math.max(wantedBytes, formerBytes / factor), formerBytes * factor);
    if (nextBytes > minBytes) listed.push([id, Math.ceil(nextBytes)]);
  }
  const next = Object.fromEntries(listed.sort((one, other) => other[1] - one[1]).slice(0, LISTED_MAX));
  const isSame = JSON.stringify(next) === JSON.stringify(bytes);
  const usedBytes = sumOf(topics.map(({ sizeBytes }) => sizeBytes));
  const isIdle = isSame && usedBytes === former?.usedBytes;
  if ((isSame && nowMs - atMs < UNCHANGED_MS) || (isIdle && former?.isIdle)) return null;
  return { sinceMs, atMs: nowMs, bytes: next, usedBytes, isIdle };
}
