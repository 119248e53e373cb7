import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redactedStatus } from '../../../../../src/interfaces/http/routes/redaction.ts';
import { TestLogger } from '../../../../support/test-logger.ts';

test("a team sees that there is a risk, but not the scheduler's message", async () => {
  const status = (await TestLogger.open()).service.cluster.status();
  const risks = [{ message: 'logger-1 has no node (taint team=bank)', runbook: 'page.md' }];
  assert.deepEqual(redactedStatus({ ...status, risks }, false).risks, [
    {
      message: 'logger-0 reports a risk; the details require permission to read all namespaces',
      runbook: 'page.md',
    },
  ]);
});
