// Rare states of a container's files. collector.test.ts has the usual rotations and losses.
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeFiles } from '../../../src/collector/node-files.ts';
import { isNotice, pathOf, SimulatedNode } from '../../simulation/collector/node.ts';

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
  assert.deepEqual(shown(node.start().run()), [...lines, 'live']);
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
