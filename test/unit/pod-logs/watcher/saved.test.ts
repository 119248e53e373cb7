import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { packed, saverOf, unpacked } from '../../../../src/pod-logs/watcher/saved.ts';

test('stored changes that do not fit into the ConfigMap are left out', () => {
  const events = Array.from({ length: 100_000 }, () => randomBytes(8).readBigUInt64LE());
  assert.equal(packed({ positions: ['', ''], stored: { events, pods: [] } }), '');
});

test('stored changes keep all their digits', () => {
  const stored = { events: [1767225600000000001n, 1n], pods: [] };
  const ahead = packed({ positions: ['5', ''], stored });
  assert.deepEqual(unpacked({ events: '5', ahead }).stored, stored);
  assert.deepEqual(
    [unpacked({ events: '6', ahead }), unpacked({ events: '5', pods: '6', ahead })],
    [null, null],
  );
});

test('data is written unless it is missing, or the ConfigMap certainly has it', async () => {
  const values = [undefined, 'a', 'a', 'fails', 'a', 'a'].map((events) => events && { events });
  const written = [];
  const save = saverOf(
    () => values.shift(),
    async ({ events }) => {
      written.push(events);
      assert.notEqual(events, 'fails');
    },
  );
  while (values.length > 0) await save().catch(() => {});
  assert.deepEqual(written, ['a', 'fails', 'a']);
});

test('a slow write cannot overwrite a later one', async () => {
  const slow = Promise.withResolvers<void>();
  let [position, inConfigMap] = ['1', ''];
  const save = saverOf(
    () => ({ events: position }),
    async ({ events }) => {
      if (events === '1') await slow.promise;
      inConfigMap = events;
    },
  );
  const first = save();
  await turn();
  position = '2';
  const second = save();
  await turn();
  slow.resolve();
  await Promise.all([first, second]);
  assert.equal(inConfigMap, '2');
});
