// Finding and repairing damage, among real logs on simulated disks.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { stampBatch } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { CALL_SHAPES } from '../../../../src/consensus/peers/call-table.ts';
import { copiesFrom, serveCopies } from '../../../../src/logger/scrub/copies.ts';
import { loadProgress } from '../../../../src/logger/scrub/progress.ts';
import { Scrubber } from '../../../../src/logger/scrub/scrubber.ts';
import { segmentFile } from '../../../../src/storage/log/disk/files.ts';
import { encodeCommands, FORMAT } from '../../../../src/storage/log/index.ts';
import {
  DIRECTORY,
  endsBeforeStop,
  failAll,
  freshLog,
  hold,
  nextBatch,
  openOn,
  readAll,
} from '../../../support/log-fixture.ts';
import { Random, SEED } from '../../../support/random.ts';

const LOG = `${DIRECTORY}/log`;
const HOUR_MS = 3_600_000;
const SEGMENT_BYTES = 10_000;

/** Members with the same 100 batches of two topics. Each has the segment size at its place in `segmentSizes`. */
async function members(segmentSizes = [SEGMENT_BYTES, SEGMENT_BYTES, SEGMENT_BYTES], valueBytes = () => 400) {
  const clock = {
    ms: 1_000_000 * HOUR_MS,
    now: () => clock.ms,
    wall: () => clock.ms,
    after(ms, run) {
      clock.ms += ms;
      queueMicrotask(run);
    },
  };
  const all = [];
  for (const segmentSizeBytes of segmentSizes) all.push(await member(clock, all, segmentSizeBytes));
  const append = async (batch: Buffer, isCommitted = true): Promise<void> => {
    stampBatch(batch, all[0].log.end, 1);
    for (const { log } of all) {
      log.append([batch]);
      await log.sync();
      if (isCommitted) log.noteCommit(log.end);
    }
  };
  await append(encodeCommands([{ format: FORMAT.packs }], 1));
  await append(encodeCommands([{ create: { name: 'one', id: 'one', numbers: [1] } }], 1));
  while (all[0].log.end < 100) {
    const { log } = all[0];
    await append(nextBatch(log, { values: [`${log.end}`.padEnd(valueBytes(), '.')], topic: log.end % 2 }));
  }
  for (const one of all) one.original = one.files();
  return Object.assign(all, { clock, append });
}

async function member(clock, all, segmentSizeBytes: number) {
  const { log, disk } = await freshLog({ segmentSizeBytes, recentBytes: 0 });
  const calls = {
    serve: (_, handler) => Object.assign(one, { handler }),
    async call(id, kind, request) {
      if (all[id].isDown) throw new LoggerError('no-leader');
      assert.ok(CALL_SHAPES[kind].request(request));
      const reply = await all[id].handler(request);
      assert.ok(CALL_SHAPES[kind].reply(reply) && JSON.stringify(reply).length < 2 ** 20);
      return reply;
    },
  };
  const progress = {
    value: { completedMs: null, remaining: null, damaged: [] },
    save: async (change) => void Object.assign(progress.value, change),
  };
  const one = {
    log,
    disk,
    progress,
    isDown: false,
    /** As a new process. */
    restart(): void {
      one.ending = new AbortController();
      const copies = copiesFrom(calls, () => [...all.keys()].filter((id) => all[id] !== one));
      one.scrubber = new Scrubber({ log, copies, progress, clock, onRepaired() {} }, one.ending.signal);
    },
    path: (segment: number, kind = 'log') =>
      `${LOG}/${segmentFile(log.layout.segments.at(segment).base, kind)}`,
    files: () =>
      new Map(
        disk
          .names(LOG)
          .filter(isOfSegment)
          .map((name) => [name, disk.content(`${LOG}/${name}`)]),
      ),
    changed: () =>
      [...one.original].flatMap(([name, bytes]) => (one.files().get(name)?.equals(bytes) ? [] : name)),
    /** Flips a bit of the batch with this offset. `share` is how far into it. */
    damage(offset: number, share = 0.5): void {
      const { base } = log.layout.segments.findLast((segment) => segment.base <= offset);
      const bytes = one.original.get(segmentFile(base, 'log'));
      const sizeAt = (at: number): number => bytes.readInt32BE(at + 8) + 12;
      let at = 0;
      while (bytes.readBigInt64BE(at) < offset) at += sizeAt(at);
      disk.flipBit(`${LOG}/${segmentFile(base, 'log')}`, at + Math.floor(share * sizeAt(at)));
    },
    async scrub(): Promise<void> {
      clock.ms += 25 * HOUR_MS;
      await one.scrubber.check();
      await one.scrubber.repair();
    },
  };
  serveCopies(calls, log.integrity);
  one.restart();
  return one;
}

