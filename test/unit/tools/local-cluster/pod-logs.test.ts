import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sendPodLogs } from '../../../../src/tools/local-cluster/pod-logs.ts';
import { startApi } from '../../../support/api.ts';
import { POD_LOGS, podLogRequests } from '../../../support/pod-logs.ts';

const END_MS = Date.parse('2031-03-01T00:05:00Z');

it('the recorded lines end at the given time, and their own times move with them', async () => {
  const records = (await podLogRequests(END_MS))
    .flatMap((body) => JSON.parse(body).resourceLogs)
    .flatMap(({ scopeLogs }) => scopeLogs[0].logRecords);
  assert.equal(records.length, POD_LOGS.lines);
  const layouts = new Set();
  for (const { timeUnixNano, body } of records) {
    const timeMs = Number(timeUnixNano) / 1e6;
    assert.ok(timeMs < END_MS && timeMs > END_MS - POD_LOGS.seconds * 1000, body.stringValue);
    const [, day, gap, clock] = /(\d+[-/]\w+[-/]\d+)([T :])(\d\d:\d\d:\d\d)/.exec(body.stringValue) ?? [];
    if (!day || body.stringValue.includes('mandate renewed')) continue;
    assert.ok(Math.abs(Date.parse(`${day} ${clock} UTC`) - timeMs) < 5000, body.stringValue);
    layouts.add(day + gap);
  }
  const days = ['2031-02-28T', '2031-02-28 ', '2031/02/28 ', '28/Feb/2031:', '01/Mar/2031:'];
  assert.deepEqual(
    days.filter((day) => !layouts.has(day)),
    [],
  );
});

it('a request is sent although the deadlines of the earlier ones have passed', async (t) => {
  const { url } = await startApi(t);
  const deadlines: AbortController[] = [];
  t.mock.method(AbortSignal, 'timeout', () => {
    deadlines.push(new AbortController());
    return deadlines.at(-1).signal;
  });
  const sent: string[] = [];
  t.mock.method(globalThis, 'fetch', async (_url, { body, signal }) => {
    signal.throwIfAborted();
    sent.push(body);
    for (const deadline of deadlines) deadline.abort();
    return new Response('{}');
  });
  await sendPodLogs(url, ['first', 'second']);
  assert.deepEqual(sent, ['first', 'second']);
});
