// Every change of a log is interrupted after each single disk operation, and unsynced data is lost in several ways. The
// log must always open, in its old or its new state, and never end in quarantine.
import assert from 'node:assert/strict';
import { recordsOf } from '../../src/common/batch/index.ts';
import {
  DEFAULT_PLACE,
  FORMAT,
  INTERNAL_TOPIC,
  type Log,
  type OpenedLog,
} from '../../src/storage/log/index.ts';
import * as fixture from '../support/log-fixture.ts';
import { MemoryDisk, type Survival } from '../support/memory-disk.ts';
import { Random } from '../support/random.ts';
import { testsInThread } from '../support/thread-tests.ts';

const test = testsInThread(import.meta.url);

const { appendMany, assertBytes, endsBeforeStop, nextBatch, readAll } = fixture;
/** Eight batches of appendMany with BATCH_BYTES. */
const SMALL = { segmentSizeBytes: 2200 };
const BATCH_BYTES = 200;
const freshLog = () => fixture.freshLog(SMALL);
const openOn = (disk: MemoryDisk) => fixture.openOn(disk, SMALL);

type Opened = OpenedLog & { readonly disk: MemoryDisk };

interface Scenario {
  readonly prepare: (opened: OpenedLog) => Promise<void>;
  readonly change: (opened: Opened) => Promise<unknown>;
  /** `done`: the change had completed before the crash. */
  readonly check: (after: OpenedLog, done: boolean) => Promise<void> | void;
}

const EPOCHS = [
  { epoch: 1, start: 0 },
  { epoch: 2, start: 10 },
  { epoch: 3, start: 20 },
];

/** Twenty-five batches in epochs 1 to 3. Segments begin at 0, 8, 16 and 24; records below 5 are committed. */
async function threeEpochs({ log }: Pick<OpenedLog, 'log'>): Promise<void> {
  appendMany(log, 10, BATCH_BYTES);
  await log.addEpoch({ epoch: 2, start: 10 });
  appendMany(log, 10, BATCH_BYTES);
  await log.addEpoch({ epoch: 3, start: 20 });
  appendMany(log, 5, BATCH_BYTES);
  await log.sync();
  log.noteCommit(5);
  await log.saveMark();
}

/** The bytes of a log made by `threeEpochs`, from an offset on. */
async function expectedFrom(offset: number): Promise<Buffer> {
  const whole = await freshLog();
  await threeEpochs(whole);
  return await readAll(whole.log, offset);
}
const EXPECTED = await expectedFrom(0);

async function assertPrefix(log: Log, least: number): Promise<void> {
  assert.ok(log.end >= least, `${log.end} of at least ${least} records`);
  const actual = await readAll(log);
  assertBytes(actual, EXPECTED.subarray(0, actual.length));
  assert.equal(log.storedCommit, 5);
}

