// Lines that the runtime writes in parts: when and where they are cut, and what they cost.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { Assembler } from '../../../../src/pod-logs/collector/assembler.ts';
import { createMask, UNSEARCHED } from '../../../../src/pod-logs/shipping/mask.ts';
import { pathOf, SimulatedNode, START_MS } from '../../../simulation/collector/node.ts';
import { checkPartialWrites, partialWrites } from '../../../support/log-files.ts';
import { SEED } from '../../../support/random.ts';

const WEB = pathOf('web');
const KiB = 1024;
const mask = createMask({ presets: ['passwords', 'tokens'], fields: [], expressions: [] });
const write = (node, text, tag = 'P', stream = 'stdout') =>
  node.files.append(WEB, node.line(text, stream, tag));

/** In the parts of containerd. */
function writeLong(node, text: string): void {
  for (let at = 0; at < text.length; at += 16 * KiB)
    write(node, text.slice(at, at + 16 * KiB), at + 16 * KiB < text.length ? 'P' : 'F');
}

test('the text of partial lines is stored once, through pauses and kills', async () => {
  await fc.assert(fc.property(partialWrites, checkPartialWrites), {
    seed: SEED,
    numRuns: Number(process.env.RUNS ?? 40),
  });
});

for (const multiline of [false, true])
  test(`a line that keeps growing is stored 5 s after its first part, with multiline ${multiline}`, () => {
    const node = new SimulatedNode({ settings: { multiline } }).start();
    write(node, 'waiting for db');
    for (let dot = 0; dot < 24; dot += 1) write(node.run(500), '.');
    assert.deepEqual(
      node.stored.map(({ text, seconds, atMs }) => [text, seconds - START_MS / 1000, atMs]),
      [
        [`waiting for db${'.'.repeat(10)}`, 0, 5500],
        ['.'.repeat(11), 5, 11_500],
      ],
    );
  });

test('a prompt without a line feed is stored whole', () => {
  const node = new SimulatedNode().start();
  for (const text of ['Enter a', ' name or a number']) write(node, text);
  assert.deepEqual(node.run(5000).textsOf('web'), []);
  assert.deepEqual(node.run(500).textsOf('web'), ['Enter a name or a number']);
});

test('an unfinished line does not wait for the end of the other stream’s flood', () => {
  const node = new SimulatedNode().start();
  write(node, 'waiting', 'P', 'stderr');
  node.nowMs += 5000;
  node.print(WEB, Array(2000).fill('x'.repeat(200)));
  assert.ok(node.run().textsOf('web').indexOf('waiting') < 500);
});

test('a line that is whole in its files is not cut, however long it waits for its turns', () => {
  const node = new SimulatedNode().start();
  const text = 'word '.repeat(40_000);
  writeLong(node, text);
  for (let turn = 0; turn < 5; turn += 1) {
    node.poll();
    node.work(1);
    node.nowMs += 60_000;
  }
  assert.ok(node.run().textsOf('web')[0] === text);

  write(node, 'before and ');
  node.run(500).nowMs += 4500;
  node.rotate(WEB);
  write(node, 'after a rotation', 'F');
  assert.deepEqual(node.run().textsOf('web').slice(1), ['before and after a rotation']);
});

test('a cut by time keeps the last word or character for the next record, also across a kill', () => {
  const [lead, trail] = [Buffer.from('日').subarray(0, 2), Buffer.from('日').subarray(2)];
  for (const [last, rest, expected] of [
    ['retry with password: hun', 'ter2 failed', ['start.retry with ', 'password: *** failed']],
    ['retry with password: ', 'hunter2', ['start.retry with ', 'password: ***']],
    [lead, trail, ['start.', '日']],
  ])
    for (const isKilled of [false, true]) {
      const node = new SimulatedNode({ mask }).start();
      write(node, 'start.');
      write(node.run(4500), last);
      assert.equal(node.run(1000).stored.length, 1);
      write(isKilled ? node.start() : node, rest, 'F');
      assert.deepEqual(node.run().textsOf('web'), expected);
    }
});

test('a cut by time keeps a secret whole that has no white space before it in its parts', () => {
  for (const [first, last, rest, expected] of [
    ['creating user... ', 'passw', 'ord=hunter2', 'password=***'],
    ['waiting...', 'Password: ', 'hunter2', 'Password: ***'],
  ]) {
    const node = new SimulatedNode({ mask }).start();
    write(node, first);
    write(node.run(4500), last);
    write(node.run(1000), rest, 'F');
    assert.deepEqual(node.run().textsOf('web'), [first, expected]);
  }
});

