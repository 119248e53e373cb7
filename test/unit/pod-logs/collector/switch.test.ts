// The import of a state that the real OpenTelemetry Collector has written. test/shippers/switch.test.ts runs both collectors.
import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { Collector } from '../../../../src/pod-logs/collector/collector.ts';
import { NodeFiles } from '../../../../src/pod-logs/collector/node-files.ts';
import { Queue } from '../../../../src/pod-logs/collector/queue.ts';
import { type Store, storeIn } from '../../../../src/pod-logs/collector/store.ts';
import { importState } from '../../../../src/pod-logs/collector/switch/import.ts';
import { positionAfter } from '../../../../src/pod-logs/collector/switch/positions.ts';
import { createMask } from '../../../../src/pod-logs/shipping/mask.ts';
import { entriesOf, keyOf } from '../../../../src/pod-logs/shipping/otlp.ts';
import { checkDamagedState, stateDamages } from '../../../fuzz/targets/collector-state.ts';
import { SEED } from '../../../support/random.ts';
import { numbered, PodFiles, recordedNode } from '../../../support/switching.ts';

const RECORDED = recordedNode();
const EXPORTER = 'state/node-1/exporter_otlp_http_pods_logs';
const RECEIVER = 'state/node-1/receiver_filelog_pods';
const SECRET = 'gone password';
const TOPIC = { name: 'pods', header: 'pods', included: ['*'], excluded: [], flushMs: 200 };

function nodeOf(t, changes = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'switch-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [path, bytes] of RECORDED) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
  const own = join(directory, 'state/node-1/builtin');
  mkdirSync(own);
  const settings = {
    ...{
      clusterName: '',
      namespace: 'logs',
      loggers: { namespace: 'logs', name: 'logger' },
      topics: [TOPIC],
    },
    ...{ logsDirectory: join(directory, 'pods'), stateDirectory: join(directory, 'state'), queueBytes: 1e9 },
    ...{ multiline: false, multilineExcludePods: [], excludeContainers: [], rateLimits: [] },
    mask: { presets: [], fields: [], expressions: [] },
    ...changes,
  };
  const warnings: string[] = [];
  const sent = [];
  const rules = { settings, nodeName: 'node-1', podName: '', mask: createMask(settings.mask), onLoss() {} };
  const log = { info() {}, warn: ({ cause }) => warnings.push(cause) };
  const excludedIn = () => (text: string) => text === 'web 13' && 'excludeLines' in changes;
  return {
    files: new PodFiles(directory),
    warnings,
    pathOf: (path: string) => join(directory, path),
    /** Starts the collector, lets it take so many turns, and sends its queue. */
    async run({ turns = 100, wrap = (store: Store) => store } = {}) {
      const queue = new Queue(wrap(storeIn(own, assert.fail)), assert.fail);
      const parts = { ...rules, excludedIn, queue, files: new NodeFiles(), log };
      await importState(parts as never);
      const more = { pods: null, isDown: () => true, dateMs: Date.now, warn: assert.fail };
      const collector = new Collector({ ...parts, ...more } as never, 0);
      for (let turn = 0; turn < turns; turn += 1) {
        collector.poll(10_000 * turn);
        collector.work(10_000 * turn);
      }
      for (let next = queue.next('pods'); next !== null; next = queue.next('pods')) {
        sent.push(...entriesOf(next.request));
        queue.settle('pods', []);
      }
      queue.tidy();
    },
    sent,
    /** The sent lines that begin with a word. */
    lines: (word: string): string[] =>
      sent
        .map(({ text }) => text.replace(/ x+ /, ' '))
        .filter((text) => text.startsWith(word) && (word === SECRET || !text.startsWith(SECRET))),
  };
}

/** The lines that the recorded queue has twice, because both of the Collector's receivers had read them. */
const COPIES = { web: 0, young: 20, dns: 10, gone: 999, new: 0 };

/** The Collector has changed the order of its queue when it was restarted. */
const assertLines = (node, word: string, count: number) =>
  assert.deepEqual(
    node.lines(word).sort(),
    [...numbered(word, 0, count), ...numbered(word, 0, COPIES[word])].sort(),
  );

