// The list reads no Events that cannot change a row.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpenBlocks, openBlocks } from '../../../../src/pod-logs/search/blocks/open-blocks.ts';
import { Scans } from '../../../../src/pod-logs/search/trouble/scans.ts';
import { app, HOUR, loggerWith, rowOf, troubleOf, warning } from '../../../support/trouble.ts';

/** The rows, and how often the list has counted and read the lines of a single workload. */
async function costOf(t, story) {
  using logger = loggerWith([story]);
  const spies = (['count', 'newest'] as const).map((name) => t.mock.method(Scans.prototype, name));
  const { trouble } = await troubleOf(logger);
  const [counts, reads] = spies.map(
    ({ mock }) => mock.calls.filter((call) => call.arguments.some((one) => one.workload)).length,
  );
  return { rows: trouble.map(({ urgency, problem }) => `${urgency}: ${problem}`), counts, reads };
}

test('a crash that is long over, and a pod that was unready for a moment, are not examined', async (t) => {
  const story = app()
    .exits(8 * HOUR, 1)
    .unready(1800)
    .ready(1700);
  assert.deepEqual(await costOf(t, story), { rows: [], counts: 0, reads: 0 });
});

test('a workload that is down costs one read for its example, and one count for its rollout', async (t) => {
  const story = app()
    .unscheduled(HOUR)
    .every(300, HOUR, 0, warning('FailedScheduling: 0/3 nodes are available', 'pod'))
    .every(5, 600, 0, 'ERROR dial db:5432: connection refused');
  assert.deepEqual(await costOf(t, story), { rows: ['critical: cannot be scheduled'], counts: 1, reads: 1 });
});

const flooded = (name: string, from: number, to: number) =>
  app(name).every(20, HOUR, 0, 'INFO served').every(5, from, to, 'ERROR dial db:5432: connection refused');

test('floods that are over are examined after a silence, and not read if the workload has a row', async (t) => {
  const silent = app('silent').every(20, HOUR, 900, 'INFO served');
  using logger = loggerWith([
    flooded('over', 1800, 1500),
    flooded('crashed', 1800, 1500).exits(60, 1),
    silent,
  ]);
  const { mock } = t.mock.method(Scans.prototype, 'newest');
  const { trouble } = await troubleOf(logger);
  assert.deepEqual(trouble.map(({ workload, kind }) => `${workload} ${kind}`).sort(), [
    'crashed crash',
    'over errors',
    'silent silence',
  ]);
  const reads = mock.calls.map(({ arguments: [, wanted] }) => wanted);
  assert.deepEqual([...new Set(reads.map(({ workload }) => workload.name))], ['crashed', 'silent', 'over']);
  const ofErrors = reads.filter(({ query }) => query === 'NOT stream:=event AND level:>=error');
  assert.deepEqual([...new Set(ofErrors.map(({ workload }) => workload.name))], ['over']);
});

test('a flood that goes on still replaces the row of a single crash', async () => {
  assert.equal((await rowOf(flooded('app', 600, 0).exits(1800, 1))).kind, 'errors');
});

test('the scans of a workload decode each block once, and nothing stays in memory after the list', async (t) => {
  using logger = loggerWith([flooded('over', 1800, 1500)]);
  await logger.index();
  const { use } = OpenBlocks.prototype;
  const blocks = [];
  t.mock.method(openBlocks, 'use', (head, user, work) =>
    use.call(openBlocks, head, user, (block) => {
      blocks.push(block);
      return work(block);
    }),
  );
  assert.equal((await troubleOf(logger)).trouble[0].kind, 'errors');
  const heads = new Set(blocks.map(({ head }) => head));
  assert.ok(blocks.length > heads.size);
  assert.equal(new Set(blocks).size, heads.size);
  assert.equal(openBlocks.sizeBytes, 0);
});

test('kept blocks stay within their limit, and give way only to another user', () => {
  const [one, two, three] = [1, 2, 3].map(() => ({ rows: 100, contentsPlainBytes: 0 }));
  const kept = new OpenBlocks(2500);
  const [user, other] = [{}, {}];
  const open = (head, by = user) => kept.use(head, by, (block) => block);
  const first = [one, two, three].map((head) => open(head));
  assert.deepEqual(
    [one, two, three].map((head, at) => open(head) === first[at]),
    [true, true, false],
  );
  assert.equal(open(three, other), open(three, other));
  assert.equal(kept.sizeBytes, 2000);
  assert.equal(open(two), first[1]);
  assert.notEqual(open(one), first[0]);
});

test('a block that has failed, or that is fetched in parts, is opened anew', () => {
  const head = { rows: 100, contentsPlainBytes: 0 };
  const kept = new OpenBlocks(2500);
  const open = (one) => kept.use(one, kept, (block) => block);
  const first = open(head);
  assert.throws(() => kept.use(head, kept, () => assert.fail('damaged')), /damaged/);
  assert.notEqual(open(head), first);
  const archived = { ...head, key: 'block' };
  assert.notEqual(open(archived), open(archived));
});
