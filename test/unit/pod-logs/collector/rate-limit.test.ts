// collector.rateLimits on a simulated node. test/simulation/collector.test.ts mixes limits with faults.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pods } from '../../../../src/pod-logs/collector/pods.ts';
import { droppedIn, isNotice, pathOf, SimulatedNode } from '../../../simulation/collector/node.ts';

const KiB = 1024;
const LIMIT = 256 * KiB;
/** Of a burst: the allowance, one line on credit, and the last lines. */
const KEPT = 256 + 1 + 128;
const WEB = pathOf('web');
const TRACE = ['java.io.IOException: disk', ...Array(3000).fill('\tat a.B(B.java:1)')];

function nodeOf(settings = {}, parts = {}) {
  const rateLimits = [{ pods: 'shop/web*', bytesPerMinute: LIMIT }];
  const node = new SimulatedNode({ settings: { rateLimits, ...settings }, ...parts });
  let printed = 0;
  return Object.assign(node, {
    /** Each line has 1 KiB. */
    flood(count: number, path = WEB, stream = 'stdout') {
      const lines = Array.from({ length: count }, () => `line ${printed++} `.padEnd(KiB, '.'));
      node.print(path, lines, stream);
    },
    keptOf: (pod = 'web') => node.textsOf(pod).filter((text) => !droppedIn(text)),
    droppedOf: (pod = 'web') =>
      node.textsOf(pod).reduce((sum, text) => sum + (droppedIn(text)?.lines ?? 0), 0),
  }).start();
}

test('a steady flood gets its limit and one notice a minute, and its neighbour loses nothing', () => {
  const counted = [];
  const node = nodeOf(
    {},
    { onDropped: ({ pods }, { lines, bytes }) => counted.push({ pods, lines, bytes }) },
  );
  for (let second = 0; second < 300; second += 1) {
    node.flood(20);
    node.flood(20, pathOf('db'));
    node.run(1000);
  }
  node.run(70_000);
  assert.deepEqual([node.keptOf('db').length, node.droppedOf('db')], [6000, 0]);
  // The first minute's allowance, five more minutes, and the last lines.
  assert.ok(Math.abs(node.keptOf().length - (6 * 256 + 128)) < 10, `${node.keptOf().length} lines`);
  assert.equal(node.keptOf().length + node.droppedOf(), 6000);
  const notices = node.textsOf('web', 'stderr').map(droppedIn);
  assert.equal(notices.length, 5);
  assert.ok(notices.every(({ lines, bytes }) => bytes === lines * KiB));
  assert.deepEqual(
    counted,
    notices.map((notice) => ({ pods: 'shop/web*', ...notice })),
  );
});

test('a container that is just above a low limit gets one notice a minute too', () => {
  const node = nodeOf({ rateLimits: [{ pods: '*/*', bytesPerMinute: 64 * KiB }] });
  node.kill();
  for (let line = 0; line < 30 * 80; line += 1, node.nowMs += 750) node.flood(1);
  const { length } = node.start().run().textsOf('web', 'stderr');
  assert.ok(length >= 15 && length <= 19, `${length} notices`);
});

test('a backlog is no flood', () => {
  const node = nodeOf();
  node.kill();
  for (let minute = 0; minute < 20; minute += 1, node.nowMs += 60_000) node.flood(250);
  assert.deepEqual([node.start().run().keptOf().length, node.droppedOf()], [5000, 0]);
});

test('a clock that is set back drops nothing', () => {
  const node = nodeOf();
  node.files.append(WEB, node.line('from the future', 'stdout', 'F', 3_600_000));
  node.kill();
  for (let minute = 0; minute < 5; minute += 1, node.nowMs += 60_000) node.flood(250);
  assert.deepEqual([node.start().run().keptOf().length, node.droppedOf()], [1251, 0]);
});

test('a program that prints in bursts stays within its limit', () => {
  const node = nodeOf();
  for (let burst = 0; burst < 120; burst += 1) {
    node.flood(200);
    node.run(5000);
  }
  assert.ok(node.keptOf().length <= 11 * 256 + 1, `${node.keptOf().length} lines`);
});

for (const [state, isOver] of [
  [{ state: { terminated: {} } }, true],
  [{ state: { waiting: {} }, lastState: { terminated: {} } }, true],
  [{ state: { running: {} }, restartCount: 1 }, true],
  [{ state: { running: {} } }, false],
  [{ state: { waiting: {} } }, false],
] as const)
  test(`the trace that ends a flood ${isOver ? 'arrives at once' : 'waits'} with ${JSON.stringify(state)}`, () => {
    const pods = new Pods();
    const metadata = { namespace: 'shop', name: 'web', uid: '0a' };
    const status = { containerStatuses: [{ name: 'app', restartCount: 0, ...state }] };
    pods.note([[{ type: 'ADDED', object: { metadata, status } }], '1', 1], 0);
    const rateLimits = [{ pods: '*/*', bytesPerMinute: 64 * KiB }];
    const node = nodeOf({ multiline: true, rateLimits }, { pods });
    node.flood(3000, WEB, 'stderr');
    node.print(WEB, [...TRACE, 'exit status 1'], 'stderr');
    assert.equal(node.run(3000).keptOf().at(-1) === 'exit status 1', isOver);
    assert.equal(node.droppedOf() > 0, isOver);
    const [trace, last] = node.run(180_000).keptOf().slice(-2);
    assert.deepEqual([trace.endsWith(TRACE.join('\n')), last], [true, 'exit status 1']);
  });

