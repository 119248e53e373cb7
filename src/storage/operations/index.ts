// What both front doors, HTTP and Kafka's protocol, call. types.ts describes it; service.ts assembles it on top of a log
// and of replication, which replicated-log.ts describes. Reads and appends enter at partition-access.ts. An append continues in
// appends.ts and src/logger/driver/proposals.ts, a read in src/storage/log/partitions/unpacked-reader.ts.
export type { LogOffset, SettingChanges, SettingKind, TopicOffset, TopicSettings } from '../log/index.ts';
export { checkSettings, hasOwnRetention, SETTINGS } from '../log/index.ts';
export type { Admission } from './admission.ts';
export { Appends, type AppendsParts } from './appends.ts';
export { keepTopics, parseDeclaredTopics } from './declared-topics.ts';
export { Operator } from './operator.ts';
export { takesRoutedLines } from './ownership.ts';
export type { DeclaredTopic } from './patterns.ts';
export type * from './replicated-log.ts';
export { ROUTED_PARTITIONS_MIN, type ShareOf } from './routing.ts';
export { Service } from './service.ts';
export { reservedNameProblem } from './topic-changes.ts';
export { infoOf, randomTopicId } from './topics.ts';
export type * from './types.ts';
export { Waiters } from './waiters.ts';
