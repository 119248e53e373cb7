// A push as protobuf in Snappy's block format. It is read field by field, so no request is ever whole in memory as objects:
//
//   request { 1: streams }   stream { 1: labels as a selector, 2: entries }   entry { 1: time, 2: line, 3: metadata }
//   time { 1: seconds, 2: nanoseconds }   metadata { 1: name, 2: value }
import protobuf from 'protobufjs/light.js';
import { TooLargeError, unsnappy } from '../../../common/batch/compression.ts';
import { LoggerError, messageOf } from '../../../common/errors.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { parseLabels } from '../../../pod-logs/search/index.ts';
import { tooLarge } from '../request/body.ts';
import { addPair, malformed, type Pairs, PUSH_MAX, type PushedEntry, type PushWriter } from './push.ts';

const [VARINT, LENGTH_DELIMITED] = [0, 2];
const NOTHING = Buffer.alloc(0);
/** An entry is read in one step. */
const ENTRY_FIELDS_MAX = 8 * PUSH_MAX.pairs;

/** Unknown fields have the value null. */
function* fieldsOf(message: Buffer): Generator<readonly [id: number, value: Buffer | bigint | null]> {
  const reader = new protobuf.BufferReader(message);
  const next = (): readonly [number, Buffer | bigint | null] => {
    try {
      const tag = reader.tag();
      const [id, type] = [tag >>> 3, tag & 7];
      if (type === LENGTH_DELIMITED) return [id, reader.bytes() as Buffer];
      if (type === VARINT) return [id, BigInt(reader.int64().toString())];
      reader.skipType(type, 0, id);
      return [id, null];
    } catch (error) {
      throw malformed(messageOf(error));
    }
  };
  while (reader.pos < reader.len) yield next();
}

function entryOf(message: Buffer): PushedEntry {
  let left = ENTRY_FIELDS_MAX;
  function* bounded(bytes: Buffer): ReturnType<typeof fieldsOf> {
    for (const field of fieldsOf(bytes)) {
      left -= 1;
      if (left < 0) throw malformed(`an entry has more than ${ENTRY_FIELDS_MAX} fields`);
      yield field;
    }
  }
  const entry = { nanos: 0n, line: NOTHING as Buffer, metadata: [] as Pairs };
  for (const [id, value] of bounded(message)) {
    if (!Buffer.isBuffer(value)) continue;
    if (id === 2) entry.line = value;
    if (id !== 1 && id !== 3) continue;
    const inner = new Map(bounded(value));
    const parts = [inner.get(1), inner.get(2)];
    if (id === 1) {
      const [seconds = 0n, nanos = 0n] = parts.map((part) => (typeof part === 'bigint' ? part : 0n));
      entry.nanos = seconds * 1_000_000_000n + nanos;
    } else {
      const [name = NOTHING, text = NOTHING] = parts.map((part) => (Buffer.isBuffer(part) ? part : NOTHING));
      addPair(entry.metadata, name, text);
    }
  }
  return entry;
}

function labelsOf(text: Buffer): Pairs {
  if (text.length > PUSH_MAX.labelsBytes)
    throw malformed(`labels have more than ${PUSH_MAX.labelsBytes} bytes`);
  const pairs: Pairs = [];
  try {
    for (const [name, value] of parseLabels(text.toString() || '{}'))
      addPair(pairs, Buffer.from(name), Buffer.from(value));
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'invalid-query') throw error;
    throw malformed(error.message.replace('the query', "a stream's labels"));
  }
  return pairs;
}

/** Throws invalid-request, body-too-large, and as the writer. */
export function* readProtobufPush(body: Buffer, writer: PushWriter, bodyBytes: number): Steps<void> {
  let request: Buffer;
  try {
    request = body.length === 0 ? body : yield* unsnappy(body, bodyBytes);
  } catch (error) {
    if (error instanceof TooLargeError) throw tooLarge({ bytes: bodyBytes, code: 'body-too-large' });
    throw malformed(
      `without the content type application/json, it must be compressed with Snappy: ${messageOf(error)}`,
    );
  }
  for (const [id, stream] of fieldsOf(request)) {
    yield;
    if (id !== 1 || !Buffer.isBuffer(stream)) continue;
    let labels: Buffer = NOTHING;
    // The labels may follow the entries.
    for (const [field, value] of fieldsOf(stream)) {
      if (field === 1 && Buffer.isBuffer(value)) labels = value;
      yield;
    }
    yield* writer.beginStream(labelsOf(labels));
    for (const [field, value] of fieldsOf(stream))
      if (field === 2 && Buffer.isBuffer(value)) yield* writer.add(entryOf(value));
      else yield;
  }
}
