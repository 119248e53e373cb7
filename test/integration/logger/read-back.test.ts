// Whatever either port accepts, every reader and the printer return unaltered. Records are sent in every way, some in batches with
// random changes. What an accepted batch holds is decided by a decoder that shares no code with the logger.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { LogClient } from '../../../src/client/index.ts';
import { encodeBatch, plainBatches } from '../../../src/common/batch/index.ts';
import { BATCH_TYPE, EVENTS, JSON_TYPE, NDJSON } from '../../../src/common/contract/index.ts';
import { linesIn } from '../../../src/common/lib/lines.ts';
import { errorNameOf } from '../../../src/interfaces/kafka/errors.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { COMPRESSORS, compressed, withAttributes } from '../../support/kafka-batches.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import { Loggers } from '../../support/loggers.ts';
import { SEED } from '../../support/random.ts';

const consul = sharedConsul();
const APPENDS = 250;
const RECORDS_AT = 61;
/** Without this attribute, the default topic refuses a batch over HTTP, because it would discard the times. */
const LOG_APPEND_TIME = 8;

type Bytes = Buffer | null;
/** Key and value of the record, and then of each header. */
type Fields = Bytes[];

const small = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string({ unit: 'binary-ascii' }),
  fc.uint8Array(),
  fc.constant('\ufeff\u2028\r\n'),
);
/** The long ones take several chunks of rows. */
const long = fc
  .tuple(fc.constantFrom('\0', '😀"', Buffer.from([0xff])), fc.nat(250_000))
  .map(([fill, size]) => Buffer.alloc(size, fill));
const bytes = fc.option(fc.oneof({ arbitrary: small.map((given) => Buffer.from(given)), weight: 100 }, long));
const headers = fc.oneof(
  {
    arbitrary: fc.array(fc.record({ key: fc.string({ unit: 'binary' }), value: bytes }), { maxLength: 2 }),
    weight: 100,
  },
  fc
    .nat(50_000)
    .map((count) =>
      Array<{ key: string; value: Buffer<ArrayBuffer> | null }>(count).fill({ key: '', value: null }),
    ),
);
const appends = fc.record({
  records: fc.array(fc.record({ key: bytes, value: bytes, headers }), { minLength: 1, maxLength: 3 }),
  way: fc.constantFrom('raw', JSON_TYPE, NDJSON, BATCH_TYPE, BATCH_TYPE, 'kafka', 'kafka', 'kafka'),
  coding: fc.constantFrom('identity', 'gzip', 'zstd'),
  codec: fc.constantFrom(...(Object.keys(COMPRESSORS) as (keyof typeof COMPRESSORS)[])),
  change: fc.option(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x80, 0xff))), {
    freq: 2,
  }),
});
type Append = typeof appends extends fc.Arbitrary<infer One> ? One : never;

/** The records of whole batches without compression, by Kafka's documentation. */
function decoded(batches: Buffer): Fields[] {
  let at = 0;
  const varint = (): number => {
    let folded = 0n;
    for (let shift = 0n, byte = 0x80; byte >= 0x80; shift += 7n) {
      byte = batches.readUInt8(at++);
      folded |= BigInt(byte & 0x7f) << shift;
    }
    return Number((folded >> 1n) ^ -(folded & 1n));
  };
  const blob = (): Bytes => {
    const length = varint();
    at += Math.max(0, length);
    return length < 0 ? null : batches.subarray(at - length, at);
  };
  const records: Fields[] = [];
  while (at < batches.length) {
    at += RECORDS_AT;
    for (let left = batches.readInt32BE(at - 4); left > 0; left -= 1) {
      // The length, the attributes, and the deltas of time and offset.
      for (let skipped = 0; skipped < 4; skipped += 1) varint();
      const fields = [blob(), blob()];
      for (let count = varint(); count > 0; count -= 1) fields.push(blob(), blob());
      records.push(fields);
    }
  }
  return records;
}

const member = (given: Bytes, text: string, base64: string): object =>
  given === null || Buffer.from(String(given)).equals(given)
    ? { [text]: given && String(given) }
    : { [base64]: given.toString('base64') };

const elementOf = ({ key, value, headers }: Append['records'][number]): object => ({
  ...(key && member(key, 'key', 'keyBase64')),
  ...member(value, 'value', 'base64'),
  headers: headers.map((header) => ({ key: header.key, ...member(header.value, 'value', 'base64') })),
});

/** Resolves with the records that were accepted. Fails unless a refusal blames the input. */
async function send(append: Append, api: string, kafka: KafkaClient, topic: string): Promise<Fields[]> {
  const { records, way, coding, codec, change } = append;
  const batch = encodeBatch(records, { timestampMs: 0, producer: null });
  const isChanged = change !== null && (way === 'kafka' || way === BATCH_TYPE);
  if (isChanged) batch[RECORDS_AT + (change[0] % (batch.length - RECORDS_AT))] = change[1];
  if (way === 'kafka') {
    const topicData = [
      { name: topic, topicId: '', partitionData: [{ index: 0, records: [compressed(batch, codec)] }] },
    ];
    const { responses } = await kafka.ask('Produce', 9, { acks: -1, timeoutMs: 10_000, topicData });
    const error = errorNameOf(responses[0]?.partitionResponses[0]?.errorCode ?? -1);
    assert.ok(error === 'NONE' || (isChanged && error === 'INVALID_RECORD'), error);
    return error === 'NONE' ? decoded(batch) : [];
  }
  const raw = Buffer.concat([Buffer.from([0xfe]), records[0]?.value ?? Buffer.alloc(0)]).subarray(
    records[0]?.value?.length ? 1 : 0,
  );
  const plain = {
    raw: () => raw,
    [JSON_TYPE]: () => JSON.stringify(records.map(elementOf)),
    [NDJSON]: () => records.map((record) => JSON.stringify(elementOf(record))).join('\n'),
    [BATCH_TYPE]: () => withAttributes(batch, LOG_APPEND_TIME),
  }[way]();
  const body = coding === 'identity' ? plain : coding === 'gzip' ? gzipSync(plain) : zstdCompressSync(plain);
  const fields = { 'content-type': way === 'raw' ? 'text/plain' : way, 'content-encoding': coding };
  const answer = await fetch(`${api}/api/v1/log`, { method: 'POST', body: body as string, headers: fields });
  const said = await answer.text();
  assert.ok(answer.status === 200 || answer.status === 413 || (isChanged && answer.status === 400), said);
  return answer.status !== 200 ? [] : way === 'raw' ? [[null, raw]] : decoded(batch);
}