const isOfSegment = (name: string): boolean => /^\d/.test(name);
const readOne = ({ log }, offset: number) => log.read(offset, { maxBytes: 1, below: log.end });

for (let seed = SEED; seed < SEED + 5; seed += 1)
  test(`members repair each other while one of them has each batch (SEED=${seed})`, async () => {
    const random = new Random(seed);
    const all = await members([SEGMENT_BYTES, 7000, 25_000], () => 1 + random.below(800));
    for (let offset = 0; offset < 100; offset += 1) {
      const spared = random.pick(all);
      for (const one of all) if (one !== spared && random.chance(0.2)) one.damage(offset, random.next() ** 3);
    }
    for (let round = 0; round < 30 && all.some((one) => one.changed().length > 0); round += 1)
      for (const one of all) await one.scrub();
    for (const one of all) {
      await one.scrub();
      assert.deepEqual([one.changed(), one.log.damage, one.scrubber.repaired > 0], [[], null, true]);
    }
  });

test('an intact log is read once a day, at a bounded rate, and is not written', async () => {
  const all = await members();
  const [{ log, disk, scrubber }] = all;
  const kinds = new Set();
  disk.hooks.add(({ kind }) => void kinds.add(kind));
  const startMs = all.clock.ms;
  await scrubber.check();
  await scrubber.repair();
  assert.ok(all.clock.ms - startMs >= (1000 * log.sizeBytes) / 2 ** 21);
  assert.deepEqual(
    [scrubber.completedMs, [...kinds].sort()],
    [all.clock.ms, ['close', 'open', 'read', 'size']],
  );
  const isCheckedAfter = async (hours: number): Promise<boolean> => {
    all.clock.ms += hours * HOUR_MS;
    await scrubber.check();
    return scrubber.completedMs === all.clock.ms;
  };
  assert.deepEqual([await isCheckedAfter(23), await isCheckedAfter(2)], [false, true]);
  assert.equal(await isCheckedAfter(-1000), true, 'a clock that was ahead does not stop the checks');
});

test('a logger that restarts after each segment completes its check, and remembers damage', async () => {
  const [one] = await members([SEGMENT_BYTES]);
  one.damage(5);
  const { save } = one.progress;
  one.progress.save = (change) => save(change).then(() => one.ending.abort());
  let starts = 0;
  for (; one.scrubber.completedMs === null && starts < 20; starts += 1) {
    one.restart();
    await one.scrubber.check();
  }
  assert.equal(starts, one.log.segmentCount);
  one.restart();
  await one.scrubber.repair();
  assert.match(one.log.damage, /^0+\.log at byte \d+: the CRC is/);
});

test('damage that a read meets is repaired at once, each time', async () => {
  const [one] = await members();
  for (const offset of [50, 98]) {
    one.damage(offset);
    await assert.rejects(readOne(one, offset), { code: 'log-damaged' });
    assert.notEqual(one.log.damage, null);
    await one.scrubber.repair();
    assert.deepEqual([one.changed(), one.log.damage], [[], null]);
  }
});

test('damage stays reported until a member has a copy, and holds up no other repair', async () => {
  const all = await members();
  const [one, two, three] = all;
  three.isDown = true;
  for (const damaged of [one, two]) damaged.damage(10);
  one.damage(60);
  await one.scrub();
  assert.deepEqual(one.changed(), [segmentFile(0, 'log')]);
  assert.ok(one.log.damage && two.log.damage && one.scrubber.completedMs);
  three.isDown = false;
  all.clock.ms += 1000;
  for (const { scrubber, changed, log } of [one, two]) {
    await scrubber.repair();
    assert.deepEqual([changed(), log.damage], [[], null]);
  }
});

