import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { FIELDS_MAX } from '../../../../../src/interfaces/http/ingest/otlp/encoding.ts';
import { JSON_ENCODING, PROTOBUF_ENCODING } from '../../../../../src/interfaces/http/ingest/otlp/index.ts';
import { field, jsonRequest, logsIn, protobufRequest } from '../../../../support/ingest.ts';

const fromJson = (body: string) => logsIn(JSON_ENCODING, body).values.map(String);
const fromProtobuf = (body: Buffer) => logsIn(PROTOBUF_ENCODING, body).values.map(String);
const hex = (text: string) => Buffer.from(text, 'hex');

const FULL = {
  resourceLogs: [
    {
      scopeLogs: [
        {
          logRecords: [
            {
              timeUnixNano: '1769860800000000001',
              observedTimeUnixNano: '18446744073709551615',
              severityNumber: 18,
              severityText: 'Oops',
              body: { stringValue: 'failed' },
              attributes: [
                { key: '__proto__', value: { intValue: '-9223372036854775808' } },
                { key: '$bytes', value: { bytesValue: '/wA=' } },
                {
                  key: '1',
                  value: { arrayValue: { values: [{ doubleValue: 'NaN' }, { doubleValue: 1 }, {}] } },
                },
                { key: '1', value: { kvlistValue: { values: [{ key: '', value: { boolValue: false } }] } } },
              ],
              droppedAttributesCount: 1,
              flags: 257,
              traceId: '5B8EFFF798038103D269B633813FC60C',
              spanId: 'EEE19B7EC3C1B174',
              eventName: 'order',
            },
          ],
          scope: {
            name: 'lib',
            version: '1',
            attributes: [{ key: 'z', value: { intValue: 0 } }],
            droppedAttributesCount: 2,
          },
          schemaUrl: 'urn:scope',
        },
      ],
      resource: {
        attributes: [{ key: 'service.name', value: { stringValue: 'shop' } }],
        droppedAttributesCount: 3,
        entityRefs: [{ schemaUrl: 'urn:entity', type: 'service', idKeys: ['i'], descriptionKeys: ['d'] }],
      },
      schemaUrl: 'urn:resource',
    },
  ],
};
/** The same, encoded with the .proto files of opentelemetry-proto. */
const FULL_PROTOBUF = Buffer.from(
  'CpUCCjcKFgoMc2VydmljZS5uYW1lEgYKBHNob3AQAxobCgp1cm46ZW50aXR5EgdzZXJ2aWNlGgFpIgFkEssBChMKA2xpYhIBMRoHCgF6EgIYACACEqgBCQGA4z0Fz48YEBIaBE9vcHMqCAoGZmFpbGVkMhgKCV9fcHJvdG9fXxILGICAgICAgICAgAEyDgoGJGJ5dGVzEgQ6Av8AMh8KATESGioYCgkhAAAAAAAA+H8KCSEAAAAAAADwPwoAMg0KATESCDIGCgQSAhAAOAFFAQEAAEoQW47/95gDgQPSabYzgT/GDFII7uGbfsPBsXRZ//////////9iBW9yZGVyGgl1cm46c2NvcGUaDHVybjpyZXNvdXJjZQ==',
  'base64',
);
const FULL_RECORD = [
  '{"time":"2026-01-31T12:00:00.000000001Z","level":"error","service":"shop","message":"failed","eventName":"order",',
  '"attributes":{"__proto__":-9223372036854775808,"$$bytes":{"$bytes":"/wA="},"1":[{"$double":"NaN"},1.0,null],"1":{"":false}},',
  '"droppedAttributesCount":1,"traceId":"5b8efff798038103d269b633813fc60c","spanId":"eee19b7ec3c1b174","flags":257,',
  '"severityNumber":18,"severityText":"Oops","observedTime":"2554-07-21T23:34:33.709551615Z",',
  '"resource":{"attributes":{"service.name":"shop"},"droppedAttributesCount":3,',
  '"entityRefs":[{"type":"service","idKeys":["i"],"descriptionKeys":["d"],"schemaUrl":"urn:entity"}],"schemaUrl":"urn:resource"},',
  '"scope":{"name":"lib","version":"1","attributes":{"z":0},"droppedAttributesCount":2,"schemaUrl":"urn:scope"}}',
].join('');