type Row = { readonly [name in 'key' | 'keyBase64' | 'value' | 'base64']?: string | Uint8Array | null } & {
  readonly headers?: readonly Row[];
};

function fieldsOf({ key, keyBase64, value, base64, headers = [] }: Row): Fields {
  const bytesOf = (text: Row['key'], encoded: Row['key']): Bytes =>
    encoded === undefined
      ? (text ?? null) === null
        ? null
        : Buffer.from(text as string)
      : Buffer.from(String(encoded), 'base64');
  return [bytesOf(key, keyBase64), bytesOf(value, base64), ...headers.flatMap(fieldsOf)];
}

const ofLines = (text: string): Fields[] =>
  text
    .split('\n')
    .slice(0, -1)
    .map((line) => fieldsOf(JSON.parse(line)));

test(`every accepted record is read back unaltered (SEED=${SEED})`, async (t) => {
  const environment = { DLOG_PRINT_RECORDS: 'true', DLOG_PRINT_RATE: '0' };
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    count: 1,
    kafka: true,
    environment,
    printToFiles: true,
  });
  const { api, kafka: broker, dataDir } = await loggers.inSync();
  const kafka = await KafkaClient.connect(Number(broker.split(':')[1]));
  t.after(() => kafka.socket.destroy());
  const sent: Fields[] = [];
  let refused = 0;
  for (const append of await fc.sample(appends, { seed: SEED, numRuns: APPENDS })) {
    const accepted = await send(append, api, kafka, loggers.cluster);
    sent.push(...accepted);
    if (accepted.length === 0) refused += 1;
  }
  assert.ok(refused > 0 && refused < APPENDS / 2, `${refused} appends were refused`);

  const readBy = (reader: string, read: () => Promise<Fields[]>, expected = sent) =>
    t.test(reader, async () => {
      const textOf = (fields: Fields = []): string =>
        fields.map((field) => field?.toString('base64') ?? '-').join();
      const got = await read();
      assert.equal(got.length, expected.length);
      assert.equal(
        got.findIndex((fields, offset) => textOf(fields) !== textOf(expected[offset])),
        -1,
      );
    });

  await readBy('rows', async () => ofLines(await (await fetch(`${api}/api/v1/log?limit=100000`)).text()));

  await readBy('the event stream', async () => {
    const { body } = await fetch(`${api}/api/v1/log`, { headers: { accept: EVENTS } });
    const got: Fields[] = [];
    for await (const { bytes: line } of linesIn(
      Readable.from(body ?? []).map((chunk) => Buffer.from(chunk)),
      2 ** 26,
      () => new Error('too long'),
    )) {
      if (line.subarray(0, 6).toString() === 'data: ')
        got.push(fieldsOf(JSON.parse(line.toString('utf8', 6))));
      if (got.length === sent.length) break;
    }
    return got;
  });

  await readBy('Fetch', async () => {
    const got: Fields[] = [];
    while (got.length < sent.length) {
      const partitions = [{ partition: 0, fetchOffset: got.length, partitionMaxBytes: 100_000 }];
      const topics = [{ topic: loggers.cluster, topicId: '', partitions }];
      const { responses } = await kafka.ask('Fetch', 12, {
        maxWaitMs: 0,
        minBytes: 0,
        topics,
        forgottenTopicsData: [],
      });
      const records = responses[0]?.partitions[0]?.records;
      assert.ok(records?.length);
      got.push(...decoded(Buffer.concat(await plainBatches([records], Number.POSITIVE_INFINITY))));
    }
    return got;
  });

  await readBy('the TypeScript client', async () => {
    const client = new LogClient({ target: api });
    t.after(() => client.close());
    const got: Fields[] = [];
    while (got.length < sent.length)
      got.push(...(await client.read({ offset: got.length })).records.map(fieldsOf));
    return got;
  });

  await readBy('dlog tail', async () => {
    const { output, errors, code } = await runCli(['tail', '--json', '--from', '0', '--url', api]);
    assert.equal(code, 0, errors);
    return ofLines(output);
  });

  const printed = async (): Promise<Fields[] | null> => {
    const lines = (await readFile(`${dataDir}.out`, 'utf8'))
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.includes('"msg":"Received '));
    if (lines.length < sent.length) return null;
    return lines.map((line) => {
      const { msg, base64 } = JSON.parse(line);
      if (msg === 'Received a record without a value') return [null];
      return [
        base64 === undefined ? Buffer.from(msg.slice('Received '.length)) : Buffer.from(base64, 'base64'),
      ];
    });
  };
  await readBy(
    'the printer',
    () => eventually('all are printed', printed),
    sent.map(([, value = null]) => [value]),
  );
});
