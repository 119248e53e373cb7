// The queue and its driver after rare failures of the disk.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { Driver } from '../../../../src/pod-logs/collector/driver.ts';
import { deferred, Queue } from '../../../../src/pod-logs/collector/queue.ts';
import { MemoryStore } from '../../../simulation/collector/disks.ts';
import { pathOf, SimulatedNode, topic } from '../../../simulation/collector/node.ts';
import { eventually } from '../../../support/eventually.ts';

const ADDRESS = { topic: 'pods', sender: 'node' };
const FIRST = '000000000001.batch';
const requestsOf = (...texts: string[]) =>
  texts.map((text) => ({ body: Buffer.from(text), plainBytes: text.length, count: 1 }));

function setUp(...texts: string[]) {
  const store = new MemoryStore();
  const damages = [];
  const open = () => new Queue(store, (problem) => damages.push(problem));
  const queue = open();
  queue.add(ADDRESS, requestsOf(...texts), { key: { files: [], unreadBytes: 0, seconds: 1 } });
  return { store, damages, open, queue };
}

function drained(queue) {
  const texts = [];
  for (let next = queue.next('pods'); next !== null; next = queue.next('pods')) {
    texts.push(next.request.body.toString());
    queue.settle('pods', []);
  }
  return texts;
}

test('a truncation that a kill may have left unsynced is repeated before the next request is sent', (t) => {
  const { store, open, queue } = setUp('one', 'two');
  queue.settle('pods', []);
  const truncate = t.mock.method(store, 'truncate');
  const reopened = open();
  assert.equal(truncate.mock.callCount(), 1);
  assert.deepEqual(drained(reopened), ['two']);
});

test('a request that is cut short is reported, and the others are sent', () => {
  const { store, open, damages } = setUp('one', 'two');
  store.truncate(FIRST, store.sizeOf(FIRST) - 1);
  assert.deepEqual([drained(open()), damages.length], [['two'], 1]);
});

for (const [reason, spoil] of Object.entries({
  'it is too short': (bytes) => bytes.subarray(0, 20),
  'its checksum is wrong': (bytes) => Buffer.from(bytes.toString('latin1').replace('node', 'nodf'), 'latin1'),
  'it has the unknown version 2': (bytes) => {
    bytes.write('2', bytes.indexOf('"version":1') + 10);
    bytes.writeUInt32LE(crc32(bytes.subarray(8, 8 + bytes.readUInt32LE(0))), 4);
    return bytes;
  },
}))
  test(`a batch is skipped, and reported only once, if ${reason}`, () => {
    const { store, open, damages } = setUp('one');
    store.files.set(FIRST, spoil(store.files.get(FIRST)));
    assert.deepEqual([drained(open()), drained(open())], [[], []]);
    assert.deepEqual(damages, [`${FIRST} is skipped, so lines may be lost or repeated: ${reason}`]);
  });

test('a read error is not taken for damage', () => {
  const { store, open, damages } = setUp('one');
  store.read = () => assert.fail('EIO');
  assert.throws(open, /EIO/);
  delete store.read;
  assert.deepEqual([drained(open()), damages], [['one'], []]);
});

test('replacing a request keeps the later ones and the positions, and gives no damaged one a new checksum', () => {
  const [whole, damaged] = [setUp('one', 'two', 'three'), setUp('one', 'two', 'three')];
  const bytes = damaged.store.files.get(FIRST);
  bytes[bytes.lastIndexOf('two')] ^= 1;
  for (const { queue } of [whole, damaged]) queue.settle('pods', requestsOf('o', 'ne'));
  assert.deepEqual([whole.open().positions.size, drained(whole.open())], [1, ['o', 'ne', 'two', 'three']]);
  assert.deepEqual([drained(damaged.open()), damaged.damages.length], [['o', 'ne'], 1]);
});

test('no batch gets a number that the snapshot includes', () => {
  const { open, queue } = setUp();
  for (let count = 0; count < 100; count += 1) queue.add(ADDRESS, [], {});
  queue.tidy();
  open().add(ADDRESS, [], { key: null });
  assert.equal(open().positions.size, 0);
});

test('deferred batches wait for the earlier ones, and are sent beside the later ones', () => {
  const { open, queue: first } = setUp('a');
  for (const text of ['b', 'X', 'Y', 'c', 'd', 'e', 'Z'])
    first.add(/[A-Z]/.test(text) ? deferred(ADDRESS) : ADDRESS, requestsOf(text), {});
  const [queue, rounds] = [open(), []];
  while (queue.batchesOf('pods') > 0) {
    const channels = queue.channelsOf('pods');
    rounds.push(channels.map((channel) => queue.next(channel).request.body).join(''));
    for (const channel of channels) queue.settle(channel, []);
  }
  assert.deepEqual(rounds, ['a', 'b', 'cX', 'dY', 'e', 'Z']);
});

