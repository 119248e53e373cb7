import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { problemOfOwnLog } from '../../../../src/pod-logs/collector/own-log.ts';

test('the collector names the path and the value until it can open its own log', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'own-log-'));
  t.after(() => rmSync(root, { recursive: true }));
  const logsDirectory = join(root, 'pods');
  const problem = () =>
    problemOfOwnLog({ settings: { logsDirectory, namespace: 'logs' }, podName: 'collector-x' })?.replaceAll(
      root,
      '',
    );
  const fileOf = (pod: string) => {
    mkdirSync(join(logsDirectory, pod, 'collector'), { recursive: true });
    return join(logsDirectory, pod, 'collector/0.log');
  };
  assert.match(problem(), /^ENOENT.*'\/pods'; check collector.podLogsDir/);
  for (const other of ['logs_collector-xy_0a', 'shop_collector-x_0a']) writeFileSync(fileOf(other), '');
  assert.match(
    problem(),
    /^\/pods\/logs_collector-x_\*\/collector has no log file; set collector.podLogsDir/,
  );
  symlinkSync(join(root, 'id-json.log'), fileOf('logs_collector-x_0a'));
  assert.match(problem(), /0.log is a link to \/id-json.log, which is not mounted; set collector.dockerPath/);
  writeFileSync(join(root, 'id-json.log'), '');
  assert.equal(problem(), undefined);
});
