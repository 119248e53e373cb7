// The records of a request body. A raw body is one record, byte for byte. NDJSON and JSON bodies hold elements (elements.ts), which are
// written straight into a batch.

import { isUtf8 } from 'node:buffer';
import {
  BatchWriter,
  encodeBatch,
  encodeLargeValue,
  HeaderWriter,
  type ProducerStamp,
} from '../../../common/batch/index.ts';
import { type Element, malformed, readElement, readLine } from '../../../common/contract/elements.ts';
import { type JSON_TYPE, NDJSON } from '../../../common/contract/index.ts';
import { JsonReader, NotJson, TOKEN } from '../../../common/contract/json-reader.ts';
import { LoggerError } from '../../../common/errors.ts';
import { COPIED_AT_ONCE_MAX_BYTES } from '../../../common/lib/buffers.ts';
import { withoutMark } from '../../../common/lib/text-input.ts';
import { inTurns, type Steps } from '../../../common/lib/turns.ts';
import { queueOf } from '../../../common/memory/queues.ts';

export interface RecordLimits {
  readonly recordBytes: number;
  readonly maxRecords: number;
}

type ElementsType = typeof NDJSON | typeof JSON_TYPE;

interface Encoded {
  /** A batch without a time. */
  readonly bytes: Buffer;
  readonly count: number;
}

/** A step ends with the first element or line that takes it beyond this much of the body. */
const STEP_BYTES = 8 * 1024;
const SMALL_BODY_BYTES = 64 * 1024;
const encoding = queueOf('encodeElements');

/** The single record of a raw body. Throws invalid-record or record-too-large. */
export function batchOfRaw(
  body: Buffer,
  limits: RecordLimits,
  producer: ProducerStamp | null,
): Encoded | Promise<Encoded> {
  refuseEmpty(body);
  if (body.length > limits.recordBytes) throw recordTooLarge('the body', 1, body.length, limits);
  const options = { timestampMs: 0, producer };
  if (body.length <= COPIED_AT_ONCE_MAX_BYTES)
    return { bytes: encodeBatch([{ value: body }], options), count: 1 };
  return Promise.resolve(inTurns(encodeLargeValue(body, options))).then((bytes) => ({ bytes, count: 1 }));
}

/** The records of an NDJSON or JSON body, at least one. Fails with invalid-request, invalid-record, record-too-large or body-too-large. */
export function batchOfElements(
  type: ElementsType,
  body: Buffer,
  limits: RecordLimits,
  producer: ProducerStamp | null,
): Encoded | Promise<Encoded> {
  const encode = () => inTurns(encodeElements(type, body, limits, producer));
  return body.length <= SMALL_BODY_BYTES ? encode() : encoding.run(encode);
}

export function* encodeElements(
  type: ElementsType,
  body: Buffer,
  limits: RecordLimits,
  producer: ProducerStamp | null,
): Steps<Encoded> {
  refuseEmpty(body);
  if (body.length > STEP_BYTES) yield;
  const text = withoutMark(body);
  const elements = new Elements(text, limits);
  yield* type === NDJSON ? readLines(text, elements) : readArray(text, elements);
  const { batch } = elements;
  if (batch.count === 0) throw new LoggerError('invalid-record', 'the body has no records');
  return { bytes: batch.finish({ timestampMs: 0, producer }), count: batch.count };
}

function refuseEmpty(body: Buffer): void {
  if (body.length === 0) throw new LoggerError('invalid-record', 'the body is empty');
}

const recordTooLarge = (
  place: string,
  record: number,
  sizeBytes: number,
  limits: RecordLimits,
): LoggerError =>
  new LoggerError('record-too-large', `${place} has a record of ${sizeBytes} bytes`, {
    extra: { record, limitBytes: limits.recordBytes },
  });

/** Collects the elements of a body in a batch, within the limits. */
class Elements {
  readonly json: JsonReader;
  readonly batch: BatchWriter;
  /** Those of the element that is being read. */
  readonly headers = new HeaderWriter();
  readonly #limits: RecordLimits;
  #stepEnd = STEP_BYTES;