test('every field of a log record is kept, from both encodings', () => {
  assert.deepEqual(fromJson(JSON.stringify(FULL)), [FULL_RECORD]);
  assert.deepEqual(fromProtobuf(FULL_PROTOBUF), [FULL_RECORD]);
});

/** A value as OTLP's JSON, as protobuf, and as it should be read back. */
interface Value {
  json: object;
  bytes: Buffer;
  read: unknown;
}

function varint(value: bigint): number[] {
  return value < 0x80n ? [Number(value)] : [Number(value & 0x7fn) | 0x80, ...varint(value >> 7n)];
}

const text = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.constantFrom('__proto__', '$bytes', '\ufeffa', '\ufffd'),
);
const { value: values } = fc.letrec<{ value: Value }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    text.map((read) => ({ json: { stringValue: read }, bytes: field(1, read), read })),
    fc.boolean().map((read) => ({ json: { boolValue: read }, bytes: Buffer.of(0x10, Number(read)), read })),
    fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map((read) => ({
      json: { intValue: String(read) },
      bytes: Buffer.of(0x18, ...varint(BigInt.asUintN(64, read))),
      read,
    })),
    fc.double().map((double) => ({
      json: { doubleValue: Object.is(double, -0) ? '-0' : String(double) },
      bytes: Buffer.concat([Buffer.of(0x21), Buffer.from(Float64Array.of(double).buffer)]),
      read: Number.isFinite(double) ? double : { $double: String(double) },
    })),
    fc.base64String().map((given) => {
      const bytes = Buffer.from(given, 'base64');
      return {
        json: { bytesValue: given },
        bytes: field(7, bytes),
        read: { $bytes: bytes.toString('base64') },
      };
    }),
    fc.array(tie('value'), { maxLength: 4 }).map((items) => ({
      json: { arrayValue: { values: items.map(({ json }) => json) } },
      bytes: field(5, ...items.map(({ bytes }) => field(1, bytes))),
      read: items.map(({ read }) => read),
    })),
    fc.array(fc.tuple(text, tie('value')), { maxLength: 4 }).map((pairs) => ({
      json: { kvlistValue: { values: pairs.map(([key, { json }]) => ({ key, value: json })) } },
      bytes: field(6, ...pairs.map(([key, { bytes }]) => field(1, field(1, key), field(2, bytes)))),
      read: Object.fromEntries(pairs.map(([key, { read }]) => [key.replace(/^\$/, '$$$$'), read])),
    })),
  ),
}));

test('any value can be read back exactly, and both encodings give the same record', async () => {
  const exact = (_key: string, value: unknown, context?: { source?: string }) =>
    /^-?\d+$/.test(context?.source ?? '') ? BigInt(context?.source ?? '') : value;
  await fc.assert(
    fc.property(values, ({ json, bytes, read }) => {
      const records = fromProtobuf(protobufRequest(field(2, field(5, bytes))));
      assert.deepEqual(fromJson(jsonRequest({ body: json })), records);
      assert.deepEqual(
        JSON.parse(records[0] ?? '', exact),
        typeof read === 'string' ? { message: read } : { body: read },
      );
    }),
    { seed: 35, numRuns: 500 },
  );
});

test('64-bit numbers in JSON keep their digits without quotes too', () => {
  assert.deepEqual(
    fromJson(jsonRequest('{"timeUnixNano": 1769860800000000001,"body":{"intValue":9007199254740993}}')),
    ['{"time":"2026-01-31T12:00:00.000000001Z","body":9007199254740993}'],
  );
});

