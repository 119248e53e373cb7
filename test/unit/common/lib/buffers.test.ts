import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { markAsUntransferable } from 'node:worker_threads';
import {
  free,
  freeWithRest,
  releasable,
  release,
  writeAndRelease,
} from '../../../../src/common/lib/buffers.ts';

test('a large buffer is empty once it is freed', () => {
  const buffer = Buffer.alloc(100_000);
  free(buffer);
  assert.equal(buffer.length, 0);
});

test('a part of a buffer is not freed, because other parts may be in use', () => {
  const whole = Buffer.alloc(100_000);
  free(whole.subarray(1));
  assert.equal(whole.length, 100_000);
});

test("the rest of a buffer's memory is freed with it, unless that is Node's pool", () => {
  const own = Buffer.allocUnsafeSlow(Buffer.poolSize - 1).subarray(0, 20_000);
  const pooled = Buffer.allocUnsafe(20_000);
  assert.ok(pooled.buffer.byteLength >= Buffer.poolSize);
  freeWithRest(own);
  freeWithRest(pooled);
  assert.deepEqual([own.length, pooled.length], [0, 20_000]);
});

test('a pool that is larger than Buffer.poolSize is not freed', () => {
  const pool = Buffer.alloc(Buffer.poolSize + 64);
  markAsUntransferable(pool.buffer);
  freeWithRest(pool.subarray(0, 20_000));
  assert.equal(pool.length, 65_600);
});

test('a large buffer is released through any view, but only if its maker allows it', () => {
  const [own, shared] = [releasable(Buffer.alloc(2 ** 21)), Buffer.alloc(2 ** 21)];
  const small = releasable(Buffer.from('in the pool'));
  for (const view of [own.subarray(1, 2), own, shared, small]) release(view);
  assert.deepEqual([own.length, shared.length, small.length], [0, 2 ** 21, 11]);
});

test('a fetch of nearly 1 MiB is released', () => {
  const fetched = releasable(Buffer.alloc(1_000_000));
  release(fetched);
  assert.equal(fetched.length, 0);
});

test('a buffer is released only after the last of its views is written', () => {
  const buffer = releasable(Buffer.alloc(2 ** 21));
  const pending: (() => void)[] = [];
  const socket = new Writable({ write: (_chunk, _encoding, done) => void pending.push(done) });
  const parts = [buffer.subarray(0, 5), buffer.subarray(5), Buffer.alloc(0)];
  assert.equal(writeAndRelease(socket, parts), 2 ** 21);
  const sizes = [0, 1].map((at) => {
    pending[at]?.();
    return buffer.length;
  });
  assert.deepEqual(sizes, [2 ** 21, 0]);
});
