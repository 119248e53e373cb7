import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { it } from 'node:test';
import { FrameReader } from '../../../../../src/interfaces/kafka/wire/frames.ts';

const BODY = randomBytes(1000);
const FRAME = Buffer.concat([Buffer.of(0, 0, 0x03, 0xe8), BODY]);

it('a frame has no target before the caller asks for it, or while earlier bytes wait', () => {
  const reader = new FrameReader();
  reader.push(FRAME.subarray(0, 100));
  assert.equal(reader.head()?.sizeBytes, BODY.length);
  assert.equal(reader.target, null);
  reader.take();
  reader.push(FRAME.subarray(100, 200));
  assert.equal(reader.target, null);
});

it('a frame can be read straight into its target, and the next one follows', () => {
  const reader = new FrameReader();
  reader.push(FRAME.subarray(0, 100));
  reader.head();
  assert.equal(reader.take(), null);
  for (const piece of [FRAME.subarray(100, 300), FRAME.subarray(300)]) {
    const target = reader.target as Buffer;
    reader.push(target.subarray(0, piece.copy(target)));
  }
  reader.push(FRAME);
  assert.deepEqual(reader.take(), BODY);
  reader.head();
  assert.deepEqual(reader.take(), BODY);
  assert.equal(reader.isWithinFrame, false);
});

it('the memory of a frame grows with the bytes that arrive', () => {
  const frame = randomBytes(3_000_000);
  const length = Buffer.alloc(4);
  length.writeInt32BE(frame.length);
  const frames = new FrameReader();
  frames.push(Buffer.concat([length, frame.subarray(0, 11)]));
  frames.head();
  assert.deepEqual([frames.take(), frames.arrivedBytes], [null, 11]);
  assert.ok((frames.target?.length ?? Infinity) < 1000);
  frames.push(frame.subarray(11, 20_000));
  assert.deepEqual([frames.take(), frames.arrivedBytes], [null, 20_000]);
  frames.push(frame.subarray(20_000));
  assert.ok(frames.take()?.equals(frame));
});