for (const [what, harm] of [
  ['a missing segment', (one) => one.disk.remove(one.path(1))],
  [
    'a segment that is cut off',
    (one) => one.disk.overwrite(one.path(1), one.disk.content(one.path(1)).subarray(0, 900)),
  ],
  [
    'a segment of zeros',
    (one) => one.disk.overwrite(one.path(1), Buffer.alloc(one.disk.sizeOf(one.path(1)))),
  ],
  ['a snapshot', (one) => one.disk.flipBit(one.path(1, 'producers'), 20)],
  ['a missing snapshot', (one) => one.disk.remove(one.path(-1, 'producers'))],
  [
    'the runs of a segment',
    (one) => one.disk.flipBit(one.path(1, 'topics'), 5000 % one.disk.sizeOf(one.path(1, 'topics'))),
  ],
])
  test(`it repairs ${what}`, async () => {
    const [one] = await members();
    await harm(one);
    await one.scrub();
    assert.deepEqual([one.changed(), one.log.damage, one.scrubber.repaired], [[], null, 1]);
  });

test('a batch that is larger than a call is repaired in parts', async () => {
  let count = 0;
  const [one] = await members([2 ** 22, 2 ** 22], () => (++count === 3 ? 1_700_000 : 10));
  one.damage(4, 0.9);
  await one.scrub();
  assert.deepEqual([one.changed(), one.log.damage], [[], null]);
});

test('a single logger rebuilds a snapshot from its batches, but not its first one', async () => {
  const [one] = await members([SEGMENT_BYTES]);
  one.disk.flipBit(one.path(1, 'producers'), 20);
  await one.scrub();
  assert.deepEqual([one.changed(), one.log.damage], [[], null]);
  await one.log.deleteBelow(one.log.layout.segments[1].base);
  one.disk.flipBit(one.path(0, 'producers'), 20);
  await one.scrub();
  assert.match(one.log.damage, /\.producers: /);
  await one.log.deleteBelow(one.log.layout.segments[1].base);
  await one.scrubber.repair();
  assert.equal(one.log.damage, null, 'the damage has left with its segment');
});

test('a sector that cannot be read is written again', async () => {
  const [one] = await members();
  const mend = failAll(one.disk, 'EIO', 'read', one.path(1));
  one.disk.hooks.add(({ kind }) => void (kind === 'write' && mend()));
  await one.scrub();
  assert.deepEqual([one.log.damage, one.scrubber.repaired], [null, 1]);
});

test('an index that cannot be read is no damage, and does not prevent a start', async () => {
  const [one, two] = await members();
  await one.log.close();
  failAll(one.disk, 'EIO', 'read', '.index');
  const { log } = await openOn(one.disk, { segmentSizeBytes: SEGMENT_BYTES, recentBytes: 0 });
  assert.deepEqual([await readAll(log, 30), log.damage], [await readAll(two.log, 30), null]);
});

test('a full disk takes a repair, and one that refuses the write does not end the log', async () => {
  const all = await members();
  const [one] = all;
  one.disk.capacityBytes = one.disk.usedBytes;
  one.damage(10);
  const accept = failAll(one.disk, 'ENOSPC', 'write');
  await one.scrub();
  assert.notEqual(one.log.damage, null);
  accept();
  await one.scrub();
  assert.deepEqual([one.changed(), one.log.damage], [[], null]);
});

for (const [what, change] of [
  ['a wrong CRC', (copy) => copy.fill(0, 100, 101)],
  ['another epoch', (copy) => stampBatch(copy, 10, 2)],
  ['another offset', (copy) => stampBatch(copy, 11, 1)],
])
  test(`a copy with ${what} is not written`, async () => {
    const [one, two] = await members([SEGMENT_BYTES, SEGMENT_BYTES]);
    const [copy] = await readOne(two, 10);
    change(copy);
    two.handler = async () => ({ base64: copy.toString('base64'), isLast: true });
    one.damage(10);
    const damaged = one.files();
    await one.scrub();
    assert.deepEqual([one.files(), one.scrubber.repaired], [damaged, 0]);
  });

