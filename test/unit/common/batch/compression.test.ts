// Batches as Kafka's clients compress them. Each must give the records that were sent; anything else must fail with a
// RangeError, whatever the bytes are.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { readHeader } from '../../../../src/common/batch/batch.ts';
import { CODEC, decompress, TooLargeError } from '../../../../src/common/batch/compression.ts';
import {
  judgeCompressed,
  plainBatch,
  plainBatches,
  recordsOf,
  stampBatch,
  stampTime,
} from '../../../../src/common/batch/index.ts';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import {
  batchOf,
  compressed,
  JAVA_BATCHES,
  JAVA_RECORDS,
  withAttributes,
} from '../../../support/kafka-batches.ts';
import { Random, SEED } from '../../../support/random.ts';

const LIMITS = { recordBytes: 1000, maxRecords: 100, plainBytes: 10_000 };

describe("batches of Java's client", () => {
  for (const [name, base64] of Object.entries(JAVA_BATCHES))
    test(`with ${name}: the records are those that were sent, with the leader's time`, async () => {
      const batch = Buffer.from(base64, 'base64');
      const producer = { id: 7n, epoch: 1, sequence: 5 };
      assert.deepEqual(await judgeCompressed(batch, LIMITS), { kind: 'good', count: 12, producer });
      stampTime(batch, 1_800_000_000_000);
      stampBatch(batch, 0, 1);
      assert.equal(readHeader(batch, 0).baseTimestampMs, 1_700_000_000_000);
      assert.throws(() => [...recordsOf([batch])], /is compressed/);
      const records = [...recordsOf(await plainBatches([batch], 1))];
      const texts = records.map(({ key, value }) => ({
        key: key?.toString() ?? null,
        value: value?.toString() ?? null,
      }));
      assert.deepEqual(texts, JAVA_RECORDS);
      assert.ok(records.every(({ timestampMs }) => timestampMs === 1_800_000_000_000));
    });
});

describe('decompression', () => {
  const noise = new Random(1).bytes(70_000);

  /** The records that Java compressed. */
  const samples = Object.entries(JAVA_BATCHES).map(([name, base64]) => ({
    name,
    codec: CODEC[name as keyof typeof CODEC],
    bytes: Buffer.from(base64, 'base64').subarray(61),
  }));
  /** Decompressed by zlib's threads. */
  const large = [
    { name: 'large gzip', codec: CODEC.gzip, bytes: gzipSync(noise) },
    { name: 'large zstd', codec: CODEC.zstd, bytes: zstdCompressSync(noise) },
  ];

  for (const { name, codec, bytes } of [...samples, ...large]) {
    const run = async (input: Buffer, maxBytes: number): Promise<Buffer> =>
      decompress(codec, input, maxBytes);

    test(`${name}: the limit is exact`, async () => {
      const { length } = await run(bytes, 1_000_000);
      assert.equal((await run(bytes, length)).length, length);
      await assert.rejects(run(bytes, length - 1), TooLargeError);
    });

    test(`${name}: bytes that are missing or follow are an error`, async () => {
      await assert.rejects(run(bytes.subarray(0, -1), 1_000_000), RangeError);
      await assert.rejects(run(Buffer.concat([bytes, Buffer.from([1, 2, 3])]), 1_000_000), RangeError);
      for (const rest of [bytes, bytes.subarray(0, 2)]) {
        const continued = Buffer.concat([bytes, rest]);
        await assert.rejects(async () => decompress(codec, continued, 1_000_000, 'client'), RangeError);
        if (codec !== CODEC.zstd) await assert.rejects(run(continued, 1_000_000), RangeError);
      }
      await assert.rejects(run(Buffer.alloc(0), 1_000_000), RangeError);
    });
  }

  test('damaged bytes give an error or other bytes within the limit', async () => {
    const seed = SEED;
    const random = new Random(seed);
    for (let round = 0; round < 8000; round += 1) {
      const { codec, bytes } = random.pick(samples);
      const damaged = Buffer.from(
        bytes.subarray(0, random.chance(0.2) ? random.below(bytes.length) : undefined),
      );
      for (let changes = random.below(4); changes >= 0 && damaged.length > 0; changes -= 1)
        damaged[random.below(random.chance(0.5) ? Math.min(30, damaged.length) : damaged.length)] =
          random.below(256);
      try {
        const result = await decompress(codec, damaged, 5000);
        assert.ok(result.length <= 5000, `SEED=${seed}, round ${round}`);
      } catch (error) {
        assert.ok(error instanceof RangeError, `SEED=${seed}, round ${round}: ${error}`);
      }
    }
  });

  test('snappy: long literals and far copies, in a chunk without the header of Java', async () => {
    const literal = noise;
    const chunk = Buffer.concat([
      Buffer.from(varint(literal.length + 60 + 4)),
      Buffer.from([62 << 2, ...littleEndian(literal.length - 1, 3)]), // a literal with three bytes of length
      literal,
      Buffer.from([(59 << 2) | 3, ...littleEndian(literal.length, 4)]), // 60 bytes from the beginning
      Buffer.from([1, 1]), // 4 bytes, each the one before
    ]);
    const last = literal[59] as number;
    const expected = Buffer.concat([literal, literal.subarray(0, 60), Buffer.alloc(4, last)]);
    assert.deepEqual(await decompress(CODEC.snappy, chunk, expected.length), expected);
  });

  const varint = (value: number): number[] =>
    value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
  const littleEndian = (value: number, bytes: number): number[] =>
    Array.from({ length: bytes }, (_, index) => Math.floor(value / 256 ** index) % 256);

  test('a large batch is decoded with pauses between its blocks', async (t) => {
    const plain = randomBytes(1_000_000);
    const blocks = Array.from({ length: 16 }, (_, index) =>
      plain.subarray(index * 62_500, (index + 1) * 62_500),
    );
    const frame = Buffer.concat([
      Buffer.from('04224d18604000', 'hex'),
      ...blocks.flatMap((block) => {
        const length = Buffer.alloc(4);
        length.writeUInt32LE(block.length + 0x8000_0000);
        return [length, block];
      }),
      Buffer.alloc(4),
    ]);
    const spent = t.mock.method(loopShare, 'spent', () => false);
    assert.deepEqual(await decompress(CODEC.lz4, frame, plain.length), plain);
    assert.equal(spent.mock.callCount(), 2 * blocks.length);
    assert.throws(() => decompress(CODEC.lz4, frame, plain.length - 1), /more than/);
  });

  for (const [name, codec, bytes, expected] of [
    [
      'snappy',
      CODEC.snappy,
      [Buffer.from(varint(500_000)), Buffer.alloc(1_000_000, '\0x')],
      Buffer.alloc(500_000, 'x'),
    ],
    [
      'LZ4',
      CODEC.lz4,
      [
        Buffer.from([4, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73, ...littleEndian(1_000_001, 4)]),
        Buffer.alloc(1_000_000, '\x10x\x01\0'),
        Buffer.alloc(5),
      ],
      Buffer.alloc(1_250_000, 'x'),
    ],
  ] as const)
    test(`${name}: one large block is decoded with pauses too`, async (t) => {
      const spent = t.mock.method(loopShare, 'spent', () => false);
      assert.ok((await decompress(codec, Buffer.concat(bytes), expected.length)).equals(expected));
      assert.ok(spent.mock.callCount() >= 15);
    });

  test('LZ4: stored blocks and checksums are passed over, blocks that depend on each other are refused', async () => {
    const frame = (flags: number): Buffer =>
      Buffer.from([
        4,
        0x22,
        0x4d,
        0x18,
        flags,
        0x40,
        0,
        3,
        0,
        0,
        0x80,
        97,
        98,
        99,
        1,
        2,
        3,
        4,
        0,
        0,
        0,
        0,
        5,
        6,
        7,
        8,
      ]);
    assert.equal((await decompress(CODEC.lz4, frame(0x74), 3)).toString(), 'abc');
    assert.throws(() => decompress(CODEC.lz4, frame(0x54), 3), /depend on each other/);
    assert.throws(() => decompress(CODEC.lz4, frame(0x75), 3), /flags/);
  });
});

