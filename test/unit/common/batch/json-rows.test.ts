import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeBatch, type LogRecord, stampBatch, thinned } from '../../../../src/common/batch/index.ts';
import {
  chunkOf,
  LINES,
  type Position,
  type RowFormat,
  SERVER_SENT_EVENTS,
} from '../../../../src/common/batch/json-rows.ts';
import { batchWithHeaders } from '../../../support/kafka-batches.ts';

const member = (bytes: Buffer | null, text = 'value', base64 = 'base64') =>
  bytes === null || isUtf8(bytes)
    ? { [text]: bytes?.toString() ?? null }
    : { [base64]: bytes.toString('base64') };

const expectedRow = ({ offset, timestampMs, epoch, key, value, headers }: LogRecord): string =>
  JSON.stringify({
    offset,
    timestamp: timestampMs,
    epoch,
    ...(key !== null && member(key, 'key', 'keyBase64')),
    ...member(value),
    ...(headers.length > 0 && { headers: headers.map((one) => ({ key: one.key, ...member(one.value) })) }),
  });

/** All chunks of the rows of a batch. */
function chunksOf(
  batches: readonly Buffer[],
  below: number,
  format: RowFormat,
  maxBytes: number,
  from = 0,
): Buffer[] {
  const chunks: Buffer[] = [];
  for (let position: Position = { offset: from, inRow: null }; position.offset < below;) {
    const { bytes, next } = chunkOf(batches, position, below, format, maxBytes);
    chunks.push(bytes);
    position = next;
  }
  return chunks;
}

function assertRows(given: readonly LogRecord[]): void {
  const from = given[0]?.offset ?? 0;
  const records = given.map((record, index) => ({ ...record, offset: from + index }));
  const batches = records.map((record) => {
    const batch = encodeBatch([record], { timestampMs: record.timestampMs, producer: null });
    stampBatch(batch, record.offset, record.epoch);
    return batch;
  });
  const textOf = (format: RowFormat, maxBytes: number): string =>
    String(Buffer.concat(chunksOf(batches, from + records.length, format, maxBytes, from)));
  assert.equal(textOf(LINES, 1_000_000), records.map((one) => `${expectedRow(one)}\n`).join(''));
  assert.equal(
    textOf(SERVER_SENT_EVENTS, 100),
    records.map((one) => `id: ${one.offset}\ndata: ${expectedRow(one)}\n\n`).join(''),
  );
}

const withValue = (value: Buffer): LogRecord => ({
  offset: 0,
  timestampMs: 1,
  epoch: 1,
  key: null,
  value,
  headers: [],
});

test('rows are those of JSON.stringify, for any records', async () => {
  const text = fc.oneof(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary-ascii', size: 'medium' }));
  const bytes = fc.option(fc.oneof(text, fc.uint8Array()).map((given) => Buffer.from(given)));
  const record = fc.record({
    offset: fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 100 }),
    timestampMs: fc.constantFrom(0, 1_700_000_000_000),
    epoch: fc.constantFrom(1, 2),
    key: bytes,
    value: bytes,
    headers: fc.array(fc.record({ key: text, value: bytes }), { maxLength: 3 }),
  });
  await fc.assert(fc.property(fc.array(record), assertRows));
});

test('offsets are written correctly where they gain a digit', () => {
  for (let digits = 1; digits <= 15; digits += 1)
    assertRows(Array(3).fill({ ...withValue(Buffer.from('a')), offset: 10 ** digits - 1 }));
});

test('every byte is written correctly at every position of a word', () => {
  for (let byte = 0; byte < 256; byte += 1)
    assertRows(
      Array.from({ length: 11 }, (_, at) => withValue(Buffer.alloc(11, 'a').fill(byte, at, at + 1))),
    );
});

test('a long value may consist of escapes alone', () => assertRows([withValue(Buffer.alloc(100_001))]));

test('a row may be split anywhere: in a key, a value, a header, and between headers', async () => {
  const long = fc
    .tuple(fc.constantFrom('a', '\0', '"é😀', Buffer.from([0xff, 1])), fc.nat(30_000))
    .map(([fill, length]) => Buffer.alloc(length, fill));
  const header = fc.record({
    key: fc.nat(9000).map((length) => 'é\n'.repeat(length)),
    value: fc.option(long),
  });
  const headers = fc.oneof(
    fc.array(header, { maxLength: 3 }),
    fc.nat(3000).map((count) => Array(count).fill({ key: '', value: null })),
  );
  const record = fc
    .record({ key: fc.option(long), value: fc.option(long), headers })
    .map((fields) => ({ ...withValue(Buffer.alloc(0)), ...fields }));
  await fc.assert(fc.property(fc.array(record, { maxLength: 2 }), assertRows), { numRuns: 50 });
});

test('a stored record with more headers than an append may have is read in small chunks', () => {
  const count = 1_000_001;
  const chunks = chunksOf([batchWithHeaders(count)], 1, LINES, 64 * 1024);
  assert.ok(chunks.every(({ length }) => length < 129 * 1024));
  const headers = `${'{"key":"","value":null},'.repeat(count).slice(0, -1)}`;
  assert.ok(
    String(Buffer.concat(chunks)) ===
      `{"offset":0,"timestamp":5,"epoch":0,"value":"x","headers":[${headers}]}\n`,
  );
});

test('a stored header whose key is not UTF-8 has its exact bytes in keyBase64', () => {
  const [row] = chunksOf([batchWithHeaders(1, [4, 0x61, 0xff, 1])], 1, LINES, 1000);
  assert.deepEqual(JSON.parse(String(row)).headers, [{ key: 'a\ufffd', keyBase64: 'Yf8=', value: null }]);
});

const threeRecords = (): Buffer =>
  encodeBatch(
    Array.from({ length: 3 }, () => ({ value: Buffer.alloc(100_000, 'x') })),
    { timestampMs: 1, producer: null },
  );

test('rows that span chunks step over gaps, before and after them', async () => {
  const batch = (await thinned(threeRecords(), ({ offset }) => offset === 1)) as Buffer;
  const text = Buffer.concat(chunksOf([batch], 3, SERVER_SENT_EVENTS, 1000)).toString();
  assert.match(text, /^id: 1\ndata: \{"offset":1,[^\n]*"value":"x{100000}"\}\n\n$/);
});

test('a row whose record is compacted away is not completed with the next one', async () => {
  const whole = threeRecords();
  const { next } = chunkOf([whole], { offset: 0, inRow: null }, 3, LINES, 1000);
  const batch = (await thinned(whole, ({ offset }) => offset > 0)) as Buffer;
  assert.throws(() => chunkOf([batch], next, 3, LINES, 1000), { code: 'not-ready' });
});