test('the queued lines are sent once, the files are read from their positions, and the state stays in place', async (t) => {
  const node = nodeOf(t);
  node.files.write('shop_web', numbered('web', 30, 40));
  node.files.compress(node.files.rotate('shop_web'));
  node.files.write('shop_web', numbered('web', 40, 50));
  node.files.write('shop_new', numbered('new', 0, 10));
  await node.run();
  await node.run();
  assertLines(node, 'web', 50);
  assertLines(node, 'new', 10);
  assertLines(node, 'gone', 1000);
  assert.deepEqual([node.warnings, node.lines('level=')], [[], []]);
  assert.ok(readFileSync(node.pathOf(EXPORTER)).equals(RECORDED.get(EXPORTER)));
});

test('the lines that only the second receiver has queued are read again, and its marks are not sent', async (t) => {
  const node = nodeOf(t);
  await node.run({ turns: 0 });
  await node.run();
  assertLines(node, 'young', 20);
  const keys = new Set(node.sent.map(({ attributes }) => attributes.map(keyOf).join()));
  assert.deepEqual([...keys], ['log.iostream']);
});

test('the lines that only the second receiver has queued are sent if their pod is gone', async (t) => {
  const node = nodeOf(t);
  node.files.delete('shop_young');
  await node.run();
  assert.deepEqual(new Set(node.lines('young')), new Set(numbered('young', 0, 20)));
});

test('an import that is interrupted at any write repeats and loses nothing', async (t) => {
  for (const isWritten of [false, true])
    for (let failing = 1, hasFailed = true; hasFailed; failing += 1) {
      const node = nodeOf(t);
      let writes = 0;
      const wrap = (store: Store): Store => ({
        ...store,
        write(name, bytes) {
          writes += 1;
          if (writes !== failing || isWritten) store.write(name, bytes);
          if (writes === failing) throw new Error('killed');
        },
      });
      hasFailed = await node.run({ turns: 0, wrap }).then(
        () => false,
        () => true,
      );
      assert.ok(hasFailed || failing > 4, 'the queue takes several batches');
      await node.run({ turns: 20 });
      assertLines(node, 'web', 30);
      assertLines(node, 'gone', 1000);
      assert.deepEqual(node.warnings, []);
    }
});

test('the present masks and filters apply to the queued lines', async (t) => {
  const mask = { presets: ['passwords'], fields: [], expressions: [] };
  const node = nodeOf(t, { mask, topics: [{ ...TOPIC, excluded: ['kube-*'] }], excludeLines: ['web 13'] });
  await node.run();
  assert.deepEqual(
    [node.lines(SECRET), node.lines('dns'), node.lines('web 13')],
    [['gone password=***', 'gone password=***'], [], []],
  );
  const other = nodeOf(t, { excludeContainers: ['app'] });
  await other.run();
  assert.deepEqual(other.lines(''), []);
});

test('a Collector that has run again without progress moves no position back', async (t) => {
  const node = nodeOf(t);
  node.files.write('shop_web', numbered('web', 30, 40));
  await node.run();
  node.files.rotate('shop_web');
  node.files.write('shop_web', numbered('web', 40, 50));
  await node.run();
  utimesSync(node.pathOf(RECEIVER), 1, 1);
  await node.run();
  assertLines(node, 'web', 50);
  assertLines(node, 'gone', 1000);
});

test('the log says so if the file that the Collector was reading is gone', async (t) => {
  const node = nodeOf(t);
  rmSync(node.files.rotate('kube-system_dns'));
  node.files.write('kube-system_dns', numbered('dns', 10, 20));
  await node.run();
  assertLines(node, 'dns', 20);
  assert.match(node.lines('level=').join('\n'), /^[^\n]*a log file was deleted before it was read[^\n]*$/);
});

const replaced = (from: string, to: string) => (bytes: Buffer) =>
  Buffer.from(bytes.toString('latin1').replaceAll(from, to), 'latin1');
const DAMAGES = [
  [RECEIVER, () => Buffer.alloc(0), /too short/],
  [RECEIVER, replaced('\xed\xda\x0c\xed\x02', '\xed\xda\x0c\xed\x03'), /unknown version 3/],
  [RECEIVER, replaced('knownFiles', 'knownFileZ'), /unknown format/],
  [EXPORTER, (bytes: Buffer) => Buffer.from(bytes).fill(7, 4096 + 32, 4096 + 33), /checksum/],
  [EXPORTER, (bytes: Buffer) => bytes.subarray(0, 500_000), /too short/],
  [EXPORTER, replaced('qmv0', 'qmv1'), /unknown format/],
  [EXPORTER, replaced('\x0d\x01\0\0\0', '\x0d\x02\0\0\0'), /unknown format/],
  [EXPORTER, replaced('\x2a\x08\x0a\x06web 13', '\x2a\x08\x3a\x06web 13'), /unknown format/],
] as const;

