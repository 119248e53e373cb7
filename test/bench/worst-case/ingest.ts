// The worst cases of lines and OTLP.
import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { JSON_TYPE } from '../../../src/common/contract/index.ts';
import { FIELDS_MAX } from '../../../src/interfaces/http/ingest/otlp/encoding.ts';
import { field, jsonRequest, protobufRequest } from '../../support/ingest.ts';
import { BODY_BYTES, filled, RECORD_BYTES } from './batches.ts';
import type { WorstCase } from './target.ts';

const TOPIC = 'shipped';
const PROTOBUF = 'application/x-protobuf';
/** Leaves room for what surrounds a filling. */
const NEARLY = 0.99;

function shipped(
  name: string,
  type: string,
  bodyOf: (scale: number) => string | Buffer,
  { expects = '200', isDeleted = false, crowd = 10 } = {},
): WorstCase {
  const isOtlp = name.startsWith('otlp');
  const topic = isDeleted ? name : TOPIC;
  const path = `/api/v1/topics/${topic}`;
  return {
    name,
    covers: isOtlp
      ? ['POST /v1/logs', 'POST /otlp/v1/logs']
      : ['POST /api/v1/lines', 'POST /api/v1/topics/{topic}/lines'],
    expects,
    crowd,
    async prepare(target, scale) {
      await target.once(topic, () => target.json('PUT', path));
      return target.http('POST', isOtlp ? '/v1/logs' : `${path}/lines`, {
        body: gzipSync(bodyOf(NEARLY * scale), { level: 1 }),
        headers: { 'content-type': type, 'content-encoding': 'gzip', 'dlog-topic': topic },
      });
    },
    ...(isDeleted && { cleanUp: (target) => target.json('DELETE', path) }),
  };
}

const repeated = (unit: Buffer, scale: number): Buffer =>
  Buffer.alloc(Math.floor((scale * BODY_BYTES) / unit.length) * unit.length, unit);
const listOf = (item: string, scale: number): string => filled(`${item},`, scale).slice(0, -1);
const nested = (scale: number): string => filled('[', scale / 2) + filled(']', scale / 2);
/**
 * For bodies with millions of records. Two are read at a time, so a larger crowd only takes longer. Their topic is deleted, or it would be
 * indexed for minutes: the cases of search have fewer such lines.
 */
const MILLIONS = { isDeleted: true, crowd: 4 };
const WIDEST = FIELDS_MAX - 10;

/** A long text in as many arrays as may be nested. */
function deepRecord(): Buffer {
  let value = field(1, Buffer.alloc(3 * 330_000, '€'));
  for (let depth = 0; depth < 48; depth += 1) value = field(5, field(1, value), field(1));
  return field(2, field(5, value));
}

export const INGEST_CASES: readonly WorstCase[] = [
  shipped('lines-tiny', 'text/plain', (scale) => filled('a\n', scale), MILLIONS),
  shipped('lines-blank', 'text/plain', (scale) => filled('\r\n', scale)),
  shipped('lines-random', 'text/plain', (scale) =>
    randomBytes(Math.floor(scale * BODY_BYTES)).fill('a', 0, 4),
  ),
  shipped('lines-utf16', 'text/plain', (scale) => Buffer.from(`\ufeff${filled('€', scale)}`, 'utf16le')),
  shipped('lines-elements', JSON_TYPE, (scale) => `[${listOf('0', scale)}]`, MILLIONS),
  shipped('lines-nested', JSON_TYPE, nested),
  shipped(
    'lines-form',
    'application/x-www-form-urlencoded',
    (scale) => `name=&levelname=&created=&msg=${filled('%01', scale / 8)}`,
  ),
  shipped('otlp-empty-records', PROTOBUF, (scale) => protobufRequest(repeated(field(2), scale)), {
    ...MILLIONS,
    expects: '413',
  }),
  shipped('otlp-wide-records', PROTOBUF, (scale) =>
    protobufRequest(repeated(field(2, Buffer.alloc(2 * WIDEST, field(6))), scale)),
  ),
  shipped('otlp-escapes', PROTOBUF, (scale) =>
    protobufRequest(repeated(field(2, field(5, field(1, Buffer.alloc(RECORD_BYTES - 50_000, 1)))), scale)),
  ),
  shipped('otlp-deep-text', PROTOBUF, (scale) => protobufRequest(repeated(deepRecord(), scale))),
  shipped('otlp-large-scope', PROTOBUF, (scale) =>
    protobufRequest(
      field(1, field(1, randomBytes(RECORD_BYTES / 2).toString('base64'))),
      ...Array(Math.floor(90 * scale)).fill(field(2)),
    ),
  ),
  shipped('otlp-json-wide-records', JSON_TYPE, (scale) =>
    jsonRequest(
      listOf(`{"timeUnixNano":1769860800000000001,"attributes":[${Array(WIDEST).fill('{}')}]}`, scale),
      // With a record that has no time, each equal request is stored again.
      {},
    ),
  ),
  shipped('otlp-json-nested', JSON_TYPE, (scale) => jsonRequest(`{"other":${nested(scale)}}`)),
];
