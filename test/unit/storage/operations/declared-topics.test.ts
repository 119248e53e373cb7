import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keepTopics, parseDeclaredTopics } from '../../../../src/storage/operations/index.ts';
import { TestLogger } from '../../../support/test-logger.ts';

async function declaring() {
  const { service, log } = await TestLogger.open({ appendTimeoutMs: 1000 });
  const notes: string[] = [];
  let json = '';
  const keep = async () => {
    notes.splice(
      0,
      notes.length,
      ...(await keepTopics(
        async () => parseDeclaredTopics(json),
        service,
        () => {},
      )),
    );
  };
  const declare = (topics: unknown): Promise<void> => {
    json = JSON.stringify(topics);
    return keep();
  };
  const shape = (name: string) => [
    service.topics.named(name).partitions.length,
    service.topics.named(name).settings.given,
  ];
  return { log, notes, declare, shape };
}

test('declared topics are created and changed, and then left alone', async () => {
  const { log, declare, shape } = await declaring();
  await declare(['plain', { name: 'audit', partitions: 2, settings: { 'retention.ms': -1 } }]);
  assert.deepEqual(
    [shape('plain'), shape('audit')],
    [
      [1, {}],
      [2, { 'retention.ms': '-1' }],
    ],
  );
  const changed = [
    { name: 'audit', partitions: 3, settings: { 'retention.ms': null, 'cleanup.policy': 'compact, delete' } },
  ];
  await declare(changed);
  assert.deepEqual(shape('audit'), [3, { 'cleanup.policy': 'compact,delete' }]);
  const { end } = log;
  await declare(changed);
  assert.equal(log.end, end);
});

test('what is no longer declared stays', async () => {
  const { declare, shape } = await declaring();
  await declare([{ name: 'audit', partitions: 2, settings: { 'retention.ms': -1 } }]);
  for (const topics of [['audit'], []]) await declare(topics);
  assert.deepEqual(shape('audit'), [2, { 'retention.ms': '-1' }]);
});

test('an impossible declaration is an obstacle, and the others are applied', async () => {
  const { notes, declare, shape } = await declaring();
  await declare([{ name: 'wrong', settings: { x: 1 } }, 'right']);
  assert.deepEqual(notes, ['wrong: "x" is not a topic setting']);
  assert.deepEqual(shape('right'), [1, {}]);
});

test('a malformed list changes nothing', async () => {
  const { log, notes, declare } = await declaring();
  const lists = [
    {},
    [null],
    ['a', 'a'],
    [{ name: 'a', partition: 2 }],
    [{ name: 'a', partitions: '2' }],
    [{ name: 'a', settings: [] }],
  ];
  for (const list of lists) {
    await declare(list);
    assert.deepEqual([log.end, notes.length], [0, 1]);
  }
});

test('sizes and times may have units, and are applied once', async () => {
  const { log, declare, shape } = await declaring();
  const topics = [{ name: 'audit', settings: { 'retention.ms': '7d', 'retention.bytes': '6Gi' } }];
  await declare(topics);
  assert.deepEqual(shape('audit'), [1, { 'retention.ms': '604800000', 'retention.bytes': '6442450944' }]);
  const { end } = log;
  await declare(topics);
  assert.equal(log.end, end);
});
