// A push as JSON: {"streams": [{"stream": {NAME: VALUE}, "values": [[NANOSECONDS, LINE, {NAME: VALUE}]]}]}.
import { HalfSurrogate, NotJson, TOKEN } from '../../../common/contract/json-reader.ts';
import { JsonScanner } from '../../../common/contract/json-scanner.ts';
import { withoutMark } from '../../../common/lib/text-input.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { addPair, malformed, type Pairs, type PushWriter } from './push.ts';

const NULL = Buffer.from('null');
const NOTHING = Buffer.alloc(0);
/** Longer than any member that is known. */
const NAME_BYTES_MAX = 32;

/** Throws invalid-request, and as the writer. */
export function* readJsonPush(body: Buffer, writer: PushWriter): Steps<void> {
  try {
    yield* new JsonPush(withoutMark(body), writer).read();
  } catch (error) {
    throw error instanceof NotJson ? malformed(error.message) : error;
  }
}

class JsonPush {
  readonly #text: Buffer;
  readonly #json: JsonScanner;
  readonly #writer: PushWriter;

  constructor(text: Buffer, writer: PushWriter) {
    this.#text = text;
    this.#json = new JsonScanner(text);
    this.#writer = writer;
  }

  *read(): Steps<void> {
    let hasStreams = false;
    for (const name of this.#members()) {
      hasStreams ||= name === 'streams';
      if (name !== 'streams') yield* this.#json.passValue();
      else for (const _ of this.#items(TOKEN.array, TOKEN.arrayEnd)) yield* this.#stream();
    }
    this.#json.expect(TOKEN.end);
    if (!hasStreams) throw malformed('it has no field "streams"');
  }

  /** Stops before each item, which the caller reads. Go writes an empty list as null. */
  *#items(opening: number, closing: number): Generator<void> {
    const json = this.#json;
    if (json.peek() === NULL[0]) return void json.literal();
    json.expect(opening);
    for (let more = !json.take(closing); more; more = json.hasMore(closing)) yield;
  }

  *#members(): Generator<string> {
    for (const _ of this.#items(TOKEN.object, TOKEN.objectEnd))
      yield this.#name().toString('utf8', 0, NAME_BYTES_MAX);
  }

  #name(): Buffer {
    const name = this.#string();
    this.#json.expect(TOKEN.colon);
    return name;
  }

  /** A sender that has cut a line within a character must not lose its request. */
  #string(): Buffer {
    const json = this.#json;
    const from = json.position;
    try {
      return json.string();
    } catch (error) {
      if (!(error instanceof HalfSurrogate)) throw error;
      json.position = from;
      json.passString();
      return Buffer.from(JSON.parse(this.#text.toString('utf8', from, json.position)) as string);
    }
  }

  /** Senders also write numbers and objects where a string belongs. These are kept as they were written. */
  *#value(): Steps<Buffer> {
    const json = this.#json;
    if (json.peek() === TOKEN.string) return this.#string();
    const from = json.position;
    yield* json.passValue();
    const value = this.#text.subarray(from, json.position);
    return value.equals(NULL) ? NOTHING : value;
  }

  *#pairs(): Steps<Pairs> {
    const pairs: Pairs = [];
    for (const _ of this.#items(TOKEN.object, TOKEN.objectEnd))
      addPair(pairs, this.#name(), yield* this.#value());
    return pairs;
  }

  /** The labels may follow the entries. */
  *#stream(): Steps<void> {
    const json = this.#json;
    let labels: Pairs = [];
    let valuesAt: number | null = null;
    for (const name of this.#members()) {
      if (name === 'entries' || (name === 'values' && valuesAt !== null))
        throw malformed('a stream must have its entries in one field "values"');
      if (name === 'values') valuesAt = json.position;
      if (name === 'stream') labels = yield* this.#pairs();
      else yield* json.passValue();
      yield;
    }
    yield* this.#writer.beginStream(labels);
    if (valuesAt === null) return;
    const end = json.position;
    json.position = valuesAt;
    for (const _ of this.#items(TOKEN.array, TOKEN.arrayEnd)) yield* this.#entry();
    json.position = end;
  }

  *#entry(): Steps<void> {
    const json = this.#json;
    json.expect(TOKEN.array);
    const time = (yield* this.#value()).toString('latin1', 0, NAME_BYTES_MAX);
    if (!/^\d{1,19}$/.test(time))
      throw malformed(`the time ${JSON.stringify(time)} is not in nanoseconds since 1970`);
    json.expect(TOKEN.comma);
    const line = yield* this.#value();
    const metadata = json.take(TOKEN.comma) ? yield* this.#pairs() : [];
    json.expect(TOKEN.arrayEnd);
    yield* this.#writer.add({ nanos: BigInt(time), line, metadata });
  }
}
