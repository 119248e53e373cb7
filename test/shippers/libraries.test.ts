// The recipes for applications, with the real libraries. Each program logs its input as errors of checkout.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { symlink } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { findPython, openTelemetryForNode, openTelemetryForPython } from '../../scripts/tools/index.ts';
import { send } from '../support/api.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { Owner } from '../support/loggers.ts';
import { programFile } from '../support/programs.ts';
import {
  copyRecipe,
  directoryOf,
  errorsOfCheckout,
  logThroughKill,
  startInstall,
  startShipper,
} from './shipping.ts';

const NODE_PROGRAM = `
import { createInterface } from 'node:readline';
import { logger } from './otel-node.mjs';
for await (const body of createInterface({ input: process.stdin })) logger.emit({ severityText: 'ERROR', body });`;
const pythonProgram = (recipe: string): string => `
import logging, sys, ${recipe}
for handler in logging.getLogger().handlers:
    if isinstance(handler, logging.StreamHandler):
        handler.addFilter(lambda record: record.name != "checkout")
for line in sys.stdin:
    logging.getLogger("checkout").error("%s", line.rstrip())`;
const consul = sharedConsul();

async function directoryWith(t: Owner, recipe: string, url: string): Promise<string> {
  const directory = await directoryOf(t);
  await copyRecipe(recipe, directory, { '127.0.0.1:8081': new URL(url).host });
  return directory;
}

/** Each starts a program that sends to `url`, and resolves with its input. */
const SDKS = {
  async Node(t: Owner, url: string, token: string) {
    const directory = await directoryWith(t, 'otel-node.mjs', url);
    await symlink(join(await openTelemetryForNode(), 'node_modules'), join(directory, 'node_modules'));
    const command = [process.execPath, '--input-type=module', '--eval', NODE_PROGRAM];
    return startShipper(t, directory, command, { DLOG_TOKEN: token });
  },
  async Python(t: Owner, url: string, token: string) {
    const directory = await directoryWith(t, 'otel_python.py', url);
    const environment = { PYTHONPATH: await openTelemetryForPython(), PYTHONUTF8: '1', DLOG_TOKEN: token };
    return startShipper(t, directory, [await findPython(), '-c', pythonProgram('otel_python')], environment);
  },
};

for (const [language, start] of Object.entries(SDKS)) {
  test(`OpenTelemetry's SDK for ${language} loses and repeats nothing when the leader is killed`, async (t) => {
    const install = await startInstall(t, consul());
    const input = await start(t, install.follower.api, install.token);
    assert.equal(await logThroughKill(t, install, (message) => input.write(`${message}\n`)), 0);
  });

  test(`OpenTelemetry's SDK for ${language} stores a request once if the leader dies after its commit`, async (t) => {
    const install = await startInstall(t, consul());
    let successes = 0;
    // Replaces the first success with the response that a follower gives after a crash of the leader.
    const proxy = createServer(async (request, response) => {
      const sent = { headers: request.headers, body: await buffer(request) };
      const { status } = await send(install.follower.api + request.url, sent);
      const isLost = status === 200 && ++successes === 1;
      if (isLost) await install.leader.kill();
      response.writeHead(isLost ? 504 : status).end();
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    t.after(() => void proxy.close());
    const input = await start(t, `http://127.0.0.1:${proxy.address().port}`, install.token);
    input.write('first\n');
    await eventually('the retry succeeds', () => successes === 2);
    input.write('second\n');
    assert.deepEqual(await errorsOfCheckout(install, 2), ['first', 'second']);
  });
}

test("OpenTelemetry's SDK for Node loses no equal records if it exports each alone", async (t) => {
  const install = await startInstall(t, consul());
  const directory = await directoryOf(t);
  await copyRecipe('otel-node.mjs', directory, {
    '127.0.0.1:8081': new URL(install.follower.api).host,
    'import { Batch': 'import { Simple',
    'new Batch': 'new Simple',
  });
  await symlink(join(await openTelemetryForNode(), 'node_modules'), join(directory, 'node_modules'));
  const program = `import { logger } from './otel-node.mjs';
const timestamp = Date.now();
for (let n = 0; n < 20; n++) logger.emit({ severityText: 'ERROR', body: 'same', timestamp, observedTimestamp: timestamp });
process.stdin.resume();`;
  const command = [process.execPath, '--input-type=module', '--eval', program];
  startShipper(t, directory, command, { DLOG_TOKEN: install.token });
  await eventually('all are stored', async () => (await errorsOfCheckout(install, 1)).length === 20);
});

test("Python's HTTPHandler sends whole messages, also those that wait at the exit", async (t) => {
  const install = await startInstall(t, consul());
  const directory = await directoryWith(t, 'http_handler.py', install.follower.api);
  const command = [await findPython(), '-c', pythonProgram('http_handler')];
  const messages = ['100 % & more', 'für Zoë'];
  startShipper(t, directory, command, { PYTHONUTF8: '1', DLOG_TOKEN: install.token }).end(
    messages.join('\n'),
  );
  assert.deepEqual(await errorsOfCheckout(install, messages.length), messages);
});

test('a pipe into dlog loses nothing when the leader is killed', async (t) => {
  const install = await startInstall(t, consul());
  const command = [
    process.execPath,
    programFile('cli'),
    'produce',
    '--non-blocking',
    '--url',
    install.leader.api,
  ];
  const input = startShipper(t, '.', command, { DLOG_TOKEN: install.token });
  const log = (message: string) => input.write(`level=error service=checkout msg="${message}"\n`);
  assert.equal(await logThroughKill(t, install, log), 0);
});
