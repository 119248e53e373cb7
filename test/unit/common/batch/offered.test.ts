// Batches from clients. A stored batch must be readable forever, so random tests compare the validation with the
// readers: every batch judged good must be readable in each way, with the same number of records.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { crc32c, gzipSync } from 'node:zlib';
import { FIELD } from '../../../../src/common/batch/batch.ts';
import {
  batchesProblem,
  contentCrc,
  encodeBatch,
  type Fault,
  judgeCompressed,
  judgeOffered as judgeInTurns,
  type Offer,
  type RecordInput,
  readHeader,
  recordsOf,
  stampTime,
} from '../../../../src/common/batch/index.ts';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { batchWithHeaders } from '../../../support/kafka-batches.ts';
import { Random, SEED } from '../../../support/random.ts';

const LIMITS = { recordBytes: 1000, maxRecords: 100 };
const PRODUCER = { id: 7n, epoch: 1, sequence: 5 };
const RECORDS: RecordInput[] = [
  { value: Buffer.from('one') },
  { key: Buffer.from('k'), value: Buffer.alloc(200, 'v') },
  {
    value: Buffer.alloc(0),
    headers: [
      { key: 'h', value: null },
      { key: '', value: Buffer.from('x') },
    ],
  },
];

/** A small batch is judged without a pause. */
function judgeOffered(batch: Buffer, limits: typeof LIMITS): Offer {
  const offer = judgeInTurns(batch, limits);
  assert.ok(!(offer instanceof Promise));
  return offer;
}

const batchOf = (
  records: readonly RecordInput[] = RECORDS,
  producer: typeof PRODUCER | null = PRODUCER,
): Buffer => encodeBatch(records, { timestampMs: 0, producer });

/** The batch with a correct CRC after a change. */
function mended(batch: Buffer): Buffer {
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
  return batch;
}

const changed = (change: (batch: Buffer) => void): Buffer => {
  const batch = batchOf();
  change(batch);
  return mended(batch);
};

test('a batch from encodeBatch is valid, with and without a producer', () => {
  assert.deepEqual(judgeOffered(batchOf(), LIMITS), { kind: 'good', count: 3, producer: PRODUCER });
  assert.deepEqual(judgeOffered(batchOf(RECORDS, null), LIMITS), { kind: 'good', count: 3, producer: null });
});

const withProducer = (id: bigint, epoch: number, sequence: number): Buffer =>
  changed((batch) => {
    batch.writeBigInt64BE(id, FIELD.producerId);
    batch.writeInt16BE(epoch, FIELD.producerEpoch);
    batch.writeInt32BE(sequence, FIELD.baseSequence);
  });

test("clients' different notions of a batch without a producer", () => {
  for (const [epoch, sequence] of [
    [-1, -1],
    [0, 0],
    [-1, 0],
  ] as const)
    assert.deepEqual(judgeOffered(withProducer(-1n, epoch, sequence), LIMITS), {
      kind: 'good',
      count: 3,
      producer: null,
    });
});

test('sequences may wrap to 0 inside a batch', () => {
  const producer = { id: 7n, epoch: 1, sequence: 2 ** 31 - 2 };
  assert.deepEqual(judgeOffered(withProducer(7n, 1, 2 ** 31 - 2), LIMITS), {
    kind: 'good',
    count: 3,
    producer,
  });
});

test('either type of timestamp, and a timestamp delta of any size', () => {
  for (const attributes of [0, 8])
    assert.equal(
      judgeOffered(
        changed((b) => b.writeInt16BE(attributes, FIELD.attributes)),
        LIMITS,
      ).kind,
      'good',
    );
  // 2^40 ms, the delta of a record that is 34 years younger than the first.
  const record = [0, 0x80, 0x80, 0x80, 0x80, 0x80, 0x40, 0, 1, 2, 0x61, 0];
  const batch = Buffer.concat([batchOf().subarray(0, 61), Buffer.from([record.length * 2, ...record])]);
  batch.writeInt32BE(batch.length - 12, FIELD.length);
  batch.writeInt32BE(1, FIELD.count);
  batch.writeInt32BE(0, FIELD.lastOffsetDelta);
  assert.equal(judgeOffered(mended(batch), LIMITS).kind, 'good');
  assert.equal([...recordsOf([stamped(batch)])][0]?.value?.toString(), 'a');
});

