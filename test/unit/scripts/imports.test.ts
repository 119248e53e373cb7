import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { importProblems, readImports } from '../../../scripts/imports.ts';

const problems = (imports: Record<string, string[]>) => importProblems(new Map(Object.entries(imports)));

test('allows the listed files of lower layers, and all of the same part', () => {
  assert.deepEqual(problems({ 'api/app.ts': ['service/index.ts', 'errors.ts', 'api/bounds.ts'] }), []);
});

for (const [what, file, target] of [
  ['a higher layer', 'log/reset.ts', 'service/index.ts'],
  ['the other front door', 'kafka/server.ts', 'api/index.ts'],
  ['scripts', 'stack/main.ts', '../scripts/build.ts'],
  ['the server in the client', 'client/http.ts', 'service/index.ts'],
  ['storage in the client', 'client/http.ts', 'log/index.ts'],
] as const)
  test(`refuses an import of ${what}`, () => {
    assert.deepEqual(problems({ [file]: [target] }), [
      `${file} imports ${target}, which is not in a lower layer`,
    ]);
  });

test('refuses a file that its part does not offer', () => {
  assert.match(problems({ 'api/app.ts': ['log/reset.ts'] }).join(), /log offers only: index\.ts/);
});

test('inside the log, refuses an import of an earlier row', () => {
  assert.deepEqual(
    problems({ 'log/tables/a.ts': ['log/disk/b.ts', 'log/types.ts', 'log/segments/c.ts', 'log/reset.ts'] }),
    [
      'log/tables/a.ts imports log/segments/c.ts, which is in an earlier row of src/storage/log',
      'log/tables/a.ts imports log/reset.ts, which is in an earlier row of src/storage/log',
    ],
  );
});

test('inside search, refuses an import of an earlier row, and of the service outside host', () => {
  assert.deepEqual(
    problems({
      'search/blocks/a.ts': ['search/fields/b.ts', 'search/words.ts', 'search/scan/c.ts', 'service/index.ts'],
      'search/host/d.ts': ['service/index.ts'],
    }),
    [
      'search/blocks/a.ts imports search/scan/c.ts, which is in an earlier row of src/pod-logs/search',
      'search/blocks/a.ts imports service/index.ts, but only search/host knows the service',
    ],
  );
});

test('refuses a part that is in no layer', () => {
  assert.deepEqual(problems({ 'new/index.ts': [] }), ['new/index.ts is in no layer']);
});

test('names the files of a circle', () => {
  assert.deepEqual(problems({ 'lib/a.ts': ['lib/b.ts'], 'lib/b.ts': ['lib/a.ts'] }), [
    'circle: lib/a.ts → lib/b.ts → lib/a.ts',
  ]);
});

test('reads static, dynamic and type imports', () => {
  const imports = readImports(fileURLToPath(new URL('../../../src', import.meta.url)));
  assert.ok(imports.get('logger/main.ts')?.includes('engine.ts'));
  assert.ok(imports.get('logger/main.ts')?.includes('logger/start.ts'));
  assert.ok(imports.get('batch/records.ts')?.includes('batch/types.ts'));
});