const scenarios: Record<string, Scenario> = {
  'appends across a roll': {
    prepare: async () => {},
    change: threeEpochs,
    check: async ({ log }, done) => {
      const actual = await readAll(log);
      assertBytes(actual, EXPECTED.subarray(0, actual.length));
      for (const { epoch, start } of log.epochs) assert.equal(EPOCHS[epoch - 1]?.start, start);
      for (const { epoch, start } of log.epochs)
        if (epoch > 1) assert.ok(log.end >= start, 'the log before its epoch entry');
      if (done) assert.equal(log.end, 25);
    },
  },
  'the first partition with a number above 511, across a roll': {
    prepare: async () => {},
    change: async ({ log }) => {
      const create = { format: FORMAT.namespaces, create: { name: 'wide', id: 'id', numbers: [1023] } };
      log.append([nextBatch(log, { topic: INTERNAL_TOPIC, values: [JSON.stringify(create)] })]);
      for (let at = 0; at < 3; at += 1)
        log.append([nextBatch(log, { topic: 1023, values: [String(at).padEnd(4 * BATCH_BYTES)] })]);
      await log.sync();
    },
    check: async ({ log }, done) => {
      if (done) assert.equal(log.end, 4);
      if (log.end === 0) return;
      assert.deepEqual([log.format, log.tables.endOf(1023)], [FORMAT.namespaces, log.end - 1]);
      for (let offset = 0; offset < log.end - 1; offset += 1) {
        const read = await log
          .partition(log.tables.placeOf(1023))
          .read(offset, { maxBytes: 1, below: log.end });
        assert.equal(Number([...recordsOf(read)][0]?.value), offset);
      }
    },
  },
  'a truncation of two segments and two epoch entries': {
    prepare: threeEpochs,
    change: ({ log }) => log.truncate(9),
    check: async ({ log }, done) => {
      await assertPrefix(log, 9);
      if (done) assert.equal(log.end, 9);
      const expected = EPOCHS.filter(({ start }) => start <= log.end);
      // Records are removed before epoch entries, so one epoch entry may remain at the very end, but none beyond it,
      // and none is missing.
      assert.deepEqual(log.epochs, expected);
    },
  },
  'a truncation within a segment': {
    prepare: threeEpochs,
    change: ({ log }) => log.truncate(24),
    check: async ({ log }, done) => {
      await assertPrefix(log, 24);
      if (done) assert.equal(log.end, 24);
      assert.deepEqual(log.epochs, EPOCHS);
    },
  },
  'an epoch entry': {
    prepare: async (opened) => {
      await threeEpochs(opened);
      appendMany(opened.log, 1);
    },
    change: ({ log }) => log.addEpoch({ epoch: 7, start: 26 }),
    check: ({ log }, done) => {
      assert.ok(log.position.epoch === 3 || log.end === 26, 'the log before its epoch entry');
      if (done) assert.deepEqual(log.position, { epoch: 7, end: 26 });
    },
  },
  'the removal of an epoch entry': {
    prepare: async (opened) => {
      await threeEpochs(opened);
      await opened.log.addEpoch({ epoch: 7, start: 25 });
      await opened.log.addEpoch({ epoch: 8, start: 25 });
    },
    change: ({ log }) => log.truncateEpochsAbove(7),
    check: ({ log }, done) => {
      assert.equal(log.end, 25);
      assert.ok([7, 8].includes(log.position.epoch));
      if (done) assert.equal(log.position.epoch, 7);
    },
  },
  'a deletion of old segments and epoch entries': {
    prepare: async (opened) => {
      await threeEpochs(opened);
      opened.log.noteCommit(20);
      await opened.log.saveMark();
    },
    change: ({ log }) => log.deleteBelow(24),
    check: async ({ log }, done) => {
      assert.ok([0, 8, 16, 24].includes(log.first));
      assert.equal(log.end, 25);
      assertBytes(await readAll(log), await expectedFrom(log.first));
      if (done) assert.deepEqual([log.first, log.epochs], [24, EPOCHS.slice(2)]);
    },
  },
  'a reset': {
    prepare: threeEpochs,
    change: ({ log }) => log.reset(1000, [{ epoch: 9, start: 900 }], TABLE_AT_1000),
    check: async ({ log }, done) => {
      if (log.first === 0) {
        await assertPrefix(log, 25);
        assert.equal(done, false);
        return;
      }
      assert.deepEqual([log.first, log.position], [1000, { epoch: 9, end: 1000 }]);
      assert.deepEqual(log.partition(DEFAULT_PLACE).producer(5n), {
        id: 5n,
        epoch: 0,
        lastSequence: 0,
        lastOffset: 999,
      });
    },
  },
  'an epoch entry on a full disk, twice': {
    prepare: async (opened) => {
      await threeEpochs(opened);
      // Both slots of the mark match only the current checkpoint.
      for (const commit of [6, 7]) {
        opened.log.noteCommit(commit);
        await opened.log.saveMark();
      }
    },
    change: async ({ log, disk }) => {
      disk.capacityBytes = disk.usedBytes;
      // The mark can hold one epoch entry. For another, the checkpoint must be replaced.
      await log.addEpoch({ epoch: 7, start: 25 });
      for (const epoch of [8, 9])
        await assert.rejects(log.addEpoch({ epoch, start: 25 }), { code: 'disk-full' });
    },
    check: ({ log }, done) => {
      const all = [...EPOCHS, { epoch: 7, start: 25 }];
      assert.deepEqual(log.epochs, done || log.epochs.length > 3 ? all : EPOCHS);
    },
  },
  'an epoch entry that moves from the mark to the checkpoint': {
    prepare: async (opened) => {
      await threeEpochs(opened);
      await opened.log.addEpoch({ epoch: 7, start: 25 });
    },
    change: ({ log }) => log.saveMark(),
    check: ({ log }) => assert.deepEqual(log.epochs, [...EPOCHS, { epoch: 7, start: 25 }]),
  },
  'a promise': {
    prepare: ({ state }) =>
      state.save({
        promisedEpoch: 1,
        promisedIncarnation: 'a',
        members: [],
        membersVersion: { epoch: 0, revision: 0 },
      }),
    change: ({ state }) =>
      state.save({
        promisedEpoch: 2,
        promisedIncarnation: 'b',
        members: [],
        membersVersion: { epoch: 0, revision: 0 },
      }),
    check: ({ state }, done) => {
      const { promisedEpoch, promisedIncarnation } = state.value;
      assert.ok(['1 a', '2 b'].includes(`${promisedEpoch} ${promisedIncarnation}`));
      if (done) assert.equal(promisedEpoch, 2);
    },
  },
  'a close': {
    prepare: async () => {},
    change: async ({ log }) => {
      appendMany(log, 3);
      await log.close();
    },
    check: ({ log }, done) => {
      if (done) assert.equal(log.end, 3);
    },
  },
};

