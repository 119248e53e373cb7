// Divides a full budget so that a flood keeps its first lines and costs the other topics little. Each topic has an allowance, which is its
// usual size. The allowances share seven eighths of the budget. The last eighth is the reserve: the largest topics fill it until a
// smaller one grows. Growth that lasts for days becomes part of the allowance, so in the end every topic can have an equal part.
//
// The allowances are a hidden setting of the topic with the budget. So they are replicated without a format level, and every leader
// decides the same. Stored data: 0.6.0 wrote the same record without `otherBytes` and `sample`.
import { fairShareOf, sumOf } from './policy.ts';

const HOUR_MS = 3_600_000;
const RESERVE_SHARE = 1 / 8;
/** A topic counts among the largest if its allowance is at least this part of the largest one. */
const LARGEST_RATIO = 7 / 8;
/** A budget counts as full from here on, because cuts and merges leave it a little below its size. */
const FULL_SHARE = 31 / 32;
/** While the budget has room, an allowance reaches this part of it at once. */
const INITIAL_SHARE = 1 / 64;
/** From there it doubles in this time at most. It never halves faster. */
const DOUBLING_MS = 24 * HOUR_MS;
/** How often the allowances are recorded. `ageShare` is the part of a young budget's age that replaces `maxMs`. */
const RECORDING = { maxMs: 4 * HOUR_MS, ageShare: 1 / 16 };
/** How long a topic must hold a size before that becomes its allowance in a full budget. */
const SETTLING = { maxMs: 48 * HOUR_MS, ageShare: 1 / 4 };
const PERIOD_MIN_MS = 1000;
/** Allowances that stay the same are recorded at most this often. */
const UNCHANGED_MS = 60_000;
/** A new budget's topics have no usual size yet. */
export const LEARNING_MS = 10_000;
const LISTED_MAX = 128;
const LISTED_MIN_SHARE = 1 / 4096;

/** A size for each topic, in bounded space. */
interface Sizes {
  /** Of the largest topics, by id. */
  readonly bytes: Readonly<Record<string, number>>;
  /** Stands for every topic that is not listed. */
  readonly otherBytes?: number;
}

export interface Allowances extends Sizes {
  /** The log times of the first record and of this one. */
  readonly sinceMs: number;
  readonly atMs: number;
  /** What the topics held at the start of the present settling period. */
  readonly sample?: Sizes & { readonly atMs: number };
  /** The size of all topics. */
  readonly usedBytes?: number;
  /** Nothing has changed since the record before, so no further one follows until something does. */
  readonly isIdle?: boolean;
}

export interface SizedTopic {
  readonly id: string;
  readonly sizeBytes: number;
  /** How many records it got lately, in the same period for all topics. */
  readonly recentRecords?: number;
}

/** How much each topic keeps. */
export function keptOf(
  topics: readonly SizedTopic[],
  budgetBytes: number,
  allowances: Allowances | null,
  nowMs: number,
): number[] {
  const sizes = topics.map(({ sizeBytes }) => sizeBytes);
  const nothing = sizes.map(() => 0);
  if (allowances === null || nowMs - allowances.sinceMs < LEARNING_MS)
    return raised(nothing, sizes, budgetBytes);

  const reserveBytes = RESERVE_SHARE * budgetBytes;
  const allowed = topics.map(({ id, sizeBytes }) => Math.min(sizeBytes, sizeIn(allowances, id, budgetBytes)));
  const usual = raised(nothing, allowed, budgetBytes - reserveBytes);
  const largeBytes = LARGEST_RATIO * Math.max(...usual);
  const isSmall = usual.map((usualBytes) => usualBytes < largeBytes);
  const roomBytes = Math.min(reserveBytes, budgetBytes - sumOf(usual));
  // The smaller topics come first, because the largest always want more in a full budget.
  const wanted = usual.map((usualBytes, at) => (isSmall[at] ? (sizes[at] as number) : usualBytes));
  const afterSmall = raised(usual, wanted, roomBytes);
  // The largest are cut all the time, so only their rates show a flood among them.
  const rates = topics.map(({ recentRecords = 0 }, at) => (isSmall[at] ? 0 : recentRecords));
  const afterLarge = raisedInProportion(
    afterSmall,
    sizes,
    rates,
    roomBytes - (sumOf(afterSmall) - sumOf(usual)),
  );
  return raised(afterLarge, sizes, budgetBytes - sumOf(afterLarge));
}

/** Raises each size towards the wanted one. If `roomBytes` is not enough, those that want the most get equal parts. */
function raised(sizes: readonly number[], wanted: readonly number[], roomBytes: number): number[] {
  const missing = sizes.map((sizeBytes, at) => (wanted[at] as number) - sizeBytes);
  const maxBytes = fairShareOf(missing, Math.max(0, roomBytes));
  return sizes.map((sizeBytes, at) => sizeBytes + Math.min(missing[at] as number, maxBytes));
}

