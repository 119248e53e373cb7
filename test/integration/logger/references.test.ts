// The references of metrics, commands and errors, compared with running programs. test/unit/reference.test.ts compares the pages
// only with the script that writes them, which may itself leave something out.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { runCli, startCli } from '../../support/cli.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import { startProducer } from '../../support/producer-process.ts';

const page = (name) => readFileSync(`docs/reference/${name}.md`, 'utf8');
const found = (text, pattern) => Array.from(text.matchAll(pattern), ([, ...groups]) => groups.join(' '));

async function assertMetrics(url, section) {
  const answer = await eventually(`${url} listens`, () => fetch(`${url}/metrics`).catch(() => null));
  assert.deepEqual(
    found(section, /^\| `(distributed_logger_\w+).*?` \| (\w+) \|/gm).sort(),
    found(await answer.text(), /^# TYPE (distributed_logger_\w+) (\w+)$/gm).sort(),
  );
}

/** In this order each succeeds. */
const COMMANDS = [
  'health --wait',
  'history',
  'version',
  'members',
  'topics create orders',
  'topics',
  'produce a --topic orders',
  'tail --from 0 --topic orders',
  'topics trim orders --below 1 --yes',
  'groups',
  'topics delete orders --yes',
];

/** A request, and the code of its error. */
const ERRORS = [
  ['GET /api/v1/log?offset=99999', 'offset-out-of-range'],
  ['GET /api/v1/topics/missing', 'unknown-topic'],
  ['DELETE /api/v1/groups/missing', 'unknown-group'],
  ['DELETE /api/v1/log', 'method-not-allowed'],
  ['GET /nothing', 'not-found'],
];

test('the references describe', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 1, kafka: true });
  const { api } = await loggers.inSync();

  await t.test('the metrics of a logger, a producer and an alert sender, and no others', async () => {
    const [, ofLogger, ofProducer, ofSender] = page('metrics').split(/^## [\w ]+$/m);
    await assertMetrics(api, ofLogger);
    await assertMetrics(`http://${await startProducer(t, [api], 1)}`, ofProducer);
    const [metrics, unused] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const addresses = [`--url=${api}`, `--alertmanager=http://${unused}`, `--metrics-address=${metrics}`];
    const sender = startCli(['trouble', '-A', ...addresses]);
    try {
      await assertMetrics(`http://${metrics}`, ofSender);
    } finally {
      await sender.interrupt();
    }
  });

  await t.test('every command that dlog offers', async () => {
    const parts = (await runCli(['--help'])).output.split('\n\n');
    const lists = parts.filter((part) => /^(?!Global options|Example)[A-Z].*:\n/.test(part));
    const offered = found(lists.join('\n'), /^ {2}([a-z-]+)/gm).filter((name) => name !== 'help');
    const table = page('cli')
      .split('\n\n')
      .find((part) => part.startsWith('| task | commands |'));
    assert.deepEqual(found(table, /`([a-z-]+)`/g), offered);
  });

  await t.test('the JSON that commands print', async () => {
    const rows = page('cli').split('\n');
    for (const command of COMMANDS) {
      const [name] = /^(topics \w+|\w+)/.exec(command);
      const row = rows.find((one) => one.startsWith('| `') && one.split(' | ')[0].includes(`\`${name}\``));
      const { code, output, errors } = await runCli([...command.split(' '), '--json', '--url', api]);
      assert.equal(code, 0, errors);
      for (const field of Object.keys(JSON.parse(output)))
        assert.ok(row?.includes(`"${field}"`), `the row of dlog ${name} has ${field}`);
    }
  });

  await t.test('the errors that a logger declares and gives', async () => {
    const listed = found(page('errors'), /^\| `([\w-]+)` \| (\d+) \|/gm);
    const { paths } = await (await fetch(`${api}/docs/json`)).json();
    const declared = Object.values(paths)
      .flatMap(Object.values)
      .flatMap(({ responses }) => Object.entries(responses))
      .filter(([, { content = {} }]) => 'application/problem+json' in content)
      .flatMap(([status, { description }]) =>
        found(description, /(?:^|; )`([\w-]+)`:/g).map((code) => `${code} ${status}`),
      );
    assert.ok(declared.includes('no-leader 503'));
    assert.deepEqual(
      declared.filter((one) => !listed.includes(one)),
      [],
    );
    for (const [request, code] of ERRORS) {
      const [method, path] = request.split(' ');
      const answer = await fetch(api + path, { method });
      assert.equal((await answer.json()).code, code);
      assert.ok(listed.includes(`${code} ${answer.status}`), request);
    }
  });
});
