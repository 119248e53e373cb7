import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { loggerSettings, producerSettings, readConfig } from '../../../../src/common/config.ts';
import { defineFlags, type StackFlags } from '../../../../src/tools/local-cluster/flags.ts';
import {
  busyPorts,
  layoutOf,
  loggerEnvironment,
  openData,
  producerEnvironment,
  removeData,
} from '../../../../src/tools/local-cluster/layout.ts';
import { freePorts } from '../../../../src/tools/local-cluster/ports.ts';

const flags = (...args: string[]): StackFlags => defineFlags().parse(args, { from: 'user' }).opts();

test('with the default base port, Consul uses its usual port', async () => {
  const layout = await layoutOf(flags('--nodes', '2'));
  assert.deepEqual(layout, {
    loggers: [
      { id: 'logger-0', apiPort: 8081, peerPort: 9081, kafkaPort: 9092 },
      { id: 'logger-1', apiPort: 8082, peerPort: 9082, kafkaPort: 9093 },
    ],
    producerPort: 8181,
    consulPort: 8500,
  });
});

test('base port 0 stands for free ports, all different', async () => {
  const { loggers, producerPort, consulPort } = await layoutOf(flags('--base-port', '0', '--nodes', '7'));
  const ports = [
    producerPort,
    ...loggers.flatMap(({ apiPort, peerPort, kafkaPort }) => [apiPort, peerPort, kafkaPort]),
  ];
  assert.equal(new Set(ports).size, 22);
  assert.ok(ports.every((port) => port > 0));
  assert.equal(consulPort, null);
});

test('ports that another process uses are reported with their purpose', async (t) => {
  const [taken = 0] = await freePorts(1);
  const other = createServer();
  await once(other.listen(taken, '127.0.0.1'), 'listening');
  t.after(() => other.close());
  const wanted = flags('--base-port', String(taken));
  assert.deepEqual(
    (await busyPorts(await layoutOf(wanted), wanted)).filter((line) => line.startsWith(String(taken))),
    [`${taken} (API of logger-0)`],
  );
  const consul = flags('--base-port', String(taken - 419));
  const lines = await busyPorts(await layoutOf(consul), consul);
  assert.ok(lines.includes(`${taken} (Consul)`));
  const external = flags('--base-port', String(taken - 419), '--consul', 'http://a:1');
  assert.ok(!(await busyPorts(await layoutOf(external), external)).includes(`${taken} (Consul)`));
});

test('the environment variables are complete configurations', async () => {
  const layout = await layoutOf(flags());
  const around = { layout, directory: '/data', cluster: 'local', consulUrls: ['http://127.0.0.1:8500'] };
  const logger = readConfig(loggerSettings, loggerEnvironment(layout.loggers[1]!, around));
  assert.equal(logger.id, 'logger-1');
  assert.equal(logger.apiUrl, 'http://127.0.0.1:8082');
  assert.deepEqual(
    logger.peers.map(({ id, peer }) => `${id} ${peer}`),
    ['logger-0 127.0.0.1:9081', 'logger-1 127.0.0.1:9082', 'logger-2 127.0.0.1:9083'],
  );
  assert.equal(logger.dataDir, '/data/logger-1');
  const producer = readConfig(producerSettings, producerEnvironment(around, 2.5, '77'));
  assert.deepEqual(
    [producer.rate, producer.producerId, producer.target, producer.port],
    [2.5, '77', null, 8181],
  );
});

async function directory(t: TestContext): Promise<string> {
  const made = await mkdtemp(join(tmpdir(), 'stack-data-test-'));
  t.after(() => rm(made, { recursive: true, force: true }));
  return made;
}

test('the default directory is temporary and removed at the end', async () => {
  const data = await openData(null, false);
  assert.equal(data.cluster, 'local');
  assert.ok(existsSync(data.directory));
  await removeData(data);
  assert.ok(!existsSync(data.directory));
});

test('a given directory is kept, with the cluster and the producer id', async (t) => {
  const given = join(await directory(t), 'new');
  const first = await openData(given, true);
  await removeData(first);
  const second = await openData(given, false);
  assert.deepEqual(second, first);
  assert.match(first.cluster, /^local-[0-9a-f]{8}$/);
  assert.match(first.producerId, /^[1-9]\d*$/);
});

test('stacks that share a Consul have different cluster names', async (t) => {
  const [a, b] = [await openData(await directory(t), true), await openData(await directory(t), true)];
  assert.notEqual(a.cluster, b.cluster);
});

test('a directory with an invalid stack.json is rejected', async (t) => {
  const given = await directory(t);
  await writeFile(join(given, 'stack.json'), '{}');
  await assert.rejects(openData(given, false), /stack\.json was not written by npm start or dlog start/);
});