describe("what Kafka's consumers would reject is refused from a client, and still read from the log", () => {
  const TEXT = 'the quick brown fox jumps over the lazy dog, the quick brown fox again!';
  /** Made by `lz4 -BX --content-size`. */
  const LZ4 = Buffer.from(
    '04224d187c404700000000000000fe39000000f01074686520717569636b2062726f776e20666f78206a756d7073206f766572201f00916c617a7920646f672c0e000c2d0060616761696e21c014f5d20000000040b80136',
    'hex',
  );
  const flipped = (at: number): Buffer =>
    Buffer.from(LZ4.map((byte, index) => (index === at ? byte ^ 1 : byte)));
  const gzip = gzipSync(TEXT);

  test('a frame with every checksum of LZ4 is accepted', async () => {
    assert.equal(String(await decompress(CODEC.lz4, LZ4, 100, 'client')), TEXT);
  });

  for (const [what, codec, bytes] of [
    ['a wrong checksum of the descriptor', CODEC.lz4, flipped(14)],
    ['a wrong checksum of a block', CODEC.lz4, flipped(LZ4.length - 9)],
    ['a wrong checksum of the content', CODEC.lz4, flipped(LZ4.length - 1)],
    ["bytes after gzip's end", CODEC.gzip, Buffer.concat([gzip, Buffer.alloc(4), gzip.subarray(-4)])],
  ] as const)
    test(what, async () => {
      await assert.rejects(async () => decompress(codec, bytes, 100, 'client'), RangeError);
      assert.equal(String(await decompress(codec, bytes, 100, 'log')), TEXT);
    });
});

test('a few bytes that become megabytes are not decompressed on the event loop', async () => {
  const plain = Buffer.alloc(4_000_000);
  const result = decompress(CODEC.zstd, zstdCompressSync(plain), plain.length);
  assert.ok(result instanceof Promise);
  assert.ok((await result).equals(plain));
});

test('a batch of many megabytes is decompressed whole, with a valid CRC', async () => {
  const batch = batchOf(['0123456789'.repeat(500_000)]);
  for (const codec of ['gzip', 'zstd'] as const)
    assert.ok((await plainBatch(compressed(batch, codec))).equals(withAttributes(batch, 0)), codec);
});
