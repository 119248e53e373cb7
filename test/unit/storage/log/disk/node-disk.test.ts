// The real disk and the simulated one, which the other tests use, must both behave as the interface says.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import test, { type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { type Disk, NodeDisk } from '../../../../../src/storage/log/index.ts';
import { MemoryDisk } from '../../../../support/memory-disk.ts';

const disks: Record<string, (t: TestContext) => Promise<{ disk: Disk; root: string }>> = {
  'the real disk': async (t) => {
    const root = await mkdtemp(`${tmpdir()}/node-disk-`);
    t.after(() => rm(root, { recursive: true }));
    return { disk: new NodeDisk(), root };
  },
  'the simulated disk': async () => {
    const disk = new MemoryDisk();
    await disk.makeDirectory('/root');
    return { disk, root: '/root' };
  },
};

async function contentOf(disk: Disk, path: string): Promise<string> {
  const file = await disk.open(path, 'read');
  const target = Buffer.alloc((await file.size()) + 5, '-');
  const count = await file.read(target, 0);
  await file.close();
  assert.equal(target.subarray(count).toString(), '-----');
  return target.subarray(0, count).toString();
}

const missing = { code: 'ENOENT' };

for (const [name, make] of Object.entries(disks)) {
  test(`${name}: writes and reads bytes at a position`, async (t) => {
    const { disk, root } = await make(t);
    const file = await disk.open(`${root}/a`, 'create');
    await file.write([Buffer.from('hello '), Buffer.from('big '), Buffer.from('world')], 0);
    await file.write([Buffer.from('BIG')], 6);
    await file.datasync();
    assert.equal(await file.size(), 15);
    const target = Buffer.alloc(4);
    assert.equal(await file.read(target, 6), 4);
    assert.equal(target.toString(), 'BIG ');
    assert.equal(await file.read(target, 13), 2);
    assert.equal(await file.read(target, 99), 0);
    await file.truncate(9);
    await file.close();
    assert.equal(await contentOf(disk, `${root}/a`), 'hello BIG');
  });

  test(`${name}: extends a file with zeros, which writes replace`, async (t) => {
    const { disk, root } = await make(t);
    const file = await disk.open(`${root}/a`, 'create');
    await file.write([Buffer.from('one')], 0);
    await file.extend(8);
    assert.equal(await file.size(), 8);
    await file.write([Buffer.from('two')], 3);
    await file.close();
    assert.equal(await contentOf(disk, `${root}/a`), 'onetwo\0\0');
  });

  test(`${name}: writes more buffers than the kernel accepts at once`, async (t) => {
    const { disk, root } = await make(t);
    const file = await disk.open(`${root}/a`, 'create');
    const buffers = Array.from({ length: 3000 }, (_, index) => Buffer.from(`${index},`));
    await file.write(buffers, 0);
    await file.close();
    assert.equal(await contentOf(disk, `${root}/a`), Buffer.concat(buffers).toString());
  });

  test(`${name}: writes of zero bytes succeed`, async (t) => {
    const { disk, root } = await make(t);
    const empty = Buffer.alloc(0);
    const file = await disk.open(`${root}/a`, 'create');
    await file.write([], 0);
    await file.write([empty], 0);
    await file.write(Array(2000).fill(empty), 7);
    assert.equal(await file.size(), 0);
    await file.write([empty, Buffer.from('one'), empty, Buffer.from('two'), empty], 0);
    await file.write([empty, Buffer.alloc(40_000, 'x'), empty], 6);
    assert.equal(await file.read(empty, 0), 0);
    await file.close();
    assert.equal(await contentOf(disk, `${root}/a`), `onetwo${'x'.repeat(40_000)}`);
  });

  test(`${name}: read and write need an existing file; create makes or empties one`, async (t) => {
    const { disk, root } = await make(t);
    await assert.rejects(disk.open(`${root}/a`, 'read'), missing);
    await assert.rejects(disk.open(`${root}/a`, 'write'), missing);
    for (const text of ['first', 'second']) {
      const file = await disk.open(`${root}/a`, 'create');
      assert.equal(await file.size(), 0);
      await file.write([Buffer.from(text)], 0);
      await file.close();
    }
    const file = await disk.open(`${root}/a`, 'write');
    await file.write([Buffer.from('S')], 0);
    await file.close();
    assert.equal(await contentOf(disk, `${root}/a`), 'Second');
  });

  test(`${name}: lists names in order, renames and removes them`, async (t) => {
    const { disk, root } = await make(t);
    assert.deepEqual(await disk.list(`${root}/none`), []);
    await disk.makeDirectory(`${root}/x/y`);
    await disk.makeDirectory(`${root}/x/y`);
    for (const file of ['b', 'a']) await (await disk.open(`${root}/x/${file}`, 'create')).close();
    assert.deepEqual(await disk.list(`${root}/x`), ['a', 'b', 'y']);
    await disk.rename(`${root}/x/b`, `${root}/x/a`);
    await disk.rename(`${root}/x/y`, `${root}/x/z`);
    await disk.remove(`${root}/x/none`);
    await disk.syncDirectory(`${root}/x`);
    assert.deepEqual(await disk.list(`${root}/x`), ['a', 'z']);
    await disk.rename(`${root}/x`, `${root}/w`);
    assert.deepEqual(await disk.list(`${root}/w`), ['a', 'z']);
    await disk.remove(`${root}/w/a`);
    assert.deepEqual(await disk.list(`${root}/w`), ['z']);
    await assert.rejects(disk.rename(`${root}/w/a`, `${root}/w/b`), missing);
    await assert.rejects(disk.syncDirectory(`${root}/none`), missing);
  });

  test(`${name}: reports free space`, async (t) => {
    const { disk, root } = await make(t);
    assert.ok((await disk.freeBytes(root)) > 0);
  });

  test(`${name}: only one holder can lock a directory`, async (t) => {
    const { disk, root } = await make(t);
    const lock = await disk.lock(root);
    await assert.rejects(disk.lock(root), {
      name: 'DirectoryLockedError',
      message: new RegExp(`^${root} is in use by `),
    });
    await lock.release();
    await (await disk.lock(root)).release();
  });
}

