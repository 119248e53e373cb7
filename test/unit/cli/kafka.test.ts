// dlog kafka check against loggers that advertise right and wrong addresses.
import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import type { Terminal } from '../../../src/cli/context.ts';
import { failureOf } from '../../../src/cli/failures.ts';
import { RetryLog } from '../../../src/cli/retry-log.ts';
import { run } from '../../../src/cli/run.ts';
import { Tokens } from '../../../src/common/security/index.ts';
import type { KafkaPeer } from '../../../src/interfaces/kafka/nodes.ts';
import { startApi } from '../../support/api.ts';
import { Authority } from '../../support/authority.ts';
import { kafkaServer, type TestServerOptions } from '../../support/kafka-server.ts';

const TOKEN = 'r'.repeat(32);

/** Two loggers. `advertise` gets their ports and returns the ports that they advertise. */
async function twoLoggers(
  t: TestContext,
  advertise: (ports: readonly number[]) => readonly number[] = (ports) => ports,
  options: TestServerOptions = {},
): Promise<readonly number[]> {
  const peers: KafkaPeer[] = [];
  const start = (id: string) => kafkaServer(t, { id, members: () => peers, ...options });
  const ports = [(await start('logger-0')).port, (await start('logger-1')).port];
  for (const [at, port] of advertise(ports).entries())
    peers.push({
      id: `logger-${at}`,
      addresses: { inside: `127.0.0.1:${port}`, outside: null },
      isUp: true,
      end: 0,
    });
  return ports;
}

async function check(port: number | undefined, ...options: string[]) {
  const invocation = parseArguments(['kafka', 'check', `127.0.0.1:${port}`, ...options], {});
  assert.ok(!('text' in invocation));
  let output = '';
  const terminal: Terminal = {
    isScreen: false,
    isKeyboard: false,
    out(text) {
      output += text;
      return true;
    },
    drained: () => Promise.resolve(),
    note: () => {},
    progress: null,
    confirm: null,
    input: Readable.from([]),
    signal: new AbortController().signal,
  };
  const retryLog = new RetryLog();
  const failure = await run(invocation, terminal, retryLog).then(
    () => null,
    (error) => failureOf(error, { retryLog, timeoutMs: invocation.timeoutMs, writes: false }),
  );
  return {
    output,
    code: failure?.code ?? null,
    exitCode: failure?.exitCode ?? 0,
    message: failure?.message ?? '',
  };
}

test('prints the addresses that clients get, and what they need to know', async (t) => {
  const [first, second] = await twoLoggers(t);
  const { output, ...end } = await check(second);
  assert.deepEqual(end, { code: null, exitCode: 0, message: '' });
  assert.equal(
    output.replace(/ +/g, ' '),
    `topic logs\nsecurity.protocol PLAINTEXT\n\nNODE ADVERTISED ADDRESS RESULT\n0 127.0.0.1:${first} answers, leads\n1 127.0.0.1:${second} answers\n`,
  );
});

test('fails if a logger advertises an address where no logger or another one answers', async (t) => {
  const [first] = await twoLoggers(t, ([port = 0]) => [1, port]);
  const { output, ...end } = await check(first, '--json');
  assert.deepEqual(JSON.parse(output), {
    topic: 'logs',
    leader: 0,
    security: 'PLAINTEXT',
    nodes: [
      { node: 0, address: '127.0.0.1:1', problem: 'connection refused' },
      { node: 1, address: `127.0.0.1:${first}`, problem: 'leads to node 0' },
    ],
  });
  const message = 'clients here cannot use 2 of 2 loggers';
  assert.deepEqual(end, { code: 'kafka-addresses', exitCode: 1, message });
});

test('fails if no leader is known', async (t) => {
  const [first] = await twoLoggers(t, undefined, { leader: () => null });
  const { code, exitCode } = await check(first);
  assert.deepEqual([code, exitCode], ['no-leader', 1]);
});

test('finds TLS by itself, and logs in with the token', async (t) => {
  const authority = await Authority.make('test');
  const certificate = await authority.certificate('logger', { names: ['127.0.0.1'] });
  const tokens = new Tokens([{ token: TOKEN, role: 'read' }]);
  const [first] = await twoLoggers(t, undefined, { tls: () => certificate, tokens: () => tokens });
  const file = join(tmpdir(), `dlog-kafka-${process.pid}.pem`);
  await writeFile(file, authority.ca);
  t.after(() => rm(file));
  const trusting = await check(first, '--ca-file', file, '--token', TOKEN);
  assert.match(trusting.output, /^security\.protocol +SASL_SSL$/m);
  assert.equal(trusting.exitCode, 0);
  for (const [options, exitCode, message] of [
    [['--token', TOKEN], 69, /does not serve Kafka clients: .*certificate/],
    [['--ca-file', file], 1, /the loggers need a token/],
    [['--ca-file', file, '--token', 'x'.repeat(32)], 1, /not a valid token/],
  ] as const) {
    const refused = await check(first, ...options);
    assert.equal(refused.exitCode, exitCode, refused.message);
    assert.match(refused.message, message);
  }
});

test('says so if something else answers, or nothing', async (t) => {
  const { url } = await startApi(t);
  const other = await check(Number(new URL(url).port));
  assert.deepEqual([other.code, other.exitCode], ['kafka-no-answer', 69]);
  assert.match(other.message, /it speaks another protocol$/);
  const nothing = await check(1);
  assert.deepEqual([nothing.code, nothing.exitCode], ['kafka-no-answer', 69]);
  assert.match(nothing.message, /connection refused$/);
});