/** The batch as the leader stores it. */
function stamped(batch: Buffer): Buffer {
  stampTime(batch, 1);
  return batch;
}

const withAttributes = (attributes: number): Buffer =>
  changed((batch) => batch.writeInt16BE(attributes, FIELD.attributes));

const malformed: { what: string; bytes: Buffer; fault: Fault; problem: RegExp }[] = [
  { what: 'nothing', bytes: Buffer.alloc(0), fault: 'corrupt', problem: /too few for a batch/ },
  {
    what: 'a header alone',
    bytes: batchOf().subarray(0, 61),
    fault: 'corrupt',
    problem: /too few for a batch/,
  },
  { what: 'a batch cut off', bytes: batchOf().subarray(0, -1), fault: 'corrupt', problem: /its length says/ },
  {
    what: 'two batches',
    bytes: Buffer.concat([batchOf(), batchOf()]),
    fault: 'records',
    problem: /its length says/,
  },
  {
    what: 'another magic',
    bytes: changed((b) => b.writeUInt8(1, FIELD.magic)),
    fault: 'format',
    problem: /magic is 1/,
  },
  { what: 'compression over HTTP', bytes: withAttributes(9), fault: 'codec', problem: /is compressed/ },
  { what: 'an unknown codec', bytes: withAttributes(5), fault: 'codec', problem: /codec 5 is unknown/ },
  { what: 'a transaction', bytes: withAttributes(16), fault: 'transaction', problem: /transaction/ },
  { what: 'a control batch', bytes: withAttributes(32), fault: 'records', problem: /attributes are 32/ },
  { what: 'a delete horizon', bytes: withAttributes(64), fault: 'records', problem: /attributes are 64/ },
  {
    what: 'no record',
    bytes: changed((b) => b.writeInt32BE(0, FIELD.count)),
    fault: 'records',
    problem: /counts 0/,
  },
  {
    what: 'holes',
    bytes: changed((b) => b.writeInt32BE(7, FIELD.lastOffsetDelta)),
    fault: 'records',
    problem: /delta is 7/,
  },
  { what: 'producer 0', bytes: withProducer(0n, 1, 5), fault: 'records', problem: /id is 0/ },
  { what: 'producer -2', bytes: withProducer(-2n, 1, 5), fault: 'records', problem: /id is -2/ },
  { what: 'epoch -1', bytes: withProducer(7n, -1, 5), fault: 'records', problem: /epoch is -1/ },
  { what: 'sequence -1', bytes: withProducer(7n, 1, -1), fault: 'records', problem: /sequence is -1/ },
  {
    what: 'one record too few',
    bytes: changed((b) => {
      b.writeInt32BE(2, FIELD.count);
      b.writeInt32BE(1, FIELD.lastOffsetDelta);
    }),
    fault: 'records',
    problem: /follow its last record/,
  },
  {
    what: 'one record too many',
    bytes: changed((b) => {
      b.writeInt32BE(4, FIELD.count);
      b.writeInt32BE(3, FIELD.lastOffsetDelta);
    }),
    fault: 'records',
    problem: /record 4: /,
  },
  {
    what: 'attributes of a record',
    bytes: changed((b) => b.writeUInt8(1, 62)),
    fault: 'records',
    problem: /record 1: its attributes/,
  },
  {
    what: 'an offset delta',
    bytes: changed((b) => b.writeUInt8(2, 64)),
    fault: 'records',
    problem: /record 1: its offset delta/,
  },
  {
    what: 'a key beyond its record',
    bytes: changed((b) => b.writeUInt8(0x7e, 65)),
    fault: 'records',
    problem: /beyond the record/,
  },
  {
    what: 'a key length of -2',
    bytes: changed((b) => b.writeUInt8(3, 65)),
    fault: 'records',
    problem: /beyond the record/,
  },
];
for (const { what, bytes, fault, problem } of malformed)
  test(`${what}: malformed`, () => {
    const offer = judgeOffered(bytes, LIMITS);
    assert.ok(offer.kind === 'malformed');
    assert.equal(offer.fault, fault);
    assert.match(offer.problem, problem);
  });

