import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { crc32c, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import {
  batchesProblem,
  encodeBatch,
  plainBatches,
  recordsOf,
  stampBatch,
} from '../../../../src/common/batch/index.ts';
import { VarintReader, varintSize, writeVarint } from '../../../../src/common/batch/records.ts';

describe('records', () => {
  const blob = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
  const plain = { noNullPrototype: true };
  const header = fc.record({ key: fc.string({ unit: 'grapheme' }), value: fc.option(blob) }, plain);
  const record = fc.record(
    { key: fc.option(blob), value: blob, headers: fc.array(header, { maxLength: 3 }) },
    plain,
  );

  test('decoding returns the records that were encoded', async () => {
    const batches = fc.array(fc.array(record, { minLength: 1, maxLength: 20 }), {
      minLength: 1,
      maxLength: 4,
    });
    await fc.assert(
      fc.property(batches, fc.nat(2 ** 40), (contents, base) => {
        let offset = base;
        const encoded = contents.map((records, epoch) => {
          const batch = encodeBatch(records, { timestampMs: 5 + epoch, producer: null });
          stampBatch(batch, offset, epoch);
          offset += records.length;
          return batch;
        });
        const expected = contents
          .flatMap((records, epoch) =>
            records.map((fields) => ({ ...fields, epoch, timestampMs: 5 + epoch })),
          )
          .map((fields, index) => ({ ...fields, offset: base + index }));
        // In one buffer or in several.
        assert.deepEqual([...recordsOf(encoded)], expected);
        assert.deepEqual([...recordsOf([Buffer.concat(encoded)])], expected);
        assert.equal(batchesProblem(Buffer.concat(encoded)), null);
      }),
    );
  });

  const numbered = (base: number, count: number): Buffer => {
    const records = Array.from({ length: count }, (_, index) => ({ value: Buffer.from(`${base + index}`) }));
    const batch = encodeBatch(records, { timestampMs: 1, producer: null });
    stampBatch(batch, base, 1);
    return batch;
  };

  test('only records within the given range of offsets are returned', () => {
    const batches = [numbered(10, 5), numbered(15, 5), numbered(20, 5)];
    const offsets = (from: number, below: number) =>
      [...recordsOf(batches, from, below)].map(({ offset, value }) => [offset, value!.toString()]);
    const expected = (from: number, below: number) =>
      Array.from({ length: below - from }, (_, index) => [from + index, `${from + index}`]);
    assert.deepEqual(offsets(0, 100), expected(10, 25));
    assert.deepEqual(offsets(12, 17), expected(12, 17));
    assert.deepEqual(offsets(15, 20), expected(15, 20));
    assert.deepEqual(offsets(24, 25), expected(24, 25));
    assert.deepEqual(offsets(25, 100), []);
  });

  test('records are decoded one by one, when they are requested', () => {
    const good = numbered(0, 1);
    const records = recordsOf([good, Buffer.from('this is no batch')]);
    assert.equal(records.next().value?.offset, 0);
    assert.throws(() => records.next(), RangeError);
  });

  test('only compressed batches are decompressed: at least one, and no more once the limit is reached', async () => {
    const gzipped = (base: number): Buffer => {
      const batch = numbered(base, 5);
      const compressed = Buffer.concat([batch.subarray(0, 61), gzipSync(batch.subarray(61))]);
      compressed.writeInt32BE(compressed.length - 12, 8);
      compressed.writeInt16BE(9, 21);
      return compressed;
    };
    const stored = [numbered(0, 5), Buffer.concat([gzipped(5), numbered(10, 5), gzipped(15)]), gzipped(20)];
    const offsets = async (maxBytes: number): Promise<number[]> =>
      [...recordsOf(await plainBatches(stored, maxBytes))].map(({ offset }) => offset);
    const upTo = (end: number): number[] => Array.from({ length: end }, (_, offset) => offset);
    assert.deepEqual(await offsets(1_000_000), upTo(25));
    assert.deepEqual(await offsets(1), upTo(5));
    assert.deepEqual(await offsets(numbered(0, 5).length + 1), upTo(10));
    assert.equal((await plainBatches(stored, 1))[0], stored[0]);
  });

  test('a value that is null is not an empty one', () => {
    const batch = encodeBatch([{ value: null }, { value: Buffer.alloc(0) }], {
      timestampMs: 1,
      producer: null,
    });
    assert.deepEqual(
      [...recordsOf([batch])].map(({ value }) => value?.length ?? null),
      [null, 0],
    );
  });

  /** A batch of one record with the given record bytes and a valid CRC. */
  function withRecordBytes(bytes: number[]): Buffer {
    const batch = Buffer.concat([numbered(0, 1).subarray(0, 61), Buffer.from(bytes)]);
    batch.writeInt32BE(batch.length - 12, 8);
    batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
    return batch;
  }

  test('inconsistent records are found even if the CRC is valid', () => {
    // length 6 (zigzag 12), attributes, timestamp delta, offset delta, no key, no value, no headers
    const good = [12, 0, 0, 0, 1, 1, 0];
    const read = (bytes: number[]) => [...recordsOf([withRecordBytes(bytes)])];
    assert.equal(read(good).length, 1);
    assert.throws(() => read([12, 0, 0, 2, 1, 1, 0]), /another offset/);
    assert.throws(() => read([14, 0, 0, 0, 1, 1, 0, 0]), /longer than its fields/);
    assert.throws(() => read([12, 0, 0, 0, 1, 20, 0]), /beyond the record/);
    assert.throws(() => read([12, 0, 0, 0, 3, 1, 0]), /beyond the record/);
    assert.throws(() => read([40, 0, 0, 0, 1, 1, 0]), /beyond the record/);
    assert.throws(() => read([12, 0, 0, 0, 1, 1, 1]), /-1 headers/);
    assert.throws(() => read(Array(20).fill(0xff)), /longer than 64 bits/);
  });
});

describe('variable-length integers', () => {
  /** The definition, in BigInt: zigzag, then seven bits per byte. */
  function reference(value: bigint): number[] {
    let rest = value >= 0n ? 2n * value : -2n * value - 1n;
    const bytes: number[] = [];
    while (rest >= 128n) {
      bytes.push(Number(rest % 128n) + 128);
      rest /= 128n;
    }
    return [...bytes, Number(rest)];
  }

  const read = (bytes: number[]): number => {
    const reader = new VarintReader(Buffer.from(bytes), 0, bytes.length);
    const value = reader.next();
    assert.equal(reader.position, bytes.length);
    return value;
  };

  test('32-bit numbers are encoded as defined, with the predicted size', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }), (value) => {
        const expected = reference(BigInt(value));
        const target = Buffer.alloc(8);
        assert.equal(writeVarint(target, value, 1), 1 + expected.length);
        assert.deepEqual([...target.subarray(1, 1 + expected.length)], expected);
        assert.equal(varintSize(value), expected.length);
        assert.equal(read(expected), value);
      }),
      {
        examples: [[0], [-1], [63], [64], [-64], [-65], [8191], [8192], [2 ** 31 - 1], [-(2 ** 31)]],
        numRuns: 1000,
      },
    );
  });

  test('numbers of up to 2^52 are read exactly', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: -(2 ** 52), max: 2 ** 52 - 1 }), (value) =>
        assert.equal(read(reference(BigInt(value))), value),
      ),
    );
  });

  test('numbers that end early or are too long are errors', () => {
    assert.throws(() => read([0x80]), RangeError);
    assert.throws(() => read(Array(11).fill(0x80)), RangeError);
    const reader = new VarintReader(Buffer.alloc(4), 0, 4);
    assert.throws(() => reader.skip(5), RangeError);
    assert.throws(() => reader.skip(-1), RangeError);
    assert.equal(reader.skip(4), 0);
  });
});