test('a flood on stdout neither drops nor delays a long report on stderr, or the lines after it', () => {
  const node = nodeOf();
  for (let second = 0; second < 30; second += 1) {
    node.flood(200);
    if (second === 10) node.flood(250, WEB, 'stderr');
    node.print(WEB, [`error ${second}`], 'stderr');
    node.run(1000);
  }
  assert.equal(node.run(1000).textsOf('web', 'stderr').length, 280);
});

test('a collector that stops in the middle of a flood leaves no notice to the next', () => {
  const node = nodeOf();
  node.flood(1000);
  node.run(1500).flood(1000);
  node.stop();
  node.start().run(500);
  assert.ok(node.droppedOf() >= 1000 - KEPT);
});

test('the first matching entry applies, 0 is no limit, and excluded lines use no allowance', () => {
  const rateLimits = [
    { pods: 'shop/web-free', bytesPerMinute: 0 },
    { pods: 'shop/*', bytesPerMinute: LIMIT },
  ];
  const node = nodeOf({ rateLimits }, { excludedIn: () => (text) => text.startsWith('noise') });
  for (const path of [WEB, pathOf('web-free'), pathOf('other', 'bank')]) node.flood(1000, path);
  node.print(pathOf('noisy'), Array(5000).fill('noise'.padEnd(KiB)));
  node.flood(200, pathOf('noisy'));
  node.run(70_000);
  assert.deepEqual(['web', 'web-free', 'other', 'noisy'].map(node.droppedOf), [1000 - KEPT, 0, 0, 0]);
});

test('after a kill, the waiting lines are stored and the dropped ones reported, also if the limit is gone', () => {
  for (const keepsLimit of [true, false]) {
    const node = nodeOf();
    node.flood(1000);
    node.run(1500);
    assert.ok(node.keptOf().length < 300);
    assert.ok(![...node.store.files.values()].some((bytes) => bytes.includes('line 999')));
    if (!keepsLimit) node.settings.rateLimits = [];
    node.start().run(70_000);
    assert.deepEqual([node.keptOf().length, node.droppedOf()], [KEPT, 1000 - KEPT]);
    assert.match(node.keptOf().at(-1), /^line 999 /);
  }
});

test('a limit that is gone drops nothing while its notice is owed, also if the times of the lines stand still', () => {
  const node = nodeOf();
  const floodMs = node.nowMs;
  node.flood(1000);
  node.run(1500).settings.rateLimits = [];
  for (let kills = 0; kills < 3; kills += 1) {
    node.kill();
    for (let line = 0; line < 500; line += 1)
      node.files.append(
        WEB,
        node.line(`late ${line} `.padEnd(KiB, '.'), 'stdout', 'F', floodMs - node.nowMs),
      );
    node.start().run(1500);
  }
  node.run(70_000);
  assert.deepEqual([node.keptOf().length, node.droppedOf()], [KEPT + 1500, 1000 - KEPT]);
});

test('a deleted pod gets its last lines and its notice at once', () => {
  const node = nodeOf();
  node.flood(1000);
  node.run(500).files.removeAll(WEB);
  assert.deepEqual([node.run(1000).keptOf().length, node.droppedOf()], [KEPT, 1000 - KEPT]);
});

test('if a pod is deleted while no collector runs, the waiting lines are reported as lost', () => {
  const node = nodeOf();
  node.flood(1000);
  node.run(1500).kill();
  node.files.removeAll(WEB);
  const [notice, ...others] = node.start().run().textsOf('web').filter(isNotice);
  const lost = Number(/lost_bytes=(\d+)/.exec(notice)[1]) / KiB;
  assert.deepEqual([others, node.keptOf().length - 1 + node.droppedOf() + lost], [[], 1000]);
});

test('on a full disk, a notice that cannot be written is reported with the bytes that it stands for', () => {
  const list = [];
  const reserve = { read: () => list, write: (_, containers) => Object.assign(list, containers) };
  const node = nodeOf({}, { reserve });
  node.flood(10);
  node.run(2000).store.fate = () => 'refused';
  node.flood(2000);
  node.run(1000).stop();
  node.store.fate = () => 'done';
  node.files.removeAll(WEB);
  const [notice] = node.start().run().textsOf('web').filter(isNotice);
  assert.equal(Number(/lost_bytes=(\d+)/.exec(notice)[1]), 2000 * KiB);
});

test('waiting lines are stored before a flood on the other stream rotates their file away', () => {
  const node = nodeOf({ rateLimits: [{ pods: '*/*', bytesPerMinute: 64 * KiB }] });
  node.flood(180, WEB, 'stderr');
  for (let file = 0; file < 3; file += 1) {
    node.print(WEB, Array(100).fill('x'.repeat(64 * KiB)));
    node.run(1000).rotate(WEB, 4);
  }
  assert.equal(node.run(1000).textsOf('web', 'stderr').length, 180);
});

test('a private key stays masked if a kill falls between its dropped and its waiting lines', () => {
  const node = nodeOf();
  const body = Array.from(
    { length: 20 },
    (_, at) => `MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8c${at + 10}`,
  );
  node.flood(1000);
  node.print(WEB, [
    '-----BEGIN PRIVATE KEY-----',
    ...body,
    '-----END PRIVATE KEY-----',
    'x'.repeat(128 * KiB - 300),
  ]);
  node.run(1500).start().run(70_000);
  assert.ok(node.keptOf().includes('***'));
  assert.deepEqual(
    node.keptOf().filter((text) => text.includes('MIIE')),
    [],
  );
});
