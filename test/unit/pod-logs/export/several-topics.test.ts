// A table with topics of similar names, and runs that fail in the middle.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { FORMAT } from '../../../../src/storage/log/index.ts';
import { FailingCall } from '../../../support/failing-calls.ts';
import { exportedLog } from './table.ts';

const create = (name: string, numbers: number[], settings = {}) => ({
  create: { name, id: name.replace('.', '_'), numbers, settings: Object.entries(settings) },
});
const NAMES = ['pods', 'pods-archive', 'pods.a', 'pods.ab'];

/** Each topic has its name as its only record. */
async function similarTopics() {
  const log = await exportedLog();
  const generated = { 'budget.topic': 'pods', 'otlp.format': 'line' };
  const settings = [{ 'budget.bytes': '-1' }, {}, generated, generated];
  await log.command(
    { format: FORMAT.pods },
    ...NAMES.map((name, at) => create(name, [at + 1], settings[at])),
  );
  for (const [at, name] of NAMES.entries()) log.append(name, at + 1);
  await log.save();
  return log;
}

test('a name selects one topic, and a prefix those that begin with it', async () => {
  for (const [topics, expected] of [
    [['pods'], ['pods']],
    [['pods.*'], ['pods.a', 'pods.ab']],
    [
      ['pods.a', 'pods-*'],
      ['pods-archive', 'pods.a'],
    ],
  ]) {
    const log = await similarTopics();
    await log.run({ topics });
    assert.deepEqual(await log.messages(), expected);
  }
});

test("only its name selects the audit's topic", async () => {
  const log = await exportedLog();
  await log.command({ format: FORMAT.pods }, create('__audit', [1], { 'managed.by': 'logger' }));
  log.append('entry', 1);
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), []);
  await log.run({ topics: ['*', '__audit'] });
  assert.deepEqual(await log.messages(), ['entry']);
});

test('a deleted topic loses its files only in a run that selects it, and the others keep theirs', async () => {
  const log = await similarTopics();
  await log.run();
  await log.command({ delete: 'pods-archive' }, { delete: 'pods_a' });
  await log.saveAndRun({ topics: ['pods.*'] });
  assert.deepEqual(await log.messages(), ['pods', 'pods-archive', 'pods.ab']);
});

test("each partition has its own offsets, and its topic's pattern", async () => {
  const log = await exportedLog();
  await log.command(
    { format: FORMAT.pods },
    create('jobs', [1, 2], { 'search.pattern': '^~(?P<message>.*)' }),
  );
  for (const number of [1, 1, 2]) {
    log.append(`~in ${number}`, number);
    await log.saveAndRun();
  }
  const rows = await log.rows(['partition', 'offset', 'message']);
  assert.deepEqual(rows.map(({ partition, offset, message }) => `${partition} ${offset} ${message}`).sort(), [
    '0 0 in 1',
    '0 1 in 1',
    '1 0 in 2',
  ]);
});

for (const code of ['bucket-unavailable', 'bucket-damaged'])
  test(`a request that fails with ${code} costs the table no row, and the next run does the rest`, async () => {
    for (let calls = 0; ; calls += 1) {
      const log = await similarTopics();
      await log.run();
      // Only the table has the line of pods.a from now on, and the run must read earlier backups to keep it.
      const { number, createdAt } = log.log.tables.atEnd.named('pods.a');
      await log.command({ startAt: { number, createdAt, offset: 1 } });
      await log.save();
      await log.command({ delete: 'pods_a' });
      log.append('later', 1);
      await log.save();

      const failing = new FailingCall(new LoggerError(code));
      failing.left = calls;
      const stores = (url: string) => failing.in(log.memory.stores(url), ['get']);
      const result = await log.run({ stores, place: failing.in(log.place, ['put']) }).catch(() => null);
      const messages = await log.messages();
      assert.deepEqual(
        messages.filter((message) => message !== 'later'),
        NAMES,
        `call ${calls} failed`,
      );
      if (result?.problems.length === 0)
        assert.ok(messages.includes('later'), `call ${calls} failed silently`);
      assert.deepEqual((await log.run()).problems, []);
      assert.deepEqual(await log.messages(), ['later', ...NAMES]);
      if (!failing.hasFailed) break;
    }
  });