test('batches are neither repaired nor copied before their commit', async () => {
  const all = await members([SEGMENT_BYTES, SEGMENT_BYTES]);
  const [one, two] = all;
  for (let count = 0; count < 2; count += 1) await all.append(nextBatch(one.log), false);
  one.original = one.files();
  one.damage(100);
  await assert.rejects(readOne(one, 100), { code: 'log-damaged' });
  const repairsAfter = async (committing): Promise<number> => {
    committing?.log.noteCommit(102);
    await one.scrub();
    return one.scrubber.repaired;
  };
  assert.equal(await repairsAfter(null), 0);
  assert.notEqual(one.log.damage, null);
  assert.deepEqual([await repairsAfter(one), await repairsAfter(two), one.changed()], [0, 1, []]);
});

test('a segment that is deleted during its check or its repair is no damage, and does not come back', async () => {
  const [one, two] = await members();
  const dropOldest = () => one.log.deleteBelow(one.log.layout.segments[1].base);
  const opening = hold(one.disk, 'open', '.log');
  const scrubbing = one.scrub();
  await opening.arrived;
  await dropOldest();
  opening.release();
  await scrubbing;
  const path = one.path(0);
  await one.disk.remove(path);
  const { handler } = two;
  two.handler = (request) => dropOldest().then(() => handler(request));
  await one.scrub();
  assert.deepEqual([one.log.damage, one.scrubber.repaired], [null, 0]);
  assert.throws(() => one.disk.sizeOf(path), { code: 'ENOENT' });
});

test('a power failure at any step of a repair costs neither the log nor its identity', async () => {
  const random = new Random(SEED);
  for (let steps = 1, isRepaired = false; !isRepaired; steps += 1) {
    assert.ok(steps < 100, 'the repair never ends');
    const [one, two] = await members([SEGMENT_BYTES, SEGMENT_BYTES]);
    await one.log.saveMark();
    one.damage(3);
    await assert.rejects(readOne(one, 3), { code: 'log-damaged' });
    one.disk.stopAt = one.disk.operations + steps;
    await endsBeforeStop(one.disk, one.scrubber.repair());
    isRepaired = one.scrubber.repaired > 0;
    one.disk.crash({ random: () => random.next(), keeps: isRepaired ? 'none' : 'any' });
    const { log } = await openOn(one.disk, { segmentSizeBytes: SEGMENT_BYTES });
    const from = isRepaired ? 0 : 4;
    assert.deepEqual([log.uid, await readAll(log, from)], [one.log.uid, await readAll(two.log, from)]);
  }
});

test('a failed read that no check explains stays reported, and the log is searched once', async () => {
  const [one] = await members();
  const lookup = () => one.log.partition(one.log.tables.placeOf(1)).read(1, { maxBytes: 1, below: 100 });
  const mend = failAll(one.disk, 'EIO', 'read', '.topics');
  await assert.rejects(lookup(), { code: 'log-damaged' });
  mend();
  await one.scrubber.repair();
  const { operations } = one.disk;
  await one.scrubber.repair();
  assert.deepEqual([one.log.damage !== null, one.disk.operations], [true, operations]);
});

test('the progress outlives the process, but not its log, and a damaged file counts as none', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'scrub-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const completedMs = async (uid: string) => (await loadProgress(directory, uid)).value.completedMs;
  await (await loadProgress(directory, 'a')).save({ completedMs: 5 });
  assert.deepEqual([await completedMs('a'), await completedMs('b')], [5, null]);
  for (const text of ['', '{"uid":"a"', 'null', '{"uid":"a","completedMs":5,"remaining":{},"damaged":[]}']) {
    await writeFile(join(directory, 'scrub.json'), text);
    assert.equal(await completedMs('a'), null);
  }
  const unwritable = await loadProgress(join(directory, 'missing'), 'a');
  await unwritable.save({ completedMs: 6 });
  assert.equal(unwritable.value.completedMs, 6);
});
