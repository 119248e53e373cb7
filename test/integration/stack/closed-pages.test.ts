// Runs each shell example of the manual that talks to a logger against one with the chart's default protections. The test finds the
// examples itself, so a new one without a token fails here.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LogClient, Producer } from '../../../src/client/index.ts';
import { closedInstall } from '../../support/closed-install.ts';
import { TOKEN_PATH } from '../../support/connect-guide.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import { programFile } from '../../support/programs.ts';
import { checkout, startShell } from './run-page.ts';

/** These pages are for the open loggers of `npm start`, and pages.test.ts runs them there. */
const LOCAL_PAGES = ['README.md', 'docs/tutorial/get-started.md'];
const PAGES = globSync(['README.md', 'docs/**/*.md', '{charts,packages}/*/README.md']).filter(
  (page) => !LOCAL_PAGES.includes(page),
);
const BLOCK = /^ *```(sh|console)\n([\s\S]*?)^ *```$/gm;
const CALLS_A_LOGGER = /\bcurl\b.*\/(api\/)?v1\/|\bkcat |(^|\| | {2})dlog /m;
const NEEDS_KUBERNETES = /\b(kubectl|helm)\b|--kube\b/;
/** Commands that need more than one empty logger. `dlog` gets its token in the same way for all commands. */
const NOT_RUN = new RegExp(
  [
    'dlog (bucket|serve|members add|load)',
    '--alertmanager',
    '--ca-file',
    // They need pod logs, or a program of the reader.
    'dlog (logs|trouble)',
    'deploy/cart',
    'my-server',
  ].join('|'),
);
/** The topics that examples use without creating them. */
const DECLARED = ['orders', 'jobs', 'debug', 'events'];
/** A logger on the reader's machine, or one of the chart's Services. */
const HOST = String.raw`(localhost|127\.0\.0\.1|distributed-logger[\w.-]*)`;
const CURL_TIMED_OUT = 28;
const consul = sharedConsul();

/** The commands of each block that calls a logger. In a `console` block, the other lines are output. */
function examplesOn(page: string): string[] {
  const blocks = [...readFileSync(page, 'utf8').matchAll(BLOCK)].map(([, language, text]) => {
    const joined = text.replaceAll('\\\n', '');
    return language === 'sh' ? joined : (joined.match(/(?<=^\$ ).*\n/gm) ?? []).join('');
  });
  return blocks.filter((block) => CALLS_A_LOGGER.test(block));
}

/** Resolves with a function that runs commands as a reader would, who has `app-token` in DLOG_TOKEN and in DLOG_TOKEN_FILE. */
async function startReader(t: TestContext): Promise<(commands: string) => Promise<string>> {
  const closed = await closedInstall(t, { logger: { topics: DECLARED } });
  const options = { consulUrls: consul().urls, count: 1, kafka: true, ...closed.loggers };
  const { api, kafka } = await (await Loggers.start(t, options)).inSync();
  await using client = new LogClient({ target: api, ...closed.loggers.access });
  await eventually('the topics exist', async () => (await client.topics()).length > DECLARED.length);
  await using producer = new Producer({ target: api, topic: 'orders', ...closed.loggers.access });
  await producer.send(Array.from({ length: 1000 }, (_, at) => `order ${at}`));

  const directory = await checkout(t);
  // The guides add --kube to `dlog`, which then uses the administrator's token.
  const dlog = `DLOG_TOKEN=${closed.tokenOf('admin')} exec ${process.execPath} ${programFile('cli')} "$@"`;
  await rm(join(directory, 'dlog'));
  await writeFile(join(directory, 'dlog'), `#!/bin/sh\n${dlog}\n`, { mode: 0o755 });
  const environment = {
    PATH: `${directory}:${process.env.PATH}`,
    CURL_HOME: directory,
    DLOG_URL: api,
    DLOG_TOKEN: closed.tokenOf('app'),
    DLOG_TOKEN_FILE: closed.appTokenFile,
  };
  return (commands) => {
    const local = commands
      .replaceAll(new RegExp(`${HOST}:808\\d`, 'g'), new URL(api).host)
      .replaceAll(new RegExp(`${HOST}:9092`, 'g'), kafka)
      .replaceAll(' /tmp/', ` ${directory}/`)
      .replaceAll(TOKEN_PATH, closed.appTokenFile)
      // The reader confirms on a terminal.
      .replaceAll('dlog topics trim ', '$&--yes ')
      // An event stream has no end.
      .replaceAll(/^.*text\/event-stream.*$/gm, `$& --max-time 1 || test $? = ${CURL_TIMED_OUT}`);
    return startShell(t, local, directory, environment);
  };
}

for (const page of PAGES) {
  const examples = examplesOn(page).filter((block) => !NEEDS_KUBERNETES.test(block) && !NOT_RUN.test(block));
  if (examples.length === 0) continue;
  test(page, async (t) => {
    const run = await startReader(t);
    for (const example of examples) await run(example);
  });
}

test('an example without a token fails', async (t) => {
  const run = await startReader(t);
  const [example] = examplesOn('docs/reference/api.md');
  await assert.rejects(run(example.replace('-H "Authorization: Bearer $DLOG_TOKEN"', '')), /unauthorized/);
});

test('curl and kcat send a token in the examples that need Kubernetes, too', () => {
  const lines = PAGES.flatMap(examplesOn).flatMap((block) => block.split('\n'));
  const calls = lines.filter((line) => /\b(curl|kcat) /.test(line) && CALLS_A_LOGGER.test(line));
  assert.ok(calls.length > 0);
  assert.deepEqual(
    calls.filter((line) => !/bearer|sasl\.password| -F /i.test(line)),
    [],
  );
});
