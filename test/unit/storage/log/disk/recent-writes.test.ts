import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { NodeDisk } from '../../../../../src/storage/log/disk/node-disk.ts';
import { RecentWrites } from '../../../../../src/storage/log/disk/recent-writes.ts';

const MiB = 1024 * 1024;

test('bytes are recent until 64 MiB or ten minutes have followed them', () => {
  const recent = new RecentWrites();
  for (let at = 0; at < 100; at += 1) recent.noteWrite('a', at * MiB, MiB, 0);
  assert.equal(recent.has('a', 68 * MiB, 0), true);
  assert.equal(recent.has('a', 35 * MiB, 0), false);
  assert.equal(recent.has('b', 99 * MiB, 0), false);
  assert.equal(recent.has('a', 99 * MiB, 600_000), false);
});

test('after a read that waited for the disk, reads use threads for a while', () => {
  const recent = new RecentWrites();
  recent.noteWrite('a', 0, 100, 0);
  assert.deepEqual([recent.noteRead(0, 0.1), recent.noteRead(0, 100)], [true, false]);
  assert.deepEqual([recent.has('a', 0, 2000), recent.has('a', 0, 2200)], [false, true]);
});

test('the event loop reads only small, whole ranges that this process has written', async (t) => {
  t.mock.method(performance, 'now', () => 0);
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-recent-`);
  const file = await new NodeDisk().open(`${directory.path}/a`, 'create');
  const restarted = await new NodeDisk().open(`${directory.path}/a`, 'read');
  t.after(() => Promise.all([file.close(), restarted.close()]));
  await file.write([Buffer.alloc(MiB, '0123456789')], 0);
  const ranges = [1, 15].map((position) => ({ position, sizeBytes: 3 }));
  assert.equal(String(await file.readRecent(ranges)), '123567');
  assert.equal(await restarted.readRecent(ranges), null);
  assert.equal(await file.readRecent([{ position: MiB - 1, sizeBytes: 2 }]), null);
  assert.equal(await file.readRecent([{ position: 0, sizeBytes: MiB }]), null);
});
