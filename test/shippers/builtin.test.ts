// The built-in collector as a real process with the chart's configuration, real files and real loggers.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFile, mkdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { localPod } from '../support/collector-pod.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KubeObjects, pod } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { recordOf } from '../support/printers.ts';
import { Random, SEED } from '../support/random.ts';
import { startLink } from '../support/remote-link.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';
import { numbered, written } from './collector-node.ts';
import { directoryOf } from './shipping.ts';

const consul = sharedConsul();
const WAIT_MS = 240_000;
const LOSSES = 'distributed_logger_collector_losses_total';

async function setUp(t, { values = {}, count = 1, environment = {} } = {}) {
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    count,
    environment: { DLOG_TOPICS: 'pods', ...environment },
  });
  const objects = await render({ values: withBareCollector(values) });
  const collectors = [];
  t.after(() => Promise.all(collectors.map((one) => one.stop('SIGKILL'))));
  const directory = await directoryOf(t);
  const fileOf = (name: string, container = 'app') =>
    join(directory, 'pods', `shop_${name}_0a`, container, '0.log');
  async function recordsIn(api: string, start: object = { order: 'oldest' }) {
    const response = await fetch(
      `${api}/api/v1/topics/pods/search?${new URLSearchParams({ ...start, limit: '100000' })}`,
    );
    const rows = (await response.text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const { end } = rows.at(-1);
    const rest = end?.reason === 'timeout' ? await recordsIn(api, { cursor: end.cursor }) : [];
    return [...rows.filter((row) => 'value' in row), ...rest];
  }
  return {
    loggers,
    directory,
    fileOf,
    /** `settings` replaces parts of the rendered config.json. */
    async collector({ settings = {}, ...place } = {}) {
      let output = '';
      const onOutput = (text: string) => {
        output += text;
      };
      const one = await localPod(objects, 'collector', {
        directory,
        api: loggers.apis[0],
        onOutput,
        ...place,
      });
      await writeFile(
        one.configFile,
        JSON.stringify({ ...JSON.parse(await readFile(one.configFile, 'utf8')), ...settings }),
      );
      collectors.push(one);
      one.start();
      return {
        ...one,
        says: (pattern: RegExp) =>
          eventually(`it logs ${pattern}`, async () => pattern.test(output), WAIT_MS),
      };
    },
    async write(name: string, lines: string[], container = 'app') {
      await mkdir(dirname(fileOf(name, container)), { recursive: true });
      await appendFile(
        fileOf(name, container),
        Buffer.concat(lines.flatMap((line) => written(line, 'stdout', new Date().toISOString()))),
      );
    },
    /** Resolves with all records in the order of their offsets, once one has this text. */
    storedUpTo: (last: string) =>
      eventually(
        `${last} is stored`,
        async () => {
          const rows = await recordsIn((await loggers.inSync()).api);
          const records = rows
            .sort((one, other) => one.offset - other.offset)
            .map(({ value }) => JSON.parse(value));
          return records.some(({ message }) => message === last) && records;
        },
        WAIT_MS,
      ),
  };
}

const textsOf = (records) => records.map(({ message }) => message);

