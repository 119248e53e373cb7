// Who leads, and how the world learns of it. A failover, from the first missed heartbeat to the dashboard:
//
//   1. Followers notice a closed connection or missing heartbeats    src/consensus/replica/failure-detector.ts
//   2. One wins a pre-vote, and writes the register in Consul        src/consensus/replica/election.ts, src/consensus/consul/register.ts
//   3. A majority promises to follow it, and its epoch starts        src/consensus/replica/leadership.ts
//   4. The driver announces the new role                             reactions.ts, connected in src/logger/start.ts
//   5. Its pod is labelled `leader`, all others `follower`           label-keeper.ts, by the rules in labels.ts
//   6. The leader Service selects that label                         charts/distributed-logger/templates/logger/service-leader.yaml
//   7. The leader checks that the Service routes to it, or leaves    routing.ts, route-handover.ts, fitness.ts
//   8. The election is timed, counted and remembered                 stopwatch.ts, metrics.ts, history.ts, reports.ts
//
// Steps 1 to 3 never wait for this folder. docs/internals/failover.md tells the same with a diagram.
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
