// The simulation assumes that each change of the store is durable when its call returns. These tests check the system calls behind that.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { reserveAt } from '../../../../src/pod-logs/collector/reserve.ts';
import { storeIn } from '../../../../src/pod-logs/collector/store.ts';

const CHANGES = ['writeFile', 'write', 'ftruncate', 'rename', 'fdatasync', 'fsync'];

/** `callsOf` gives the changes and syncs that a function makes, with their files. The call named in `failing` throws. */
function watchedDirectory(t) {
  const directory = fs.mkdtempSync(join(tmpdir(), 'store-'));
  const paths = new Map();
  const disk = { directory, failing: '', calls: [] };
  const { openSync } = fs;
  t.mock.method(fs, 'openSync', (path, ...more) => {
    const descriptor = openSync(path, ...more);
    paths.set(descriptor, path);
    return descriptor;
  });
  for (const name of CHANGES) {
    const original = fs[`${name}Sync`];
    t.mock.method(fs, `${name}Sync`, (file, ...more) => {
      if (name === disk.failing) throw Object.assign(new Error('EIO'), { code: 'EIO' });
      const call = `${name.replace('File', '')} ${relative(directory, paths.get(file) ?? file) || '.'}`;
      if (call !== disk.calls.at(-1)) disk.calls.push(call);
      return original(file, ...more);
    });
  }
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true, force: true });
  });
  return Object.assign(disk, {
    callsOf(change) {
      disk.calls = [];
      change();
      return disk.calls;
    },
  });
}

test('a file is synced before its rename, and its directory afterwards and at the start', (t) => {
  const { directory, callsOf } = watchedDirectory(t);
  assert.deepEqual(
    callsOf(() => storeIn(directory, assert.fail)),
    ['fsync .'],
  );
  const store = storeIn(directory, assert.fail);
  assert.deepEqual(
    callsOf(() => store.write('batch', Buffer.from('abc'))),
    ['write incoming', 'fdatasync incoming', 'rename incoming', 'fsync .'],
  );
  assert.deepEqual(
    callsOf(() => store.truncate('batch', 2)),
    ['ftruncate batch', 'fdatasync batch'],
  );
  assert.equal(store.read('batch', 1, 10).toString(), 'b');
});

test('the reserve is synced, and is written only when its list changes', (t) => {
  const { directory, callsOf } = watchedDirectory(t);
  const reserve = reserveAt(join(directory, 'reserve'));
  const write = () => reserve.write(1, [['key', { unreadBytes: 1, seconds: 2 }]]);
  assert.deepEqual([callsOf(write), callsOf(write)], [['write reserve', 'fdatasync reserve'], []]);
});

test('a failed write or sync throws, and leaves the former content', (t) => {
  const disk = watchedDirectory(t);
  const store = storeIn(disk.directory, assert.fail);
  store.write('batch', Buffer.from('former'));
  for (disk.failing of ['writeFile', 'fdatasync', 'rename']) {
    assert.throws(() => store.write('batch', Buffer.from('a longer one')), /EIO/);
    assert.equal(store.read('batch', 0, 100).toString(), 'former');
  }
  disk.failing = 'fdatasync';
  assert.throws(() => store.truncate('batch', 1), /EIO/);
  disk.failing = 'fsync';
  assert.throws(() => store.write('batch', Buffer.from('new')), /EIO/);
  assert.equal(store.read('batch', 0, 100).toString(), 'new');
});

test('a deleted file or directory is reported', (t) => {
  const { directory } = watchedDirectory(t);
  const onDeleted = t.mock.fn();
  const store = storeIn(directory, onDeleted);
  store.remove('missing');
  assert.throws(() => store.read('missing', 0, 1), /ENOENT/);
  fs.rmSync(directory, { recursive: true });
  assert.throws(() => store.write('batch', Buffer.from('abc')), /ENOENT/);
  assert.equal(onDeleted.mock.callCount(), 2);
});
