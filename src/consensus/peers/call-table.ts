// All calls between loggers, with the shapes of their requests and replies. calls.ts carries them. Loggers of different versions work
// together, so a kind keeps its shapes, and may only get fields that are optional.
import type { LogOffset } from '../../common/batch/index.ts';
import {
  type Check,
  flag,
  listOf,
  nullable,
  object,
  oneOf,
  optional,
  text,
  whole,
} from '../../common/lib/shapes.ts';

/** Of one setting, as Kafka's clients ask for it. */
export interface Edit {
  readonly name: string;
  readonly configOperation: number;
  readonly value: string | null;
}

export interface Configure {
  readonly kind: 'configure';
  readonly topic: string;
  readonly edits: readonly Edit[];
  /** Whether all other settings are taken back. */
  readonly replace: boolean;
  readonly validateOnly: boolean;
}

export type Change = Configure | { readonly kind: 'auto-create'; readonly topic: string };

type Empty = Record<string, never>;

export interface CallTypes {
  /** A follower passes on the change of a Kafka client. The reply has Kafka's error code. */
  'topic-change': {
    request: Change;
    reply: { readonly errorCode: number; readonly errorMessage: string | null; readonly commit: LogOffset };
  };
  /** The leader waits until a follower shows a change of topics. False if it does not in time. */
  'await-commit': { request: { readonly commit: LogOffset }; reply: boolean };
  /** A follower keeps the group of an event stream from expiring. */
  'renew-group': { request: { readonly group: string }; reply: Empty };
  /** A follower passes on entries of the audit. The reply says why the leader has not stored them; null if it has. */
  audit: { request: { readonly partition: number; readonly lines: readonly string[] }; reply: string | null };
  /** The ids of the topics that get lines, which every logger indexes. */
  'lines-topics': { request: { readonly ids: readonly string[] }; reply: Empty };
  /** A stopping logger asks whether the bucket has the log below this offset. Null if no backup can be expected. */
  'last-backup': { request: { readonly below: LogOffset }; reply: boolean | null };
  /** A logger with damage asks for a copy, from this byte of it on. Null if the other one has none. */
  'read-copy': {
    request: { readonly kind: 'log' | 'producers'; readonly offset: LogOffset; readonly from: number };
    reply: { readonly base64: string; readonly isLast: boolean } | null;
  };
  /** A logger asks for the block of the search index with this offset, from the byte `at` on. Null if the other one has none. */
  'index-block': {
    request: {
      readonly version: number;
      readonly name: string;
      readonly offset: number;
      readonly at: number;
      /** Only a request with a commit can get the reply `later`. */
      readonly commit?: number;
      readonly revision?: number;
    };
    reply:
      | 'later'
      | {
          readonly from: number;
          readonly to: number;
          readonly sizeBytes: number;
          readonly base64: string;
        }
      | null;
  };
  /** The leader asks whether a logger's volume is done with the erasure that has this id. */
  'has-erased': { request: { readonly id: number }; reply: boolean };
  /** The same for an erasure of lines. A leader of 0.12.0 makes this call too. */
  'has-erased-lines': { request: { readonly id: number }; reply: boolean };
  /** A follower checks that the leader lives, before it names it to a Kafka client. */
  ping: { request: Empty; reply: null };
}

export type CallKind = keyof CallTypes;
export type RequestOf<Kind extends CallKind> = CallTypes[Kind]['request'];
export type ReplyOf<Kind extends CallKind> = CallTypes[Kind]['reply'];

/** Unlike `text`, it may be empty or long: a client wrote it, and the leader judges it. */
const string: Check = (value) => typeof value === 'string';
/** The size of a frame bounds the lists. */
const list = (check: Check): Check => listOf(check, Number.POSITIVE_INFINITY);
const anyObject = object({});

const blockPart = object({ from: whole, to: whole, sizeBytes: whole, base64: string });
const autoCreate = object({ kind: oneOf('auto-create'), topic: string });
const configure = object({
  kind: oneOf('configure'),
  topic: string,
  edits: list(object({ name: string, configOperation: whole, value: nullable(string) })),
  replace: flag,
  validateOnly: flag,
});

export const CALL_SHAPES: Readonly<Record<CallKind, { readonly request: Check; readonly reply: Check }>> = {
  'topic-change': {
    request: (value) => autoCreate(value) || configure(value),
    reply: object({ errorCode: Number.isInteger, errorMessage: nullable(string), commit: whole }),
  },
  'await-commit': { request: object({ commit: whole }), reply: flag },
  'renew-group': { request: object({ group: text }), reply: anyObject },
  audit: { request: object({ partition: whole, lines: list(string) }), reply: nullable(string) },
  'lines-topics': { request: object({ ids: list(text) }), reply: anyObject },
  'last-backup': { request: object({ below: whole }), reply: nullable(flag) },
  'read-copy': {
    request: object({ kind: oneOf('log', 'producers'), offset: whole, from: whole }),
    reply: nullable(object({ base64: string, isLast: flag })),
  },
  'index-block': {
    request: object({
      version: whole,
      name: text,
      offset: whole,
      at: whole,
      commit: optional(whole),
      revision: optional(whole),
    }),
    reply: nullable((value) => value === 'later' || blockPart(value)),
  },
  'has-erased': { request: object({ id: whole }), reply: flag },
  'has-erased-lines': { request: object({ id: whole }), reply: flag },
  ping: { request: anyObject, reply: (value) => value === null },
};
