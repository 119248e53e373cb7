// JSON bodies are read by a parser of our own. JSON.parse and encodeBatch say what is right.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeBatch, type RecordInput } from '../../../../../src/common/batch/index.ts';
import { JSON_TYPE, NDJSON } from '../../../../../src/common/contract/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { atOnce } from '../../../../../src/common/lib/turns.ts';
import { batchOfRaw, encodeElements } from '../../../../../src/interfaces/http/request/records.ts';

const LIMITS = { recordBytes: 1024 * 1024, maxRecords: 65_536 };
type Type = typeof NDJSON | typeof JSON_TYPE;
const stepsOf = (type: Type, body: string | Buffer) => encodeElements(type, Buffer.from(body), LIMITS, null);

interface Fields {
  key?: string;
  keyBase64?: string;
  value?: string | null;
  base64?: string;
  headers?: Fields[];
}

const bytesOf = (text?: string | null, base64?: string): Buffer | null =>
  base64 !== undefined ? Buffer.from(base64, 'base64') : typeof text === 'string' ? Buffer.from(text) : null;

function expected(elements: readonly (string | Fields)[]): Buffer {
  const records = elements.map((element): RecordInput => {
    const {
      key,
      keyBase64,
      value,
      base64,
      headers = [],
    }: Fields = typeof element === 'string' ? { value: element } : element;
    return {
      key: bytesOf(key, keyBase64),
      value: bytesOf(value, base64),
      headers: headers.map((one) => ({ key: one.key as string, value: bytesOf(one.value, one.base64) })),
    };
  });
  return encodeBatch(records, { timestampMs: 0, producer: null });
}

const text = fc.oneof(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary-ascii' }));
const base64 = fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64'));
const value = fc.oneof(fc.record({ value: fc.option(text) }), fc.record({ base64 }));
const merged = (...parts: fc.Arbitrary<object>[]) =>
  fc.tuple(...parts).map((given): Fields => Object.assign({}, ...given));
const headers = fc.record(
  { headers: fc.array(merged(fc.record({ key: text }), value)) },
  { requiredKeys: [] },
);
const key = fc.oneof(fc.constant({}), fc.record({ key: text }), fc.record({ keyBase64: base64 }));
const elements = fc.array(fc.oneof(text, merged(key, value, headers), merged(headers, value, key)), {
  minLength: 1,
});

/** As Python writes JSON by default. */
const inAscii = (json: string): string =>
  json.replace(
    /[\u007f-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`,
  );

test('a body becomes the batch that encodeBatch makes of its records', async () => {
  await fc.assert(
    fc.property(elements, (given) => {
      const lines = given.map((element) => JSON.stringify(element)).join('\r\n \u00a0\n');
      for (const [type, body] of [
        [JSON_TYPE, JSON.stringify(given, null, '\t')],
        [JSON_TYPE, `\ufeff${inAscii(JSON.stringify(given)).replaceAll('/', '\\/')}`],
        [NDJSON, lines],
      ] as const)
        assert.deepEqual(atOnce(stepsOf(type, body)).bytes, expected(given));
    }),
  );
});

test('a damaged body is refused, or means what it means to JSON.parse', async () => {
  const change = fc.tuple(fc.nat(), fc.nat(2), fc.constantFrom('', ...'"\\,:[]{}u0dn \n\0'));
  await fc.assert(
    fc.property(elements, fc.array(change, { minLength: 1, maxLength: 2 }), (given, changes) => {
      let body = inAscii(JSON.stringify(given.slice(0, 2)));
      for (const [at, removed, put] of changes)
        body = body.slice(0, at % body.length) + put + body.slice((at % body.length) + removed);
      let bytes: Buffer;
      try {
        ({ bytes } = atOnce(stepsOf(JSON_TYPE, body)));
      } catch (error) {
        return assert.ok(error instanceof LoggerError && error.code.startsWith('invalid-'), String(error));
      }
      assert.deepEqual(bytes, expected(JSON.parse(body)));
    }),
    { numRuns: 1000 },
  );
});

for (const [start, problem] of [
  ['[', /element 1 is neither a string nor an object/],
  ['[{"value":', /"value" that is not a string/],
  ['[{"headers":[', /header 1 is not an object/],
  ['[{"headers":[{"key":', /"key" that is not a string/],
] as const)
  test(`brackets after ${start} are refused at the first, without a look at the rest`, (t) => {
    const parse = t.mock.method(JSON, 'parse');
    assert.throws(() => atOnce(stepsOf(JSON_TYPE, start + '['.repeat(100_000))), problem);
    assert.equal(parse.mock.callCount(), 0);
  });

for (const [what, type, body] of [
  ['short lines', NDJSON, '"a"\n'.repeat(65_536)],
  ['empty lines', NDJSON, `${'\n'.repeat(262_144)}"a"`],
  ['short elements', JSON_TYPE, JSON.stringify(Array(65_536).fill('a'))],
  [
    'the headers of one record',
    JSON_TYPE,
    JSON.stringify([{ value: '', headers: Array(12_000).fill({ key: '', value: '' }) }]),
  ],
] as const)
  test(`${what} are read in steps of at most 10 KiB`, () => {
    assert.ok([...stepsOf(type, body)].length >= body.length / 10_240);
  });

test('a batch does not keep the room of a body that is mostly padding', () => {
  const { bytes } = atOnce(stepsOf(JSON_TYPE, `["a"${' '.repeat(1_000_000)}]`));
  assert.ok(bytes.buffer.byteLength <= Buffer.allocUnsafe(1).buffer.byteLength);
});

test('a large raw body becomes the same batch, over several turns of the event loop', async () => {
  const body = Buffer.alloc(32 * 1024 * 1024 + 3, 'seven b');
  const producer = { id: 7n, epoch: 1, sequence: 2 };
  let hasTurned = false;
  setImmediate(() => {
    hasTurned = true;
  });
  const { bytes } = await batchOfRaw(body, { ...LIMITS, recordBytes: body.length }, producer);
  assert.ok(hasTurned);
  assert.ok(bytes.equals(encodeBatch([{ value: body }], { timestampMs: 0, producer })));
});
