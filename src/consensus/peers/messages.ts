// Converts the core's messages to frames and back. A table defines the valid values of each field, so invalid messages never reach the core.
// Buffers are moved to the payload; the JSON header holds their lengths instead.

import { bytesCrc } from '../../common/batch/index.ts';
import {
  badField,
  type FieldsOf,
  flag,
  listOf,
  nullable,
  object,
  oneOf,
  optional,
  positive,
  text,
  whole,
} from '../../common/lib/shapes.ts';
import { MEMBERS_MAX } from '../../common/limits.ts';
import { type EpochEntry, type Message, TAIL_EPOCHS_MAX } from '../replica/index.ts';
import { MalformedFrame } from './frames.ts';
import { BATCHES_MAX, EPOCHS_MAX } from './limits.ts';

const position = object({ epoch: whole, end: whole });
const claim = object({ epoch: positive, incarnation: text });
const leader = object({ id: text, incarnation: text, api: text, peer: text });
const member = object({ id: text, uid: text, peer: text });
const version = object({ epoch: whole, revision: whole });
const memberSet = object({ members: listOf(member, MEMBERS_MAX), version });
const shared = optional(object({ end: positive, crc: whole }));
const epochEntry = object({ epoch: positive, start: whole });
const uncertainty = { uncertain: optional(flag), upperBound: optional(position) };
const stream = { epoch: positive, stream: whole };

/** Epochs must increase, and their start offsets must not decrease. */
const epochs = (most: number) => {
  const list = listOf(epochEntry, most);
  return (value: unknown): boolean =>
    list(value) &&
    (value as EpochEntry[]).every((next, i, all) => {
      const last = all[i - 1];
      return last === undefined || (next.epoch > last.epoch && next.start >= last.start);
    });
};

type Shapes = {
  readonly [T in Message['type']]: FieldsOf<Omit<Extract<Message, { type: T }>, 'type'>>;
};

const SHAPES: Shapes = {
  'pre-vote': { attempt: whole, lostEpoch: whole, position, transfer: nullable(claim) },
  'pre-vote-answer': {
    attempt: whole,
    yes: flag,
    reason: oneOf('yes', 'leader-alive', 'leading', 'position', 'mismatch'),
    knownEpoch: whole,
    position,
    empty: flag,
    lastSeen: listOf(text, MEMBERS_MAX),
    membersVersion: version,
    ...uncertainty,
    restoring: optional(flag),
  },
  promise: { claim, leader, electorate: memberSet },
  promised: { claim, position, newerMembers: optional(version), ...uncertainty },
  refused: { claim, promisedEpoch: whole },
  follow: {
    claim,
    stream: whole,
    start: whole,
    from: nullable(object({ epoch: positive, start: whole, end: whole })),
  },
  tail: {
    claim,
    stream: whole,
    purpose: oneOf('follow', 'adopt'),
    first: whole,
    end: whole,
    commit: whole,
    epochs: epochs(TAIL_EPOCHS_MAX),
    complete: flag,
  },
  older: { ...stream, below: whole },
  truncate: { ...stream, end: whole, sharedEpoch: whole },
  restart: { ...stream, first: whole, epochs: epochs(EPOCHS_MAX), snapshot: whole },
  diverged: { ...stream, at: positive },
  ready: { ...stream, position },
  batches: {
    ...stream,
    from: whole,
    end: whole,
    commit: whole,
    first: whole,
    batches: listOf(positive, BATCHES_MAX),
  },
  'epoch-entry': { ...stream, epochEntry },
  commit: { ...stream, commit: whole, first: whole, members: optional(memberSet), shared },
  'members-stored': { ...stream, version },
  ack: { ...stream, position },
  'stream-end': { ...stream, reason: oneOf('disk-full', 'gap', 'overrun') },
  'take-over': { claim },
  taken: { claim, successor: claim, leader },
  drained: {
    claim,
    seen: optional(object({ successor: claim, revision: whole, index: positive })),
    heldMs: optional(whole),
  },
  confirm: { claim, round: whole },
  confirmed: { claim, round: whole },
};

