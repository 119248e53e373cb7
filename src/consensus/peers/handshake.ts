// Performs the handshake of a new connection, after which both sides agree that it is in use.
//
//   dialler  -> hello
//   listener -> hello, or refuse
//   decider  -> welcome, or refuse
//
// Two loggers may dial each other at the same time. If each chose which of the two connections to keep, they could choose differently and
// lose both. So only one of them decides, and the other waits for its welcome.

import type { KafkaAddresses } from '../../common/lib/addresses.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import {
  badField,
  type FieldsOf,
  hostPort,
  isObject,
  nullable,
  object,
  oneOf,
  optional,
  text,
  time,
  whole,
} from '../../common/lib/shapes.ts';
import { type Channel, refusedWith } from './channel.ts';
import { type Frame, MalformedFrame } from './frames.ts';
import { isProfile, type Profile } from './profile.ts';

export const MAGIC = 'distributed-logger';
/** Increase this if the last release could misunderstand this one. New optional fields do not need it. */
export const VERSION = 1;

export interface Hello {
  readonly type: 'hello';
  readonly magic: string;
  readonly version: number;
  readonly cluster: string;
  readonly id: string;
  readonly uid: string;
  /** host:port at which others reach the sender's listener. */
  readonly peer: string;
  /** Differs for each start of a process. Connections of an earlier run are dead. */
  readonly boot: string;
  readonly kind: 'data' | 'beat';
  /** Id of the intended receiver. An outdated name or address may lead to another logger. */
  readonly to: string;
  /** Port of the sender's heartbeat listener, on the host of `peer`. */
  readonly beatPort: number;
  /** Base URL of the sender's HTTP API, which other loggers report to clients. Absent on a heartbeat connection. */
  readonly api?: string;
  /** Absent where the sender does not serve Kafka's clients. */
  readonly kafka?: KafkaAddresses;
  /** The sender's clock, in milliseconds since 1970. */
  readonly wallMs?: number;
  /** The sender's log time. Absent while that is not settled. */
  readonly logTimeMs?: number;
  /** The sender's version, such as 0.12.0. Absent on a heartbeat connection, and before 0.12.0. */
  readonly release?: string;
  /** Unchecked, so that a logger which is too old can be named whatever it sends. */
  readonly profile?: object;
}

/** The hello of a logger that a link may be opened to. */
export interface LinkHello extends Hello {
  readonly wallMs: number;
  readonly profile: Profile;
}

export const isLinkHello = (hello: Hello): hello is LinkHello =>
  hello.wallMs !== undefined && isProfile(hello.profile);

export type OwnHello = Omit<Hello, 'kind' | 'to' | 'wallMs'>;

/** Reasons to refuse a connection, with their texts for the log. Sent to the other side and logged by both. */
export const REFUSALS = {
  version: 'it speaks another version of the protocol',
  cluster: 'it belongs to another cluster',
  kind: 'it wants another kind of connection than this listener takes',
  'wrong-address': 'it wants another logger than the one at this address',
  self: 'it is this logger itself',
  'id-in-use': 'another logger uses the same id',
  'uid-in-use': 'another logger has the same uid: its data directory was copied',
  'release-too-old': 'its version is too old to work with this one',
  'too-old-for-the-log': 'its version cannot read the format of this log: upgrade it',
  duplicate: 'there is a connection already',
} as const;

export type Refusal = keyof typeof REFUSALS;

/** Sent after the hellos by the side that decides: the connection is in use. */
export const WELCOME = { type: 'welcome' } as const;

const HELLO: FieldsOf<Omit<Hello, 'type'>> = {
  magic: oneOf(MAGIC),
  version: whole,
  cluster: text,
  id: text,
  uid: text,
  peer: hostPort,
  boot: text,
  kind: oneOf('data', 'beat'),
  to: text,
  beatPort: (value) => whole(value) && (value as number) > 0 && (value as number) < 65_536,
  api: optional(text),
  kafka: optional(object({ inside: nullable(hostPort), outside: nullable(hostPort) })),
  wallMs: optional(time),
  logTimeMs: optional(time),
  release: optional(text),
  profile: optional(isObject),
};

/** The name of the first invalid field; null if the value is a valid hello. */
export const badHello = (value: unknown): string | null => badField(value, HELLO);

/** Why a connection to `theirs` must be refused, regardless of existing connections; null if there is no reason. */
export function refusalOf(own: OwnHello, theirs: Hello, kind: Hello['kind']): Refusal | null {
  if (theirs.version !== own.version) return 'version';
  if (theirs.cluster !== own.cluster) return 'cluster';
  if (theirs.kind !== kind) return 'kind';
  if (theirs.uid === own.uid) return theirs.id === own.id ? 'self' : 'uid-in-use';
  if (theirs.id === own.id) return 'id-in-use';
  if (theirs.to !== own.id) return 'wrong-address';
  return null;
}

interface HandshakeOptions {
  readonly own: OwnHello;
  readonly kind: Hello['kind'];
  /** The id that was dialled; null on the listening side. */
  readonly dialled: string | null;
  readonly timeoutMs: number;
  /** True if this side decides. */
  decides(theirs: Hello): boolean;
  /** Returns a reason to refuse the connection, or null. Called when the other side's hello has arrived. */
  judge(theirs: Hello): Refusal | null;
  /** Called when the connection is in use, before any further frame is read. Must set `receive` and `ended` of the channel. */
  connected(theirs: Hello): void;
  refused(refusal: Refusal, theirs: Hello): void;
}

/** Uses `receive` of the channel until `connected` is called. The caller handles `ended`. */
export function shakeHands(channel: Channel, options: HandshakeOptions): void {
  const { own, kind, dialled } = options;
  let theirs: Hello | null = null;
  const deadline = new Deadline(options.timeoutMs, () =>
    channel.close('deadline', `no handshake within ${options.timeoutMs} ms`),
  );
  channel.socket.once('close', () => deadline.clear());
  const saying = (to: string): Hello => ({ ...own, kind, to, wallMs: Date.now() });
  const done = (peer: Hello): void => {
    deadline.clear();
    options.connected(peer);
  };
  const hello = (peer: Hello): void => {
    const refusal = options.judge(peer);
    if (refusal !== null) {
      options.refused(refusal, peer);
      channel.refuse(refusal);
      return;
    }
    theirs = peer;
    if (dialled === null) channel.send(saying(peer.id));
    if (!options.decides(peer)) return;
    channel.send(WELCOME);
    done(peer);
  };
  channel.receive = (frame) => {
    const said = firstWords(frame);
    if (said.type === 'refuse') {
      const { reason, detail } = refusedWith(said.refusal, 'refused by the other side');
      channel.close(reason, detail);
    } else if (said.type === 'hello' && theirs === null) hello(said);
    else if (said.type === 'welcome' && theirs !== null) done(theirs);
    else throw new MalformedFrame(`an unexpected ${said.type}`);
  };
  if (dialled !== null) channel.send(saying(dialled));
}

type FirstWords = Hello | typeof WELCOME | { readonly type: 'refuse'; readonly refusal: string };

function firstWords({ header, payload }: Frame): FirstWords {
  const type = (header as { type?: unknown } | null)?.type;
  const bad =
    type === 'hello'
      ? badHello(header)
      : type === 'refuse'
        ? badField(header, { refusal: text })
        : type === 'welcome'
          ? null
          : 'type';
  if (bad !== null) throw new MalformedFrame(`a handshake whose field ${bad} is missing or wrong`);
  if (payload.length > 0) throw new MalformedFrame('a handshake with payload');
  return header as FirstWords;
}