test('a number without quotes reads like one with them, wherever it stands in the request', async () => {
  const pairs = fc.array(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), { maxLength: 2 }).map((numbers) => ({
    attributes: numbers.map((number) => ({ key: 'n', value: { intValue: String(number) } })),
  }));
  const few = (item) => fc.array(item, { minLength: 1, maxLength: 3 });
  const scope = fc.record({ scope: pairs, logRecords: few(pairs) });
  await fc.assert(
    fc.property(few(fc.record({ resource: pairs, scopeLogs: few(scope) })), (resourceLogs) => {
      const quoted = JSON.stringify({ resourceLogs });
      assert.deepEqual(fromJson(quoted.replace(/"(-?\d+)"/g, '$1')), fromJson(quoted));
    }),
    { seed: 45, numRuns: 100 },
  );
});

test('names in snake case are read like those in camel case', () => {
  const snake = JSON.stringify(FULL).replace(/"\w+":/g, (name) =>
    name.replace(/[A-Z]/g, (one) => `_${one.toLowerCase()}`),
  );
  assert.match(snake, /"resource_logs":.*"trace_id":/);
  assert.deepEqual(fromJson(snake), [FULL_RECORD]);
});

test('other forms that the Collector reads are read alike', () => {
  for (const [given, expected] of [
    [{ severityNumber: 'SEVERITY_NUMBER_UNSPECIFIED' }, {}],
    [{ severityNumber: 'SEVERITY_NUMBER_TRACE' }, { severityNumber: 1 }],
    [{ severityNumber: 'SEVERITY_NUMBER_ERROR2' }, { severityNumber: 18 }],
    [{ severityNumber: 'SEVERITY_NUMBER_FATAL4' }, { severityNumber: 24 }],
    [{ severityNumber: '9' }, { severityNumber: 9 }],
    [{ body: { intValue: '+007' } }, { body: { intValue: 7 } }],
    [{ body: { doubleValue: '.5' } }, { body: { doubleValue: 0.5 } }],
    [{ body: { doubleValue: '+Inf' } }, { body: { doubleValue: 'Infinity' } }],
    [{ body: { doubleValue: 'nan' } }, { body: { doubleValue: 'NaN' } }],
    [{ body: { stringValue: '', intValue: 1 } }, { body: { intValue: 1 } }],
    [{ body: { arrayValue: { values: [null] } } }, { body: { arrayValue: { values: [{}] } } }],
    ['null', {}],
  ])
    assert.deepEqual(fromJson(jsonRequest(given)), fromJson(jsonRequest(expected)), JSON.stringify(given));
  assert.deepEqual(fromJson('{"resourceLogs":[null,{"scopeLogs":[null]}]}'), []);
});

test('the list of OTLP before 0.15 is read if the present one is empty', () => {
  const inJson = (text) => [{ logRecords: [{ body: { stringValue: text } }] }];
  const request = (scopeLogs) =>
    JSON.stringify({ resourceLogs: [{ deprecatedScopeLogs: inJson('old'), scopeLogs }] });
  const record = (text) => field(2, field(5, field(1, text)));
  // Field 1000, with a length of one byte.
  const old = Buffer.concat([hex('c23e'), Buffer.of(record('old').length), record('old')]);
  for (const read of [fromJson(request([])), fromProtobuf(field(1, old))])
    assert.deepEqual(read, ['{"message":"old"}']);
  for (const read of [fromJson(request(inJson('new'))), fromProtobuf(field(1, old, field(2, record('new'))))])
    assert.deepEqual(read, ['{"message":"new"}']);
});

test('a long number stays a double where one is expected', () => {
  const body = jsonRequest(
    '{"body":{"doubleValue":1000000000000000000000000}}',
    '{"body":{"doubleValue":1234567890123456.5}}',
  );
  assert.deepEqual(fromJson(body), ['{"body":1e+24}', '{"body":1234567890123456.5}']);
});

test('a string that is not Unicode is kept', () => {
  assert.deepEqual(fromProtobuf(protobufRequest(field(2, field(5, field(1, hex('ff')))))), [
    '{"body":{"$string":"/w=="}}',
  ]);
  assert.deepEqual(fromJson(jsonRequest({ body: { stringValue: '\ud83d' } })), ['{"message":"\\ud83d"}']);
});