test('a cut by size separates no secret from its name or from its own end', () => {
  const secrets = [
    ' password=hunter2hunter2 ',
    ' password: hunter2hunter2 ',
    ' --db-password hunter2hunter2 ',
    ' Authorization: Basic hunter2hunter2 ',
    ' password="one hunter2 hunter2" ',
    ',"password":"hunter2hunter2",',
  ];
  for (const secret of secrets)
    for (let shift = 1; shift < secret.length; shift += 3) {
      const node = new SimulatedNode({ mask }).start();
      const text = `${'x'.repeat(272 * KiB - shift)}${secret}end`;
      writeLong(node, text);
      const texts = node.run(2000).textsOf('web');
      assert.equal(texts.length, 2);
      assert.equal(texts.join('').slice(270 * KiB), mask(text.slice(270 * KiB)));
    }
});

test('a cut by size does not separate a long list of cookies', () => {
  const node = new SimulatedNode({ mask }).start();
  const [before, after] = ['x'.repeat(266 * KiB), `"${'y'.repeat(9 * KiB)}`];
  writeLong(node, `${before} Cookie: a=${'1'.repeat(3000)}; session=hunter2${after}`);
  assert.equal(node.run(2000).textsOf('web').at(-1), `Cookie: a=***${after}`);
});

test('the search for a place to cut counts no loss of its own', (t) => {
  const [countLosses, warn] = [t.mock.fn(), t.mock.fn()];
  const settings = { presets: [], fields: [], expressions: ['\\w{1,1000}\\w{1,1000}SECRET'] };
  const costly = createMask(settings, { metrics: { countLosses }, warnings: { warn } });
  const node = new SimulatedNode({ mask: costly }).start();
  write(node, `annSECRET ${'a'.repeat(2000)}`);
  write(node.run(4500), ' done ');
  assert.deepEqual(node.run().textsOf('web'), [UNSEARCHED]);
  assert.deepEqual([countLosses.mock.callCount(), warn.mock.callCount()], [1, 1]);
});

const listener = { masksKeys: true, mask, keeps: () => true, wants: () => true, onRecord() {} };

function add(assembler: Assembler, bytes: Buffer, isLast: boolean): void {
  assembler.add({ stream: 0, seconds: 1, nanos: 0, bytes, isLast }, 0, 1, true, 0);
}

/** The memory that each of 20 streams keeps after `fill`. */
function keptBytes(fill: (assembler: Assembler) => void): number {
  setFlagsFromString('--expose-gc');
  const usedBytes = () => {
    // The second call waits until the first has freed its buffers.
    for (const _ of [1, 2]) runInNewContext('gc')();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const before = usedBytes();
  const all = Array.from({ length: 20 }, () => new Assembler(0, true, false, listener));
  for (const assembler of all) fill(assembler);
  return (usedBytes() - before) / all.length;
}

test('held text takes little more memory than its size', () => {
  const cases = {
    'single bytes': (assembler) => {
      for (let count = 0; count < 10_000; count += 1) add(assembler, Buffer.from('.'), false);
    },
    'short indented lines': (assembler) => {
      for (let count = 0; count < 10_000; count += 1) add(assembler, Buffer.from('\t}'), true);
    },
    'a long line that was passed on': (assembler) => add(assembler, Buffer.alloc(500 * KiB, 'x'), true),
  };
  for (const [name, fill] of Object.entries(cases)) {
    const bytes = keptBytes(fill);
    assert.ok(bytes < 150 * KiB, `${name}: ${bytes}`);
  }
});

// With quadratic time, this would take many minutes.
test('single bytes after an invalid one take linear time', { timeout: 60_000 }, () => {
  const texts = [];
  const assembler = new Assembler(0, true, false, {
    ...listener,
    onRecord: (_, { text }) => texts.push(text),
  });
  const began = process.cpuUsage();
  add(assembler, Buffer.from([0xff]), false);
  const dot = Buffer.from('.');
  for (let count = 0; count < 300 * KiB && process.cpuUsage(began).user < 20e6; count += KiB)
    for (let one = 0; one < KiB; one += 1) add(assembler, dot, false);
  assert.deepEqual(
    [texts.length, texts[0] === `\ufffd${'.'.repeat(256 * KiB)}`, assembler.heldChars],
    [1, true, 44 * KiB],
  );
});