describe('compressed batches', () => {
  const PLAIN_BYTES = 100_000;
  const judge = (batch: Buffer, plainBytes = PLAIN_BYTES): Offer | Promise<Offer> =>
    judgeCompressed(batch, { ...LIMITS, plainBytes });

  /** The batch with its records compressed by gzip. */
  function gzipped(batch: Buffer, compress: (records: Buffer) => Buffer = gzipSync): Buffer {
    const result = Buffer.concat([batch.subarray(0, 61), compress(batch.subarray(61))]);
    result.writeInt32BE(result.length - 12, FIELD.length);
    result.writeInt16BE(1, FIELD.attributes);
    return mended(result);
  }

  test('records are checked after decompression, against the same limits', async () => {
    assert.deepEqual(await judge(batchOf()), { kind: 'good', count: 3, producer: PRODUCER });
    assert.deepEqual(await judge(gzipped(batchOf())), { kind: 'good', count: 3, producer: PRODUCER });
    assert.deepEqual(await judge(gzipped(batchOf([{ value: Buffer.alloc(1001) }]))), {
      kind: 'record-too-large',
      record: 0,
      sizeBytes: 1001,
    });
    const cut = await judge(gzipped(batchOf(), (records) => gzipSync(records.subarray(0, -1))));
    assert.ok(!(cut instanceof Promise) && cut.kind === 'malformed');
    assert.match(cut.problem, /record 3: /);
  });

  test('bytes that the codec cannot read are corrupt', async () => {
    const offer = await judge(gzipped(batchOf(), (records) => records));
    assert.ok(offer.kind === 'malformed');
    assert.equal(offer.fault, 'corrupt');
  });

  test('a small batch that becomes large is refused', async () => {
    const bomb = gzipped(batchOf([{ value: Buffer.alloc(1_000_000) }]));
    assert.ok(bomb.length < 2000);
    const offer = await judge(bomb);
    assert.ok(offer.kind === 'malformed');
    assert.equal(offer.fault, 'plain-size');
  });

  test('a large one is decompressed in the background', async () => {
    const records = Array.from({ length: 100 }, () => ({ value: randomBytes(900) }));
    const offer = judge(gzipped(batchOf(records)));
    assert.ok(offer instanceof Promise);
    assert.deepEqual(await offer, { kind: 'good', count: 100, producer: PRODUCER });
    const tooLarge = await judge(gzipped(batchOf(records)), 10_000);
    assert.equal(tooLarge.kind === 'malformed' && tooLarge.fault, 'plain-size');
  });

  test('the same batch sent again has the same content CRC after the leader has set its time', () => {
    const [first, again] = [gzipped(batchOf()), gzipped(batchOf())];
    const crc = contentCrc(again);
    assert.equal(contentCrc(stamped(first)), crc);
    assert.equal(batchesProblem(first), null);
  });
});

test('a wrong CRC makes a batch malformed', () => {
  const batch = batchOf();
  batch[batch.length - 1] = 9;
  assert.deepEqual(judgeOffered(batch, LIMITS), {
    kind: 'malformed',
    fault: 'corrupt',
    problem: 'its CRC is wrong',
  });
});

