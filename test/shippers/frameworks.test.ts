// Common programs' lines through the collector: which of them form a record, and how a team leaves some out.

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { sharedConsul } from '../support/consul.ts';
import { linesOf, setUp, textOf, written } from './collector-node.ts';

/**
 * What small programs wrote for good requests, a 503 and an exception, without their start and most frames. A model-labelled line
 * `===== STREAM LEVEL` precedes each record. The labels include the limits that docs/reference/shippers.md lists.
 */
const OUTPUTS = 'test/fixtures/frameworks';
const AFTER_PATH = String.raw`/GET \S+ (?<code>\d{3})/ AND code:503`;
/** For the programs whose 503 `status:503` does not find. NestJS logs no requests. */
const QUERIES = {
  chi: String.raw`/ - (?<code>\d{3}) / AND code:503`,
  django: String.raw`/" (?<code>\d{3}) / AND code:503`,
  'express-dev': AFTER_PATH,
  fastify: 'res.statusCode:503',
  gin: String.raw`/ (?<code>\d{3}) / AND code:503`,
  hono: AFTER_PATH,
  koa: AFTER_PATH,
  nest: 'level:warn',
};
const consul = sharedConsul();

async function recordsIn(file: string) {
  const parts = (await readFile(`${OUTPUTS}/${file}`, 'utf8')).split(/^===== /m).slice(1);
  return parts.map((part) => /^(?<stream>\w+) (?<level>\w+)\n(?<text>.*)\n$/s.exec(part).groups);
}

test('each event of a framework is a record with its level, and its status can be found', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const programs = new Map();
  for (const file of await readdir(OUTPUTS)) {
    const pod = file.replace('.txt', '');
    const records = await recordsIn(file);
    // With a last line, no trace depends on the order of two timers.
    for (const stream of ['stdout', 'stderr']) records.push({ stream, level: 'info', text: 'INFO stopped' });
    programs.set(pod, records);
    await node.write(
      `shop_${pod}`,
      records.flatMap(({ stream, text }) => linesOf([text]).flatMap((line) => written(line, stream))),
    );
  }
  node.start();
  for (const [pod, records] of programs)
    await t.test(pod, async () => {
      const rows = await node.rowsOf(
        pod,
        records.map(({ text }) => text),
      );
      assert.deepEqual(
        rows.map((row) => `${row.level ?? 'none'} ${textOf(row)}`).sort(),
        records.map(({ level, text }) => `${level} ${text}`).sort(),
      );
      assert.equal((await node.search('pods', `pod:=${pod} AND ${QUERIES[pod] ?? 'status:503'}`)).length, 1);
    });
});

/** The manual's example of values that matches, on whichever page it is. */
async function recipeWith(pattern: RegExp) {
  const pages = await Promise.all(globSync('docs/**/*.md').map((page) => readFile(page, 'utf8')));
  const examples = pages.flatMap((page) =>
    Array.from(page.matchAll(/```yaml\n(.*?)```/gs), ([, yaml]) => yaml),
  );
  const found = examples.filter((yaml) => pattern.test(yaml));
  assert.equal(found.length, 1, `examples with ${pattern}`);
  return parse(found[0]);
}

test('the recipe for noise drops health checks and a sidecar, and stores other lines and traces once', async (t) => {
  const { collector } = await recipeWith(/excludeLines:.*healthz/s);
  const node = await setUp(t, consul().urls, { ...collector, multiline: true });
  const access = (status) =>
    `10.0.0.1 - - [31/Jan/2026:12:00:00 +0000] "GET /healthz HTTP/1.1" ${status} 200`;
  const noise = [access(200), '  --> GET /readyz 200 1ms', '{"status":200,"path":"/healthz"}'];
  const kept = [
    access(503),
    '{"status":503,"path":"/healthz"}',
    `${access(200)}\njava.io.IOException: closed\n\tat App.main(App.java:1)`,
    ...Array.from({ length: 300 }, (_, at) => `paid ${at}`),
  ];
  await node.write('shop_web', written('proxied'), 'istio-proxy');
  await node.write(
    'shop_web',
    linesOf(kept.flatMap((record) => [...noise, record])).flatMap((line) => written(line)),
  );
  node.start();
  await node.reaches('exporter_sent_log_records', kept.length);
  await node.stop('SIGTERM');
  assert.deepEqual((await node.search('pods')).map(textOf).sort(), kept.sort());
});

test('the recipe for debug lines drops them in its namespaces, and keeps what only mentions that level', async (t) => {
  const { collector } = await recipeWith(/excludeLines:.*debug/s);
  const node = await setUp(t, consul().urls, { ...collector, multiline: true });
  const noise = [
    '{"level":"debug","msg":"a"}',
    '{"time":"2026-01-31T12:00:00Z","msg":"say \\"{\\"","level":"DEBUG","user":{"id":1}}',
    '{"timestamp": 1, "level": "Debug", "message": "a"}',
    '{"level":20,"time":1,"msg":"pino"}',
    'level=debug msg=a',
    'time="2026-01-31 12:00:00" caller=a.go:1 level=DEBUG',
  ];
  const kept = [
    '{"level":"error","config":{"level":"debug"}}',
    '{"config":{"level":"debug"},"level":"error"}',
    '{"level":"error","msg":"{\\"level\\":\\"debug\\"}"}',
    '{"level":"error","was":"level","old_level":"debug"}',
    '{"level":200,"msg":"Monolog info"}',
    'level=error msg="cannot set level=debug here"',
    'msg="cannot set level=debug here" level=error',
    'level=info msg="level changed" level=debug',
    'level=debugger msg=a',
    'ERROR cannot set level=debug',
    'level=debug msg=a\njava.io.IOException: closed\n\tat App.main(App.java:1)',
  ];
  const all = linesOf([...kept.flatMap((record) => [...noise, record])]).flatMap((line) => written(line));
  await node.write('shop_web', all);
  await node.write('bank_web', written(noise[0]));
  node.start();
  await node.reaches('exporter_sent_log_records', kept.length + 1);
  await node.stop('SIGTERM');
  assert.deepEqual((await node.search('pods')).map(textOf).sort(), [...kept, noise[0]].sort());
});
