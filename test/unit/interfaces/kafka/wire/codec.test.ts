import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import {
  decodeHeader,
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
} from '../../../../../src/interfaces/kafka/wire/codec.ts';
import { APIS, type ApiName } from '../../../../../src/interfaces/kafka/wire/schema.ts';
import {
  CLIENT_ID,
  CORRELATION_ID,
  encodeSample,
  type Sample,
  samples,
} from '../../../../support/kafka-messages.ts';

const LENGTH_BYTES = 4;
/** One of them; the tests pass messages that fit it. */
type AnyApi = (typeof APIS)['Metadata'];
const apiOf = (name: ApiName) => APIS[name] as unknown as AnyApi;

/** Made by test/kafka/Encode.java from the same samples: see test/kafka/definitions.test.ts. */
const encodedByJava = new Map(
  readFileSync(new URL('java-encodings.txt', import.meta.url), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [direction, name, version, encoded = ''] = line.split(' ');
      return [`${direction} ${name} ${version}`, Buffer.from(encoded, 'base64')];
    }),
);
const nameOf = ({ direction, name, version }: Sample) => `${direction} ${name} ${version}`;

const encoded = (sample: Sample): Buffer => {
  const frame = encodeSample(sample);
  assert.equal(frame.readInt32BE(0), frame.length - LENGTH_BYTES);
  return frame.subarray(LENGTH_BYTES);
};

function decoded({ direction, name, version }: Sample, frame: Buffer): unknown {
  if (direction === 'response') {
    const { correlationId, response } = decodeResponse(apiOf(name), version, frame);
    assert.equal(correlationId, CORRELATION_ID);
    return response;
  }
  const { body, ...header } = decodeHeader(frame);
  assert.deepEqual(header, {
    key: APIS[name].key,
    version,
    correlationId: CORRELATION_ID,
    clientId: CLIENT_ID,
  });
  return decodeRequest(apiOf(name), { version, body });
}

describe('every message in every version', () => {
  for (const sample of samples())
    test(`${nameOf(sample)} is encoded as Java does it, and decoded from that`, () => {
      const byJava = encodedByJava.get(nameOf(sample)) as Buffer;
      assert.deepEqual(encoded(sample), byJava);
      assert.partialDeepStrictEqual(decoded(sample, byJava), sample.message);
    });

  test('no recorded message is without a sample', () => {
    assert.deepEqual(new Set(encodedByJava.keys()), new Set(samples().map(nameOf)));
  });
});

const metadataRequest = (version: number, body: number[]) =>
  decodeRequest(APIS.Metadata, { version, body: Buffer.from(body) });

describe('decoding a request', () => {
  test('fields that its version does not have get their defaults', () => {
    assert.deepEqual(metadataRequest(0, [0, 0, 0, 0]), {
      topics: [],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    });
  });

  test('bytes after the last field are ignored: librdkafka 2.16 asks for all topics with a length of 4 bytes', () => {
    const headerTags = 0;
    const { topics } = metadataRequest(13, [headerTags, 0, 0, 0, 0, 0, 0, 0]);
    assert.equal(topics, null);
  });

  test('unknown tagged fields are skipped', () => {
    const unknown = [1, 99, 3, 1, 2, 3];
    const request = metadataRequest(13, [...unknown, 1, 1, 0, ...unknown]);
    assert.deepEqual(request.topics, []);
    assert.equal(request.allowAutoTopicCreation, true);
  });

  test('records are a view of the request', () => {
    const record = Buffer.alloc(200, 1);
    const frame = Buffer.concat(
      encodeRequest(
        APIS.Produce,
        { version: 9, correlationId: 1, clientId: null },
        {
          acks: -1,
          timeoutMs: 1,
          topicData: [{ name: 'logs', topicId: '', partitionData: [{ index: 0, records: [record] }] }],
        },
      ),
    );
    const { body } = decodeHeader(frame.subarray(LENGTH_BYTES));
    const view = decodeRequest(APIS.Produce, { version: 9, body }).topicData[0]?.partitionData[0]?.records;
    assert.deepEqual(view, record);
    assert.equal(view?.buffer, frame.buffer);
  });

  for (const [what, version, body] of [
    ['ends too early', 1, [0, 0]],
    ['announces more array elements than bytes', 1, [0x7f, 0xff, 0xff, 0xff, 0, 0]],
    ['announces a negative length', 1, [0xff, 0xff, 0xff, 0xfe]],
    ['has null where its version does not allow it', 0, [0xff, 0xff, 0xff, 0xff]],
    ['announces a longer string than it has', 1, [0, 0, 0, 1, 0x7f, 0xff, 65]],
    ['has a number of more than 32 bits', 13, [0x80, 0x80, 0x80, 0x80, 0x80, 0x80]],
    ['has a tagged field that is longer than the rest', 13, [1, 1, 100, 0]],
  ] as const)
    test(`one that ${what} is malformed`, () => {
      assert.throws(() => metadataRequest(version, [...body]), { name: 'MalformedMessage' });
    });

  test('one with too many array elements is malformed, however small they are', () => {
    const count = 50_001;
    const body = Buffer.alloc(4 + 2 * count);
    body.writeInt32BE(count);
    assert.throws(() => decodeRequest(APIS.Metadata, { version: 1, body }), /more than 50000 elements/);
  });

  /** Version 9, after the header's tags: no transaction, acks and timeout. */
  const produceRequest = (...rest: number[]) =>
    decodeRequest(APIS.Produce, {
      version: 9,
      body: Buffer.concat([Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, ...rest]), Buffer.alloc(2 ** 21)]),
    });

  test('a Produce request, which may be large, has no more elements and tagged fields than others, and no longer strings than in Kafka', () => {
    assert.throws(() => produceRequest(0xd2, 0x86, 0x03), /more than 50000 elements/);
    assert.throws(() => produceRequest(1, 0xd1, 0x86, 0x03), /more than 50000 tagged fields/);
    assert.throws(() => produceRequest(2, 0x81, 0x80, 0x02), /a string of 32768 bytes/);
  });
});

describe('encoding a response', () => {
  test('record batches are passed on without a copy', () => {
    const batches = [Buffer.alloc(1000, 1), Buffer.alloc(1000, 2)];
    const partition = {
      partitionIndex: 0,
      errorCode: 0,
      highWatermark: 2,
      abortedTransactions: [],
      records: batches,
    };
    const chunks = encodeResponse(
      APIS.Fetch,
      { version: 18, correlationId: 1 },
      { errorCode: 0, responses: [{ topic: '', topicId: '', partitions: [partition] }] },
    );
    for (const batch of batches) assert.ok(chunks.includes(batch));
  });
});
