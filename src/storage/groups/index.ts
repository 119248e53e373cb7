// Consumer groups: who reads which partition, and how far.
//   - the replicated state: table.ts, offsets.ts and partitions.ts;
//   - the coordinator, which only the leader has: coordinator.ts, with classic-group.ts and classic-member.ts for the classic protocol,
//     consumer-group.ts, consumer-heartbeat.ts, subscriptions.ts, pattern.ts and assignor.ts for that of KIP-848, and
//     protocol-change.ts and consumer-protocol.ts for groups with both;
//   - their limits: room.ts and eviction.ts;
//   - the way into the log: offset-changes.ts and gatherer.ts.
export type { ClassicGroup } from './classic-group.ts';
export { type ConsumerGroup, isClassic } from './consumer-group.ts';
export { Coordinator, GROUP_RENEWAL_MS, type Group, type GroupSummary } from './coordinator.ts';
export { Gatherer } from './gatherer.ts';
export { inPartition } from './offsets.ts';
export { partitionKey, partitionsByTopic } from './partitions.ts';
export { type CommittedOffset, type GroupCommand, GroupTable, sizeOf } from './table.ts';
export { GroupRefusal, type GroupTopic } from './types.ts';
