// The lines of a container whose files are deleted are in the queue, or have a notice, whenever the collector ends.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { reserveAt } from '../../../../src/pod-logs/collector/reserve.ts';
import { isNotice, pathOf, SimulatedNode, START_MS } from '../../../simulation/collector/node.ts';

const [JOB, FLOOD, QUIET] = ['job', 'flood', 'quiet'].map((name) => pathOf(name));
const numbered = (name: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${name} ${at}`.padEnd(200, '.'));
const limits = { batchBytes: 130_000 };
/** The loggers respond to nothing meanwhile. */
function read(node, polls = 1) {
  for (let count = 0; count < polls; count += 1) {
    node.poll();
    node.work();
  }
}

function besideFlood(parts = {}) {
  const node = new SimulatedNode({ limits, ...parts }).start();
  node.print(QUIET, ['old']);
  node.run().print(FLOOD, numbered('flood', 10_000));
  read(node);
  return node;
}

function reservePath(t) {
  const directory = mkdtempSync(join(tmpdir(), 'reserve-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return join(directory, 'reserve');
}

const noticesOf = (node, pod) => node.textsOf(pod).filter(isNotice);

describe('while the loggers are slow', () => {
  test('a deleted Job is in the queue at once, in order, and survives a kill', () => {
    const node = new SimulatedNode({ limits }).start();
    const lines = numbered('job', 5000);
    node.print(JOB, lines);
    read(node);
    node.files.removeAll(JOB);
    read(node);
    assert.deepEqual(node.start().run().textsOf('job'), lines);
  });

  test('the lines of a Job that are in no batch yet stay before its later ones', () => {
    const node = new SimulatedNode({ limits }).start();
    node.print(JOB, ['first']);
    node.run(500).print(JOB, ['second']);
    read(node);
    node.print(JOB, ['third']);
    node.files.removeAll(JOB);
    assert.deepEqual(node.run().textsOf('job'), ['first', 'second', 'third']);
  });

  for (const queueBytes of [2 ** 28, 600_000])
    test(`a quiet pod overtakes a deleted Job, which a flood does not stop, with a queue of ${queueBytes} bytes`, () => {
      const node = besideFlood({ settings: { queueBytes } });
      node.print(FLOOD, numbered('more', 15_000));
      node.print(JOB, numbered('job', 5000));
      read(node);
      node.files.removeAll(JOB);
      const step = () => {
        read(node);
        node.send();
      };
      for (let round = 0; round < 4; round += 1) {
        for (let count = 0; count <= round; count += 1) step();
        node.print(QUIET, [`new ${round}`]);
        for (let count = 0; count < 5; count += 1) step();
        assert.equal(node.textsOf('quiet').at(-1), `new ${round}`);
        assert.ok(node.queue.bytesOf('pods') < queueBytes + 400_000);
      }
      assert.ok(node.textsOf('job').length === 5000 && node.textsOf('flood').length < 25_000);
      assert.equal(node.run().textsOf('job').length, 5000);
    });

  test('a request whose response is lost is stored once, whichever batch is sent first after a kill', () => {
    for (let sent = 0; sent < 6; sent += 1) {
      const node = besideFlood();
      node.print(JOB, numbered('job', 2000));
      read(node);
      node.files.removeAll(JOB);
      for (let count = 0; count <= sent; count += 1) {
        read(node);
        node.send('pods', { losesResponse: count === sent });
      }
      node.start().run();
      assert.deepEqual([node.textsOf('job').length, node.textsOf('flood').length], [2000, 10_000]);
    }
  });

  test('a static pod that comes back with the same path repeats nothing, and keeps its order', () => {
    for (const queueBytes of [2 ** 28, 400_000]) {
      const node = new SimulatedNode({ limits, settings: { queueBytes } }).start();
      const lines = numbered('old', 4000);
      node.print(JOB, lines);
      read(node);
      node.files.removeAll(JOB);
      read(node);
      node.print(JOB, ['new']);
      read(node);
      const texts = node.run().start().run().textsOf('job');
      assert.deepEqual([texts.filter((text) => text !== 'new'), texts.length], [lines, 4001]);
    }
  });

  for (const [which, pod] of Object.entries({ new: 'job', idle: 'quiet' }))
    test(`the ${which} pod that is deleted just before a kill has a notice`, () => {
      const node = besideFlood();
      node.print(pathOf(pod), ['unread']);
      read(node);
      node.files.removeAll(pathOf(pod));
      assert.match(noticesOf(node.start().run(), pod).join(), /^[^,]*lost_bytes=47$/);
    });
});

test('while the loggers are down, a new Job is in the queue at once', () => {
  const node = new SimulatedNode().start();
  node.isDown = true;
  node.print(QUIET, ['old']);
  node.run(500).print(JOB, ['done']);
  node.run(500).files.removeAll(JOB);
  node.start().isDown = false;
  assert.deepEqual(node.run().textsOf('job'), ['done']);
});

test('while the loggers are down, the last lines of a pod are in the queue as soon as its files are deleted', () => {
  const node = new SimulatedNode().start();
  node.isDown = true;
  node.print(JOB, ['first']);
  node.run(500).print(JOB, ['last']);
  node.run(500).files.removeAll(JOB);
  node.run(500).start().isDown = false;
  assert.deepEqual(node.run().textsOf('job'), ['first', 'last']);
});

test('a static pod that is back before the end of its former files is saved repeats nothing', () => {
  const node = new SimulatedNode().start();
  node.print(JOB, ['old']);
  node.run().files.removeAll(JOB);
  for (let count = 0; count < 2; count += 1) node.poll();
  node.print(JOB, ['new']);
  assert.deepEqual(node.run().start().run().textsOf('job'), ['old', 'new']);
});

test('after SIGTERM, no line waits for the flush interval', () => {
  const node = new SimulatedNode().start();
  node.print(QUIET, ['first']);
  node.run(500).collector.hurry();
  node.print(QUIET, ['second']);
  assert.deepEqual(node.run(500).textsOf('quiet'), ['first', 'second']);
});

describe('after SIGTERM, while a flood has deleted rotations', () => {
  const lines = numbered('flood', 15_000);
  function hurried() {
    const node = new SimulatedNode({ limits }).start();
    for (let from = 0; from < 9000; from += 3000) {
      node.print(FLOOD, lines.slice(from, from + 3000));
      read(node);
      node.rotate(FLOOD, 2);
    }
    node.rotate(FLOOD, 2);
    node.print(FLOOD, lines.slice(9000));
    read(node, 4);
    assert.ok(node.queue.bytesOf('pods') < 500_000);
    node.collector.hurry();
    read(node, 2);
    return node;
  }
  const floodOf = (node) => node.textsOf('flood').filter((text) => !isNotice(text));

  test('they survive a kill, and stay before its later lines', () => {
    const node = hurried().start();
    read(node, 4);
    assert.deepEqual(floodOf(node.run()), lines);
  });

  test('they keep their order if the pod is deleted before another kill', () => {
    const node = hurried().start();
    node.isDown = true;
    node.run().files.removeAll('/');
    node.run().start().isDown = false;
    assert.deepEqual(floodOf(node.run()), lines);
  });

  test('its other lines wait in their files, and a quiet pod overtakes it', () => {
    const node = hurried();
    assert.ok(node.queue.bytesOf('pods') < 2_400_000);
    node.print(QUIET, ['last']);
    for (let count = 0; count < 6; count += 1) {
      read(node);
      node.send();
    }
    assert.deepEqual(node.textsOf('quiet'), ['last']);
    assert.deepEqual(floodOf(node.run()), lines);
  });
});

test('after a kill, a quiet pod still overtakes a deleted Job', () => {
  const node = new SimulatedNode({ limits }).start();
  node.print(JOB, numbered('job', 5000));
  read(node);
  node.files.removeAll(JOB);
  read(node);
  node.start().print(QUIET, ['new']);
  for (let count = 0; count < 6; count += 1) {
    read(node);
    node.send();
  }
  assert.deepEqual(node.textsOf('quiet'), ['new']);
  assert.ok(node.textsOf('job').length < 5000);
});

test('a stop names what it abandons, and the next start stores a notice for a deleted Job', () => {
  const node = besideFlood();
  node.print(JOB, ['unread']);
  node.poll();
  node.files.removeAll(JOB);
  const abandoned = node.collector.stop(node.nowMs, () => false);
  assert.deepEqual(
    abandoned.map(([key]) => key),
    ['shop_job_0a/app/0.log', 'shop_flood_0a/app/0.log'],
  );
  assert.match(node.start().run().textsOf('job').join(), /^[^,]*lost_bytes=47$/);
  assert.deepEqual(noticesOf(node, 'flood'), []);
});

describe('while the state disk is full', () => {
  function withFullDisk(t) {
    const node = new SimulatedNode({ reserve: reserveAt(reservePath(t)) }).start();
    node.print(QUIET, ['old']);
    node.run().store.fate = (kind) => (kind === 'write' ? 'refused' : 'done');
    // The first is in the batch that fails, and the second is never read.
    for (const name of ['read', 'unread']) {
      node.print(pathOf(name), ['done']);
      node.run(1000).files.removeAll(pathOf(name));
    }
    node.print(QUIET, ['new']);
    return node.run(1000);
  }

  test('deleted Jobs get one notice each after kills, and a running pod loses nothing', (t) => {
    const node = withFullDisk(t).start().run().start().run();
    node.store.fate = () => 'done';
    node.start().run().start().run();
    for (const name of ['read', 'unread']) assert.deepEqual(node.textsOf(name).map(isNotice), [true]);
    assert.match(node.textsOf('unread')[0], /lost_bytes=45$/);
    assert.ok(node.stored.every(({ seconds }) => seconds >= START_MS / 1000));
    assert.deepEqual(node.textsOf('quiet'), ['old', 'new']);
  });

  test('they get their lines and no notice if the disk has room again first', (t) => {
    const node = withFullDisk(t);
    node.store.fate = () => 'done';
    node.run().start().run();
    assert.deepEqual([node.textsOf('read'), node.textsOf('unread')], [['done'], ['done']]);
  });

  test('the reserve never grows, keeps the first containers, and is ignored if it is torn', (t) => {
    const path = reservePath(t);
    const reserve = reserveAt(path);
    const { size } = statSync(path);
    const all = numbered('é', 5000).map((key) => [key, { unreadBytes: 1, seconds: 2 }]);
    reserve.write(7, all);
    const kept = reserveAt(path).read(7);
    assert.ok(kept.length > 900);
    assert.deepEqual([kept, statSync(path).size], [all.slice(0, kept.length), size]);
    reserve.write(8, all.slice(0, 1));
    assert.deepEqual([reserve.read(7), reserve.read(8)], [[], all.slice(0, 1)]);
    writeFileSync(path, readFileSync(path, 'utf8').replace('"seconds":2', '"seconds":3'));
    assert.deepEqual(reserve.read(8), []);
  });
});
