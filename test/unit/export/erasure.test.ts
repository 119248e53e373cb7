import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_PLACE } from '../../../src/log/index.ts';
import { URL } from '../../support/bucket-leader.ts';
import { eraserFor } from '../../support/erasure.ts';
import { exportedLog } from './table.ts';

const create = (name: string, id: string, number: number, settings = {}) => ({
  create: { name, id, numbers: [number], settings: Object.entries(settings) },
});
const GENERATED = { 'managed.by': 'pattern' };

test('the table loses what a topic had lost at the request, and keeps what expires later or elsewhere', async () => {
  const log = await exportedLog();
  await log.command(create('other', 'other', 1));
  const other = { number: 1, createdAt: log.log.tables.atEnd.named('other').createdAt };
  for (const value of ['hunter2', 'kept-1', 'kept-2']) log.append(value);
  log.append('expired', 1);
  await log.saveAndRun();
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } }, { startAt: { ...other, offset: 1 } });
  await log.saveAndRun();
  assert.ok((await log.messages()).includes('hunter2'), 'a trim alone leaves it');
  await eraserFor(log).begin('default');
  assert.partialDeepStrictEqual(await log.saveAndRun(), { removed: 1, records: 2, problems: [] });
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 2 } });
  assert.equal((await log.saveAndRun()).removed, 0);
  assert.deepEqual(await log.messages(), ['expired', 'kept-1', 'kept-2']);
});

test("a namespace's deleted topic is erased without the bucket's history, but not a later one with its name", async () => {
  const log = await exportedLog();
  const forgetHistory = () => {
    for (const key of log.backups().sort().slice(0, -1)) log.memory.objects.delete(key);
  };
  await log.command(create('pods.a', 'first', 1, GENERATED));
  log.append('hunter2', 1);
  await log.saveAndRun();
  await log.command({ delete: 'first' });
  await eraserFor(log).begin('pods.a');
  // An export may run only after the next request.
  await eraserFor(log).begin('default');
  await log.save();
  forgetHistory();
  for (const removed of [1, 0])
    assert.partialDeepStrictEqual(await log.run({ topics: ['pods.a'] }), { removed, problems: [] });
  await log.command(create('pods.a', 'second', 2, GENERATED));
  log.append('later', 2);
  await log.saveAndRun();
  await log.command({ delete: 'second' });
  await log.save();
  forgetHistory();
  await log.run();
  assert.deepEqual(await log.messages(), ['later']);
});

test('a restored log reports the erased files that it may not remove', async () => {
  const original = await exportedLog();
  original.append('hunter2');
  await original.saveAndRun();
  const log = await exportedLog({ restoreFrom: URL, nowMs: original.clock.ms + 1 }, original.memory);
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  await eraserFor(log).begin('default');
  assert.match((await log.saveAndRun()).problems.join(), /erasing log-\S+ needs a takeover/);
  await log.takeOver();
  await log.run();
  assert.deepEqual(await log.messages(), []);
});