test('after one warning about a damaged or unknown state, the log files are read from the start', async (t) => {
  for (const [path, damage, cause] of DAMAGES) {
    const node = nodeOf(t);
    writeFileSync(node.pathOf(path), damage(RECORDED.get(path)));
    await node.run({ turns: 20 });
    await node.run({ turns: 20 });
    assert.equal(node.warnings.length, 1, String(cause));
    assert.match(node.warnings[0], cause);
    assert.deepEqual(node.lines('web').slice(-30), numbered('web', 0, 30));
    if (path === RECEIVER) assertLines(node, 'gone', 1000);
  }
});

test('the state of a topic that is no longer configured gives a warning', async (t) => {
  const node = nodeOf(t, { topics: [{ ...TOPIC, name: 'other' }] });
  await node.run();
  assert.match(node.warnings.join(), /^exporter_otlp_http_pods_logs belongs to no configured topic/);
  assert.deepEqual(node.lines('web'), numbered('web', 0, 30));
});

test('what is imported outlasts a divided request and a snapshot', (t) => {
  const store = storeIn(nodeOf(t).pathOf('state/node-1/builtin'), assert.fail);
  const imported = { version: 7, requests: { pods: { index: 1, crc: 2 } } };
  const address = { topic: 'pods', sender: 'node-1' };
  const request = { body: Buffer.from('lines'), plainBytes: 5, count: 1 };
  const queue = new Queue(store, assert.fail);
  queue.add(address, [request], {}, imported);
  queue.settle('pods', [request]);
  queue.settle('pods', []);
  assert.deepEqual(new Queue(store, assert.fail).imported, imported);
  for (let batch = 0; batch < 100; batch += 1) queue.add(address, [], {});
  queue.tidy();
  assert.deepEqual([store.names(), new Queue(store, assert.fail).imported], [['positions'], imported]);
});

test('each file of a container continues at its own offset, if that is the start of a line', (t) => {
  const node = nodeOf(t);
  const live = node.files.pathOf('shop_web');
  const paths = [`${live}.20260131-120001`, live];
  const [rotated, current] = paths.map((path) => readFileSync(path));
  const compressed = gunzipSync(readFileSync(`${live}.20260131-120000.gz`));
  const line = current.indexOf('\n') + 1;
  const positionsAt = (...offsets: number[]) => {
    const known = [compressed, rotated, current].map((firstBytes, at) => ({
      key: '',
      firstBytes,
      offset: offsets[at],
    }));
    const { files } = positionAfter(new NodeFiles(), live, known, undefined);
    return files.map(({ from, marks }) => [from, marks[0]]);
  };
  assert.deepEqual(positionsAt(Infinity, line, 2 * line), [
    [line, line],
    [0, 2 * line],
  ]);
  assert.deepEqual(positionsAt(Infinity, rotated.length, line + 1), [[0, 0]]);
  assert.deepEqual(positionsAt(line, rotated.length, 0), [
    [line, line],
    [0, rotated.length],
    [0, 0],
  ]);
});

test('the files that Docker has rotated before the known one are not read again', (t) => {
  const node = nodeOf(t);
  const lineOf = (log: string) =>
    Buffer.from(`${JSON.stringify({ log: `${log}\n`, stream: 'stdout', time: '2026-01-31T12:00:00Z' })}\n`);
  const target = node.pathOf('a-json.log');
  for (const suffix of ['', '.1', '.2'])
    writeFileSync(target + suffix, lineOf(`in ${suffix}`).toString().repeat(2));
  symlinkSync(target, node.pathOf('0.log'));
  const firstBytes = lineOf('in .1');
  const known = [{ key: '', firstBytes, offset: firstBytes.length }];
  const { files } = positionAfter(new NodeFiles(), node.pathOf('0.log'), known, undefined);
  assert.deepEqual(
    files.map(({ from }) => from),
    [firstBytes.length, 0],
  );
});

test('damaged files are read in bounded time and memory', async () => {
  await fc.assert(fc.property(stateDamages, checkDamagedState), { seed: SEED, numRuns: 30 });
});
