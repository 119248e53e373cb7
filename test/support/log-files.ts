// Damaged log files and short partial lines for the built-in collector, which must read past them without an error.
import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { pathOf, SimulatedNode } from '../simulation/collector/node.ts';

const TIME = '2026-01-31T12:00:00.123456789';
const PIECES = [
  ...[
    `${TIME}Z stdout F `,
    `${TIME}+02:00 stderr P `,
    `${TIME}Z stdout F`,
    '1969-13-45T99:00:00Z stdout F ',
    '9999-12-31T23:59:59Z stderr F:x ',
  ],
  ...[
    '{"log":"',
    '\\n',
    '\\ud800',
    `","stream":"stderr","time":"${TIME}Z"}`,
    '{"log":null,"time":[]}',
    '{"time":{"toString":1}}',
  ],
  ...['\n', '\n', '\n', '\r', '\0\0\0', ' ', '\tat a.B', 'Traceback (most recent call last):', 'é'],
];
const piece = fc.oneof(
  { weight: 20, arbitrary: fc.constantFrom(...PIECES) },
  { weight: 3, arbitrary: fc.array(fc.nat(255), { maxLength: 8 }) },
  { weight: 1, arbitrary: fc.constantFrom(65_535, 262_144, 600_000) },
  { weight: 1, arbitrary: fc.constantFrom(1000, 300_000).map((count) => '\0'.repeat(count)) },
);

export const damagedFiles = fc.record({
  pieces: fc.array(piece, { maxLength: 60, size: 'max' }),
  /** Where a compressed file has a flipped byte, and where it ends, in percent. */
  gzip: fc.option(fc.tuple(fc.nat(150), fc.nat(150))),
  multiline: fc.boolean(),
});

export function checkDamagedFile({ pieces, gzip, multiline }): void {
  const node = new SimulatedNode({ settings: { multiline } });
  const path = pathOf('web');
  let bytes = Buffer.concat(
    pieces.map((one) => (typeof one === 'number' ? Buffer.alloc(one, 'x') : Buffer.from(one))),
  );
  if (gzip !== null) {
    bytes = gzipSync(bytes);
    const [flipAt, end] = gzip.map((percent) => Math.floor((bytes.length * percent) / 100));
    bytes[flipAt] ^= 0x55;
    bytes = bytes.subarray(0, end);
  }
  node.files.create(`${path}.20260131-110000${gzip === null ? '' : '.gz'}`, bytes);
  node.nowMs = 60_000;
  node.print(path, ['the last line']);
  const texts = node.start().run().textsOf('web');
  assert.deepEqual(node.warnings, []);
  assert.equal(texts.filter((text) => text.endsWith('the last line')).length, 1);
  assert.ok(texts.every((text) => Buffer.byteLength(JSON.stringify(text)) < 1_000_000));
  assert.deepEqual(node.start().run().textsOf('web'), texts);
}

/** The writes of a container as CRI-O stores them, each followed by a pause. The collector may poll in that pause, or be killed. */
export const partialWrites = fc.record({
  writes: fc.array(
    fc.record({
      text: fc.constantFrom(
        '',
        '.',
        ' ',
        'a b',
        '1,2',
        'é 日本',
        '😀',
        '\n',
        'done\n',
        'word '.repeat(30_000),
      ),
      partBytes: fc.constantFrom(1, 2, 8192),
      stream: fc.constantFrom('stdout', 'stdout', 'stderr'),
      pauseMs: fc.constantFrom(0, 500, 500, 2000, 6000),
      after: fc.constantFrom('backlog', 'poll', 'poll', 'kill'),
    }),
    { maxLength: 40, size: 'max' },
  ),
  multiline: fc.boolean(),
});

/** Each stream's text is stored once and in order, wherever its lines are cut. */
export function checkPartialWrites({ writes, multiline }): void {
  const node = new SimulatedNode({ settings: { multiline } }).start();
  const printed = { stdout: '', stderr: '' };
  for (const { text, partBytes, stream, pauseMs, after } of writes) {
    printed[stream] += text;
    const bytes = Buffer.from(text.replace('\n', ''));
    const size = bytes.length > 100 ? 8192 : partBytes;
    const lines = [];
    for (let at = 0; at <= bytes.length; at += size) {
      const isLast = text.endsWith('\n') && at + size > bytes.length;
      lines.push(node.line(bytes.subarray(at, at + size), stream, isLast ? 'F' : 'P'));
    }
    node.files.append(pathOf('web'), Buffer.concat(lines));
    if (after === 'backlog') node.nowMs += pauseMs;
    else node.run(pauseMs);
    if (after === 'kill') node.start();
  }
  node.run().start().run();
  assert.deepEqual(node.warnings, []);
  for (const [stream, text] of Object.entries(printed))
    assert.ok(
      node.textsOf('web', stream).join('').replaceAll('\n', '') === text.replaceAll('\n', ''),
      stream,
    );
}
