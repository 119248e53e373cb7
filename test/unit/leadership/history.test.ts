import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { encodeBatch, stampBatch } from '../../../src/common/batch/index.ts';
import { type Leadership, LeadershipHistory } from '../../../src/leadership/history.ts';
import type { EpochEntry } from '../../../src/storage/log/index.ts';

/** A log of one record per offset from `first` on, whose epoch is that of the last epoch entry at or below. */
function made(epochs: readonly EpochEntry[], { first = 0, end = 0, directory = '/nowhere' } = {}) {
  let reads = 0;
  const log = {
    epochs,
    first,
    end,
    async read(offset: number): Promise<Buffer[]> {
      reads += 1;
      const batch = encodeBatch([{ value: Buffer.from('x') }], {
        timestampMs: 1000 + offset,
        producer: null,
      });
      stampBatch(batch, offset, epochs.findLast(({ start }) => start <= offset)?.epoch ?? 0);
      return [batch];
    },
  };
  return { history: new LeadershipHistory(log, directory), reads: () => reads };
}

/** As a follower sees it. */
const seen = (epoch: number, leader: string): Leadership => ({
  epoch,
  leader,
  time: 5000 + epoch,
  ...UNEXPLAINED,
});
const UNEXPLAINED = { reason: null, withoutLeaderMs: null, withoutWritesMs: null };
const LOST: Leadership = { ...seen(3, 'logger-0'), reason: 'connection-lost', withoutLeaderMs: 47 };

test('the list joins the epochs of the checkpoint with the known leaderships, latest first', async () => {
  const { history } = made(
    [
      { epoch: 1, start: 0 },
      { epoch: 2, start: 10 },
    ],
    { end: 20 },
  );
  history.learn([seen(2, 'logger-1'), LOST]);
  assert.deepEqual(await history.epochs(), [
    { ...LOST, start: null, seen: true },
    { epoch: 2, leader: 'logger-1', start: 10, time: 5002, seen: true, ...UNEXPLAINED },
    { epoch: 1, leader: null, start: 0, time: 1000, seen: false, ...UNEXPLAINED },
  ]);
});

test('the most detailed entry is kept, in whatever order the entries arrive', () => {
  const complete = { ...LOST, withoutWritesMs: 61 };
  const { history } = made([]);
  for (const leadership of [seen(3, 'logger-0'), LOST, complete, LOST, seen(3, 'logger-0')])
    history.learn([leadership]);
  assert.deepEqual(history.known, [complete]);
  assert.equal(history.version, 3);
});

test('two followers that saw a leader at different times keep the earlier one', () => {
  const [early, late] = [seen(1, 'logger-0'), { ...seen(1, 'logger-0'), time: 9000 }];
  for (const order of [
    [early, late],
    [late, early],
  ]) {
    const { history } = made([]);
    for (const leadership of order) history.learn([leadership]);
    assert.deepEqual(history.known, [early]);
  }
});

test('the known leaderships survive a restart, and a damaged file does no harm', async (t) => {
  const directory = await directoryFor(t);
  const before = made([], { directory }).history;
  await before.load();
  before.learn([LOST]);
  await before.save();
  const after = made([], { directory }).history;
  await after.load();
  assert.deepEqual(after.known, [LOST]);
  for (const text of ['', '[{"epoch":1}]', '{}']) {
    await writeFile(join(directory, 'leaderships.json'), text);
    const { history } = made([], { directory });
    await history.load();
    assert.deepEqual(history.known, []);
  }
});

async function directoryFor(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'leaderships-'));
  t.after(() => rm(directory, { recursive: true }));
  return directory;
}

test('an epoch without records, or whose first one was deleted, has no time', async () => {
  const epochs = [
    { epoch: 1, start: 0 },
    { epoch: 2, start: 5 },
    { epoch: 3, start: 5 },
    { epoch: 4, start: 8 },
  ];
  const { history, reads } = made(epochs, { first: 3, end: 8 });
  const times = (await history.epochs()).map(({ epoch, time }) => [epoch, time]);
  assert.deepEqual(times, [
    [4, null],
    [3, 1005],
    [2, null],
    [1, null],
  ]);
  const before = reads();
  await history.epochs();
  assert.equal(reads(), before, 'what is known is not read again');
});

test('the list is limited', async () => {
  const epochs = Array.from({ length: 500 }, (_, at) => ({ epoch: at + 1, start: at }));
  const { history } = made(epochs, { end: 500 });
  for (let epoch = 501; epoch < 900; epoch += 1) history.learn([seen(epoch, 'logger-0')]);
  const latest = await history.epochs();
  assert.equal(latest.length, 100);
  assert.equal(latest[0]?.epoch, 899);
  assert.equal(history.known.length, 100);
});
