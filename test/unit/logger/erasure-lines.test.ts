import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { encodeBatch, recordsOf } from '../../../src/common/batch/index.ts';
import { ErasureStart } from '../../../src/storage/cleaner/erasure.ts';
import { Packer } from '../../../src/storage/cleaner/packer.ts';
import { DEFAULT_SIZES, partitionsOf } from '../../../src/storage/cleaner/parts.ts';
import {
  DEFAULT_PLACE,
  decodeOffsets,
  encodeOffsets,
  erasedBelow,
  erasureIn,
  linesOf,
  noteErasure,
  rewrittenBy,
  spansOf,
} from '../../../src/storage/log/index.ts';
import { cleanedLog } from '../../support/cleaned-log.ts';
import { create, eraserFor, holds } from '../../support/erasure.ts';
import { nextBatch, readAll } from '../../support/log-fixture.ts';
import { Random, SEED } from '../../support/random.ts';

const KEEP_ALL = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };
const of = (offsets: number[], topic = 'default', partition = 0) => ({
  lines: [{ topic, topicId: topic, partition, offsets }],
});
const range = (from: number, count: number) => Array.from({ length: count }, (_, at) => from + at);

async function linesLog(more = {}) {
  const parts = await cleanedLog();
  const { log, add, cleaner } = parts;
  await parts.configure({ 'otlp.format': 'line' });
  for (const values of [['old', 'hunter2', 'two'], ['three'], ['hunter2']])
    await add(nextBatch(log, { values, timestampMs: 1_000_000 }));
  return {
    ...parts,
    eraser: eraserFor(parts, more),
    erasure: () => erasureIn(log.tables.committed),
    hasSecret: async () => holds(await readAll(log), 'hunter2'),
    async finish(): Promise<void> {
      await cleaner.erase();
      await cleaner.reclaim(KEEP_ALL);
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
    async values(): Promise<string[]> {
      const partition = log.partition(DEFAULT_PLACE);
      const values: string[] = [];
      // A read ends with its pack.
      for (
        let from = partition.first;
        from < log.tables.commitOf(0);
        from = partition.first + values.length
      ) {
        const batches = await partition.read(from, { maxBytes: 1e6, below: log.end });
        values.push(...Array.from(recordsOf(batches, from), ({ value }) => String(value)));
      }
      return values;
    },
  };
}

test('a list of offsets comes back as it was', () => {
  const random = new Random(SEED);
  for (let round = 0; round < 50; round += 1) {
    let offset = random.pick([-1, 2 ** 52]);
    const offsets = range(0, random.below(40)).map(
      () => (offset += 1 + random.below(random.pick([1, 2 ** 32]))),
    );
    assert.deepEqual(decodeOffsets(encodeOffsets(offsets)), offsets);
  }
});

test('lines are overwritten without a gap or a new start, and the log is written once', async () => {
  const { eraser, finish, values, hasSecret, erasure, log, cleaner } = await linesLog();
  await eraser.beginLines(of([4, 1, 4]));
  assert.equal(
    rewrittenBy(erasure(), 'default-0'),
    0,
    'an index that is rebuilt now would get the text again',
  );
  await finish();
  assert.deepEqual(await values(), ['old', '[erased]', 'two', 'three', '[erased]']);
  assert.equal(await hasSecret(), false);
  assert.equal(rewrittenBy(erasure(), 'default-0'), erasure().id);
  const { gapsBelow, packs } = log.partition(DEFAULT_PLACE).committed;
  assert.deepEqual([gapsBelow, erasedBelow(erasure(), 'default-0')], [0, 0]);
  assert.equal(cleaner.figures.packedBytes, packs[0].sizeBytes);
});

test('a line that has expired inside a living batch goes too, and trimmed records stay in tables', async () => {
  const { eraser, finish, values, hasSecret, deleteBelow, erasure } = await linesLog();
  await deleteBelow(2);
  await eraser.beginLines(of([4]));
  await finish();
  assert.deepEqual([await values(), await hasSecret()], [['two', 'three', '[erased]'], false]);
  assert.deepEqual(spansOf(erasure().topics[0]), {});
});

test('a pack that is made for another reason overwrites the lines too', async () => {
  const parts = await linesLog();
  await parts.eraser.beginLines(of([1, 4]));
  const all = { ...parts, sizes: DEFAULT_SIZES };
  await new Packer(all).pack(partitionsOf(all)[0], { from: 0, until: 5 });
  assert.deepEqual(await parts.values(), ['old', '[erased]', 'two', 'three', '[erased]']);
});

test('lines that reclaiming has overwritten are not copied again, even if their packs are small', async () => {
  const parts = await linesLog();
  await parts.eraser.beginLines(of([1, 4]));
  const all = { ...parts, sizes: DEFAULT_SIZES };
  for (const [from, until] of [
    [0, 3],
    [3, 5],
  ])
    await new Packer(all).pack(partitionsOf(all)[0], { from, until });
  await parts.cleaner.erase();
  assert.deepEqual([parts.cleaner.figures.packedBytes, parts.erasure().hasOverwrittenLines], [0, true]);
});

test('a leader that returns begins anew, because another may have copied the text meanwhile', async (t) => {
  const { eraser, cleaner, appends, replicated, log, pack, finish, hasSecret } = await linesLog();
  const batches = await log.partition(DEFAULT_PLACE).read(0, { maxBytes: 1e6, below: log.end });
  await eraser.beginLines(of([1, 4]));
  t.mock.method(appends, 'pack', () => Promise.reject(new Error('deposed')), { times: 1 });
  await assert.rejects(cleaner.erase(), /deposed/);
  await pack(0, 5, batches);
  replicated.role.epoch = 3;
  await finish();
  assert.equal(await hasSecret(), false);
});

test('a leader that is deposed while it overwrites lines does not report them as overwritten', async (t) => {
  const { eraser, cleaner, appends, replicated, erasure } = await linesLog();
  await eraser.beginLines(of([1, 4]));
  const { pack } = appends;
  t.mock.method(appends, 'pack', (...given) => {
    replicated.role.epoch = 3;
    return pack(...given);
  });
  await cleaner.erase();
  assert.equal(erasure().below, undefined);
});

test('a deposed leader neither plans nor records an erasure', async () => {
  const { eraser, log } = await linesLog({ confirmLeadership: () => Promise.reject(new Error('deposed')) });
  const { end } = log;
  for (const call of ['planLines', 'beginLines']) await assert.rejects(eraser[call](of([1])), /deposed/);
  assert.equal(log.end, end);
});

test('a request includes the lines of one that is not committed yet', async (t) => {
  const { eraser, log, finish, hasSecret } = await linesLog();
  t.mock.method(log, 'noteCommit', () => {}, { times: 1 });
  await eraser.beginLines(of([1]));
  await eraser.beginLines(of([4]));
  await finish();
  assert.equal(await hasSecret(), false);
});

test('a request includes the lines of one that arrives while it surveys the bucket', async () => {
  const parts = await linesLog();
  const bucket = { survey: () => parts.eraser.beginLines(of([1])) };
  await eraserFor({ ...parts, bucket }).beginLines({ ...of([4]), lost: ['log-1'] });
  await parts.finish();
  assert.equal(await parts.hasSecret(), false);
});

test('a request without lost folders is recorded while the bucket is unavailable', async () => {
  const parts = await linesLog();
  const bucket = { survey: () => Promise.reject(new Error('the bucket is unavailable')) };
  await eraserFor({ ...parts, bucket }).beginLines(of([1]));
  assert.deepEqual(linesOf(parts.erasure().topics, 'default-0'), [1]);
});

test('the default topic is found by the id that clients see, and a list without offsets is ignored', async () => {
  const { eraser, erasure } = await linesLog({ defaultId: 'a1b2' });
  const lines = [{ topic: 'default', topicId: 'a1b2', partition: 0, offsets: [1] }, ...of([], 'pods').lines];
  await eraser.beginLines({ lines });
  assert.deepEqual(
    erasure().topics.map((topic) => topic.lines),
    [{ 'default-0': encodeOffsets([1]) }],
  );
});

test('an erasure that has left a copy is repeated even after a later erasure, and a complete one is not', async () => {
  const { eraser, finish, erasure, appends } = await linesLog();
  async function isRepeatAfter(offset: number, remaining: string[]): Promise<boolean> {
    await eraser.beginLines(of([offset]));
    await finish();
    const { topics: _, ...progress } = erasure();
    await appends.command(noteErasure('progress', { ...progress, remaining }));
    await eraser.begin(`deleted-${offset}`, { deleted: true });
    await finish();
    return (await eraser.planLines({ lines: [] })).isRepeat;
  }
  assert.equal(await isRepeatAfter(1, []), true);
  assert.equal(await isRepeatAfter(4, ['a copy']), false);
});

test('a member that has finished one erasure does not report the next one as done', async () => {
  using dataDir = mkdtempDisposableSync(`${tmpdir()}/dlog-erasure-`);
  mkdirSync(`${dataDir.path}/log`);
  const handlers = new Map();
  const serve = (call, handler) => handlers.set(call, handler);
  const { eraser, finish, erasure } = await linesLog({ dataDir: dataDir.path, serve });
  const hasErased = () => handlers.get('has-erased-lines')({ id: erasure().id });
  await eraser.beginLines(of([1]));
  await finish();
  await eraser.cleanVolume();
  assert.equal(await hasErased(), true);
  await eraser.beginLines(of([4]));
  assert.equal(await hasErased(), false);
});

/** Returns a function that runs one round of the erasure's first step, with one batch in each pack. */
function roundsOf(parts) {
  const all = { ...parts, sizes: { ...DEFAULT_SIZES, packBytes: 1 } };
  const start = new ErasureStart(all, new Packer(all));
  return (pace = {}) => start.run({ mayWrite: () => true, share() {}, async rest() {}, ...pace });
}

test('an erasure that must pause is not done, and a new request during the pause begins at the first line', async () => {
  const parts = await linesLog();
  const round = roundsOf(parts);
  await parts.eraser.beginLines(of([4]));
  let packsLeft = 1;
  await round({ mayWrite: () => packsLeft-- > 0 });
  assert.equal(parts.erasure().below, undefined);
  await parts.eraser.beginLines(of([1]));
  await round();
  assert.deepEqual(await parts.values(), ['old', '[erased]', 'two', 'three', '[erased]']);
});

test('the batches between erased lines are packed too, because packs must follow each other', async () => {
  const parts = await linesLog();
  await parts.eraser.beginLines(of([4]));
  await roundsOf(parts)();
  assert.deepEqual(await parts.values(), ['old', 'hunter2', 'two', 'three', '[erased]']);
});

test('existing packs are overwritten, including the first one if its line has expired', async () => {
  const parts = await linesLog();
  const all = { ...parts, sizes: DEFAULT_SIZES };
  await new Packer(all).pack(partitionsOf(all)[0], { from: 0, until: 3 });
  await new Packer(all).pack(partitionsOf(all)[0], { from: 3, until: 5 });
  await parts.deleteBelow(2);
  await parts.eraser.beginLines(of([4]));
  await parts.finish();
  assert.equal(await parts.hasSecret(), false);
});

test('an erasure ends in a topic that is deleted meanwhile, although a new topic takes its number', async () => {
  const parts = await linesLog();
  async function createWithLines(name: string): Promise<void> {
    await parts.appends.command(create(name, name, 1, { 'otlp.format': 'line' }));
    const options = { timestampMs: parts.clock.nowMs, producer: null, topic: 1 };
    for (const value of ['one', 'two'])
      await parts.add(encodeBatch([{ value: Buffer.from(value) }], options));
  }
  await createWithLines('first');
  await parts.eraser.beginLines(of([0, 1], 'first'));
  let packs = 0;
  async function rest(): Promise<void> {
    packs += 1;
    await parts.appends.command({ delete: 'first' });
    await createWithLines('second');
  }
  await roundsOf(parts)({ rest });
  assert.deepEqual([packs, parts.erasure().hasOverwrittenLines], [1, true]);
});

test('an erasure does not take the space that is needed to free segments', async (t) => {
  const { eraser, cleaner, log } = await linesLog();
  await eraser.beginLines(of([1]));
  t.mock.getter(log, 'roomToCompactBytes', () => 1);
  await assert.rejects(cleaner.erase(), { code: 'disk-full' });
});

test('other topics, and offsets that do not exist, are refused before anything changes', async () => {
  const { eraser, appends, log } = await linesLog();
  await appends.command(
    create('orders', 'orders', 1),
    create('__audit', '__audit', 2, { 'managed.by': 'logger' }),
  );
  await appends.command(create('pods', 'pods', 3, { 'otlp.format': 'line' }));
  const { end } = log;
  for (const [request, code] of [
    [of([0], 'orders'), 'invalid-request'],
    [of([0], '__audit'), 'forbidden'],
    [of([1, 5]), 'offset-out-of-range'],
    [of([0], 'default', 1), 'unknown-partition'],
    [{ lines: [{ topic: 'other', topicId: 'pods', partition: 0, offsets: [0] }] }, 'invalid-request'],
  ])
    for (const call of ['planLines', 'beginLines']) await assert.rejects(eraser[call](request), { code });
  assert.equal(log.end, end);
});

test('only new lines or a failure begin another erasure, which includes the earlier lines', async () => {
  const { eraser, finish, erasure, appends } = await linesLog();
  const begins = async (request) => {
    const [{ isRepeat }, before] = [await eraser.planLines(request), erasure()?.id];
    await eraser.beginLines(request);
    assert.equal(isRepeat, erasure()?.id === before);
    return !isRepeat;
  };
  assert.deepEqual(
    [await begins({ lines: [] }), await begins(of([1])), await begins(of([1]))],
    [false, true, false],
  );
  assert.equal(await begins(of([7], 'deleted')), true);
  await finish();
  assert.equal(rewrittenBy(erasure(), 'default-0'), erasure().id);
  assert.deepEqual([await begins({ lines: [] }), await begins(of([4]))], [false, true]);
  assert.deepEqual(linesOf(erasure().topics, 'default-0'), [1, 4]);
  // As a leader of 0.11.0 ends the first step.
  await appends.command(noteErasure('progress', { id: erasure().id, below: 1, hasAppliedTombstones: true }));
  assert.match((await eraser.state()).remaining.join(), /0\.11\.0 has taken part .* erase again/);
  assert.equal(await begins({ lines: [] }), true);
  await finish();
  assert.partialDeepStrictEqual(await eraser.state(), { erasesLines: true });
  assert.deepEqual((await eraser.state()).remaining, []);
});

test('an erasure of trimmed records takes over the lines of its topic', async () => {
  const { eraser, finish, deleteBelow, values } = await linesLog();
  await eraser.beginLines(of([4]));
  await deleteBelow(2);
  await eraser.begin('default');
  await finish();
  assert.deepEqual(await values(), ['two', 'three', '[erased]']);
});

test('above the limit, finished offsets are forgotten and unfinished ones are not', async () => {
  const { eraser, finish, erasure } = await linesLog();
  await eraser.beginLines(of(range(0, 150_000), 'one'));
  const next = of(range(0, 60_000), 'two');
  await assert.rejects(eraser.beginLines(next), /at most 200,000 lines/);
  await finish();
  const first = erasure().id;
  assert.equal((await eraser.planLines(next)).forgottenLines, 150_000);
  await eraser.beginLines(next);
  assert.deepEqual(
    ['one-0', 'two-0'].map((id) => linesOf(erasure().topics, id).length),
    [0, 60_000],
  );
  assert.equal(rewrittenBy(erasure(), 'one-0'), first, 'a returning member must not use its old index');
});

test('a member that does not answer about an erasure of lines is reported', async () => {
  const call = async (_: string, kind: string) => (kind === 'has-erased' ? true : assert.fail());
  const { eraser } = await linesLog({ members: ['self', 'silent'], connected: ['silent'], call });
  await eraser.beginLines(of([1]));
  assert.deepEqual((await eraser.state()).remaining, ['silent does not answer']);
});
