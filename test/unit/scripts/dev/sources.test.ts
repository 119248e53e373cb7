import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { prepareVolume, writeSources } from '../../../../scripts/dev/sources.ts';

function temporary(t): string {
  const directory = mkdtempSync(join(tmpdir(), 'distributed-logger-sources-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}
const write = (directory, files) =>
  writeSources(
    directory,
    Object.fromEntries(Object.entries(files).map(([path, text]) => [path, btoa(text)])),
  );

describe('the sources of skaffold dev', () => {
  it('stay on the volume through a restart, and give way to those of another image or run', (t) => {
    const [volume, image] = [temporary(t), temporary(t)];
    write(image, { 'a.ts': 'built' });
    const file = join(prepareVolume(volume, image, 'first'), 'a.ts');
    writeFileSync(file, 'edited');
    prepareVolume(volume, image, 'first');
    assert.equal(readFileSync(file, 'utf8'), 'edited');
    prepareVolume(volume, image, 'second');
    assert.equal(readFileSync(file, 'utf8'), 'built');
  });

  it('are added, changed and removed', (t) => {
    const directory = temporary(t);
    write(directory, { 'same.ts': '1', 'changed.ts': '1', 'removed.ts': '1' });
    const changed = write(directory, { 'same.ts': '1', 'changed.ts': '2', 'new/empty.ts': '' });
    assert.deepEqual(changed.sort(), ['changed.ts', 'new/empty.ts', 'removed.ts']);
    assert.deepEqual(readdirSync(directory, { recursive: true }).sort(), [
      'changed.ts',
      'new',
      'new/empty.ts',
      'same.ts',
    ]);
    assert.equal(readFileSync(join(directory, 'changed.ts'), 'utf8'), '2');
  });

  it('need no restart for the web UI', (t) => {
    const directory = temporary(t);
    const page = readFileSync('src/interfaces/web/index.html', 'latin1');
    write(directory, { 'interfaces/web/index.html': page });
    assert.deepEqual(
      write(directory, { 'interfaces/web/index.html': `${page}<p>`, 'interfaces/web/new.tsx': '' }),
      [],
    );
  });
});