async function serve(t, server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

describe('the built-in collector', () => {
  test('stores each line once and in order through kills, rotations and failovers', async (t) => {
    const node = await setUp(t, { values: { multiline: true, flushInterval: '200ms' }, count: 3 });
    const { loggers } = node;
    const random = new Random(SEED);
    const [follower] = loggers.others(await loggers.inSync());
    const collector = await node.collector({ api: follower.api });
    const records = [];
    const file = node.fileOf('web');
    let rotated: string | null = null;
    for (let round = 0; round < 12; round += 1) {
      const more = Array.from({ length: 3000 }, (_, at) => recordOf('web', records.length + at));
      records.push(...more);
      const lines = more.flatMap((record) => record.split('\n'));
      const rotatedAt = random.whole(1, lines.length - 1);
      await node.write('web', lines.slice(0, rotatedAt));
      if (rotated !== null) {
        await writeFile(`${rotated}.tmp`, gzipSync(await readFile(rotated)));
        await rename(`${rotated}.tmp`, `${rotated}.gz`);
        await rm(rotated);
      }
      rotated = `${file}.20260131-12${String(round).padStart(2, '0')}00`;
      await rename(file, rotated);
      await node.write('web', lines.slice(rotatedAt));
      const sent = () => collector.samples('otelcol_exporter_sent_log_records');
      await eventually('it is sending', async () => (await sent())[0] > 0, WAIT_MS);
      const leader = round % 4 === 3 ? await loggers.inSync() : null;
      await sleep(random.below(random.pick([30, 1200])));
      await Promise.all([leader?.kill(), collector.stop('SIGKILL')]);
      leader?.start();
      collector.start();
    }
    await node.write('web', ['last']);
    // A trace that is written with a pause may be split, which a busy machine can cause.
    const stored = textsOf(await node.storedUpTo('last')).flatMap((text) => text.split('\n'));
    const expected = [...records.flatMap((record) => record.split('\n')), 'last'];
    const at = expected.findIndex((line, index) => line !== stored[index]);
    assert.deepEqual([at, stored[at], stored.length], [-1, undefined, expected.length]);
  });

  test('waits while another collector uses its directory, and then continues after it', async (t) => {
    const node = await setUp(t);
    const first = await node.collector();
    await node.write('web', ['one']);
    await node.storedUpTo('one');
    const second = await node.collector();
    await second.says(/waiting for another collector on this node to stop/);
    await node.write('web', ['two']);
    await node.storedUpTo('two');
    await first.stop('SIGKILL');
    await node.write('web', ['three']);
    assert.deepEqual(textsOf(await node.storedUpTo('three')), ['one', 'two', 'three']);
  });

  test('names a state directory that it cannot use, and recovers', async (t) => {
    const node = await setUp(t);
    const blocker = join(node.directory, 'blocker');
    await writeFile(blocker, '');
    await node.write('web', ['one']);
    const collector = await node.collector({ settings: { stateDirectory: blocker } });
    await collector.says(/ENOTDIR.*collector.hostPath cannot be used/);
    // The warning can come before the metrics port is open.
    const reading = () => collector.samples('otelcol_fileconsumer_reading_files');
    await eventually('the collector has metrics', async () => (await reading()).length > 0, WAIT_MS);
    assert.deepEqual(await reading(), [1]);
    await rm(blocker);
    assert.deepEqual(textsOf(await node.storedUpTo('one')), ['one']);
  });

  test('reads nothing until the Kubernetes API has listed the pods, and then applies labels and the opt-out', async (t) => {
    const node = await setUp(t);
    using api = await KubeObjects.start();
    const selectors = new Set();
    let isDown = true;
    api.faults.push(({ url }) => {
      if (url.pathname === '/api/v1/pods') selectors.add(url.searchParams.get('fieldSelector'));
      return isDown ? 503 : null;
    });
    const KUBECONFIG = join(node.directory, 'kubeconfig');
    await writeFile(KUBECONFIG, api.kubeConfig());
    api.put(
      'pods',
      pod('shop/secret', [], {
        metadata: { uid: '0a', annotations: { 'distributed-logger/collect': 'false' } },
      }),
    );
    api.put(
      'pods',
      pod('shop/web', [], { owner: 'StatefulSet/db', metadata: { uid: '0a', labels: { app: 'web' } } }),
    );
    for (const name of ['secret', 'web']) await node.write(name, [`of ${name}`]);
    const collector = await node.collector({ environment: { KUBECONFIG } });
    await collector.says(/HTTP 503.*all lines are held back, because a pod may have opted out/);
    isDown = false;
    await node.storedUpTo('of web');
    api.compact(() => api.put('pods', pod('shop/job', [], { owner: 'Job/backup', metadata: { uid: '0a' } })));
    await node.write('job', ['of job']);
    const shared = {
      'k8s.node.name': 'node-1',
      'k8s.namespace.name': 'shop',
      'k8s.pod.uid': '0a',
      'k8s.container.name': 'app',
      'k8s.container.restart_count': '0',
    };
    assert.deepEqual(
      (await node.storedUpTo('of job')).map(({ resource }) => resource.attributes),
      [
        { ...shared, 'k8s.pod.name': 'web', 'k8s.statefulset.name': 'db', 'k8s.pod.label.app': 'web' },
        { ...shared, 'k8s.pod.name': 'job', 'k8s.job.name': 'backup' },
      ],
    );
    assert.deepEqual([...selectors], ['spec.nodeName=node-1']);
  });

  test('sends the queue of a mistyped topic to the corrected one, before the newer lines', async (t) => {
    const node = await setUp(t);
    const typo = { name: 'typo', header: 'typo', included: ['*'], excluded: [], flushMs: 200 };
    const lines = numbered('line', 20_000);
    await node.write('web', lines);
    const first = await node.collector({ settings: { topics: [typo] } });
    await first.says(/status 404: unknown-topic/);
    await first.stop('SIGTERM');
    await node.write('web', ['last']);
    await node.collector();
    assert.deepEqual(textsOf(await node.storedUpTo('last')), [...lines, 'last']);
  });

  test('exits if its state is deleted, and then sends the log files again', async (t) => {
    const node = await setUp(t);
    const collector = await node.collector();
    await node.write('web', ['one']);
    await node.storedUpTo('one');
    await rm(join(node.directory, 'state/node-1'), { recursive: true });
    await node.write('web', ['two']);
    await collector.says(/the queue in collector.hostPath was deleted/);
    await node.collector();
    assert.deepEqual(textsOf(await node.storedUpTo('two')), ['one', 'one', 'two']);
  });

  test('drops the excluded containers and lines', async (t) => {
    const values = {
      excludeContainers: ['istio-*'],
      excludeLines: ['^.*GET /healthz 200.*\\z'],
      multiline: true,
    };
    const node = await setUp(t, { values });
    await node.write('web', ['noise'], 'istio-proxy');
    await node.write('web', [
      'GET /healthz 200',
      'GET /healthz 500',
      'GET /healthz 200',
      '\tat a.B(B.java:1)',
      'last',
    ]);
    const collector = await node.collector();
    const expected = ['GET /healthz 500', 'GET /healthz 200\n\tat a.B(B.java:1)', 'last'];
    assert.deepEqual(textsOf(await node.storedUpTo('last')), expected);
    assert.deepEqual(await collector.samples('distributed_logger_collector_excluded_lines_total'), [1]);
  });

  test('under a limit, the stored and the reported lines add up through a kill', async (t) => {
    const node = await setUp(t, { values: { rateLimits: [{ pods: 'shop/web', bytesPerMinute: '64Ki' }] } });
    const lines = numbered('a line of a flood that is long enough to count', 20_000);
    await node.write('web', lines);
    const first = await node.collector();
    await node.storedUpTo(lines[0]);
    await first.stop('SIGKILL');
    await node.write('web', ['last']);
    const second = await node.collector();
    await node.storedUpTo('last');
    await rm(dirname(dirname(node.fileOf('web'))), { recursive: true });
    const limited = (unit) => second.samples(`distributed_logger_collector_limited_${unit}_total`);
    await eventually('the drop is counted', async () => (await limited('lines'))[0] > 0);
    const [[dropped], [bytes]] = [await limited('lines'), await limited('bytes')];
    const notice = `level=warn source=distributed-logger-collector msg="Log lines were dropped: the container printed more than collector.rateLimits allows" dropped_lines=${dropped} dropped_bytes=${bytes}`;
    const kept = textsOf(await node.storedUpTo(notice)).filter((text) => text !== notice);
    assert.deepEqual([kept.length + dropped, new Set(kept).size], [20_001, kept.length]);
    assert.equal(kept.join('').length + bytes, `${lines.join('')}last`.length);
    assert.ok(dropped > 15_000);
  });

  test('stores a notice for a record above the loggers’ limit, also if that makes the request too large', async (t) => {
    const environment = { DLOG_RECORD_LIMIT_BYTES: '4096', DLOG_BODY_LIMIT_BYTES: '8192' };
    const node = await setUp(t, { environment });
    const lines = numbered('line', 3000);
    await node.write('web', [...lines.toSpliced(10, 0, 'x'.repeat(5000), 'y'.repeat(100_000)), 'last']);
    const collector = await node.collector();
    const stored = textsOf(await node.storedUpTo('last'));
    const notices = stored.filter((text) =>
      text.includes('Log lines were lost: the loggers rejected a record'),
    );
    assert.deepEqual(notices.map((text) => text.split(' ').at(-1)).sort(), [
      'lost_bytes=100000',
      'lost_bytes=5000',
    ]);
    assert.deepEqual(
      stored.filter((text) => !notices.includes(text)),
      [...lines, 'last'],
    );
    assert.equal(
      (await collector.samples(LOSSES)).reduce((sum, count) => sum + count),
      2,
    );
  });

  test('finds the files that Docker has rotated while it was down', async (t) => {
    const node = await setUp(t);
    const target = join(node.directory, 'id-json.log');
    const lineOf = (text: string) =>
      `${JSON.stringify({ log: `${text}\n`, stream: 'stdout', time: new Date() })}\n`;
    await writeFile(target, lineOf('one'));
    await mkdir(dirname(node.fileOf('web')), { recursive: true });
    await symlink(target, node.fileOf('web'));
    const collector = await node.collector();
    await node.storedUpTo('one');
    await collector.stop('SIGTERM');
    await appendFile(target, lineOf('two'));
    await writeFile(`${target}.2.gz`, gzipSync(await readFile(target)));
    await writeFile(`${target}.1`, lineOf('three'));
    await writeFile(target, lineOf('four'));
    collector.start();
    assert.deepEqual(textsOf(await node.storedUpTo('four')), ['one', 'two', 'three', 'four']);
  });

  test('sends through an HTTP proxy, whose pages and refusals lose nothing', async (t) => {
    const node = await setUp(t);
    await using link = await startLink(node.directory, '127.0.0.1', [
      `server logger ${new URL(node.loggers.apis[0]).host}`,
    ]);
    const caFile = join(node.directory, 'ca.crt');
    await writeFile(caFile, link.ca);
    let isRefusing = true;
    const server = createServer((incoming, reply) => {
      if (isRefusing) return reply.writeHead(200, { 'content-type': 'text/html' }).end('<h1>Log in</h1>');
      const outgoing = request(incoming.url, { method: 'POST', headers: incoming.headers });
      incoming
        .pipe(outgoing)
        .on('response', (response) => response.pipe(reply.writeHead(response.statusCode, response.headers)));
    });
    server.on('connect', ({ url }, near) => {
      near.on('error', () => {});
      if (isRefusing) return near.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      const far = connect(Number(url.split(':')[1]), '127.0.0.1', () =>
        near.write('HTTP/1.1 200 OK\r\n\r\n'),
      );
      near.pipe(far.on('error', () => {})).pipe(near);
    });
    const proxy = await serve(t, server);
    for (const [text, settings, message] of [
      ['plain', { proxy }, /status 200, but not as a logger/],
      ['tunnelled', { proxy, endpoint: link.url, caFile }, /407 Proxy Authentication Required/],
    ] as const) {
      isRefusing = true;
      await node.write('web', [text]);
      const collector = await node.collector({ settings });
      await collector.says(message);
      isRefusing = false;
      await node.storedUpTo(text);
      await collector.stop('SIGTERM');
    }
    assert.deepEqual(textsOf(await node.storedUpTo('tunnelled')), ['plain', 'tunnelled']);
  });
});
