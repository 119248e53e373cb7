// The parsers of the routes for shippers. Lines are never refused for their content. OTLP is refused as malformed, or becomes JSON.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { HEADER_SIZE_BYTES } from '../../../src/common/batch/index.ts';
import { LineReader } from '../../../src/common/batch/lines.ts';
import { LoggerError } from '../../../src/common/errors.ts';
import { binaryKindOf } from '../../../src/common/lib/text-input.ts';
import { atOnce } from '../../../src/common/lib/turns.ts';
import {
  JSON_ENCODING,
  PROTOBUF_ENCODING,
  readNodes,
} from '../../../src/interfaces/http/ingest/otlp/index.ts';
import { timeTextOf } from '../../../src/pod-logs/search/fields/origin.ts';
import { field, jsonRequest, linesIn, logsIn, otlpBatches, protobufRequest } from '../../support/ingest.ts';
import { byteDamage, damageBytes, damageJson, jsonDamage } from '../mutate.ts';
import { pure, target } from '../target.ts';

const RECORD_BYTES = 64;
const damages = fc.array(byteDamage, { maxLength: 4 });

const TEXTS = [
  Buffer.from(`one\r\ntwo\r\n\n${'é'.repeat(RECORD_BYTES)}\n`),
  Buffer.from('[{"a":[1,-2.5e3,true,null]}, "\\u00e9\\n", {}]'),
  Buffer.from('{"a":1}{"b":{\n}}'),
  Buffer.from('\ufeffone\r\n😀', 'utf16le'),
  Buffer.from('name=a&msg=b+%C3%A9&levelname=INFO&created=1.5'),
];

export const lines = target({
  name: 'lines',
  about: 'bodies of lines, JSON arrays, UTF-16 and forms',
  shortCases: 500,
  cases: fc.record({
    text: fc.nat(TEXTS.length - 1),
    type: fc.constantFrom(
      '',
      'application/x-ndjson',
      'application/x-www-form-urlencoded',
      'text/plain; charset=utf-16',
    ),
    damages,
  }),
  open: pure(({ text, type, damages }) => {
    const body = damageBytes(TEXTS[text] as Buffer, damages);
    const isUtf32 = /^(fffe0000|0000feff)/.test(body.toString('hex', 0, 4));
    const kind = binaryKindOf(body);
    const isUtf16 = /utf-16/.test(type) || /^(fffe|feff)/.test(body.toString('hex', 0, 2));
    let values: readonly Buffer[];
    try {
      ({ values } = linesIn(body, type, RECORD_BYTES));
    } catch (error) {
      if (error.code === 'unsupported-media-type' && (isUtf32 || kind !== undefined)) return;
      throw error;
    }
    assert.ok(!isUtf32, 'UTF-32 is refused');
    assert.ok(kind === undefined || isUtf16, `a body that is ${kind} is refused`);
    const isConverted = isUtf16 || /form/.test(type);
    let from = 0;
    for (const value of values) {
      assert.ok(value.length > 0 && value.length <= RECORD_BYTES);
      if (isConverted) continue;
      const at = body.indexOf(value, from);
      assert.notEqual(at, -1, 'the records are parts of the body, in order');
      from = at + value.length;
    }
  }),
});

const REQUEST = JSON.parse(
  jsonRequest({
    timeUnixNano: '1769860800000000001',
    severityNumber: 9,
    traceId: '5b8efff798038103d269b633813fc60c',
    body: { arrayValue: { values: [{ doubleValue: 1.5 }, { bytesValue: '/w==' }, { boolValue: true }] } },
    attributes: [{ key: 'k', value: { kvlistValue: { values: [{ key: 'n', value: { intValue: '1' } }] } } }],
  }),
);
const pair = field(1, field(1, 'k'), field(2, Buffer.from('18ff01', 'hex')));
const BINARY = protobufRequest(
  field(1, field(1, 'scope')),
  field(
    2,
    Buffer.from('0901000000000000181009', 'hex'),
    field(3, 'INFO'),
    field(5, field(6, pair, pair)),
    field(9, 'id'),
  ),
  field(2, field(5, field(5, field(1, field(1, 'é')), field(1, Buffer.from('21000000000000f87f', 'hex'))))),
);

export const otlp = target({
  name: 'otlp',
  about: "OTLP's requests, in protobuf and JSON",
  shortCases: 500,
  cases: fc.record({
    kind: fc.constantFrom('protobuf', 'json-bytes', 'json-numbers', 'json-values'),
    damages,
    changes: fc.array(jsonDamage, { maxLength: 3 }),
  }),
  open: pure(({ kind, damages, changes }) => {
    const text = JSON.stringify(REQUEST);
    const good =
      kind === 'protobuf'
        ? BINARY
        : Buffer.from(kind === 'json-numbers' ? text.replace(/"(\d+)"/g, '$1') : text);
    const body =
      kind === 'json-values'
        ? (JSON.stringify(damageJson(REQUEST, changes)) ?? '')
        : damageBytes(good, damages);
    try {
      const encoding = kind === 'protobuf' ? PROTOBUF_ENCODING : JSON_ENCODING;
      atOnce(readNodes(encoding, Buffer.from(body), 1024 * 1024));
      for (const value of logsIn(encoding, body).values) JSON.parse(value.toString());
    } catch (error) {
      if (!(error instanceof LoggerError) || error.code !== 'invalid-request') throw error;
    }
  }),
});

const attribute = (id: number, key: string, value: string): Buffer =>
  field(id, field(1, key), field(2, field(1, value)));

function collected(nanos: bigint): Buffer {
  const time = Buffer.alloc(9, 0x09);
  time.writeBigUInt64LE(nanos, 1);
  const observed = Buffer.from('590100000000000018', 'hex');
  const records = ['out', 'out', 'err'].map((stream) =>
    field(2, time, field(5, field(1, 'a line of é')), attribute(6, 's', stream), observed),
  );
  return field(
    1,
    field(1, attribute(1, 'service.name', 'a')),
    field(2, ...records),
    field(2, field(1, field(1, 'b')), records[0]),
  );
}

/** What the records say, in OTLP's JSON form. Null if the request is refused. */
function contentOf(body: Buffer, takesLines: boolean): object[] | null {
  const records: object[] = [];
  try {
    for (const batch of otlpBatches(PROTOBUF_ENCODING, body, takesLines))
      for (const reader = new LineReader(batch, HEADER_SIZE_BYTES); reader.next();) {
        const { labels, timeMs, nanos } = reader;
        const message = batch.toString('utf8', reader.valueFrom, reader.valueTo);
        const record =
          labels === null
            ? JSON.parse(message)
            : {
                time: timeTextOf(timeMs, nanos),
                message,
                ...JSON.parse(String(labels.fields)),
                ...JSON.parse(String(labels.resource)),
              };
        records.push({ ...record, observedTime: null });
      }
    return records;
  } catch (error) {
    if (error instanceof LoggerError && error.code === 'invalid-request') return null;
    throw error;
  }
}

export const otlpLines = target({
  name: 'otlp-lines',
  about: 'compact lines, which are made without decoding, against the JSON form',
  shortCases: 500,
  cases: fc.record({
    nanos: fc.bigInt(10n ** 18n - 2n, 10n ** 19n + 2n),
    damages: fc.array(byteDamage, { maxLength: 2 }),
  }),
  open: pure(({ nanos, damages }) => {
    const body = damageBytes(collected(nanos), damages);
    assert.deepEqual(contentOf(body, true), contentOf(body, false));
  }),
});
