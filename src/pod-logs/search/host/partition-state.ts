// A partition as the search thread gets it.
import { hasLargeBatches } from '../../../common/limits.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import { type PartitionState, readingSettingsOf } from '../protocol/types.ts';

export const stateOf = (partition: PartitionLog): PartitionState => ({
  topicId: partition.topicId,
  index: partition.index,
  first: partition.offsets.first,
  localFirst: partition.localFirst,
  commit: partition.offsets.commit,
  gapsBelow: partition.gapsBelow,
  erasedBelow: partition.erasedBelow,
  keysErasedBy: partition.keysErasedBy,
  reading: readingSettingsOf(partition.settings.given),
  hasLargeBatches: hasLargeBatches(partition.settings),
  lastLogMs: partition.lastLogMs,
});
