// The TypeScript client of distributed-logger. `LogClient` reads and administers a log; `Producer` appends to it exactly once.

export type {
  BackupMade,
  ErasurePlan,
  ErasureScope,
  ErasureState,
  GroupInfo,
  LeaderAddress,
  LineErasure,
  LineErasurePlan,
  MemberStatus,
  Membership,
  Status,
  TopicChange,
  TopicInfo,
} from '../common/contract/index.ts';
export type {
  Level,
  SearchChange,
  SearchChanges,
  SearchCounts,
  SearchFields,
  SearchHint,
  SearchPattern,
  SearchPatterns,
  SearchStats,
  SearchValues,
} from '../common/contract/search.ts';
export type { SearchTrouble, TroubleRow } from '../common/contract/trouble.ts';
export type { Outcome } from '../common/errors.ts';
export type { ReadRecord, ReadResult } from './answers.ts';
export type { RecordToSend, Sendable } from './batch-builder.ts';
export { ClientError, type ClientErrorCode, endsProducerEpoch, type RetryReason } from './errors.ts';
export {
  type FollowOptions,
  type GroupOffsetOptions,
  LogClient,
  type ReadOptions,
  type TopicsOptions,
  type Transfer,
} from './log-client.ts';
export { Producer, type ProducerOptions, type Resumed } from './producer.ts';
export type { SearchTop, TopOptions } from './ranking.ts';
export type {
  ContextOptions,
  FollowSearchOptions,
  FoundRecord,
  SearchContext,
  SearchOptions,
  SearchPage,
} from './search.ts';
export type { Acknowledgement } from './send-queue.ts';
export type { ClientOptions, ConsulOptions, Dial, Retry } from './settings.ts';
export type {
  ChangesOptions,
  CountsOptions,
  FieldsOptions,
  PatternsOptions,
  StatsOptions,
  TroubleOptions,
  ValuesOptions,
} from './statistics.ts';
