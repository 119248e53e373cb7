// The rule for a text from docs/how-to/alert.md in a real vmalert, while the chart's collector collects the output of the logger that audits it.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { startAlertmanager } from '../support/alertmanager.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { get } from '../support/manifests.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';
import { GUIDE, startVmalert } from '../support/vmalert.ts';
import { setUp, TIME, written } from './collector-node.ts';
import { directoryOf } from './shipping.ts';

const TEXT = 'OutOfMemoryError';
const now = (line: string): Buffer[] =>
  written(line).map((part) => Buffer.from(String(part).replace(TIME, new Date().toISOString())));

test('an alert for a text fires on a real line, and not on its own query', async (t) => {
  const directory = await directoryOf(t);
  const [topics, rules, tokenFile] = ['topics.json', 'rules.yaml', 'token'].map((name) =>
    join(directory, name),
  );
  const objects = await render({ values: { ...withBareCollector(), api: { audit: true } } });
  await writeFile(topics, get(objects, 'ConfigMap', 'distributed-logger-topics').data['topics.json']);
  const node = await setUp(
    t,
    (await testConsul(t)).urls,
    {},
    { DLOG_AUDIT: 'true', DLOG_TOPICS_FILE: topics },
  );
  const { api, lines } = node.logger;
  await eventually("the audit's topic exists", async () => (await fetch(`${api}/api/v1/topics/__audit`)).ok);
  node.start();

  const [, expr] = /```logql\n(.*)/.exec(GUIDE);
  assert.ok(expr.includes(TEXT));
  // Even all topics do not include the audit.
  const group = { name: 'texts', params: { topic: ['*'] }, rules: [{ alert: 'Text', expr }] };
  await writeFile(rules, JSON.stringify({ groups: [group] }));
  await writeFile(tokenFile, 'unchecked');
  const { address: alertmanager, notified } = await startAlertmanager(t, directory);
  const vmalert = await startVmalert(t, { rules, api, tokenFile, alertmanager });

  await eventually('the logger audits the query', async () =>
    lines.some((line) => line.includes('"kind":"search"')),
  );
  assert.ok(!lines.some((line) => line.includes(TEXT)), 'it prints only a digest of the query');
  await node.write(
    'default_distributed-logger-0',
    [...lines, '{"level":30,"msg":"last"}'].flatMap(now),
    'logger',
  );
  await node.write('logs_vmalert-0', now(`error: failed to execute query ${expr}`), 'vmalert');
  await eventually(
    'both are collected',
    async () => (await node.search('pods', 'msg:last OR container:vmalert')).length === 2,
  );
  await vmalert.evaluates(3);
  assert.deepEqual(notified, []);

  await node.write('shop_cart-0', now(`java.lang.${TEXT}: Java heap space`));
  await eventually('it fires', async () => notified.length > 0);
  assert.deepEqual(
    notified.map(({ labels }) => labels.namespace),
    ['shop'],
  );
  assert.equal(await vmalert.metric('execution_errors_total'), 0);
});
