// The six examples of docs/how-to/connect.md, against a follower with the chart's default protections.
// test/e2e/connect.test.ts runs the guide's steps on Kubernetes.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { openTelemetryForNode } from '../../scripts/tools/index.ts';
import { LogClient } from '../../src/client/index.ts';
import { send } from '../support/api.ts';
import { closedInstall } from '../support/closed-install.ts';
import { blocksOf, TOKEN_PATH } from '../support/connect-guide.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { directoryOf } from './shipping.ts';

const HOST = 'distributed-logger.logs.svc';
const consul = sharedConsul();

async function startLoggers(t) {
  const closed = await closedInstall(t, parse(blocksOf('Declare the topic')[0]));
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true, ...closed.loggers });
  const [follower] = loggers.others(await loggers.inSync());
  const client = new LogClient({ target: follower.api, topic: 'orders', tokenFile: closed.appTokenFile });
  t.after(() => client.close());
  await eventually('the topic exists', async () =>
    (await client.topics()).some(({ name }) => name === 'orders'),
  );
  return { follower, client, tokenFile: closed.appTokenFile };
}

test('each example of the guide stores its record once', async (t) => {
  const { follower, client, tokenFile } = await startLoggers(t);
  const cwd = await directoryOf(t);
  const run = async (program, ...args) =>
    (await promisify(execFile)(program, args, { cwd, timeout: 120_000 })).stdout;
  const packed = (await run('npm', 'pack', '--silent', resolve('packages/client'))).trim().split('\n').at(-1);
  await writeFile(join(cwd, 'package.json'), '{"type":"module"}');
  await run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', packed);
  await symlink(resolve('node_modules/pino'), join(cwd, 'node_modules/pino'));
  await symlink(
    join(await openTelemetryForNode(), 'node_modules/@opentelemetry'),
    join(cwd, 'node_modules/@opentelemetry'),
  );
  const exampleOf = (heading) =>
    blocksOf(heading, {
      [`http://${HOST}:8080`]: follower.api,
      [`${HOST}:9092`]: follower.kafka,
      [TOKEN_PATH]: tokenFile,
    })[0];
  const stored = async () =>
    (await client.read({ offset: 0, linearizable: true })).records.map(({ value }) => value);
  const assertStoredOnce = async (text) =>
    assert.equal((await stored()).filter((value) => value.includes(text)).length, 1);

  for (const heading of ['curl', 'Kafka clients', 'The TypeScript client', 'pino', 'OpenTelemetry'])
    await t.test(heading, async () => {
      const example = exampleOf(heading);
      if (example.startsWith('import')) {
        await writeFile(join(cwd, 'example.js'), example);
        await run(process.execPath, 'example.js');
      } else await run('sh', '-c', example);
      await assertStoredOnce(/paid with [\w ]+/.exec(example)[0]);
    });

  // Neither Debian nor conda-forge has Fluent Bit, so this sends the request that its configuration describes.
  await t.test("Fluent Bit's request", async () => {
    const { env, pipeline } = parse(exampleOf('Fluent Bit'));
    const [{ host, port, uri, header }] = pipeline.outputs;
    assert.equal(`${host}:${port}`, `${HOST}:8080`);
    const statusWith = async (token) => {
      const fields = header.map((line) => /^(\S+) (.*)/.exec(line.replace(/\$\{TOKEN\}/, token)).slice(1));
      const headers = { 'content-type': 'application/x-ndjson', ...Object.fromEntries(fields) };
      return (await send(follower.api + uri, { headers, body: '{"log":"paid with Fluent Bit"}\n' })).status;
    };
    assert.equal(await statusWith('a-replaced-token-0123456789'), 503);
    assert.equal(await statusWith(await readFile(new URL(env.TOKEN), 'utf8')), 200);
    await assertStoredOnce('paid with Fluent Bit');
  });
});
