// The network between loggers. types.ts describes it, transport.ts implements it, and docs/internals/protocol.md#frames-between-loggers has the frames.
export type { Change, Configure, Edit } from './call-table.ts';
export { type DefaultName, isDefaultName, type Profile } from './profile.ts';
export { OLDEST_RELEASE } from './releases.ts';
export type { HeartbeatThread } from './spawn-thread.ts';
export { createTransport } from './transport.ts';
export type {
  OldLogger,
  PeerAddress,
  PeerCalls,
  TlsMaterial,
  Transport,
  WireMetrics,
  WireTransport,
} from './types.ts';
