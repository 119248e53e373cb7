// The public face of the replication core.
export type * from './events.ts';
export { whyLeaderless } from './leaderless.ts';
export * from './messages.ts';
export { majorityOf } from './position.ts';
export { Replica } from './replica.ts';
export { ALL_RULES, type Rules } from './rules.ts';
export type { Config, Initial, State } from './state.ts';
export { DEFAULT_TIMINGS, type Timings } from './timings.ts';
export type * from './types.ts';
