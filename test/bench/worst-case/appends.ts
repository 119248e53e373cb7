// The worst cases of appends, on both ports.
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { BATCH_TYPE, JSON_TYPE, NDJSON } from '../../../src/common/contract/index.ts';
import { RECORDS_PER_APPEND_MAX } from '../../../src/common/limits.ts';
import { batchOf } from '../../support/kafka-batches.ts';
import {
  BODY_BYTES,
  emptyHeaders,
  filled,
  largeRecords,
  lz4Blocks,
  RECORD_BYTES,
  snappyLiterals,
  timedRecords,
  tinyRecords,
  withGzip,
  withZstd,
} from './batches.ts';
import { many, manyTopics, type Send, type Target, type WorstCase } from './target.ts';

const TOPIC = 'appended';
const created = (target: Target) => target.once(TOPIC, () => target.json('PUT', `/api/v1/topics/${TOPIC}`));

interface Posted extends Partial<Pick<WorstCase, 'expects' | 'crowd'>> {
  readonly coding?: 'gzip' | 'zstd';
}

function posted(
  name: string,
  type: string,
  bodyOf: (scale: number) => string | Buffer,
  { coding, ...others }: Posted = {},
): WorstCase {
  return {
    name: `append-${name}`,
    covers: ['POST /api/v1/topics/{topic}/log'],
    expects: '200',
    ...others,
    async prepare(target, scale) {
      await created(target);
      const plain = Buffer.from(bodyOf(scale));
      const body =
        coding === undefined ? plain : coding === 'gzip' ? gzipSync(plain) : zstdCompressSync(plain);
      const headers = { 'content-type': type, 'content-encoding': coding ?? 'identity' };
      return target.http('POST', `/api/v1/topics/${TOPIC}/log`, { body, headers });
    },
  };
}

export const produce = (
  target: Target,
  batches: readonly (readonly [topic: string, batch: Buffer])[],
  times = 1,
): Send =>
  target.kafka(
    'Produce',
    9,
    {
      acks: -1,
      timeoutMs: 30_000,
      topicData: batches.map(([name, records]) => ({
        name,
        topicId: '',
        partitionData: [{ index: 0, records: [records] }],
      })),
    },
    times,
  );

function produced(
  name: string,
  batchesOf: (scale: number) => Buffer[],
  others: Partial<WorstCase> = {},
): WorstCase {
  return {
    name: `produce-${name}`,
    covers: ['Produce'],
    expects: 'NONE',
    ...others,
    async prepare(target, scale) {
      await created(target);
      return produce(
        target,
        batchesOf(scale).map((batch) => [TOPIC, batch]),
      );
    },
  };
}

const HEADER = '{"key":"","value":""},';
const request = (fields: string, body: string): string =>
  `POST /api/v1/log HTTP/1.1\r\nHost: 127.0.0.1\r\n${fields}\r\n\r\n${body}`;

const TIMED_PATH = '/api/v1/topics/timed';

