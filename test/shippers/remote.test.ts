// The collector of values-remote.yaml sends through HAProxy with TLS to three loggers. Each fault must lose, repeat and
// reorder no line. test/e2e/remote.test.ts has real clusters, and an outage of ten minutes.

import assert from 'node:assert/strict';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { Authority, putFile } from '../support/authority.ts';
import { localPod } from '../support/collector-pod.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { get } from '../support/manifests.ts';
import { startLink } from '../support/remote-link.ts';
import { chartDirectory, render } from '../support/tools.ts';
import { merged } from '../support/values.ts';
import { written } from './collector-node.ts';
import { directoryOf } from './shipping.ts';

const consul = sharedConsul();
const WAIT_MS = 240_000;
const [ADMIN, FIRST, SECOND] = ['admin', 'first', 'second'].map((name) => `${name}-token-0123456789`);
const NAME = 'distributed-logger';
const TOPIC = 'remote-pods.prod.shop';
const { REMOTE_BACKLOG_LINES = '10000' } = process.env;

const renderWith = async (file: string, values: object) =>
  await render({ values: merged(parse(await readFile(`${chartDirectory}/${file}`, 'utf8')), values) });

async function startCentral(t, directory: string) {
  const objects = await renderWith('values-pods.yaml', {
    remoteClusters: { prod: { budgetBytes: '512Mi' } },
  });
  const [tokens, remote, topics] = ['tokens', 'remote', 'topics.json'].map((name) => join(directory, name));
  for (const path of [tokens, remote]) await mkdir(path);
  await writeFile(join(tokens, 'read'), ADMIN);
  await writeFile(join(remote, 'prod'), FIRST);
  await writeFile(topics, get(objects, 'ConfigMap', `${NAME}-topics`).data['topics.json']);
  const environment = {
    DLOG_API_TOKENS_DIR: tokens,
    DLOG_REMOTE_TOKENS_DIR: remote,
    DLOG_TOPICS_FILE: topics,
  };
  return await Loggers.start(t, { consulUrls: consul().urls, environment, access: { token: ADMIN } });
}

/** A node's collector pod. */
async function startNode(t, directory: string, endpoint: string) {
  const collector = {
    endpoint,
    clusterName: 'prod',
    tokenSecret: { name: 'token' },
    caSecret: { name: 'ca' },
  };
  const objects = await renderWith('values-remote.yaml', { collector });
  let output = '';
  const onOutput = (text: string) => {
    output += text;
  };
  const pod = await localPod(objects, 'collector', { directory, onOutput });
  t.after(() => pod.stop('SIGKILL'));
  const sumOf = async (metric: string) => (await pod.samples(metric)).reduce((sum, value) => sum + value, 0);
  return {
    /** Kills the collector, and starts it with another endpoint. */
    async sendTo(url: string, proxy = ''): Promise<void> {
      await pod.stop('SIGKILL');
      const settings = JSON.parse(await readFile(pod.configFile, 'utf8'));
      await writeFile(pod.configFile, JSON.stringify({ ...settings, endpoint: url, proxy }));
      pod.start();
    },
    /** Resolves once the lines that `print` writes are in the queue, and with their bytes. */
    async queues(print: () => Promise<number>): Promise<number> {
      const before = await sumOf('otelcol_exporter_queue_size');
      const bytes = await print();
      const isQueued = async () =>
        (await sumOf('otelcol_exporter_queue_size')) >= before + bytes &&
        (await sumOf('otelcol_fileconsumer_reading_files')) === 0;
      await eventually('the lines are queued', isQueued, WAIT_MS);
      return bytes;
    },
    /** Resolves once the collector logs this from now on. */
    logs(message: RegExp): Promise<boolean> {
      const from = output.length;
      const hasLogged = async (): Promise<boolean> => message.test(output.slice(from));
      return eventually(`the collector logs ${message}`, hasLogged, WAIT_MS).catch((error) => {
        t.diagnostic(output.slice(-2000));
        throw error;
      });
    },
  };
}