const TABLE_AT_1000 = await (async () => {
  const { log } = await freshLog();
  log.append([nextBatch(log, { values: Array.from({ length: 999 }, () => 'x') })]);
  log.append([nextBatch(log, { producer: { id: 5n, epoch: 0, sequence: 0 } })]);
  return await log.snapshotAt(1000);
})();

function survivals(seed: number): (Survival | 'kill')[] {
  const random = new Random(seed);
  const next = (): number => random.next();
  return ['kill', ...(['none', 'prefix', 'any', 'any'] as const).map((keeps) => ({ random: next, keeps }))];
}

for (const [name, { prepare, change, check }] of Object.entries(scenarios)) {
  test(`${name}: a crash after any step`, async (t) => {
    let steps = 0;
    for (let done = false; !done; steps += 1) {
      for (const [index, survival] of survivals(steps).entries()) {
        const opened = await freshLog();
        const { disk, log } = opened;
        await prepare(opened);
        disk.stopAt = disk.operations + 1 + steps;
        done = await endsBeforeStop(disk, change(opened));
        disk.capacityBytes = Number.POSITIVE_INFINITY;
        if (survival === 'kill') disk.kill();
        else disk.crash(survival);
        const after = await openOn(disk);
        const where = `step ${steps}, survival ${index}`;
        assert.equal(after.recovered.quarantine, null, `${where}: ${after.recovered.quarantine?.reason}`);
        assert.equal(after.log.uid, log.uid);
        await check(after, done);
        // The log accepts appends and opens once more, whatever is lost now.
        appendMany(after.log, 2);
        await after.log.sync();
        const content = await readAll(after.log);
        disk.crash({ random: () => 0, keeps: 'none' });
        const again = await openOn(disk);
        assert.equal(
          again.recovered.quarantine,
          null,
          `${where}, again: ${again.recovered.quarantine?.reason}`,
        );
        assertBytes(await readAll(again.log), content);
        assert.deepEqual(again.log.epochs, after.log.epochs);
      }
    }
    t.diagnostic(`${steps} steps`);
  });
}

/**
 * A sync fails, which ends the process. The next process finds the unsynced data in the page cache and relies on it.
 * Then power fails.
 */
for (const [name, { prepare, change, check }] of Object.entries(scenarios)) {
  test(`${name}: any sync may fail, and what the next process finds survives a power failure`, async () => {
    for (let failing = 1, done = false; !done; failing += 1) {
      const opened = await fixture.freshLog({ ...SMALL, onFatal: () => {} });
      const { disk } = opened;
      await prepare(opened);
      let syncs = 0;
      disk.hooks.add(({ kind }) => {
        syncs += kind === 'datasync' || kind === 'syncDirectory' ? 1 : 0;
        if (syncs === failing) throw Object.assign(new Error('EIO: made to fail'), { code: 'EIO' });
      });
      await Promise.allSettled([change(opened)]);
      await fixture.settle();
      done = syncs < failing;
      disk.hooks.clear();
      disk.kill();
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      const after = await openOn(disk);
      assert.equal(
        after.recovered.quarantine,
        null,
        `sync ${failing}: ${after.recovered.quarantine?.reason}`,
      );
      await check(after, done);
      const content = await readAll(after.log);
      appendMany(after.log, 2);
      await after.log.sync();
      const more = await readAll(after.log, after.log.end - 2);
      const found = { first: after.log.first, epochs: after.log.epochs, state: after.state.value };
      disk.crash({ random: () => 0, keeps: 'none' });
      const again = await openOn(disk);
      assert.equal(
        again.recovered.quarantine,
        null,
        `sync ${failing}: ${again.recovered.quarantine?.reason}`,
      );
      assertBytes(await readAll(again.log), [content, more]);
      assert.deepEqual(
        { first: again.log.first, epochs: again.log.epochs, state: again.state.value },
        found,
        `sync ${failing}`,
      );
    }
  });
}

