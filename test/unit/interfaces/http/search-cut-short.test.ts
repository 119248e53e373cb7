// An answer says "complete" exactly if it has counted every record.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startApi } from '../../../support/api.ts';
import { appendTo } from '../../../support/service.ts';

const PARTITIONS = 20;
/** Longer than a slice of a search. */
const READ_MS = 60;

test('an aggregation whose time runs out', async (t) => {
  const { url, service } = await startApi(t);
  for (const route of ['counts?', 'stats?by=level', 'values?field=level', 'fields?', 'patterns?'])
    await t.test(`is not complete: ${route}`, async ({ mock }) => {
      // A new topic has no index.
      const [name] = route.split('?');
      const topicUrl = `${url}/api/v1/topics/${name}`;
      const headers = { 'content-type': 'application/json' };
      await fetch(topicUrl, { method: 'PUT', headers, body: JSON.stringify({ partitions: PARTITIONS }) });
      let turn = Promise.resolve();
      let readMs = READ_MS;
      for (const partition of service.topics.find({ name }).partitions) {
        await appendTo(partition, [{ value: Buffer.from('INFO paid') }], null);
        const read = partition.readBatches.bind(partition);
        mock.method(partition, 'readBatches', (...wanted) => {
          turn = turn.then(() => sleep(readMs));
          return turn.then(() => read(...wanted));
        });
      }
      const ask = async (timeout: string) =>
        (await fetch(`${topicUrl}/search/${route}&timeout=${timeout}`)).json();

      const cut = await ask('0');
      assert.ok(cut.searched < cut.total, JSON.stringify(cut));
      assert.partialDeepStrictEqual(cut, { complete: false, hints: [{ code: 'time-limit' }] });
      readMs = 0;
      assert.partialDeepStrictEqual(await ask('30s'), {
        complete: true,
        matches: PARTITIONS,
        searched: PARTITIONS,
      });
    });
});
