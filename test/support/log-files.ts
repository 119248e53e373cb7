// Damaged log files for the built-in collector, which must read past them without an error.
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