test('a remote node sends each line once and in order through faults', async (t) => {
  const directory = await directoryOf(t);
  const loggers = await startCentral(t, directory);
  const servers = loggers.all.map(
    ({ id, api }) => `server ${id} ${new URL(api).host} check inter 200ms fall 1 rise 1`,
  );
  await using link = await startLink(directory, '127.0.0.1', ['option httpchk GET /leaderz', ...servers]);
  const [tokenFile, caFile, podDirectory] = ['token', 'ca.crt', 'pods/shop_db-0_0a-1b/db'].map((name) =>
    join(directory, name),
  );
  await mkdir(podDirectory, { recursive: true });
  await putFile(tokenFile, FIRST);
  await putFile(caFile, link.ca);
  const node = await startNode(t, directory, link.url);

  const printed: string[] = [];
  const stored: string[] = [];
  /** When the leader appended each line. */
  const storedMs: number[] = [];
  /** Resolves with the number of bytes. */
  async function print(count: number): Promise<number> {
    const time = new Date().toISOString();
    const lines = Array.from({ length: count }, (_, at) =>
      JSON.stringify({
        n: printed.length + at,
        time,
        id: crypto.randomUUID(),
        msg: 'the order was paid '.repeat(7),
      }),
    );
    for (const line of lines) printed.push(line);
    await appendFile(
      join(podDirectory, '0.log'),
      Buffer.concat(lines.flatMap((line) => written(line, 'stdout', time))),
    );
    return lines.join('\n').length;
  }
  const ask = async (path: string): Promise<Response> =>
    await fetch((await loggers.inSync()).api + path, { headers: { authorization: `Bearer ${ADMIN}` } });
  const rowsOf = async (answer: Response) =>
    answer.ok ? (await answer.text()).split('\n').flatMap((row) => (row ? JSON.parse(row) : [])) : [];
  async function assertStored(): Promise<void> {
    const isWhole = async (): Promise<boolean> => {
      for (let isFull = true; isFull;) {
        const rows = await rowsOf(
          await ask(`/api/v1/topics/${TOPIC}/log?offset=${stored.length}&limit=5000`),
        );
        stored.push(...rows.map(({ value }) => value));
        storedMs.push(...rows.map(({ timestamp }) => timestamp));
        isFull = rows.length === 5000;
      }
      return stored.includes(printed.at(-1));
    };
    await eventually('the last line is stored', isWhole, WAIT_MS);
    assert.deepEqual(
      [printed.findIndex((line, at) => line !== stored[at]), stored.length],
      [-1, printed.length],
    );
  }
  const heardSeconds = async (): Promise<number> =>
    Number(
      /remote_cluster_heard_timestamp_seconds\{remote_cluster="prod"} (\S+)/.exec(
        await (await ask('/metrics')).text(),
      )?.[1],
    );

  await t.test('a wrong address is named, and loses nothing', async () => {
    await node.sendTo(`${link.url}/wrong`);
    await print(100);
    await node.logs(/\/wrong\/v1\/logs responded with status 404, but not as a logger/);
    await node.sendTo(`https://127.0.0.1:${(await freePorts(1))[0]}`);
    await node.logs(/unreachable: .*ECONNREFUSED/);
    assert.equal(await heardSeconds(), 0);
    await node.sendTo(link.url);
    await assertStored();
    assert.ok((await heardSeconds()) > 0);
  });

  await t.test('a wrong certificate is named, and loses nothing', async () => {
    await putFile(caFile, (await Authority.make('other')).ca);
    await print(100);
    await node.logs(/bad-certificate: .*collector.caSecret/);
    await putFile(caFile, link.ca);
    await assertStored();
  });

  await t.test(
    'a token that is replaced in the central install first is named, and loses nothing',
    async () => {
      await writeFile(join(directory, 'remote/prod'), SECOND);
      const refusal = node.logs(/unauthorized: the token is not valid/);
      while (!(await Promise.race([refusal, sleep(300)]))) await print(20);
      await putFile(tokenFile, SECOND);
      await print(100);
      await assertStored();
    },
  );

  await t.test('a leader dies with a request unanswered', async () => {
    const leader = await loggers.inSync();
    link.latencyMs = 1000;
    await print(3000);
    const next = `/api/v1/topics/${TOPIC}/log?offset=${stored.length}&limit=1`;
    await eventually('a request is stored', async () => (await rowsOf(await ask(next))).length > 0, WAIT_MS);
    // Its response is still on the way.
    link.isCut = true;
    await leader.kill();
    await sleep(link.latencyMs);
    Object.assign(link, { isCut: false, latencyMs: 0 });
    await print(1000);
    leader.start();
    await assertStored();
  });

  await t.test('lines that wait through an outage keep their time', async () => {
    link.isCut = true;
    await print(500);
    await node.logs(/unreachable: .*no response/);
    link.isCut = false;
    await assertStored();
    const query = new URLSearchParams({ topic: TOPIC, q: `cluster:=prod n:${printed.length - 1}` });
    const [{ time }] = await rowsOf(await ask(`/api/v1/search?${query}`));
    assert.equal(time, Date.parse(JSON.parse(printed.at(-1)).time));
  });

  await t.test('an HTTP proxy that is down is named, and then carries the lines', async (step) => {
    const [port] = await freePorts(1);
    await node.sendTo(link.url, `http://127.0.0.1:${port}`);
    await print(100);
    await node.logs(new RegExp(`ECONNREFUSED 127.0.0.1:${port}`));
    const asked: string[] = [];
    const proxy = createServer().on('connect', ({ url }, socket) => {
      asked.push(url);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(Number(new URL(link.url).port), '127.0.0.1'), socket, () => {});
    });
    step.after(() => proxy.close());
    proxy.listen(port, '127.0.0.1');
    await assertStored();
    assert.deepEqual(new Set(asked), new Set([new URL(link.url).host]));
  });

  await t.test('a backlog is sent with 100 ms of added latency', async (step) => {
    // The queue is filled first, so that the rate is that of the requests, and not that of reading the file.
    await node.sendTo(`${link.url}/wrong`);
    const [from, count] = [stored.length, Number(REMOTE_BACKLOG_LINES)];
    const bytes = await node.queues(() => print(count));
    link.latencyMs = 100;
    await node.sendTo(link.url);
    await assertStored();
    const times = [...new Set(storedMs.slice(from))];
    const gapsMs = times.slice(1).map((timeMs, at) => timeMs - times[at]);
    const seconds = (gapsMs.reduce((sum, ms) => sum + ms, 0) / gapsMs.length / 1000) * times.length;
    step.diagnostic(
      `${count} lines with ${bytes} bytes in ${times.length} requests; ms between them: ${gapsMs}`,
    );
    step.diagnostic(`${Math.round(count / seconds)} lines/s, ${(bytes / seconds / 1e6).toFixed(2)} MB/s`);
  });
});
