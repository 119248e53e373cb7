// Turns the body of a push into records: the line is the value, and labels, metadata and time are headers.
import { HeaderWriter } from '../../../common/batch/index.ts';
import { ENTRY_HEADERS, labelNameOf } from '../../../common/contract/loki.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { BODY_MAX_BYTES } from '../../../common/limits.ts';
import type { RecordSink } from '../ingest/batches.ts';
import type { Router } from '../ingest/destinations.ts';
import { addTruncated } from '../ingest/lines.ts';
import { NO_CONTAINER } from '../ingest/repeats/container.ts';
import { timedEntryOf } from '../ingest/repeats/signature.ts';

/** Names and values, in UTF-8. */
export type Pairs = (readonly [Buffer, Buffer])[];

export interface PushedEntry {
  /** 0 if the sender gave no time. */
  readonly nanos: bigint;
  readonly line: Buffer;
  readonly metadata: Pairs;
}

/** For the labels of a stream, and for the metadata of an entry. */
export const PUSH_MAX = { pairs: 128, nameBytes: 1024, labelsBytes: 16 * 1024 } as const;
const NANOS_MAX = 2n ** 63n - 1n;
/** Each record repeats its labels, so a small request could otherwise become gigabytes. */
const RECORDS_MAX_BYTES = BODY_MAX_BYTES;
/** Counts towards that size for each stream and entry, so that millions of empty ones are refused too. */
const MESSAGE_BYTES = 32;
/** For the header that says that a line was cut. */
const TRUNCATED_BYTES = 32;
const TIME = Buffer.from(ENTRY_HEADERS.time);

export const malformed = (problem: string): LoggerError =>
  new LoggerError('invalid-request', `the body is not a push request: ${problem}`);

export function addPair(pairs: Pairs, name: Buffer, value: Buffer): void {
  if (name.length > PUSH_MAX.nameBytes) throw malformed(`a name has more than ${PUSH_MAX.nameBytes} bytes`);
  if (pairs.push([name, value]) > PUSH_MAX.pairs)
    throw malformed(
      `a stream has more than ${PUSH_MAX.pairs} labels, or an entry has more than ${PUSH_MAX.pairs} metadata fields`,
    );
}

/** Sorted, so that a repeat is equal. An empty value is none. Of two with one name, the last counts. */
function headersOf(prefix: string, pairs: Pairs): Pairs {
  const named = new Map(pairs.map(([name, value]) => [labelNameOf(name.toString()), value]));
  return [...named]
    .filter(([, value]) => value.length > 0)
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, value]) => [Buffer.from(prefix + name), value]);
}

/** Takes the entries of a push in their order. True if an earlier attempt of that push has stored the entry. */
type IsRepeat = (entry: PushedEntry) => Steps<boolean>;

export function repeatsIn(router: Router): IsRepeat {
  const { repeats } = router.main;
  let index = -1;
  return function* ({ line, nanos }) {
    if (repeats === undefined) return false;
    index += 1;
    if (nanos === 0n) repeats.noteUntimed();
    if (nanos === 0n || !repeats.compares) return !repeats.isNew(index);
    const text = timedEntryOf(line, nanos);
    router.waiting = repeats.preparation(text);
    if (router.waiting !== null) yield;
    return !repeats.isNewLine(index, text, NO_CONTAINER);
  };
}

export class PushWriter {
  truncated = 0;
  readonly #recordBytes: number;
  readonly #sink: RecordSink;
  readonly #isRepeat: IsRepeat | undefined;
  readonly #headers = new HeaderWriter();
  #labels: Pairs = [];
  #sizeBytes = 0;

  constructor(recordBytes: number, sink: RecordSink, isRepeat?: IsRepeat) {
    this.#recordBytes = recordBytes;
    this.#sink = sink;
    this.#isRepeat = isRepeat;
  }

  *beginStream(labels: Pairs): Steps<void> {
    this.#labels = headersOf(ENTRY_HEADERS.label, labels);
    yield* this.#count(0);
  }

  *add(entry: PushedEntry): Steps<void> {
    const { nanos, line, metadata } = entry;
    if (nanos < 0n || nanos > NANOS_MAX)
      throw malformed(`the time ${nanos} is not in nanoseconds since 1970`);
    if (this.#isRepeat && (yield* this.#isRepeat(entry))) return yield* this.#count(0);
    const headers = this.#headers;
    headers.clear();
    headers.add(TIME, Buffer.from(String(nanos || BigInt(Date.now()) * 1_000_000n)));
    for (const [name, value] of this.#labels) headers.add(name, value);
    if (metadata.length > 0)
      for (const [name, value] of headersOf(ENTRY_HEADERS.metadata, metadata)) headers.add(name, value);
    const roomBytes = this.#recordBytes - headers.encoded.length;
    if (line.length <= roomBytes) this.#sink.add(line, headers);
    else if (roomBytes > TRUNCATED_BYTES) {
      this.truncated += 1;
      addTruncated(line, roomBytes + headers.contentBytes, this.#sink, headers);
    } else
      throw new LoggerError(
        'record-too-large',
        `the labels and metadata of an entry exceed ${this.#recordBytes} bytes`,
        {
          extra: { limitBytes: this.#recordBytes },
        },
      );
    yield* this.#count(headers.contentBytes + Math.min(line.length, roomBytes));
  }

  /** Also ends the step. */
  *#count(sizeBytes: number): Steps<void> {
    this.#sizeBytes += MESSAGE_BYTES + sizeBytes;
    if (this.#sizeBytes > RECORDS_MAX_BYTES)
      throw new LoggerError(
        'body-too-large',
        `with their labels, the entries have more than ${RECORDS_MAX_BYTES} bytes`,
        {
          extra: { limitBytes: RECORDS_MAX_BYTES },
        },
      );
    yield;
  }
}
