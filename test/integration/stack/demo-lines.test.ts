// The demo shows its incident for as long as it runs. Time is simulated.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { demoLogsOf } from '../../../src/tools/local-cluster/demo.ts';
import { DemoLines, demoRequests } from '../../../src/tools/local-cluster/demo-lines.ts';
import { sendPodLogs } from '../../../src/tools/local-cluster/pod-logs.ts';
import { FAILURES } from '../../fixtures/failures/depot.ts';
import { startApi } from '../../support/api.ts';
import { TestLogger } from '../../support/test-logger.ts';

const MINUTE_MS = 60_000;
const START_MS = Date.UTC(2026, 0, 31, 12, 5, 41);
const msOf = (minutes: number) => START_MS + minutes * MINUTE_MS;

test('the same workloads are in trouble after minutes, an hour and a day', async (t) => {
  const logger = Object.assign(await TestLogger.open(), { nowMs: START_MS });
  const { url } = await startApi(t, { logger, limits: { bodyBytes: 2 ** 23, recordBytes: 2 ** 20 } });
  async function listed(minutes: number) {
    const answer = await fetch(`${url}/api/v1/search/trouble?topic=pods&timeout=30s&until=${msOf(minutes)}`);
    const { trouble, complete, checked } = await answer.json();
    assert.ok(complete, checked);
    for (const { name, cause } of FAILURES) {
      const row = trouble.find(({ workload }) => workload === name);
      assert.match(`${row?.problem} ${row?.cause}`, cause, `${name} after ${minutes} minutes`);
    }
    // The mailer's flood has ended, and is not repeated.
    return trouble
      .filter(({ workload, ended }) => workload !== 'mailer' || ended === undefined)
      .map(({ workload, urgency }) => `${workload} ${urgency}`)
      .sort();
  }
  const requestsUntil = await demoLogsOf(START_MS);
  await sendPodLogs(url, [...requestsUntil(START_MS)]);
  const critical = ['catalog', 'ledger', 'migrate', 'notifier', 'pricing', 'thumbnails', 'uploader'];
  const warning = ['billing', 'cart', 'gateway', 'ingress-nginx', 'operator'];
  const expected = [
    ...critical.map((name) => `${name} critical`),
    ...warning.map((name) => `${name} warning`),
  ];
  let sent = 0;
  for (const minutes of [0, 1, 2, 3, 4, 13, 60, 25 * 60]) {
    // Of the day, only the last hour is stored, as after a laptop has slept.
    for (sent = Math.max(sent, minutes - 65); sent < minutes; sent++) {
      logger.nowMs = msOf(sent + 1);
      await sendPodLogs(url, [...requestsUntil(msOf(sent + 1))]);
    }
    assert.deepEqual(await listed(minutes), expected.toSorted(), `after ${minutes} minutes`);
  }
});

test('each line is written once, in its second, however the time is divided', async () => {
  const lines = new DemoLines(await demoRequests(START_MS), START_MS);
  const recordsOf = (sinceMs: number, untilMs: number) =>
    JSON.parse(lines.requestOf(sinceMs, untilMs)).resourceLogs;
  const parts = [];
  for (let sinceMs = msOf(57); sinceMs < msOf(62); sinceMs += 1500) {
    const part = recordsOf(sinceMs, sinceMs + 1500);
    for (const { scopeLogs } of part) {
      const timeMs = Number(scopeLogs[0].logRecords[0].timeUnixNano.slice(0, -6));
      assert.ok(timeMs > sinceMs - 1000 && timeMs < sinceMs + 1500);
    }
    parts.push(...part);
  }
  assert.deepEqual(parts, recordsOf(msOf(57), msOf(62)));
  assert.ok(parts.length > 300 && parts.length < 15 * 300, `${parts.length} lines in five minutes`);
});
