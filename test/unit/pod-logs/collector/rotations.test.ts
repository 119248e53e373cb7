// Rare states of a container's files. collector.test.ts has the usual rotations and losses.
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Container } from '../../../../src/pod-logs/collector/container.ts';
import { NodeFiles } from '../../../../src/pod-logs/collector/node-files.ts';
import { openAll } from '../../../../src/pod-logs/collector/open-all.ts';
import { isNotice, pathOf, SimulatedNode } from '../../../simulation/collector/node.ts';

const WEB = pathOf('web');
const KiB = 1024;
const shown = (node) =>
  node.textsOf('web').map((text) => (isNotice(text) ? text.replace(/.*lost: (.*)"/, '$1') : text));
const TRUNCATED = 'a log file was truncated while it was read';
const damaged = (bytes: number) => `a log file is not in the runtime's format lost_bytes=${bytes}`;

function temporaryDirectory(t): string {
  const directory = fs.mkdtempSync(join(tmpdir(), 'rotations-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

/** Real files as Docker keeps them: the lines 9 to 1 in rotated files, and 0 in the live one. */
function dockerNode(t) {
  const directory = temporaryDirectory(t);
  const files = new NodeFiles();
  const node = new SimulatedNode({ files, settings: { logsDirectory: `${directory}/pods` } });
  const [link, target] = [directory + WEB, `${directory}/a-json.log`];
  const nameOf = (number: number) => (number === 0 ? target : `${target}.${number}`);
  const print = (number: number, text: string) =>
    fs.appendFileSync(
      nameOf(number),
      `${JSON.stringify({ log: `${text}\n`, stream: 'stdout', time: '2026-01-31T12:00:00Z' })}\n`,
    );
  const lines = [...'9876543210'];
  for (const text of lines) print(Number(text), text);
  fs.mkdirSync(join(link, '..'), { recursive: true });
  fs.symlinkSync(target, link);
  t.after(() => {
    fs.rmSync(`${directory}/pods`, { recursive: true, force: true });
    node.run();
  });
  return {
    node,
    lines,
    print,
    rotate(text: string) {
      for (let number = 8; number >= 0; number -= 1) fs.renameSync(nameOf(number), nameOf(number + 1));
      print(0, text);
    },
    /** The kubelet's attempt to rotate the link, which cri-dockerd refuses. */
    whileRenamed(call: () => void) {
      fs.renameSync(link, `${link}.20260131-120000`);
      call();
      fs.renameSync(`${link}.20260131-120000`, link);
    },
  };
}

test('the kubelet’s failed rotation of Docker’s link repeats no file', (t) => {
  const { node, lines, rotate, whileRenamed } = dockerNode(t);
  node.start().run();
  whileRenamed(() => node.run());
  rotate('next');
  assert.deepEqual(shown(node.run()), [...lines, 'next']);
});

test('a collector that starts while the link is renamed finds all of Docker’s files', (t) => {
  const { node, lines, print, rotate, whileRenamed } = dockerNode(t);
  node.start().run();
  print(0, 'late');
  rotate('next');
  whileRenamed(() => node.start().run());
  rotate('last');
  assert.deepEqual(shown(node.run()), [...lines, 'late', 'next', 'last']);
});

test('a listing that misses the rotated files does not make them new', () => {
  const node = new SimulatedNode().start();
  const lines = [...'12345678'];
  for (const text of lines) {
    node.print(WEB, [text]);
    node.rotate(WEB);
  }
  node.print(WEB, ['live']);
  Object.assign(node.run().files, { rotationsOf: () => [], stat: () => null });
  delete node.run().files.rotationsOf;
  delete node.files.stat;
  node.rotate(WEB);
  assert.deepEqual(shown(node.run()), [...lines, 'live']);
});

/** logrotate empties the file, and conmon continues at its former offset. */
function empty(node, sizeBytes: number): void {
  node.files.paths.get(WEB).bytes = Buffer.alloc(sizeBytes);
}

test('a file that is emptied under a writer that does not append loses no later line', () => {
  for (const zeros of [100, 64 * KiB, 256 * KiB - 10, 256 * KiB, 512 * KiB - 10, 2000 * KiB]) {
    const node = new SimulatedNode().start();
    node.print(WEB, ['before']);
    empty(node.run(), zeros);
    node.print(WEB, ['first', 'second']);
    const texts = shown(node.run().start().run());
    assert.deepEqual(texts, ['before', TRUNCATED, 'first', 'second', damaged(zeros)]);
  }
});

test('a kill in the middle of the zeros changes nothing in their notice', () => {
  const node = new SimulatedNode().start();
  node.files.create(WEB, Buffer.alloc(1000 * KiB));
  node.print(WEB, ['first']);
  node.poll();
  node.nowMs += 5000;
  node.work(2);
  assert.deepEqual(shown(node.start().run()), ['first', damaged(1000 * KiB)]);
});

test('zeros at the end of a file get their notice without a further line', () => {
  const node = new SimulatedNode().start();
  node.files.create(WEB, Buffer.alloc(256 * KiB));
  assert.deepEqual(shown(node.run().start().run()), [damaged(256 * KiB)]);
});

test('zeros inside a long line are its text', () => {
  const node = new SimulatedNode().start();
  node.print(WEB, ['\0'.repeat(600 * KiB)]);
  assert.ok(node.run().textsOf('web').join('') === '\0'.repeat(600 * KiB));
});

test('the live file is read although a finished one also begins with zeros', () => {
  const node = new SimulatedNode().start();
  for (const text of ['first', 'second']) {
    if (text === 'second') node.rotate(WEB);
    node.print(WEB, [`before ${text}`]);
    empty(node.run(), 2000);
    node.print(WEB, [text]);
    node.run();
  }
  node.start().print(WEB, ['third']);
  assert.deepEqual(
    node
      .run()
      .textsOf('web')
      .filter((text) => !isNotice(text)),
    ['before first', 'first', 'before second', 'second', 'third'],
  );
});

test('a line of the file that is longer than two chunks survives a kill after each turn', () => {
  const text = 'x'.repeat(900 * KiB);
  for (const turns of [1, 2, 3]) {
    const node = new SimulatedNode({ limits: { batchBytes: 1 } }).start();
    node.print(WEB, [text]);
    node.poll();
    node.work(turns);
    assert.ok(shown(node.start().run()).join('') === text);
  }
});

test('a long line that is torn at the end of a file or by a gap does not swallow the next line', () => {
  for (const isEmptied of [false, true]) {
    const node = new SimulatedNode().start();
    node.files.append(WEB, node.line('x'.repeat(300 * KiB)).subarray(0, 256 * KiB));
    node.run(isEmptied ? 500 : 6000);
    if (isEmptied) empty(node, 0);
    else node.rotate(WEB);
    node.print(WEB, ['next']);
    assert.deepEqual(shown(node.run()).slice(1), isEmptied ? [TRUNCATED, 'next'] : ['next']);
  }
});

test('the unfinished line of a deleted pod is stored, or reported after a kill', () => {
  for (const isKilled of [false, true]) {
    const node = new SimulatedNode().start();
    node.files.append(WEB, node.line('last words', 'stdout', 'P'));
    node.run(1000).files.removeAll('/');
    assert.match(
      shown((isKilled ? node.start() : node).run()).join(),
      isKilled ? / lost_bytes=10$/ : /^last words$/,
    );
  }
});

const listenerOf = (seen: unknown[]) => ({
  masksKeys: false,
  keeps: () => true,
  wants: () => true,
  onRecord: (_, { text }) => seen.push(text),
  onLoss: ({ reason, bytes }, { seconds }) => seen.push({ reason, bytes, seconds }),
});

/** A container without the collector around it. */
function containerOf(node, saved?) {
  const seen = [];
  const container = new Container(node.files, WEB, saved, false, listenerOf(seen));
  function read() {
    for (const _ of [1, 2]) {
      node.nowMs += 1000;
      if (container.poll(node.nowMs)) while (container.turn(node.nowMs, false));
    }
    return container.position();
  }
  return { container, seen, read };
}

const reasonsOf = (seen) => seen.map((one) => one.reason ?? one);

test('unread bytes stay in the position until the files are found, and are no loss after that', () => {
  const node = new SimulatedNode();
  node.print(WEB, ['first']);
  const saved = { ...containerOf(node).read(), unreadBytes: 7 };
  const found = containerOf(node, saved);
  found.read();
  found.container.close();
  node.files.removeAll('/');
  const missing = containerOf(node, saved);
  assert.deepEqual([missing.read(), missing.seen, found.seen], [saved, [], []]);
});

test('a notice in a log without any time does not get the present', () => {
  const node = new SimulatedNode();
  node.files.append(WEB, 'garbage\n');
  const { seen, read } = containerOf(node);
  read();
  assert.deepEqual(seen, [{ reason: 'damaged', bytes: 8, seconds: 1 }]);
});

test('files that come and go between two polls are reported', () => {
  const node = new SimulatedNode();
  const { seen, read } = containerOf(node);
  node.print(WEB, ['first']);
  read();
  for (const text of ['lost', 'second', 'third']) {
    node.rotate(WEB, 2);
    node.print(WEB, [text]);
  }
  read();
  assert.deepEqual(reasonsOf(seen), ['first', 'deleted', 'second', 'third']);
});

test('a position never passes a file that was given up without its notice', () => {
  const node = new SimulatedNode();
  const { container, seen, read } = containerOf(node);
  for (const text of ['read', 'unread']) {
    node.print(WEB, [text]);
    if (text === 'read') read();
    node.rotate(WEB);
    container.poll(node.nowMs);
    node.files.removeAll(`${WEB}.`);
    container.files.releaseDeleted();
    container.position();
  }
  assert.deepEqual(reasonsOf(seen), ['read', 'backlog']);
});

test('a compressed file counts as unread beyond its compressed size', () => {
  const node = new SimulatedNode();
  node.print(`${WEB}.20260131-110000`, Array(5000).fill('x'.repeat(100)));
  node.files.compress(`${WEB}.20260131-110000`);
  const { container } = containerOf(node);
  container.poll(0);
  container.turn(0, false);
  assert.equal(container.position().unreadBytes, 1);
});

test('a position keeps the heads of the existing files and a few more', () => {
  const node = new SimulatedNode();
  const { seen, read } = containerOf(node);
  for (let count = 0; count < 20; count += 1) {
    node.print(WEB, ['line']);
    read();
    node.rotate(WEB, 2);
  }
  // This listing misses the file that is being renamed.
  const hidden = node.files.rotationsOf(WEB)[0];
  node.files.rename(hidden, '/hidden');
  node.print(WEB, ['line']);
  read();
  node.rotate(WEB);
  read();
  node.files.rename('/hidden', hidden);
  node.print(WEB, ['line']);
  node.rotate(WEB);
  assert.ok(read().done.length <= 5);
  assert.deepEqual(seen, Array(22).fill('line'));
});

test('marks beyond the end of a file that a power cut has shortened hide no new line', () => {
  const node = new SimulatedNode();
  node.print(WEB, ['first']);
  const { files, ...rest } = containerOf(node).read();
  const { seen, read } = containerOf(node, { ...rest, files: [{ ...files[0], marks: [9000, 9000, 0] }] });
  read();
  node.print(WEB, ['new']);
  read();
  assert.deepEqual(seen, ['new']);
});

test('a file that a rotation shows twice is opened once, and a failed search leaves none open', () => {
  const node = new SimulatedNode();
  node.print(WEB, ['first']);
  node.files.create(`${WEB}.20260131-110000.gz`, gzipSync(node.files.paths.get(WEB).bytes));
  assert.deepEqual([openAll(node.files, WEB).length, node.files.openCount], [1, 1]);
  node.files.rotationsOf = () => assert.fail('EMFILE');
  assert.throws(() => openAll(node.files, WEB), /EMFILE/);
  assert.equal(node.files.openCount, 1);
});

test('a rotated file without a time keeps its place', () => {
  const node = new SimulatedNode();
  node.print(`${WEB}.20260131-110000`, ['first']);
  node.files.append(`${WEB}.20260131-120000`, 'garbage\n');
  assert.deepEqual(shown(node.start().run()), ['first', damaged(8)]);
});

test('a compressed file is read in bounded steps, at any offset', () => {
  const { files } = new SimulatedNode();
  const text = Buffer.concat([Buffer.alloc(20_000 * KiB, 'x'), Buffer.from('0123456789')]);
  files.create('/a.gz', gzipSync(text, { level: 1 }));
  const file = files.open('/a.gz');
  let calls = 1;
  while (file.read(text.length - 5, 100) === null) calls += 1;
  assert.ok(calls >= 4, `${calls} calls`);
  assert.equal(file.read(text.length - 2, 100).toString(), '89');
  assert.equal(file.read(1, 3).toString(), 'xxx');
});

test('real files: rotations are ordered, deletion is seen, and only a missing file is no error', (t) => {
  const directory = temporaryDirectory(t);
  const at = (name: string) => join(directory, name);
  const files = new NodeFiles();
  const kubelet = ['0.log', '0.log.20260131-110000', '0.log.20260131-110000.gz', '0.log.20260131-120000.tmp'];
  for (const name of [...kubelet, '1.log.20260131-100000', 'a.log.1', 'a.log.10.gz', 'a.log.9', 'b.log.2'])
    fs.writeFileSync(at(name), '');
  fs.symlinkSync('a.log', at('2.log'));
  fs.symlinkSync('loop', at('loop'));
  assert.deepEqual(files.rotationsOf(at('0.log')), [at('0.log.20260131-110000')]);
  assert.deepEqual(files.rotationsOf(at('2.log')), ['a.log.10', 'a.log.9', 'a.log.1'].map(at));
  assert.deepEqual(
    [files.open(at('2.log')), files.open(at('0.log/a')), files.list(at('0.log'))],
    [null, null, []],
  );
  assert.throws(() => files.list(at('loop')), /ELOOP/);
  const file = files.open(at('0.log'));
  t.after(() => file.close());
  assert.equal(file.stat().isDeleted, false);
  fs.rmSync(at('0.log'));
  assert.equal(file.stat().isDeleted, true);
});

test('a listing is reused only while its directory is old and unchanged', (t) => {
  const directory = temporaryDirectory(t);
  const files = new NodeFiles();
  const { ctimeMs } = fs.statSync(directory);
  t.mock.timers.enable({ apis: ['Date'], now: Math.ceil(ctimeMs) });
  // A second change within the same tick of the file system's clock would leave the time as it is.
  assert.notEqual(files.list(directory), files.list(directory));
  t.mock.timers.tick(3000);
  assert.equal(files.list(directory), files.list(directory));
  fs.writeFileSync(join(directory, '0.log'), '');
  while (fs.statSync(directory).ctimeMs === ctimeMs) fs.chmodSync(directory, 0o700);
  assert.deepEqual(files.list(directory), ['0.log']);
});