  constructor(text: Buffer, limits: RecordLimits) {
    this.json = new JsonReader(text);
    // A record takes a few bytes more than its string in JSON.
    this.batch = new BatchWriter(Math.ceil(1.1 * text.length) + 8);
    this.#limits = limits;
  }

  add({ key, value, createTimeMs }: Element, place: () => string): void {
    const { batch, headers } = this;
    const { maxRecords, recordBytes } = this.#limits;
    if (batch.count === maxRecords)
      throw new LoggerError('body-too-large', `the body has more than ${maxRecords} records`, {
        extra: { limitRecords: maxRecords },
      });
    const sizeBytes = (key?.length ?? 0) + (value?.length ?? 0) + headers.contentBytes;
    if (sizeBytes > recordBytes) throw recordTooLarge(place(), batch.count + 1, sizeBytes, this.#limits);
    if (!batch.accepts(createTimeMs))
      throw malformed(
        place(),
        'differs from the first record: either all records or none must have a "createTime"',
      );
    batch.add(key, value, headers, createTimeMs);
    headers.clear();
  }

  /** True once per step. */
  endsStep(): boolean {
    if (this.json.position < this.#stepEnd) return false;
    this.#stepEnd = this.json.position + STEP_BYTES;
    return true;
  }
}

const LF = 0x0a;

function* readLines(text: Buffer, elements: Elements): Steps<void> {
  const { json, headers } = elements;
  const isText = isUtf8(text);
  let number = 0;
  const context = { headers, place: () => `line ${number}` };
  for (let from = 0; from < text.length; from = json.end + 1) {
    const newline = text.indexOf(LF, from);
    json.position = from;
    json.end = newline === -1 ? text.length : newline;
    number += 1;
    if (elements.endsStep()) yield;
    // The byte LF occurs in no other UTF-8 character.
    if (!isText && !isUtf8(text.subarray(from, json.end))) throw malformed(context.place(), 'is not UTF-8');
    // Empty lines are skipped, such as the one after a final newline.
    if (!isBlank(text, json)) elements.add(yield* readLine(json, context), context.place);
  }
}

function isBlank(text: Buffer, json: JsonReader): boolean {
  const token = json.peek();
  if (token === TOKEN.string || token === TOKEN.object) return false;
  return token === TOKEN.end || text.toString('utf8', json.position, json.end).trim() === '';
}

function* readArray(text: Buffer, elements: Elements): Steps<void> {
  if (!isUtf8(text)) throw new LoggerError('invalid-request', 'the body is not UTF-8');
  const { json, headers, batch } = elements;
  const context = { headers, place: () => `element ${batch.count + 1}` };
  try {
    if (!json.take(TOKEN.array)) throw notAnArray(text, json);
    for (let more = !json.take(TOKEN.arrayEnd); more; more = json.hasMore(TOKEN.arrayEnd)) {
      elements.add(yield* readElement(json, context), context.place);
      if (elements.endsStep()) yield;
    }
    json.expect(TOKEN.end);
  } catch (cause) {
    throw cause instanceof NotJson
      ? new LoggerError('invalid-request', 'the body is not JSON', { cause })
      : cause;
  }
}

/** Only this much of a body is parsed to find out whether it is NDJSON. */
const SAMPLE_BYTES = 16 * 1024;

/** Throws NotJson if the body does not begin with any value. */
function notAnArray(text: Buffer, json: JsonReader): LoggerError {
  json.expectValue();
  const [first = '', second = ''] = text.toString('utf8', 0, SAMPLE_BYTES).split('\n', 2);
  const problem =
    isJson(first) && isJson(second)
      ? `the body is not a single JSON value, but one per line: send it as ${NDJSON}`
      : `the body is not a JSON array: send an array, or use the content type ${NDJSON}`;
  return new LoggerError('invalid-request', problem);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
