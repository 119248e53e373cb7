// The frames of heartbeat connections, and the messages between the heartbeat thread and the main thread.
import {
  badField,
  type FieldsOf,
  finite,
  flag,
  nullable,
  object,
  oneOf,
  positive,
  text,
  time,
  whole,
} from '../../common/lib/shapes.ts';
import type { Heartbeat } from '../replica/index.ts';
import { type Frame, MalformedFrame } from './frames.ts';
import type { OwnHello } from './handshake.ts';
import type { TlsMaterial } from './types.ts';

/** Sent by the logger that dialled. On the wire, a heartbeat is called `beat`. The receiver returns `echoMs` at once in an `Echo`, unless it is null. */
export interface HeartbeatFrame {
  readonly type: 'beat';
  readonly beat: Heartbeat;
  readonly echoMs: number | null;
}

export interface Echo {
  readonly type: 'echo';
  readonly echoMs: number;
  /** The receiver's clock, in milliseconds since 1970. */
  readonly wallMs: number;
}

const BEAT: FieldsOf<Omit<HeartbeatFrame, 'type'>> = {
  beat: object({
    promisedEpoch: whole,
    claim: nullable(object({ epoch: positive, incarnation: text })),
    established: flag,
  } satisfies FieldsOf<Heartbeat>),
  echoMs: nullable(finite),
};
const ECHO: FieldsOf<Omit<Echo, 'type'>> = { echoMs: finite, wallMs: time };

const decode = ({ header, payload }: Frame, type: string, fields: FieldsOf<object>): object => {
  const bad = badField(header, { type: oneOf(type), ...fields });
  if (bad !== null) throw new MalformedFrame(`a frame, not a ${type}: its field ${bad} is missing or wrong`);
  if (payload.length > 0) throw new MalformedFrame(`a ${type} with payload`);
  return header as object;
};

/** Returns the known fields only: an unknown one could be nested too deeply to be copied between threads. */
export function decodeHeartbeat(frame: Frame): HeartbeatFrame {
  const { beat, echoMs } = decode(frame, 'beat', BEAT) as HeartbeatFrame;
  const { promisedEpoch, claim, established } = beat;
  const known = claim && { epoch: claim.epoch, incarnation: claim.incarnation };
  return { type: 'beat', beat: { promisedEpoch, claim: known, established }, echoMs };
}

export const decodeEcho = (frame: Frame): Echo => decode(frame, 'echo', ECHO) as Echo;

/**
 * An unchanged heartbeat is repeated after so many periods of `heartbeatMs`. Only a leader's silence starts a failover, and the leader
 * waits much longer for its followers.
 */
export const periodsBetween = ({ claim }: Heartbeat): number => (claim === null ? 2 : 1);

/** A logger to send heartbeats to. Its heartbeat listener is at `beatPort` on the host of `peer`. */
export interface HeartbeatTarget {
  readonly id: string;
  readonly uid: string;
  readonly peer: string;
  readonly beatPort: number;
}

export interface RoundTrip {
  readonly id: string;
  readonly uid: string;
  readonly ms: number;
  /** The peer's clock, from its echo; null if the echo waited through a pause. */
  readonly wallMs: number | null;
  /** When the echo arrived, by `sharedMs`. */
  readonly atMs: number;
}

/** A monotonic clock shared by all threads. `performance.now()` starts separately in each. */
export const sharedMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The first message to the heartbeat thread. The next one follows only after `listening`. */
export interface HeartbeatSettings {
  readonly hello: Omit<OwnHello, 'beatPort'>;
  readonly listen: { readonly host: string; readonly port: number };
  readonly heartbeatMs: number;
  readonly suspectMs: number;
  readonly tls: TlsMaterial | null;
  /** The main thread's activity counts of turn-watch.ts. */
  readonly turns: SharedArrayBuffer;
}

export type ToHeartbeatThread =
  | { readonly type: 'heartbeat'; readonly heartbeat: Heartbeat }
  | { readonly type: 'targets'; readonly targets: readonly HeartbeatTarget[] }
  | { readonly type: 'tls'; readonly tls: TlsMaterial };

export type FromHeartbeatThread =
  | { readonly type: 'listening'; readonly port: number }
  /** The listener failed to start. Text and code are separate, since an error loses its code between threads. */
  | { readonly type: 'failed'; readonly text: string; readonly code: string | undefined }
  | { readonly type: 'heartbeat'; readonly uid: string; readonly heartbeat: Heartbeat }
  | { readonly type: 'missed'; readonly id: string; readonly count: number }
  /** A connection to the thread's listener was refused because its TLS handshake failed. */
  | { readonly type: 'tls-failed' }
  | { readonly type: 'round-trip'; readonly trip: RoundTrip }
  | { readonly type: 'warning'; readonly fields: object; readonly text: string };
