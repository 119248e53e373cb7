// Who leads, and how the world learns of it. The election never waits for this folder. src/README.md follows a failover through the files.
export { watchFitness } from './fitness.ts';
export { LeadershipHistory } from './history.ts';
export { createLabelKeeper, type LabelKeeper } from './label-keeper.ts';
export { type MembersChange, MemberWatch } from './member-watch.ts';
export { leadershipGauges, leadershipMetrics } from './metrics.ts';
export {
  reactToRole,
  reportConsul,
  reportElection,
  reportLabel,
  reportLeadership,
  reportMembers,
} from './reactions.ts';
export { Reports } from './reports.ts';
export type { Role, TransferReason } from './role.ts';
export { untilUnrouted } from './route-departure.ts';
export { watchRoute } from './route-watch.ts';
export { ROUTE_OBSTACLES, Routing } from './routing.ts';
export { ElectionStopwatch, type StopwatchHooks } from './stopwatch.ts';
