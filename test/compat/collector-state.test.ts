// A node's queue and positions outlast an upgrade and a rollback of its collector. No line is lost or repeated.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { brotliDecompressSync } from 'node:zlib';
import { Queue } from '../../src/pod-logs/collector/queue.ts';
import { storeIn } from '../../src/pod-logs/collector/store.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease, type Release } from '../support/releases.ts';
import { numbered, PodFiles } from '../support/switching.ts';
import {
  JOB_LINES,
  kubernetesWith,
  PRIVATE_POD,
  startCollector,
  storedStateOf,
  WEB_LINES,
} from './collector-node.ts';

const WAIT_MS = 60_000;
const PROBLEM = /damaged|lost|cannot/;
const consul = sharedConsul();

async function setUp(t, options = {}) {
  const environment = { DLOG_TOPICS: 'pods' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, environment, ...options });
  const { api } = await loggers.inSync();
  await eventually('the topic is created', async () => (await fetch(`${api}/api/v1/topics/pods`)).ok);
  const directory = mkdtempSync(join(tmpdir(), 'collector-state-'));
  const collectors = [];
  t.after(async () => {
    await Promise.all(collectors.map((one) => one.stop('SIGKILL')));
    rmSync(directory, { recursive: true });
  });
  async function linesOf(pod: string): Promise<string[]> {
    const text = await (await fetch(`${api}/api/v1/topics/pods/log?offset=earliest&limit=10000`)).text();
    const lines = (text.match(/.*"value".*/g) ?? []).map((row) => JSON.parse(JSON.parse(row).value).message);
    // A loss notice counts as a line of each pod.
    return lines.filter((line) => line.startsWith(`${pod} `) || line.startsWith('level='));
  }
  return {
    api,
    directory,
    files: new PodFiles(directory),
    linesOf,
    async start(endpoint: string, release?: Release, variables = {}) {
      collectors.push(await startCollector(directory, endpoint, release, variables));
      return collectors.at(-1);
    },
    async assertStored(pod: string, from: number, to: number): Promise<void> {
      const last = `${pod} ${to - 1}`;
      await eventually(`"${last}" is stored`, async () => (await linesOf(pod)).includes(last), WAIT_MS);
      assert.deepEqual(await linesOf(pod), numbered(pod, from, to));
    },
  };
}

/** Passes requests on to the logger, and drops its responses. */
async function withoutResponses(t, api: string): Promise<string> {
  const proxy = createServer((client) => {
    const logger = connect(Number(new URL(api).port), '127.0.0.1').on('error', () => {});
    client.on('error', () => logger.destroy()).pipe(logger.resume());
  });
  t.after(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

/** Adds as many empty batches as a collector writes between two snapshots of its positions. */
function writeSnapshot(directory: string): void {
  const store = storeIn(join(directory, 'state/node-1/builtin'), assert.fail);
  const queue = new Queue(store, assert.fail);
  for (let batch = 0; batch < 100; batch += 1) queue.add({ topic: 'pods', sender: '' }, [], {});
  queue.tidy();
  assert.ok(store.names().includes('positions'));
}

for (const writer of ['0.11.0', '0.12.0'])
  test(`the queued lines of ${writer} are stored once, and reading continues at its positions`, async (t) => {
    const node = await setUp(t);
    const input = brotliDecompressSync(readFileSync(storedStateOf(writer)));
    execFileSync('tar', ['-xf', '-', '-C', node.directory], { input });
    const { delivered, queued, unread } = WEB_LINES;
    const end = delivered + queued + unread;
    // With a Kubernetes API, a collector warns unless it finds its own log.
    const own = join(node.directory, 'pods/default_collector-x_0a/collector');
    mkdirSync(own, { recursive: true });
    writeFileSync(join(own, '0.log'), '');
    // The pod that had opted out is gone from the API, so only its saved position keeps its lines out.
    using kubernetes = await kubernetesWith(node.directory, ['web']);
    const collector = await node.start(node.api, undefined, kubernetes.environment);
    await node.assertStored('web', delivered, end);
    node.files.write('shop_web', numbered('web', end, end + 10));
    await node.assertStored('web', delivered, end + 10);
    await node.assertStored('job', 0, JOB_LINES);
    assert.deepEqual(await node.linesOf(PRIVATE_POD), []);
    assert.doesNotMatch(collector.output(), PROBLEM);
  });

for (const loggers of ['today’s', 'the last release’s'])
  test(`a rollback and a second upgrade continue from a queue, with ${loggers} loggers`, async (t) => {
    const last = await lastRelease();
    const node = await setUp(t, loggers === 'today’s' ? {} : { main: last.logger });
    const { files } = node;
    const silent = await withoutResponses(t, node.api);

    for (const [round, [writer, reader]] of [
      [undefined, last],
      [last, undefined],
    ].entries()) {
      const from = 300 * round;
      // The first request is stored but stays queued. The second has the only copy of a deleted pod's lines.
      const stopped = await node.start(silent, writer);
      await stopped.queues(() => files.write('shop_web', numbered('web', from, from + 100)));
      await node.assertStored('web', 0, from + 100);
      await stopped.queues(() => {
        files.write('shop_web', numbered('web', from + 100, from + 200));
        files.write(`shop_job${round}`, numbered(`job${round}`, 0, 100));
      });
      await stopped.stop('SIGTERM');
      if (writer === undefined) writeSnapshot(node.directory);
      files.delete(`shop_job${round}`);
      files.rotate('shop_web');
      files.write('shop_web', numbered('web', from + 200, from + 300));

      const continuing = await node.start(node.api, reader);
      await node.assertStored('web', 0, from + 300);
      await node.assertStored(`job${round}`, 0, 100);
      await continuing.stop('SIGTERM');
      assert.doesNotMatch(stopped.output() + continuing.output(), PROBLEM);
    }
  });