export const APPEND_CASES: readonly WorstCase[] = [
  {
    name: 'alter-topic',
    covers: ['PATCH /api/v1/topics/{topic}'],
    expects: '200',
    async prepare(target, scale) {
      await created(target);
      const body = JSON.stringify({ settings: { 'segment.ms': 1 } }).padEnd(scale * 4096);
      return target.http('PATCH', `/api/v1/topics/${TOPIC}`, { body });
    },
  },
  {
    name: 'search-create-time',
    covers: ['GET /api/v1/topics/{topic}/offsets'],
    expects: '200',
    async prepare(target, scale) {
      await target.json(
        'PUT',
        TIMED_PATH,
        JSON.stringify({ settings: { 'message.timestamp.type': 'CreateTime' } }),
      );
      const outcome = await produce(target, [['timed', timedRecords()]], 4 * scale)();
      if (outcome !== 'NONE') throw new Error(`${TIMED_PATH} was not filled: ${outcome}`);
      return target.http('GET', `${TIMED_PATH}/offsets?createTime=2`);
    },
  },
  posted('raw', 'text/plain', (scale) => Buffer.alloc(scale * RECORD_BYTES, 1), { crowd: 100 }),
  posted('short-lines', NDJSON, (scale) => '"a"\n'.repeat(scale * RECORDS_PER_APPEND_MAX), { crowd: 64 }),
  posted('empty-lines', NDJSON, (scale) => `${filled('\n', scale)}"a"`, { crowd: 3 }),
  posted(
    'objects',
    JSON_TYPE,
    (scale) =>
      `[${filled(`{"keyBase64":"AQ==","base64":"AQ==","headers":[${HEADER.slice(0, -1)}]},`, scale)}""]`,
  ),
  posted('json-headers', NDJSON, (scale) => `{"headers":[${filled(HEADER, scale).slice(0, -1)}],"value":""}`),
  posted('brackets', JSON_TYPE, (scale) => filled('[', scale), { expects: '400', crowd: 100 }),
  posted('escapes', JSON_TYPE, (scale) => `["${filled('\\n', scale)}"]`, { expects: '413' }),
  posted('base64', JSON_TYPE, (scale) => `[{"base64":"${filled('AAAA', scale)}"}]`, { expects: '413' }),
  posted('batch-headers', BATCH_TYPE, emptyHeaders),
  posted('batch-records', BATCH_TYPE, tinyRecords, { crowd: 100 }),
  posted('gzip', BATCH_TYPE, largeRecords, { coding: 'gzip', crowd: 50 }),
  posted('zstd', NDJSON, (scale) => filled(`"${'x'.repeat(1000)}"\n`, scale), { coding: 'zstd', crowd: 100 }),
  {
    name: 'append-tiny-chunks',
    covers: ['POST /api/v1/log'],
    expects: '200',
    crowd: 3,
    prepare: (target, scale) =>
      target.rawHttp(
        request(
          'Transfer-Encoding: chunked\r\nConnection: close',
          `${'1\r\nx\r\n'.repeat((scale * RECORD_BYTES) / 10)}0\r\n\r\n`,
        ),
      ),
  },
  {
    name: 'append-pipelined',
    covers: ['POST /api/v1/log'],
    expects: '200',
    prepare: (target, scale) =>
      target.rawHttp(
        request('Content-Length: 1', 'x').repeat(scale * 1000) +
          request('Content-Length: 1\r\nConnection: close', 'x'),
      ),
  },
  produced('headers', (scale) => [emptyHeaders(scale)]),
  produced('full-request', (scale) => Array(15 * scale).fill(tinyRecords(1)), { crowd: 3, hasOneSize: true }),
  produced('gzip', (scale) => [withGzip(emptyHeaders(scale))], { crowd: 50 }),
  produced('zstd', (scale) => [withZstd(largeRecords(scale))], { crowd: 100 }),
  produced('snappy', (scale) => [snappyLiterals(scale)]),
  produced('lz4', (scale) => [lz4Blocks(scale)], { crowd: 3 }),
  produced('many-batches', (scale) => Array(1250 * scale).fill(withGzip(batchOf(['a'])))),
  {
    name: 'produce-all-topics',
    covers: ['Produce'],
    expects: 'NONE',
    async prepare(target, scale) {
      const topics = await manyTopics(target);
      const batch = batchOf(['x'.repeat(Math.floor(BODY_BYTES / topics.length))]);
      return produce(
        target,
        many(scale * topics.length, (index) => [topics[index % topics.length] as string, batch]),
      );
    },
  },
  {
    name: 'produce-pipelined',
    covers: ['Produce'],
    expects: 'NONE',
    async prepare(target, scale) {
      await created(target);
      return produce(target, [[TOPIC, batchOf(['a'])]], 1000 * scale);
    },
  },
];
