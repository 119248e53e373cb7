// A message of each API, version and direction, with a different value in every field, so swapping any two
// fields changes the bytes.
import { encodeRequest, encodeResponse } from '../../src/interfaces/kafka/wire/codec.ts';
import type { Field, Fields } from '../../src/interfaces/kafka/wire/fields.ts';
import { APIS, type ApiName } from '../../src/interfaces/kafka/wire/schema.ts';

export interface Sample {
  readonly name: ApiName;
  readonly direction: 'request' | 'response';
  readonly version: number;
  /** Only the fields that exist in this version. */
  readonly message: Readonly<Record<string, unknown>>;
}

export const CORRELATION_ID = 7;
export const CLIENT_ID = 'client';

/** All versions that Kafka's own client can encode: it no longer supports Produce 0 to 2. */
export function samples(): Sample[] {
  return (Object.keys(APIS) as ApiName[]).flatMap((name) => {
    const [first, last] = APIS[name].versions;
    const min = name === 'Produce' ? 3 : first;
    const versions = Array.from({ length: last - min + 1 }, (_, index) => min + index);
    return versions.flatMap((version) =>
      (['request', 'response'] as const).map((direction) => {
        const message = new Sampler(version).struct(APIS[name][direction]);
        return { name, direction, version, message };
      }),
    );
  });
}

/** Encodes the message as a whole frame. */
export function encodeSample({ direction, name, version, message }: Sample): Buffer {
  // The type of any one API will do: each message fits the API that it is encoded for.
  const api = APIS[name] as unknown as (typeof APIS)['Metadata'];
  const header = { version, correlationId: CORRELATION_ID, clientId: CLIENT_ID };
  const value = withBatches(message) as never;
  return Buffer.concat(
    direction === 'request' ? encodeRequest(api, header, value) : encodeResponse(api, header, value),
  );
}

/** Record batches are encoded from a list of buffers. */
const withBatches = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(withBatches);
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [
      name,
      name === 'records' ? [inner.subarray(0, 1), inner.subarray(1)] : withBatches(inner),
    ]),
  );
};

class Sampler {
  readonly #version: number;
  #count = 0;

  constructor(version: number) {
    this.#version = version;
  }

  struct(fields: Fields): Record<string, unknown> {
    const present = Object.entries(fields).filter(
      ([, { since, until }]) => since <= this.#version && this.#version <= until,
    );
    return Object.fromEntries(present.map(([name, field]) => [name, this.#value(field)]));
  }

  #value(field: Field): unknown {
    this.#count += 1;
    const count = this.#count;
    // Every other nullable field is null.
    if (field.nullableSince <= this.#version && field.kind !== 'records' && count % 2 === 0) return null;
    switch (field.kind) {
      case 'bool':
        return field.default !== true;
      case 'int8':
        return count % 128;
      case 'int16':
        return 1_000 + count;
      case 'uint16':
        return 40_000 + count;
      case 'int32':
        return 100_000 + count;
      case 'int64':
        return 2 ** 40 + count;
      case 'bigint64':
        return 2n ** 62n + BigInt(count);
      case 'string':
        return `text-${count}`;
      case 'uuid':
        return Buffer.alloc(16, count).toString('base64url');
      case 'bytes':
      case 'records':
        return Buffer.alloc(count, count);
      case 'array':
        return [this.#value(field.element as Field), this.#value(field.element as Field)];
      case 'struct':
        return this.struct(field.fields);
    }
  }
}
