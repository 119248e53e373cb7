import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { OffsetIndex } from '../../../../../src/storage/log/segments/segments.ts';
import { appendMany, freshLog } from '../../../../support/log-fixture.ts';

describe('the offset index', () => {
  interface Placed {
    readonly first: number;
    readonly last: number;
    readonly position: number;
  }

  const BASE = 1000;
  const batches = fc.array(
    fc.record({ count: fc.integer({ min: 1, max: 50 }), size: fc.integer({ min: 70, max: 9000 }) }),
    { minLength: 1, maxLength: 60 },
  );

  function build(sizes: readonly { count: number; size: number }[]): {
    index: OffsetIndex;
    placed: Placed[];
    size: number;
  } {
    const index = new OffsetIndex(BASE);
    const placed: Placed[] = [];
    let first = BASE;
    let position = 0;
    for (const { count, size } of sizes) {
      const last = first + count - 1;
      index.add(last, position, size);
      placed.push({ first, last, position });
      first += count;
      position += size;
    }
    return { index, placed, size: position };
  }

  const holds = ({ first, last }: Placed, offset: number): boolean => first <= offset && offset <= last;

  test('a lookup returns a position at or shortly before the batch', async () => {
    await fc.assert(
      fc.property(batches, fc.nat(), (sizes, pick) => {
        const { index, placed, size } = build(sizes);
        const offset = BASE + (pick % ((placed.at(-1)?.last ?? 0) - BASE + 1));
        const batch = placed.find((one) => holds(one, offset)) as Placed;
        const found = index.positionFor(offset);
        assert.ok(placed.some(({ position }) => position === found));
        assert.ok(found <= batch.position);
        assert.ok(batch.position - found <= 4096 + 9000, `${batch.position - found} bytes to walk`);
        // The format is Kafka's, and decoding restores everything.
        const again = OffsetIndex.decode(BASE, index.encode(), size);
        assert.equal(again?.positionFor(offset), found);
      }),
    );
  });

  test('after a truncation no entry points beyond the end', async () => {
    await fc.assert(
      fc.property(batches, fc.nat(), (sizes, pick) => {
        const { index, placed } = build(sizes);
        const { first, position } = placed[pick % placed.length] as Placed;
        index.truncate(position);
        assert.ok(index.positionFor(Number.MAX_SAFE_INTEGER) < Math.max(position, 1));
        index.add(first, position, 5000);
        index.add(first + 1, position + 5000, 5000);
        assert.equal(index.positionFor(first + 1), position + 5000);
      }),
    );
  });

  test('an entry has the relative last offset of a batch and its position', () => {
    const index = new OffsetIndex(BASE);
    index.add(BASE + 9, 0, 5000);
    index.add(BASE + 19, 5000, 100);
    index.add(BASE + 29, 5100, 5000);
    index.add(BASE + 31, 10_100, 100);
    assert.equal(index.encode().toString('hex'), '0000001300001388' + '0000001f00002774');
  });

  test('an index that does not fit the segment is rejected', () => {
    const bytes = (...numbers: number[]): Buffer => {
      const buffer = Buffer.alloc(numbers.length * 4);
      for (const [at, number] of numbers.entries()) buffer.writeInt32BE(number, at * 4);
      return buffer;
    };
    const decode = (buffer: Buffer) => OffsetIndex.decode(BASE, buffer, 20_000);
    assert.equal(decode(bytes(9, 4000, 19, 8000))?.length, 2);
    assert.equal(decode(Buffer.alloc(0))?.length, 0);
    assert.equal(decode(bytes(9, 4000, 19)), null, 'half an entry');
    assert.equal(decode(bytes(9, 4000, 9, 8000)), null, 'an offset that does not rise');
    assert.equal(decode(bytes(9, 4000, 19, 4000)), null, 'a position that does not rise');
    assert.equal(decode(bytes(9, 4000, 19, 20_000)), null, 'a position beyond the end');
    assert.equal(decode(Buffer.alloc(16)), null, 'zeros');
  });
});

// How many bytes a follower lags behind: accurate to an index entry in the active segment, proportional in the others.
describe('bytesFrom', () => {
  /** Every batch of the fixture has one record of this size, which is larger than the distance of two index entries. */
  const RECORD_BYTES = 8000;
  const INDEX_INTERVAL_BYTES = 4096;

  test('estimates the bytes from an offset to the end, in every segment', async () => {
    const { log } = await freshLog();
    appendMany(log, 40, RECORD_BYTES);
    await log.sync();
    assert.equal(log.segmentCount, 5);
    const perRecord = log.sizeBytes / 40;
    for (let offset = 0; offset <= 40; offset += 1) {
      const exact = (40 - offset) * perRecord;
      const told = log.bytesFrom(offset);
      assert.ok(
        told >= exact && told - exact <= perRecord + INDEX_INTERVAL_BYTES,
        `${offset}: ${told} for ${exact}`,
      );
    }
    assert.equal(log.bytesFrom(40), 0);
    assert.equal(log.bytesFrom(0), log.sizeBytes);
  });

  test('treats an offset outside the log as the nearest one inside', async () => {
    const { log } = await freshLog();
    assert.equal(log.bytesFrom(0), 0);
    appendMany(log, 3, RECORD_BYTES);
    assert.equal(log.bytesFrom(-1), log.sizeBytes);
    assert.equal(log.bytesFrom(7), 0);
  });
});