/** Raises each size towards the wanted one, by no more than its weight's part of `roomBytes`. */
function raisedInProportion(
  sizes: readonly number[],
  wanted: readonly number[],
  weights: readonly number[],
  roomBytes: number,
): number[] {
  const unitBytes = Math.max(0, roomBytes) / Math.max(1, sumOf(weights));
  return sizes.map((sizeBytes, at) =>
    Math.min(wanted[at] as number, sizeBytes + Math.floor(unitBytes * (weights[at] as number))),
  );
}

/** The next record; null while none is due. `kept` is the result of `keptOf`. */
export function nextAllowances(
  topics: readonly SizedTopic[],
  kept: readonly number[],
  budgetBytes: number,
  recorded: Allowances | null,
  nowMs: number,
): Allowances | null {
  const former: Allowances = recorded ?? { sinceMs: nowMs, atMs: -Infinity, bytes: {} };
  const { sinceMs, atMs, sample } = former;
  const ageMs = nowMs - sinceMs;
  if (nowMs - atMs < periodOf(RECORDING, ageMs)) return null;

  const factor = changeFactorOf(former, nowMs);
  const usedBytes = sumOf(topics.map(({ sizeBytes }) => sizeBytes));
  // Growth into free room has cost nobody anything.
  const followsGrowth = usedBytes < FULL_SHARE * budgetBytes || ageMs < LEARNING_MS;
  const hasSettled = sample !== undefined && nowMs - sample.atMs >= periodOf(SETTLING, ageMs);
  const allowed = topics.map(({ id }, at) => {
    const formerBytes = sizeIn(former, id, budgetBytes);
    const grownBytes = followsGrowth
      ? factor * Math.max(1, formerBytes, INITIAL_SHARE * budgetBytes)
      : formerBytes;
    const settledBytes = hasSettled ? sizeIn(sample, id, budgetBytes) : 0;
    const maxBytes = Math.max(grownBytes, settledBytes);
    return Math.floor(Math.max(formerBytes / factor, Math.min(kept[at] as number, maxBytes)));
  });

  const next = listOf(topics, allowed, budgetBytes);
  const held = listOf(topics, kept, budgetBytes);
  const isSame = isSameList(next, former) && isSameList(next, held);
  const isIdle = isSame && usedBytes === former.usedBytes;
  if (recorded && ((isSame && nowMs - atMs < UNCHANGED_MS) || (isIdle && former.isIdle))) return null;
  const nextSample = sample === undefined || hasSettled ? { ...held, atMs: nowMs } : sample;
  return { sinceMs, atMs: nowMs, ...next, sample: nextSample, usedBytes, isIdle };
}

const periodOf = ({ maxMs, ageShare }: typeof RECORDING, ageMs: number): number =>
  Math.min(maxMs, Math.max(PERIOD_MIN_MS, ageShare * ageMs));

/** By how much an allowance may have grown or shrunk since the former record. */
function changeFactorOf({ sinceMs, atMs, isIdle }: Allowances, nowMs: number): number {
  const ageMs = nowMs - sinceMs;
  if (ageMs < LEARNING_MS) return Infinity;
  // A flood must not get the growth of the idle time at once.
  const elapsedMs = isIdle ? periodOf(RECORDING, ageMs) : nowMs - atMs;
  // In a budget's first days, a steady topic grows with its age. The square lets it catch up.
  const byAge = (ageMs / Math.max(PERIOD_MIN_MS, ageMs - elapsedMs)) ** 2;
  return Math.max(byAge, 2 ** (elapsedMs / DOUBLING_MS));
}

const sizeIn = ({ bytes, otherBytes }: Sizes, id: string, budgetBytes: number): number =>
  bytes[id] ?? otherBytes ?? Math.ceil(INITIAL_SHARE * budgetBytes);

function listOf(topics: readonly SizedTopic[], sizes: readonly number[], budgetBytes: number): Sizes {
  const all = topics.map(({ id }, at) => [id, sizes[at] as number] as const);
  all.sort((one, other) => other[1] - one[1]);
  const listed = all
    .slice(0, LISTED_MAX)
    .filter(([, sizeBytes]) => sizeBytes > LISTED_MIN_SHARE * budgetBytes);
  return { bytes: Object.fromEntries(listed), otherBytes: all[listed.length]?.[1] ?? 0 };
}

const isSameList = (one: Sizes, other: Sizes): boolean =>
  JSON.stringify(one.bytes) === JSON.stringify(other.bytes);
