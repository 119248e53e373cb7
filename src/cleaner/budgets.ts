// Finds the topics that share each budget, and measures them. policy.ts divides the budget, and expiry raises the starts.

import type { PartitionPlace, Topic, TopicSet } from '../log/index.ts';
import { budgetsInForce, fairShareOf, sumOf } from './policy.ts';

/** One partition in a budget. */
export interface Share {
  readonly sizeBytes: number;
  /** Less than `sizeBytes` if the partition must give way. */
  readonly keptBytes: number;
}

/** The topic that has the budget in which `topic` counts, which may be `topic` itself. */
export function budgetOwnerOf(topic: Topic | undefined, topics: TopicSet): Topic | undefined {
  if (!topic?.settings.deletes) return undefined;
  const { budgetBytes, budgetTopic } = topic.settings;
  const owner = budgetBytes === null && budgetTopic !== null ? topics.named(budgetTopic) : topic;
  return owner?.settings.budgetBytes === null ? undefined : owner;
}

/** By number, with the settings as of the call. Budgets without a limit are left out. `logMaxBytes` is 0 for no limit. */
export async function measureShares(
  topics: TopicSet,
  logMaxBytes: number,
  sizeOf: (place: PartitionPlace) => Promise<number>,
): Promise<Map<number, Share>> {
  const byOwner = Map.groupBy(topics.list(), (topic) => budgetOwnerOf(topic, topics));
  const owners = [...byOwner.keys()].filter((owner) => owner !== undefined);
  const budgets = budgetsInForce(
    owners.map(({ settings }) => settings),
    logMaxBytes,
  );
  const shares = new Map<number, Share>();
  for (const [at, owner] of owners.entries()) {
    const budgetBytes = budgets[at] as number;
    if (budgetBytes === Infinity) continue;
    const members: { partitions: Topic['partitions']; sizes: number[] }[] = [];
    for (const { partitions } of byOwner.get(owner) ?? []) {
      const sizes: number[] = [];
      for (const place of partitions) sizes.push(await sizeOf(place));
      members.push({ partitions, sizes });
    }
    const topicMaxBytes = fairShareOf(
      members.map(({ sizes }) => sumOf(sizes)),
      budgetBytes,
    );
    for (const { partitions, sizes } of members) {
      const maxBytes = fairShareOf(sizes, topicMaxBytes);
      for (const { number, index } of partitions) {
        const sizeBytes = sizes[index] as number;
        shares.set(number, { sizeBytes, keptBytes: Math.min(sizeBytes, maxBytes) });
      }
    }
  }
  return shares;
}
