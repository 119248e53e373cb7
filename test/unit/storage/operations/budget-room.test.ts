// No budget grows at the cost of another.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { budgetProblemOf, budgetRoomOf } from '../../../../src/storage/cleaner/index.ts';
import { ALLOWANCES } from '../../../../src/storage/log/index.ts';
import { infoOf } from '../../../../src/storage/operations/index.ts';
import { patternLogger } from '../../../support/patterns.ts';

const ROOM_BYTES = budgetRoomOf({ maxBytes: 1000, maxAgeMs: 0 }, false);
const budgetProblem = (topics) => budgetProblemOf(topics, ROOM_BYTES);
const budget = (sizeBytes: number) => ({ 'budget.bytes': String(sizeBytes) });
const pattern = (sizeBytes: number) => ({ name: 'pods.*', settings: budget(sizeBytes) });
const declaring = (...declared) => patternLogger(declared, { parts: { budgetProblem } });
const refused = { code: 'invalid-setting', message: /other, pods need more than the 400 bytes/ };

test('a budget is refused unless it fits beside the others, also if it is declared', async () => {
  const { topics, declare } = await declaring(pattern(300));
  for (const sizeBytes of [101, -1])
    await assert.rejects(topics.create('other', { settings: budget(sizeBytes) }), refused);
  await topics.create('other', { settings: budget(100) });
  await assert.rejects(topics.configure('other', budget(101)), refused);
  assert.match((await declare([{ name: 'other', settings: budget(101) }])).join(), refused.message);
  assert.equal(budgetProblem(topics.all), null);
});

test("the only budget and a pattern's are accepted, the lack of room is reported, and a budget may always shrink", async () => {
  const { topics, declare, given } = await declaring({ name: 'other', settings: budget(-1) });
  assert.equal(budgetProblem(topics.all), null);
  assert.deepEqual([await declare([pattern(300)]), given('pods')['budget.bytes']], [[], '300']);
  assert.match(budgetProblem(topics.all), refused.message);
  for (const sizeBytes of [500, 500, 100]) await topics.configure('other', budget(sizeBytes));
  assert.equal(budgetProblem(topics.all), null);
});

test('without a limit of the log, or with a bucket, every budget fits', () => {
  const topics = [-1, 1e12].map((budgetBytes) => ({ name: 'any', settings: { budgetBytes } }));
  assert.equal(budgetProblemOf(topics, budgetRoomOf({ maxBytes: 0, maxAgeMs: 0 }, false)), null);
  assert.equal(budgetProblemOf(topics, budgetRoomOf({ maxBytes: 1, maxAgeMs: 0 }, true)), null);
});

test('clients neither see, set nor replace the allowances', async () => {
  const { logger, topics, given } = await declaring(pattern(300));
  const pods = topics.named('pods');
  await logger.command({ configure: { id: pods.topicId, settings: [[ALLOWANCES, '{}']], replace: false } });
  assert.deepEqual(infoOf(pods).settings, { ...budget(300), 'managed.by': 'pattern' });
  await assert.rejects(topics.configure('pods', { [ALLOWANCES]: '1' }), { code: 'invalid-setting' });
  await topics.configure('pods', {}, { replace: true });
  assert.deepEqual(given('pods'), { ...infoOf(pods).settings, ...budget(300), [ALLOWANCES]: '{}' });
});
