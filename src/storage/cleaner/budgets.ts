// Finds the topics that share each budget, and measures them. policy.ts and allowances.ts divide the budget, and expiry raises the starts.

import { loopShare } from '../../common/lib/loop-share.ts';
import { ALLOWANCES, type Command, type PartitionPlace, type Topic, type TopicSet } from '../log/index.ts';
import { type Allowances, keptOf, nextAllowances, type SizedTopic } from './allowances.ts';
import type { CleanerParts } from './parts.ts';
import { budgetsInForce, fairShareOf, orUnlimited, sumOf } from './policy.ts';

/** One partition in a budget. */
export interface Share {
  readonly sizeBytes: number;
  /** Less than `sizeBytes` if the partition must give way. */
  readonly keptBytes: number;
}

export interface Measured {
  /** By number. */
  readonly shares: ReadonlyMap<number, Share>;
  /** They record the allowances that are due. Append them after the cuts, which they would overtake. */
  readonly records: readonly Command[];
}

export const NO_BUDGETS: Measured = { shares: new Map(), records: [] };

type MeasuredLog = Pick<CleanerParts['log'], 'tables' | 'layout'>;
type Member = SizedTopic & Pick<Topic, 'partitions'> & { readonly sizes: readonly number[] };

/** The topic that has the budget in which `topic` counts, which may be `topic` itself. */
export function budgetOwnerOf(topic: Topic | undefined, topics: TopicSet): Topic | undefined {
  if (!topic?.settings.deletes) return undefined;
  const { budgetBytes, budgetTopic } = topic.settings;
  const owner = budgetBytes === null && budgetTopic !== null ? topics.named(budgetTopic) : topic;
  return owner?.settings.budgetBytes === null ? undefined : owner;
}

/** Counts a partition's records in the last two segments, since the very last may just have begun. It needs no read. */
function recentRecordsIn({ tables, layout }: MeasuredLog): (place: PartitionPlace) => number {
  const [segment] = layout.segments.slice(-2);
  return (place) => Math.max(0, tables.commitOf(place.number) - (segment?.startOf(place) ?? 0));
}

type SizeOf = (place: PartitionPlace) => Promise<number | null>;

/**
 * What is left of `wholeBytes` beside the topics of `budget.yields.to`. Each counts with at most its `retention.bytes`, so that no
 * flood in one of them empties the budget.
 */
async function leftOf(wholeBytes: number, owner: Topic, topics: TopicSet, sizeOf: SizeOf): Promise<number> {
  const { given } = owner.settings;
  let leftBytes = wholeBytes;
  for (const name of new Set(given['budget.yields.to']?.split(','))) {
    const topic = topics.named(name);
    if (topic === undefined || budgetOwnerOf(topic, topics) !== undefined) continue;
    let sizeBytes = 0;
    for (const place of topic.partitions) {
      if (loopShare.spent()) await loopShare.turn();
      sizeBytes += (await sizeOf(place)) ?? 0;
    }
    leftBytes -= Math.min(sizeBytes, Math.max(0, topic.settings.retentionBytes ?? 0));
  }
  // The size that a user had given the topic before its pattern came stays.
  const earlierBytes = Math.min(wholeBytes, orUnlimited(Number(given['pattern.retention.bytes'] ?? 0)));
  return Math.max(leftBytes, earlierBytes);
}

/**
 * With the settings as of the call. Budgets without a limit are left out. `roomBytes` is for all budgets together. `sizeOf` gives null for
 * a partition that cannot be read, which then counts as empty.
 */
export async function measureShares(
  log: MeasuredLog,
  { roomBytes, nowMs }: { readonly roomBytes: number; readonly nowMs: number },
  sizeOf: SizeOf,
): Promise<Measured> {
  const topics = log.tables.committed;
  const recentRecordsOf = recentRecordsIn(log);
  const unmeasured = new Set<Topic>();
  const budgets: { owner: Topic; members: Member[]; budgetBytes: number; usedBytes: number }[] = [];
  for (const [owner, sharing] of Map.groupBy(topics.list(), (topic) => budgetOwnerOf(topic, topics))) {
    const budgetBytes = Math.min(orUnlimited(owner?.settings.budgetBytes ?? null), roomBytes);
    if (owner === undefined || budgetBytes === Infinity) continue;
    const members: Member[] = [];
    for (const { id, partitions } of sharing) {
      const sizes: number[] = [];
      for (const place of partitions) {
        if (loopShare.spent()) await loopShare.turn();
        const sizeBytes = await sizeOf(place);
        if (sizeBytes === null) unmeasured.add(owner);
        sizes.push(sizeBytes ?? 0);
      }
      const recentRecords = sumOf(partitions.map(recentRecordsOf));
      members.push({ id, partitions, sizes, sizeBytes: sumOf(sizes), recentRecords });
    }
    budgets.push({
      owner,
      members,
      budgetBytes: await leftOf(budgetBytes, owner, topics, sizeOf),
      usedBytes: sumOf(members.map(({ sizeBytes }) => sizeBytes)),
    });
  }
  const inForce = budgetsInForce(budgets, roomBytes);
  const shares = new Map<number, Share>();
  const records: Command[] = [];
  for (const [at, { owner, members }] of budgets.entries()) {
    const budgetBytes = inForce[at] as number;
    const allowances: Allowances | null = JSON.parse(owner.settings.given[ALLOWANCES] ?? 'null');
    const kept = keptOf(members, budgetBytes, allowances, nowMs);
    for (const [member, { partitions, sizes }] of members.entries()) {
      const maxBytes = fairShareOf(sizes, kept[member] as number);
      for (const { number, index } of partitions) {
        const sizeBytes = sizes[index] as number;
        shares.set(number, { sizeBytes, keptBytes: Math.min(sizeBytes, maxBytes) });
      }
    }
    // A topic that only looks empty would lose its allowance, and later give way like a flood.
    if (unmeasured.has(owner)) continue;
    // A topic that is alone in its budget has nobody to give way to.
    const next = members.length > 1 && nextAllowances(members, kept, budgetBytes, allowances, nowMs);
    if (next)
      records.push({
        configure: { id: owner.id, settings: [[ALLOWANCES, JSON.stringify(next)]], replace: false },
      });
  }
  return { shares, records };
}