test('the level is the text where there is no number', () => {
  assert.deepEqual(fromJson(jsonRequest({ severityText: 'NOTICE' })), [
    '{"level":"NOTICE","severityText":"NOTICE"}',
  ]);
});

test('unknown fields and nulls are ignored', () => {
  const body =
    '{"next":[{}],"resourceLogs":[{"resource":null,"scopeLogs":[{"logRecords":null},{"logRecords":[{"constructor":1,"body":null}]}]}]}';
  assert.deepEqual(fromJson(body), ['{}']);
  assert.deepEqual(fromProtobuf(protobufRequest(field(15, 'x'), field(2, field(15, 'x')))), ['{}']);
});

test('a record that is too large, too wide or too deep is rejected alone', () => {
  let deep = { json: {}, bytes: Buffer.alloc(0) as Buffer };
  for (let level = 0; level < 200; level += 1)
    deep = { json: { arrayValue: { values: [deep.json] } }, bytes: field(5, field(1, deep.bytes)) };
  const large = 'x'.repeat(2 ** 20);
  const wide = Array(FIELDS_MAX + 1).fill({});
  const json = jsonRequest({ body: { stringValue: large } }, { attributes: wide }, { body: deep.json }, {});
  const records = [field(5, field(1, large)), hex('3200'.repeat(wide.length)), field(5, deep.bytes), ''];
  const expected = { values: [Buffer.from('{}')], oversized: 3 };
  assert.deepEqual(logsIn(JSON_ENCODING, json), expected);
  assert.deepEqual(
    logsIn(PROTOBUF_ENCODING, protobufRequest(...records.map((one) => field(2, one)))),
    expected,
  );
});

test('the limit of a record is exact, with escapes and with its resource and scope', () => {
  for (const unit of ['\u0001', '\n', '€']) {
    const message = unit.repeat(1000);
    const record = (text: string) => field(2, field(5, field(1, text)));
    const body = protobufRequest(field(1, field(1, 'é')), record(message), record('a'));
    const [long, short] = [message, 'a'].map((one) =>
      Buffer.from(JSON.stringify({ message: one, scope: { name: 'é' } })),
    );
    assert.deepEqual(logsIn(PROTOBUF_ENCODING, body, long.length), { values: [long, short], oversized: 0 });
    assert.deepEqual(logsIn(PROTOBUF_ENCODING, body, long.length - 1), { values: [short], oversized: 1 });
  }
});

test('strings whose escapes exceed the limit are rejected before they are written', (t) => {
  const stringify = t.mock.method(JSON, 'stringify');
  const attribute = field(6, field(2, field(1, '\u0001'.repeat(100))));
  const body = protobufRequest(field(2, attribute, attribute));
  assert.deepEqual(logsIn(PROTOBUF_ENCODING, body, 1000), { values: [], oversized: 1 });
  assert.ok(!stringify.mock.calls.some(({ result }) => result?.includes('\\u0001')));
});

test('a small request cannot become gigabytes by repeating its scope', () => {
  const body = protobufRequest(field(1, field(1, 'x'.repeat(500_000))), hex('1200'.repeat(10_000)));
  assert.throws(() => fromProtobuf(body), { code: 'body-too-large' });
});

test('a malformed request is refused', () => {
  const records = [
    { traceId: 'W47/95gDgQM=' },
    { timeUnixNano: '-1' },
    { attributes: {} },
    { severityNumber: 'SEVERITY_NUMBER_LOUD' },
    '1',
  ];
  for (const body of ['[]', '{', '{} x', '{"resourceLogs":{}}', ...records.map((one) => jsonRequest(one))])
    assert.throws(() => fromJson(body), { code: 'invalid-request' }, body);
  for (const body of [
    FULL_PROTOBUF.subarray(0, -1),
    hex('00'),
    hex('0f'),
    protobufRequest(field(2, hex('09'))),
  ])
    assert.throws(() => fromProtobuf(body), { code: 'invalid-request' });
});