test('the limits of records per batch and bytes per record, which include key, value and headers', () => {
  const full = Array.from({ length: 100 }, () => ({ value: Buffer.alloc(1) }));
  assert.equal(judgeOffered(batchOf(full), LIMITS).kind, 'good');
  assert.deepEqual(judgeOffered(batchOf([...full, { value: Buffer.alloc(1) }]), LIMITS), {
    kind: 'too-many',
    count: 101,
  });
  const headers = [{ key: 'hh', value: Buffer.alloc(98) }];
  const large = { key: Buffer.alloc(400), value: Buffer.alloc(500), headers };
  assert.equal(judgeOffered(batchOf([large]), LIMITS).kind, 'good');
  assert.deepEqual(
    judgeOffered(batchOf([{ value: Buffer.alloc(1) }, { ...large, value: Buffer.alloc(501) }]), LIMITS),
    {
      kind: 'record-too-large',
      record: 1,
      sizeBytes: 1001,
    },
  );
});

test('a number that a 64-bit reader would read differently is rejected', () => {
  // The value's length, 3 (encoded as 6), in five bytes, the last of which has a bit beyond the 32nd.
  const record = [0, 0, 0, 1, 0x86, 0x80, 0x80, 0x80, 0x10, 0x6f, 0x6e, 0x65, 0];
  const batch = Buffer.concat([batchOf().subarray(0, 61), Buffer.from([record.length * 2, ...record])]);
  batch.writeInt32BE(batch.length - 12, FIELD.length);
  batch.writeInt32BE(1, FIELD.count);
  batch.writeInt32BE(0, FIELD.lastOffsetDelta);
  assert.equal(judgeOffered(mended(batch), LIMITS).kind, 'malformed');
});

test('the batch is valid after the leader has set its time', () => {
  const batch = batchOf();
  stampTime(batch, 1_700_000_000_123);
  assert.equal(batchesProblem(batch), null);
  const { baseTimestampMs, maxTimestampMs } = readHeader(batch, 0);
  assert.deepEqual([baseTimestampMs, maxTimestampMs], [1_700_000_000_123, 1_700_000_000_123]);
  assert.equal([...recordsOf([batch])][1]?.timestampMs, 1_700_000_000_123);
});

test('every batch judged good can be read, and random changes rarely are', () => {
  const seed = SEED;
  const random = new Random(seed);
  let good = 0;
  for (let round = 0; round < 20_000; round += 1) {
    const batch = batchOf();
    for (let changes = random.below(4); changes > 0; changes -= 1)
      batch[17 + random.below(batch.length - 17)] = random.below(256);
    mended(batch);
    const offer = judgeOffered(batch, LIMITS);
    if (offer.kind !== 'good') continue;
    good += 1;
    stampTime(batch, 1);
    const how = `SEED=${seed}, round ${round}: ${batch.toString('hex')}`;
    assert.equal(batchesProblem(batch), null, how);
    assert.equal([...recordsOf([batch])].length, offer.count, how);
  }
  assert.ok(good > 4000, `${good} rounds were good: a quarter of them changed nothing`);
});

describe('headers', () => {
  const problemOf = async (batch: Buffer): Promise<string> => {
    const offer = await judgeInTurns(batch, LIMITS);
    return offer.kind === 'malformed' ? offer.problem : offer.kind;
  };

  test('a record has a million at most', async () => {
    assert.equal(await problemOf(batchWithHeaders(1_000_000)), 'good');
    assert.equal(
      await problemOf(batchWithHeaders(1_000_001)),
      'record 1: it has 1000001 headers; 1000000 are allowed',
    );
  });

  test('a key must be UTF-8', async () => {
    assert.equal(await problemOf(batchWithHeaders(1, [4, 0xc3, 0xa9, 1])), 'good');
    assert.match(await problemOf(batchWithHeaders(1, [4, 0x61, 0xff, 1])), /not UTF-8/);
  });

  test('an absent key is refused in a longer encoding too', async () => {
    assert.match(await problemOf(batchWithHeaders(1, [0x81, 0, 1])), /has no key/);
  });

  test('checking them may pause after every 8,192', async (t) => {
    const spent = t.mock.method(loopShare, 'spent', () => false);
    await problemOf(batchWithHeaders(100 * 8192 + 1));
    assert.equal(spent.mock.callCount(), 100);
  });
});
