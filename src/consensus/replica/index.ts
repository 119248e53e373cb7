// Election and replication as a state machine. Begin with events.ts and replica.ts; src/logger/driver carries out the effects.
//   - an election: failure-detector.ts, election.ts, promise.ts, leadership.ts; a planned one: transfer.ts;
//   - an append: sender.ts, receiver.ts, commit.ts.
export type * from './events.ts';
export { lostMembers, offsetsInDoubt, rangeText, whyLeaderless } from './leaderless.ts';
export * from './messages.ts';
export { comparePositions, majorityOf } from './position.ts';
export { Replica } from './replica.ts';
export { ALL_RULES, type Rules } from './rules.ts';
export type { Config, Initial, State } from './state.ts';
export { DEFAULT_TIMINGS, stuckLimits, type Timings } from './timings.ts';
export type * from './types.ts';
