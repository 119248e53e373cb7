// Ten real programs fail after a rollout, and one command without a query or a period names each workload and cause.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { FAILURES } from '../../fixtures/failures/depot.ts';
import { startApi } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { DEPOT, sendDepotLogs } from '../../support/pod-logs.ts';
import { TestLogger } from '../../support/test-logger.ts';

test('patterns --changed names the workload and cause of each failure', async (t) => {
  const endMs = Date.now();
  const logger = Object.assign(await TestLogger.open(), { nowMs: endMs });
  const { url } = await startApi(t, { logger, limits: { bodyBytes: 2 ** 23, recordBytes: 2 ** 20 } });
  await sendDepotLogs(url, endMs);
  const rollout = ['--since', String(endMs - 1000 * DEPOT.rolloutSince), '--until', String(endMs + 1)];
  for (const period of [[], rollout]) {
    const ran = runInProcess(['patterns', '-n', 'depot', '--changed', ...period, '--url', url]);
    assert.equal(await ran.done, null);
    const text = stripVTControlCharacters(ran.output);
    // An indented row belongs to the one above it.
    const rows = text.split(/\n(?! )/);
    for (const { name, cause } of FAILURES)
      assert.ok(
        rows.some((row) => row.includes(`depot/${name}`) && cause.test(row)),
        `${name} in\n${text}`,
      );
    assert.doesNotMatch(text, /Back-off restarting|^new .* depot\/ledger$/m);
    assert.match(text, /^rollout .* depot\/pricing /m);
  }
});
