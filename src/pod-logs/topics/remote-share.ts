// How many topics a remote cluster may have for its namespaces.
import { isRemoteTopic, podPlaceOf } from '../../common/contract/rbac.ts';
import { remembered } from '../../common/lib/bounded-cache.ts';
import { PARTITIONS_MAX } from '../../common/limits.ts';
import type { ServedTopic, ShareOf } from '../../storage/operations/index.ts';

/** The remote clusters share this part of the partitions equally, so none can take the topics of another cluster's namespaces. */
const REMOTE_SHARE = 1 / 2;

/** The number of topics of each remote cluster, by its shared topic. */
const remoteCountsIn = remembered((all: readonly ServedTopic[]): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>();
  for (const { name } of all) {
    const place = isRemoteTopic(name) ? podPlaceOf(name) : null;
    if (place !== null) counts.set(place.shared, (counts.get(place.shared) ?? 0) + 1);
  }
  return counts;
});

export const remoteShareOf: ShareOf = (parent, topics) => {
  if (!isRemoteTopic(parent)) return null;
  const counts = remoteCountsIn(topics.all);
  const max = Math.floor((REMOTE_SHARE * PARTITIONS_MAX) / counts.size);
  return { used: counts.get(parent) ?? 0, max, rule: `each remote cluster can have ${max} topics` };
};
