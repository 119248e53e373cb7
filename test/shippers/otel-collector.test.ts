// The recipe for the OpenTelemetry Collector, with the real program. test/e2e/switch.test.ts runs it as a DaemonSet.
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildCollector } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { copyRecipe, directoryOf, logThroughKill, startInstall, startShipper } from './shipping.ts';

const consul = sharedConsul();

test('the OpenTelemetry Collector with Dlog-Sender loses and repeats nothing when the leader is killed', async (t) => {
  const program = await buildCollector();
  const install = await startInstall(t, consul());
  const directory = await directoryOf(t);
  await copyRecipe('otel-collector.yaml', directory, {
    '127.0.0.1:8081': new URL(install.follower.api).host,
    '/var/lib/otelcol': join(directory, 'state'),
    '/var/log/app': directory,
    'headers:': 'headers:\n      Dlog-Sender: checkout',
    // Its metrics have a fixed port.
    'service:': 'service:\n  telemetry: { metrics: { level: none } }',
  });
  startShipper(t, directory, [program, '--config=otel-collector.yaml'], { DLOG_TOKEN: install.token });
  const log = (message: string) =>
    appendFileSync(join(directory, 'app.log'), `level=error service=checkout msg="${message}"\n`);
  assert.equal(await logThroughKill(t, install, log), 0);
});