// The protocol has its own names for some messages and fields: `cut` for `truncate`, `pair` for an epoch entry, `pairs` for a list of
// them, and `producers` for the size of a snapshot. Renaming them would break a rolling upgrade. Only these two functions know them.
function toWire(message: Message): object {
  switch (message.type) {
    case 'truncate':
      return { ...message, type: 'cut' };
    case 'epoch-entry': {
      const { epochEntry: pair, ...rest } = message;
      return { ...rest, type: 'pair', pair };
    }
    case 'tail': {
      const { epochs: pairs, ...rest } = message;
      return { ...rest, pairs };
    }
    case 'restart': {
      const { epochs: pairs, snapshot, ...rest } = message;
      return { ...rest, producers: snapshot.length, pairs };
    }
    default:
      return message;
  }
}

function fromWire(header: Record<string, unknown>): Record<string, unknown> {
  switch (header.type) {
    case 'cut':
      return { ...header, type: 'truncate' };
    case 'pair': {
      const { pair: epochEntry, ...rest } = header;
      return { ...rest, type: 'epoch-entry', epochEntry };
    }
    case 'tail': {
      const { pairs: epochs, ...rest } = header;
      return { ...rest, epochs };
    }
    case 'restart': {
      const { pairs: epochs, producers: snapshot, ...rest } = header;
      return { ...rest, epochs, snapshot };
    }
    default:
      return header;
  }
}

/** `payloadCrc` is set if it is known without reading the payload. */
export interface Encoded {
  readonly header: object;
  readonly payload: readonly Buffer[];
  readonly payloadCrc?: number;
}

export function encodeMessage(message: Message): Encoded {
  switch (message.type) {
    case 'batches':
      return {
        header: { ...message, batches: message.batches.map((batch) => batch.length) },
        payload: message.batches,
        payloadCrc: bytesCrc(message.batches),
      };
    case 'restart':
      return { header: toWire(message), payload: [message.snapshot] };
    default:
      return { header: toWire(message), payload: [] };
  }
}

/** The message's buffers are views of `payload`. Throws MalformedFrame if the message is invalid. */
export function decodeMessage(header: unknown, payload: Buffer): Message {
  const raw =
    typeof header === 'object' && header !== null ? fromWire(header as Record<string, unknown>) : {};
  const { type } = raw;
  if (typeof type !== 'string' || !Object.hasOwn(SHAPES, type))
    throw new MalformedFrame('a message of unknown type');
  const bad = badField(raw, SHAPES[type as Message['type']]);
  if (bad !== null) throw new MalformedFrame(`a ${type} message whose field ${bad} is missing or wrong`);
  if (type === 'batches') return { ...raw, batches: split(raw, payload) } as unknown as Message;
  const expected = type === 'restart' ? (raw.snapshot as number) : 0;
  if (payload.length !== expected)
    throw new MalformedFrame(`a ${type} message with ${payload.length} bytes of payload, not ${expected}`);
  return (type === 'restart' ? { ...raw, snapshot: payload } : raw) as unknown as Message;
}

function split(raw: Record<string, unknown>, payload: Buffer): Buffer[] {
  if ((raw.from as number) > (raw.end as number))
    throw new MalformedFrame('batches that end before they begin');
  let at = 0;
  const batches = (raw.batches as number[]).map((bytes) => {
    at += bytes;
    return payload.subarray(at - bytes, at);
  });
  if (at !== payload.length)
    throw new MalformedFrame(`batches of ${at} bytes in a payload of ${payload.length}`);
  return batches;
}

/** Carries all that is no message of replication, in fields that a logger ignores if it does not know them. */
export const KEEPALIVE = { type: 'keepalive' } as const;