function driving(queue) {
  const responses = new Map();
  const driver = new Driver({
    settings: { topics: [topic('pods')] },
    queue,
    collector: { poll() {}, work: () => false, stop: () => [] },
    metrics: {},
    warn() {},
    sender: { send: (_, { body }) => new Promise((resolve) => responses.set(body.toString(), resolve)) },
  });
  async function respond(text) {
    await nextTurn();
    responses.get(text)({ kind: 'stored', rejected: 0 });
    await nextTurn();
  }
  return { driver, respond, sent: () => [...responses.keys()].join('') };
}

test('a deferred request without a response delays no later batch', async () => {
  const { queue } = setUp();
  queue.add(deferred(ADDRESS), requestsOf('X'), {});
  queue.add(ADDRESS, requestsOf('a', 'b'), {});
  const { driver, respond } = driving(queue);
  for (const text of 'abX') await respond(text);
  await driver.stop(0);
  assert.equal(queue.batchesOf('pods'), 0);
});

test('a stop sends the deferred batch that waited for an earlier one', async () => {
  const { queue } = setUp('a');
  queue.add(deferred(ADDRESS), requestsOf('X', 'Y'), {});
  const { driver, respond, sent } = driving(queue);
  const stopping = driver.stop(0);
  for (const text of 'aXY') await respond(text);
  await stopping;
  assert.deepEqual([sent(), queue.batchesOf('pods')], ['aXY', 0]);
});

test('while a batch may be on the disk after a failed write, no other topic’s batch takes its number', (t) => {
  const topics = [topic('pods', ['shop']), topic('system', ['system'])];
  const node = new SimulatedNode({ settings: { topics } }).start();
  node.print(pathOf('dns', 'system'), ['dns']);
  node.store.fate = () => 'unsynced';
  node.run(500).print(pathOf('web'), ['web']);
  node.store.fate = t.mock.fn(() => 'refused');
  node.stop();
  assert.equal(node.store.fate.mock.callCount(), 1);
  node.store.fate = () => 'done';
  assert.deepEqual(
    node
      .start()
      .run()
      .stored.map(({ text }) => text)
      .sort(),
    ['dns', 'web'],
  );
});

test('the driver goes on after errors of the disk, reads as soon as there is room, and not after its stop', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { queue } = setUp('one', 'two');
  const [warnings, sent] = [[], []];
  t.mock.method(queue, 'tidy').mock.mockImplementationOnce(() => assert.fail('ENOSPC'));
  const collector = { poll() {}, work: t.mock.fn(() => false), stop: () => [] };
  const { promise: responding, resolve: respond } = Promise.withResolvers();
  const driver = new Driver({
    settings: { topics: [topic('pods')] },
    queue,
    collector,
    metrics: {},
    warn: (text) => warnings.push(text),
    sender: {
      async send(_, { body }) {
        if (sent.push(body.toString()) === 2) await responding;
        return { kind: 'stored', rejected: 0 };
      },
    },
  });
  await nextTurn();
  assert.deepEqual([sent, collector.work.mock.callCount()], [['one', 'two'], 2]);
  const stopping = driver.stop(0);
  respond();
  await stopping;
  assert.deepEqual(
    [warnings, collector.work.mock.callCount()],
    [['the queue in collector.hostPath cannot be used'], 2],
  );
});

test('the driver repeats a failed read or truncation, and sends each request once', async (t) => {
  const { queue } = setUp('one', 'two');
  for (const method of ['next', 'settle'])
    t.mock.method(queue, method).mock.mockImplementationOnce(() => assert.fail('EIO'));
  const sent = [];
  const driver = new Driver({
    settings: { topics: [topic('pods')] },
    queue,
    collector: { poll() {}, work: () => false, stop: () => [] },
    metrics: {},
    warn() {},
    sender: {
      async send(_, { body }) {
        sent.push(body.toString());
        return { kind: 'stored', rejected: 0 };
      },
    },
  });
  t.after(() => driver.stop(0));
  await eventually('the queue is sent', async () => queue.batchesOf('pods') === 0);
  assert.deepEqual(sent, ['one', 'two']);
});

test('a failed batch is replaced, even if nothing is left to save', () => {
  let attributes = {};
  const node = new SimulatedNode({ pods: { find: () => attributes } }).start();
  node.print(pathOf('web'), ['first']);
  node.run().store.fate = () => 'unsynced';
  attributes = { 'dlog.collect': 'false' };
  node.run(500).store.fate = () => 'done';
  attributes = {};
  assert.equal(node.run().start().queue.positions.get('shop_web_0a/app/0.log').withheld, undefined);
});

test('the position of a container that is now excluded is forgotten with its files', () => {
  const node = new SimulatedNode().start();
  node.print(pathOf('web'), ['first']);
  node.run().settings.excludeContainers = ['app'];
  assert.equal(node.start().run().queue.positions.size, 1);
  node.files.removeAll('/');
  assert.equal(node.run().queue.positions.size, 0);
});
