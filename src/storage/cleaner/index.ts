// The leader's work on old records. policy.ts decides what is kept, and cleaner.ts carries that out.
export { Cleaner, type CleanerFigures } from './cleaner.ts';
export type { Remains } from './erased-batch.ts';
export { KeyMap } from './key-map.ts';
export type { MergeOrder } from './merger.ts';
export { type CleanerSizes, DEFAULT_SIZES } from './parts.ts';
export {
  agreedRetention,
  backupBytesOf,
  budgetProblemOf,
  budgetRoomOf,
  type KeepSettings,
  leavesBucket,
  type MemberSettings,
  type Retention,
  sharesStore,
  takesBucket,
} from './policy.ts';
