// What the service answers while it may be behind the committed records.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { TestLogger } from '../../../support/test-logger.ts';

/** A follower that holds two records and knows that the first is committed. */
async function follower(catchUp: TestLogger['catchUp']): Promise<TestLogger> {
  const logger = await TestLogger.open({ appendTimeoutMs: 1000 });
  logger.follow(null);
  logger.replicate('a');
  logger.replicate('b');
  logger.commitTo(1);
  logger.catchUp = catchUp;
  return logger;
}

describe('an offset beyond the commit', { concurrency: true }, () => {
  const reach = ({ service }: TestLogger, offset: number) =>
    service.topics.default.partition(0).requireReached(offset);

  test('is served by a follower that hears of its commit a moment later', async () => {
    const logger = await follower('current');
    const reading = logger.service.topics.default.partition(0).read(2, { maxRecords: 1, maxBytes: 1 });
    setImmediate(() => logger.commitTo(2));
    assert.deepEqual(await reading, { batches: [], commit: 2, next: 2 });
  });

  test('is not refused for good by a follower that holds the records below it', async () => {
    await assert.rejects(reach(await follower('current'), 2), { code: 'not-ready' });
  });

  test('is refused for good by a follower that is in touch with the leader', async () => {
    await assert.rejects(reach(await follower('current'), 3), { code: 'offset-out-of-range' });
  });

  for (const catchUp of ['unsure', 'behind', 'far-behind'] as const)
    test(`is not refused for good by a follower that is ${catchUp}`, async () => {
      await assert.rejects(reach(await follower(catchUp), 3), { code: 'not-ready' });
    });

  test('is refused for good only by a leader that a majority confirms', async () => {
    const logger = await TestLogger.open({ appendTimeoutMs: 1000 });
    await assert.rejects(reach(logger, 1), { code: 'offset-out-of-range' });
    logger.isReplaced = true;
    await assert.rejects(reach(logger, 1), { code: 'not-ready' });
  });
});

test('a logger that is far behind is not ready, and one without a leader stays ready', async () => {
  assert.equal((await follower('far-behind')).service.cluster.ready().ok, false);
  assert.equal((await follower('unsure')).service.cluster.ready().ok, true);
});

test('a logger with a new volume is not ready while the members name its old one', async () => {
  const logger = await follower('current');
  const [own, ...others] = logger.replicated.members;
  const isReadyAmong = (members) => {
    Object.defineProperty(logger.replicated, 'members', { value: members });
    return logger.service.cluster.ready().ok;
  };
  assert.equal(isReadyAmong([{ ...own, uid: 'old' }, ...others]), false);
  assert.equal(isReadyAmong([own, ...others]), true);
  assert.equal(isReadyAmong(others), true, 'a logger that is no member serves reads');
});

test('a follower with a full disk is ready, so that a rollout continues, but names no end', async () => {
  const logger = await follower('far-behind');
  Object.defineProperty(logger.log, 'full', { value: true });
  assert.equal(logger.service.cluster.ready().ok, false, 'without a leader');
  logger.role = { kind: 'follower', epoch: 1, leader: { id: 'logger-1', api: 'http://logger-1' } };
  assert.equal(logger.service.cluster.ready().ok, true);
  await assert.rejects(logger.service.cluster.caughtUp(), { code: 'not-ready' });
});

test('the end of a topic by time waits until a logger has caught up', async () => {
  const logger = await follower('behind');
  const finding = logger.service.topics.default.partition(0).offsetAt(logger.nowMs + 1);
  setTimeout(() => {
    logger.catchUp = 'current';
    logger.commitTo(2);
  }, 20);
  assert.equal(await finding, 2);
});

test('a logger that is far behind finds old records by time, but not the end', async () => {
  const { service, nowMs } = await follower('far-behind');
  assert.equal(await service.topics.default.partition(0).offsetAt(0), 0);
  await assert.rejects(service.topics.default.partition(0).offsetAt(nowMs + 1), { code: 'not-ready' });
});

test('a follower does not deny a topic whose creation it holds', async () => {
  const logger = await TestLogger.open({ appendTimeoutMs: 1000 });
  logger.commits = false;
  const creating = assert.rejects(logger.service.topics.create('orders'));
  logger.follow(null);
  await creating;
  assert.equal(logger.service.topics.mayMiss({ name: 'orders' }), true);
  assert.equal(logger.service.topics.mayMiss({ name: 'payments' }), false);
});

test('a group commit beyond the commit of a new leader is to be repeated', async () => {
  const logger = await follower('behind');
  await logger.leadAgain();
  await assert.rejects(logger.service.groups.commit('g', 'logs', 2), { code: 'no-leader' });
  await assert.rejects(logger.service.groups.commit('g', 'orders', 0), { code: 'no-leader' });
});

test('a replaced leader does not deny the topic of a deletion', async () => {
  const logger = await TestLogger.open({ appendTimeoutMs: 1000 });
  logger.isReplaced = true;
  await assert.rejects(logger.service.topics.delete('orders'), { code: 'outcome-unknown' });
});
