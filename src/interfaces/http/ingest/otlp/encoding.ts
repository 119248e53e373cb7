// What OTLP's two encodings have in common. A whole request can have millions of values, so it is never decoded at once: its lists are
// walked in steps, and only one log record at a time, of bounded size, becomes objects.
import type { Steps } from '../../../../common/lib/turns.ts';
import type { Decoded } from './messages.ts';

/** Fields in one log record, resource or scope. Decoding this many takes some milliseconds. An attribute has four. */
export const FIELDS_MAX = 20_000;

/** The messages that have a list, and its name. The Collector reads the second one if the first is empty: OTLP before 0.15 sent that. */
export const LISTS = {
  ExportLogsServiceRequest: ['resourceLogs'],
  ResourceLogs: ['scopeLogs', 'deprecatedScopeLogs'],
  ScopeLogs: ['logRecords'],
} as const;

/** The request breaks the rules of its encoding. */
export class Malformed extends Error {
  override readonly name = 'Malformed';
}

/** Returns the work that is left for an item, or null. Most items are done at once, for less than a generator would cost. */
export type Visitor = (item: Encoded) => Steps<void> | null;

/** A message that is not decoded yet. Its methods throw Malformed. */
export interface Encoded {
  /** Calls `visit` with each item of its list. It ends a step after a bounded number of items and bytes. */
  each(name: keyof typeof LISTS, visit: Visitor): Steps<void>;
  /** Its fields besides the list; null if they are too many, too large or nested too deeply. */
  decode<Name extends keyof Decoded>(name: Name): Steps<Decoded[Name] | null>;
  /** Equal for messages that `decode` gives the same for, and far cheaper. Null for an unusual message. */
  fingerprint?(name: 'ResourceLogs' | 'ScopeLogs'): string | null;
  /** For a log record with a text as its body. Null for an unusual one. */
  split?(): SplitRecord | null;
}

/** The parts in which the lines of a container differ. */
export interface SplitRecord {
  readonly timeMs: number;
  readonly nanos: number;
  /** UTF-8. */
  readonly value: Uint8Array;
  /** Of all other fields but the observed time. */
  readonly fingerprint: string;
}

export interface OtlpEncoding {
  /** A message with more than `maxBytes` is not decoded. Throws Malformed. */
  open(body: Buffer, maxBytes: number): Steps<Encoded>;
  encode(name: 'ExportLogsServiceResponse' | 'Status', message: object): Buffer;
}
