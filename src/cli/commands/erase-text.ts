// What dlog erase says before it asks, and when it is done.

import type { ErasurePlan, ErasureState } from '../../client/index.ts';
import { offsetsText } from '../../common/lib/spans.ts';
import type { TableSurvey } from '../../pod-logs/export/index.ts';
import { counted } from '../numbers.ts';

const FILES_SHOWN = 5;
export const OUT_OF_REACH = [
  "loggers' output",
  "removed members' volumes",
  'snapshots',
  "a bucket's replicas and soft-deleted objects (Google keeps those for seven days by default)",
  'old versions in a Google bucket whose settings the access keys cannot read',
  'and other tables until their next export',
];

const nameOf = ({ topic, partitions }: ErasurePlan, partition: number): string =>
  partitions.length > 1 ? `partition ${partition} of ${topic}` : topic;

const hasDeleted = ({ deletedIds, deletedBelow }: ErasurePlan): boolean =>
  deletedIds.length > 0 || deletedBelow > 0;

const hasTombstones = ({ partitions }: ErasurePlan): boolean =>
  partitions.some(({ tombstonesBelow }) => tombstonesBelow > 0);

export function effectsOf(plan: ErasurePlan): string[] {
  if (plan.isRepeat) return [];
  const effects: string[] = [];
  if (hasDeleted(plan))
    effects.push(
      `erase all records of the deleted topic ${plan.topic}${plan.partitions.length > 0 ? ', but not of the current topic with that name' : ''}`,
    );
  if (plan.deletedBelow > 0 && plan.deletedIds.length === 0)
    effects.push(
      `assume that a topic ${plan.topic} once existed, although the log has no record of it: check the name`,
    );
  for (const { partition, first, erased, expired, tombstonesBelow } of plan.partitions) {
    const name = nameOf(plan, partition);
    const to = erased.at(-1)?.to ?? 0;
    if (to > first)
      effects.push(`delete ${offsetsText([{ from: first, to }])} of ${name}, which can still be read`);
    if (to > 0)
      effects.push(
        `erase ${offsetsText(erased)} of ${name}, also in tables; records from offset ${Math.max(first, to)} onwards are kept`,
      );
    if (expired.length > 0) effects.push(`leave the expired ${offsetsText(expired)} of ${name} in tables`);
    if (tombstonesBelow > 0)
      effects.push(
        `erase any records of ${name} that tombstones below offset ${tombstonesBelow} have deleted, also in tables`,
      );
  }
  return [...effects, ...backupEffectsOf(plan)];
}

/** What every new erasure deletes or leaves, whatever it erases. */
export function backupEffectsOf(plan: Pick<ErasurePlan, 'backups' | 'remaining'>): string[] {
  const effects: string[] = [];
  const [own, ...origins] = plan.backups;
  if (own)
    effects.push(
      `replace ${counted(own.count, 'backup')} in ${own.url} with a new one, so no topic's earlier state can be restored`,
    );
  for (const { url, count } of origins)
    effects.push(
      `destroy ${counted(count, 'backup')} and these records in ${url}, from which this log was restored: that log must never run again`,
    );
  return [...effects, 'delete all logs in quarantine', ...plan.remaining.map(leaving)];
}

export const leaving = (copy: string): string => `fail at the end, because a copy remains: ${copy}`;

export function tableEffectsOf(table: string, { whole, partly, keyed, remaining }: TableSurvey): string[] {
  const listed = (keys: readonly string[], effect: (files: string) => string): string[] => [
    ...keys.slice(0, FILES_SHOWN).map((key) => effect(`${table}/${key}`)),
    ...(keys.length > FILES_SHOWN ? [effect(counted(keys.length - FILES_SHOWN, 'more file'))] : []),
  ];
  return [
    ...listed(whole, (files) => `delete ${files}`),
    ...listed(partly, (files) => `remove the erased rows from ${files}`),
    ...listed(keyed, (files) => `remove any rows of deleted keys from ${files}`),
    ...remaining.map(leaving),
  ];
}

/** Without a plan, it is not known whether lower offsets had expired, or whether there were tombstones. */
export function resultOf({ topic, below }: ErasureState, plan: ErasurePlan | null): string {
  const partitions = plan?.partitions ?? [];
  const isTrimmed = below.some((offset) => offset > 0);
  const erased: string[] = [];
  const left: string[] = [];
  if (below.length === 0) erased.push(`${topic} (no such topic now)`);
  if (isTrimmed) erased.push(`${topic} below offset ${below.join(', ')}`);
  if (below.length > 0 && plan && hasDeleted(plan))
    erased.push(`the deleted topic ${topic} (not the current topic with that name)`);
  if (plan && hasTombstones(plan)) {
    erased.push(`the records that tombstones have deleted in ${topic}`);
    left.push('the keys of tombstones that compaction has not removed yet');
    left.push('in tables, old values of a key that was written again before an export saw its tombstone');
  }
  if (plan?.isRepeat && hasDeleted(plan))
    left.push(`in tables, a later ${topic} whose lines had all expired when it was deleted (see --deleted)`);
  if (plan === null && isTrimmed) left.push('expired records in tables');
  for (const { partition, expired } of partitions)
    if (plan && expired.length > 0)
      left.push(`the expired ${offsetsText(expired)} of ${nameOf(plan, partition)} in tables (see --from)`);
  left.push("nodes' log files", "the collector's queue");
  const what = erased.join(' and ') || `the deleted records of ${topic}`;
  return `erased ${what}. Not erased: ${[...left, ...OUT_OF_REACH].join(', ')}.`;
}