test('if the sync of a slot of the mark failed, that slot is stored before the other is overwritten', async () => {
  const { prepare, change, check } = scenarios[
    'an epoch entry that moves from the mark to the checkpoint'
  ] as Scenario;
  for (let run = 0, isUp = false; !isUp; run += 1) {
    const opened = await fixture.freshLog({ ...SMALL, onFatal: () => {} });
    const { disk } = opened;
    await prepare(opened);
    await fixture.settle();
    let marks = 0;
    disk.hooks.add(({ kind, path }) => {
      marks += kind === 'datasync' && path.endsWith('recovery-mark') ? 1 : 0;
      if (marks === 2) throw Object.assign(new Error('EIO: made to fail'), { code: 'EIO' });
    });
    await assert.rejects(change(opened) as Promise<unknown>);
    disk.hooks.clear();
    disk.kill();
    // Crashes after each step of the start, with several ways to tear its writes.
    disk.stopAt = disk.operations + 1 + Math.floor(run / 8);
    isUp = await endsBeforeStop(disk, openOn(disk));
    const random = new Random(run);
    disk.crash({ random: () => random.next(), keeps: 'prefix' });
    const after = await openOn(disk);
    assert.equal(after.recovered.quarantine, null, `run ${run}: ${after.recovered.quarantine?.reason}`);
    await check(after, true);
  }
});

/** A crash during recovery, when both slots of the recovery mark are in use. */
for (const name of [
  'an epoch entry',
  'an epoch entry that moves from the mark to the checkpoint',
  'a truncation of two segments and two epoch entries',
]) {
  test(`${name}: a second crash during recovery`, async () => {
    const { prepare, change, check } = scenarios[name] as Scenario;
    for (let step = 1, done = false; !done; step += 1) {
      for (let second = 1, isUp = false; !isUp; second += 1) {
        const random = new Random(step * 1000 + second);
        const survival = { random: () => random.next(), keeps: 'prefix' } as const;
        const opened = await freshLog();
        const { disk } = opened;
        await prepare(opened);
        disk.stopAt = disk.operations + step;
        done = await endsBeforeStop(disk, change(opened));
        if (random.chance(0.5)) disk.kill();
        else disk.crash(survival);
        disk.stopAt = disk.operations + second;
        isUp = await endsBeforeStop(disk, openOn(disk));
        disk.crash(survival);
        const after = await openOn(disk);
        const where = `step ${step}, then step ${second}`;
        assert.equal(after.recovered.quarantine, null, `${where}: ${after.recovered.quarantine?.reason}`);
        await check(after, done);
      }
    }
  });
}

test('creating a directory: a crash after any step', async () => {
  for (let step = 1, done = false; !done; step += 1) {
    for (const survival of survivals(step)) {
      const disk = new MemoryDisk();
      disk.stopAt = step;
      done = await endsBeforeStop(disk, openOn(disk));
      if (survival === 'kill') disk.kill();
      else disk.crash(survival);
      const { log, recovered } = await openOn(disk);
      assert.equal(recovered.quarantine, null, `step ${step}: ${recovered.quarantine?.reason}`);
      assert.deepEqual([log.first, log.end, log.position.epoch], [0, 0, 0]);
    }
  }
});

test('quarantine: a crash after any step, and the old uid never returns', async () => {
  for (let step = 1, done = false; !done; step += 1) {
    for (const survival of survivals(step)) {
      const opened = await freshLog();
      const { disk, log } = opened;
      await threeEpochs(opened);
      disk.kill();
      disk.flipBit('/data/log/00000000000000000024.log', 100);
      disk.stopAt = disk.operations + step;
      const put = openOn(disk);
      done = await endsBeforeStop(disk, put);
      if (survival === 'kill') disk.kill();
      else disk.crash(survival);
      const after = await openOn(disk);
      assert.notEqual(after.log.uid, log.uid, `step ${step}`);
      assert.deepEqual([after.log.first, after.log.end], [0, 0]);
      if (done) assert.equal((await put).log.uid, after.log.uid);
      const folders = disk.names('/data').filter((folder) => folder.startsWith('quarantine-'));
      assert.ok(folders.some((folder) => disk.names(`/data/${folder}`).includes('00000000000000000024.log')));
    }
  }
});
