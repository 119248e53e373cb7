import assert from 'node:assert/strict';
import { mkdtempDisposable, readdir, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { folderAt } from '../../../../src/pod-logs/export/index.ts';

const newRoot = () => mkdtempDisposable(join(tmpdir(), 'table-'));

test('a file is not visible before it is whole, and a failed write leaves nothing', async () => {
  await using root = await newRoot();
  const place = await folderAt(root.path);
  await place.put('topic=a/date=b/whole', Buffer.from('whole'));
  async function* untilFull() {
    yield 'half';
    assert.deepEqual(await Array.fromAsync(place.list('topic=a/', true)), ['date=b/whole']);
    throw new Error('full');
  }
  await assert.rejects(place.put('topic=a/date=b/half', untilFull()), { message: 'full' });
  assert.deepEqual(await Array.fromAsync(place.list('', true)), ['topic=a/date=b/whole']);
});

test("a run removes a killed run's unfinished file, but not that of another worker", async () => {
  await using root = await newRoot();
  await folderAt(root.path);
  const unfinished = join(root.path, '_unfinished');
  for (const name of ['old', 'new']) await writeFile(join(unfinished, name), '');
  await utimes(join(unfinished, 'old'), 0, 0);
  await folderAt(root.path);
  assert.deepEqual(await readdir(unfinished), ['new']);
});
