// A logger with a memory limit, and readers on both ports that stop reading.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { type TestContext, test } from 'node:test';
import { sharedConsul } from '../../support/consul.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { queuedBytesAt, WITHOUT_TABLES } from '../../support/socket-queues.ts';
import { STALLED_READERS, StalledClients } from '../../support/stalled-clients.ts';
import { until } from '../../support/until.ts';

const consul = sharedConsul();
const MiB = 2 ** 20;
/** The process seems to take 430 of 512 MiB, which leaves its socket buffers the least room: 24 MiB. */
const SIZES = `process.constrainedMemory=()=>${512 * MiB};process.memoryUsage.rss=()=>${430 * MiB}`;
/** As under gVisor (runsc 20221219), which has no /proc/net/sockstat and shows no memory limit. */
const SANDBOX = `import fs from 'node:fs';import { syncBuiltinESMExports } from 'node:module';const read=fs.readFileSync;
fs.readFileSync=(file,...rest)=>read(String(file).endsWith('/sockstat')&&'/proc/none'||file,...rest);syncBuiltinESMExports();process.constrainedMemory=()=>0`;
/** Without the limit, each reader takes about 4 MiB. */
const READERS = 40;
const QUEUED_MAX_BYTES = 50 * MiB;
const RECORDS_PER_APPEND = 100;
const RECORDS = 12 * RECORDS_PER_APPEND;
const OFFSETS = Array.from({ length: RECORDS }, (_, offset) => offset);
const ON_LINUX = { skip: WITHOUT_TABLES };

const portOf = (address: string): number => Number(address.split(':').at(-1));

async function append(api: string): Promise<void> {
  const body = JSON.stringify(Array(RECORDS_PER_APPEND).fill('x'.repeat(8000)));
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${api}/api/v1/log`, { method: 'POST', headers, body });
  assert.equal(response.status, 200, await response.text());
}

async function open(api: string, offset: number): Promise<IncomingMessage> {
  const request = get(`${api}/api/v1/log?offset=${offset}&limit=${RECORDS - offset}`, { agent: false });
  request.on('error', () => {});
  const [response] = await once(request, 'response');
  return response.on('error', () => {});
}

/** The offsets of the complete rows that arrive before the response ends or breaks. */
async function offsetsIn(response: IncomingMessage): Promise<number[]> {
  const chunks: Buffer[] = [];
  response.on('data', (chunk) => chunks.push(chunk));
  if (!response.closed) await new Promise((resolve) => response.once('close', resolve));
  const rows = Buffer.concat(chunks).toString().split('\n').slice(0, -1);
  return rows.map((row) => JSON.parse(row).offset);
}

function startWith(t: TestContext, preload: string, environment = {}): Promise<Loggers> {
  const nodeArguments = ['--import', `data:text/javascript,${preload}`];
  return Loggers.start(t, { consulUrls: consul().urls, count: 1, kafka: true, nodeArguments, environment });
}

const isWarned = ({ lines }: LoggerProcess): boolean =>
  lines.some((line) => line.includes('"event":"socket-buffers-unlimited"'));

async function filledLogger(t: TestContext, environment = {}) {
  const loggers = await startWith(t, SIZES, environment);
  const logger = await loggers.inSync();
  for (let count = 0; count < RECORDS; count += RECORDS_PER_APPEND) await append(logger.api);
  let peakBytes = 0;
  const sample = (): void => {
    peakBytes = Math.max(peakBytes, queuedBytesAt(portOf(logger.api), portOf(logger.kafka)));
  };
  const sampler = setInterval(sample, 250);
  t.after(() => clearInterval(sampler));
  return {
    logger,
    topic: loggers.cluster,
    async assertUnharmed(): Promise<void> {
      await append(logger.api);
      assert.deepEqual(await offsetsIn(await open(logger.api, 0)), OFFSETS);
      await until('a reader is disconnected', () =>
        logger.lines.some((line) => line.includes('"resource":"sockets"')),
      );
      sample();
      assert.ok(!isWarned(logger));
      assert.ok(peakBytes < QUEUED_MAX_BYTES, `${peakBytes} bytes were queued`);
    },
  };
}

test('stalled HTTP readers stay within the limit, and resume without loss', ON_LINUX, async (t) => {
  const { logger, assertUnharmed } = await filledLogger(t);
  const paused = await Promise.all(Array.from({ length: READERS }, () => open(logger.api, 0)));
  await assertUnharmed();
  for (const response of paused) {
    const offsets = await offsetsIn(response);
    if (response.complete) continue;
    offsets.push(...(await offsetsIn(await open(logger.api, offsets.length))));
    assert.deepEqual(offsets, OFFSETS);
    for (const other of paused) other.destroy();
    return;
  }
  assert.fail('no reader was disconnected');
});

test('stalled Kafka consumers stay within the limit', ON_LINUX, async (t) => {
  const { logger, topic, assertUnharmed } = await filledLogger(t);
  using _ = new StalledClients(portOf(logger.kafka), READERS, STALLED_READERS['kafka-consumer'](topic));
  await assertUnharmed();
});

test('with DLOG_LIMIT_SOCKET_BUFFERS=false, stalled readers fill their buffers', ON_LINUX, async (t) => {
  const { logger } = await filledLogger(t, { DLOG_LIMIT_SOCKET_BUFFERS: 'false' });
  using _ = new StalledClients(portOf(logger.api), READERS, STALLED_READERS.read());
  await until('the buffers exceed the limit', () => queuedBytesAt(portOf(logger.api)) > 2 * QUEUED_MAX_BYTES);
  assert.ok(!isWarned(logger));
});

test('a logger that cannot measure its socket buffers warns, and serves', ON_LINUX, async (t) => {
  const logger = await (await startWith(t, SANDBOX)).inSync();
  await until('it warns', () => isWarned(logger));
  await append(logger.api);
});
