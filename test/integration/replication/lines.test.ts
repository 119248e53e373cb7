// Shippers send to a follower of real loggers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RECORDS_PER_APPEND_MAX } from '../../../src/common/limits.ts';
import { assertProblem, rowsOf, send } from '../../support/api.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { jsonRequest } from '../../support/ingest.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

const stampOf = (id: number, sequence: number) => ({
  'producer-id': String(id),
  'producer-epoch': '0',
  'producer-seq': String(sequence),
});
const numbered = (from: number, count: number) =>
  Array.from({ length: count }, (_, index) => `n${from + index}`);
const JSON_BODY = { 'content-type': 'application/json' };

async function valuesOf(url: string): Promise<unknown[]> {
  let values: unknown[] = [];
  for (;;) {
    const rows = rowsOf(await send(`${url}/log?offset=${values.length}&limit=100000`));
    if (rows.length === 0) return values;
    values = values.concat(rows.map(({ value }) => value));
  }
}

test('lines and OTLP through a follower', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const at = (logger, topic: string) => `${logger.api}/api/v1/topics/${topic}`;
  // On a busy machine, the largest batches can cost a logger its leadership. So each part asks who leads.
  const create = (topic: string) =>
    eventually(`${topic} is created`, async () => {
      const leader = await loggers.inSync();
      const { status } = await send(at(leader, topic), { method: 'PUT' });
      return status < 300 && { leader, follower: loggers.others(leader)[0] };
    });

  await t.test(
    'a repeat completes a request of which the first batch is stored without compression',
    async () => {
      const { leader, follower } = await create('resumed');
      const lines = numbered(0, RECORDS_PER_APPEND_MAX + 10);
      const first = JSON.stringify(lines.slice(0, RECORDS_PER_APPEND_MAX));
      await send(`${at(leader, 'resumed')}/log`, {
        body: first,
        headers: { ...JSON_BODY, ...stampOf(1, 0) },
      });
      const post = (given: string[]) =>
        eventually('the lines are answered', async () => {
          const request = { body: given.join('\n'), headers: stampOf(1, 0) };
          const answer = await send(`${at(follower, 'resumed')}/lines`, request);
          return answer.status < 500 && answer;
        });
      assertProblem(await post(lines.with(5, 'other')), 'sequence-conflict');
      for (const answer of [await post(lines), await post(lines)]) {
        const { offset, count } = JSON.parse(answer.text);
        assert.deepEqual({ offset, count }, { offset: 0, count: lines.length }, answer.text);
      }
      assert.deepEqual(await valuesOf(at(await loggers.inSync(), 'resumed')), lines);
    },
  );

  await t.test('a header chooses the topic of OTLP, and rejected records are counted', async () => {
    const { leader, follower } = await create('otlp');
    const body = jsonRequest({ body: { stringValue: 'x'.repeat(2 ** 20) } }, { severityNumber: 17 });
    const post = (topic: string) =>
      send(`${follower.api}/v1/logs`, { body, headers: { ...JSON_BODY, 'dlog-topic': topic } });
    assert.equal((await post('missing')).status, 404);
    assert.equal((await post('otlp')).status, 200);
    assert.deepEqual(await valuesOf(at(leader, 'otlp')), ['{"level":"error","severityNumber":17}']);
    assert.match(
      (await send(`${leader.api}/metrics`)).text,
      /oversized_records_total\{.*format="otlp".*\} 1\n/,
    );
  });

  await t.test('lines are stored exactly once through a SIGKILL of the leader', async () => {
    const { leader, follower } = await create('killed');
    const size = RECORDS_PER_APPEND_MAX + 100;
    const ship = (sequence: number) =>
      eventually('the lines are stored', async () => {
        const body = numbered(sequence, size).join('\n');
        const answer = await send(`${at(follower, 'killed')}/lines`, { body, headers: stampOf(2, sequence) });
        if (answer.status < 500) assert.equal(JSON.parse(answer.text).offset, sequence, answer.text);
        return answer.status === 200;
      });
    const shipped = ship(0).then(() => ship(size));
    // Returns with the commit of the first batch, while others are on their way.
    await send(`${at(leader, 'killed')}/log?offset=0&limit=1&wait=30s`);
    await leader.kill();
    await shipped;
    await eventually(
      'the follower has all',
      async () => JSON.parse((await send(at(follower, 'killed'))).text).commit >= 2 * size,
    );
    assert.deepEqual(await valuesOf(at(follower, 'killed')), numbered(0, 2 * size));
  });
});