test('extending with allocation keeps the contents and writes the zeros', async (t) => {
  const { disk, root } = await (disks['the real disk'] as (typeof disks)[string])(t);
  const file = await disk.open(`${root}/a`, 'create');
  await file.write([Buffer.from('one')], 0);
  const write = t.mock.method(file, 'write');
  await file.extend(65_536, { allocate: true });
  await file.close();
  assert.equal(await contentOf(disk, `${root}/a`), 'one'.padEnd(65_536, '\0'));
  // The number of blocks would depend on the file system.
  assert.deepEqual(write.mock.calls[0]?.arguments, [[Buffer.alloc(65_533)], 3]);
});

test('extending with allocation succeeds on a full disk, but reports other failures', async (t) => {
  const { disk, root } = await (disks['the real disk'] as (typeof disks)[string])(t);
  const file = await disk.open(`${root}/a`, 'create');
  const codes = ['ENOSPC', 'EIO'];
  t.mock.method(file, 'write', () => Promise.reject(Object.assign(new Error(), { code: codes.shift() })));
  await file.extend(100, { allocate: true });
  assert.equal(await file.size(), 100);
  await assert.rejects(file.extend(200, { allocate: true }), { code: 'EIO' });
  await file.close();
});

test('the error names the holder of the lock, if it can be read', async (t) => {
  const { disk, root } = await (disks['the real disk'] as (typeof disks)[string])(t);
  const lock = await disk.lock(root);
  await assert.rejects(disk.lock(root), { message: new RegExp(`in use by pid ${process.pid} on `) });
  await writeFile(`${root}/lock-holder`, '');
  await assert.rejects(disk.lock(root), { message: /in use by another process/ });
  await lock.release();
});

test('a directory that cannot be locked for another reason is reported with that reason', async (t) => {
  const { disk, root } = await (disks['the real disk'] as (typeof disks)[string])(t);
  await assert.rejects(
    disk.lock(`${root}/none`),
    (error) => error instanceof Error && error.name !== 'DirectoryLockedError',
  );
});

test('a directory is not locked if this user may not write its lock file, because that lock excludes nobody', async (t) => {
  const { root } = await (disks['the real disk'] as (typeof disks)[string])(t);
  await writeFile(`${root}/lock`, '');
  await chmod(root, 0o777);
  await chmod(`${root}/lock`, 0o444);
  const module = new URL('../../../../../src/common/lib/directory-lock.ts', import.meta.url).href;
  // Root can write everything, so the child process changes its user first.
  const script = `
    import { lockDirectory } from ${JSON.stringify(module)};
    if (process.getuid() === 0) process.setuid(65534);
    await lockDirectory(${JSON.stringify(root)}).then(
      () => console.log('locked'),
      ({ name, message }) => console.log(name + ': ' + message));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script]);
  assert.match(
    stdout,
    /^DirectoryUnusableError: uid \d+ cannot lock \/.*\/lock, which it must be able to write: /,
  );
});
