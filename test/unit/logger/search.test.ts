// How searching is connected to the log's space and to the other loggers.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pino } from 'pino';
import { createInstruments } from '../../../src/common/lib/metrics.ts';
import { RESERVE_BYTES } from '../../../src/common/limits.ts';
import { indexCheck, startSearches } from '../../../src/logger/search.ts';
import { Calls } from '../../../src/pod-logs/search/protocol/calls.ts';
import { TestLogger } from '../../support/test-logger.ts';
import { until } from '../../support/until.ts';

async function searching(stack: AsyncDisposableStack) {
  const dataDir = await mkdtemp(join(tmpdir(), 'distributed-logger-search-'));
  stack.defer(() => rm(dataDir, { recursive: true, force: true }));
  const logger = await TestLogger.open();
  logger.fill('a line');
  const { service } = logger;
  const [log, served, sent] = [{ headroomBytes: 0, tables: logger.log.tables }, new Map(), []];
  const calls = {
    serve: (name, serve) => served.set(name, serve),
    call: async (...call) => void sent.push(call),
  };
  const transport = { calls, connectedIds: () => ['logger-1', 'logger-2'] };
  const instruments = createInstruments({ version: '0', node: '0' });
  const searches = startSearches(
    { dataDir, log, service, transport, instruments, out: pino({ enabled: false }) },
    stack,
  );
  return { searches, log, served, sent, topics: service.topics };
}

test('the index leaves the log its reserve and its headroom', async (t) => {
  await using stack = new AsyncDisposableStack();
  const { searches, log, topics } = await searching(stack);
  const { mock } = t.mock.method(Calls.prototype, 'call');
  // More than any volume has.
  log.headroomBytes = 2 ** 52;
  searches.indexTopic(topics.default.topicId);
  await until('the index gives up', () => searches.index.problem !== null);
  assert.match(searches.index.problem, /nearly full/);
  const update = mock.calls.find((call) => call.arguments[0] === 'updateIndex');
  assert.equal(update.arguments[1].reservedBytes, RESERVE_BYTES + 2 ** 52);
});

test('a logger indexes the topics that another one names, and names them to all others', async () => {
  await using stack = new AsyncDisposableStack();
  const { searches, served, sent, topics } = await searching(stack);
  for (const name of ['pods', 'orders', 'pods.shop']) await topics.create(name, {});
  const ids = ['pods', 'pods.shop'].map((name) => topics.named(name).topicId);
  await served.get('lines-topics')({ ids: ['deleted', ...ids] });
  assert.deepEqual(searches.linesTopics, ids);
  await until('it has called them', () => sent.length > 0);
  assert.deepEqual(sent.slice(0, 2), [
    ['logger-1', 'lines-topics', { ids }],
    ['logger-2', 'lines-topics', { ids }],
  ]);
});

test('the status shows a stopped index and the progress of a rebuild, but not the usual wait of new lines', () => {
  const warningOf = (index) =>
    indexCheck('a', { index: { problem: null, indexed: 1_000_000, ...index } }).find();
  assert.equal(warningOf({ lag: 50_000 }), null);
  assert.match(warningOf({ lag: 3_000_000 }), /^a is building .*: 25 % done, 3,000,000 records left$/);
  assert.match(warningOf({ lag: 1, problem: 'no room' }), /^a does not index new records.*: no room$/);
});
