// Connects the state machine of src/consensus/replica to log, network, Consul and clock, and is the service's `ReplicatedLog`. driver.ts has the
// loop of events. An append passes proposals.ts, and streams.ts sends it to the followers.

export type { DriverOptions } from './dependencies.ts';
export { ReplicationDriver } from './driver.ts';
export { commitStalledMs, type FollowerState, followerStates } from './status.ts';
