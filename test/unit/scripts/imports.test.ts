import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { importProblems, readImports } from '../../../scripts/imports.ts';

const problems = (imports: Record<string, string[]>) => importProblems(new Map(Object.entries(imports)));

const OPERATIONS = 'storage/operations/index.ts';

test('allows the listed files of lower rows and of later parts, and all of the same part', () => {
  assert.deepEqual(
    problems({
      'interfaces/http/app.ts': [OPERATIONS, 'common/errors.ts', 'interfaces/http/bounds.ts'],
      'storage/cleaner/a.ts': ['storage/log/index.ts'],
      'storage/log/tables/a.ts': ['storage/log/disk/b.ts', 'storage/log/types.ts'],
      'pod-logs/search/blocks/a.ts': ['pod-logs/search/fields/b.ts', 'pod-logs/search/words.ts'],
      'pod-logs/search/host/a.ts': [OPERATIONS],
      'tools/verify/a.ts': ['tools/load/index.ts', 'client/index.ts'],
    }),
    [],
  );
});

for (const [file, target, problem] of [
  ['consensus/peers/a.ts', 'storage/log/index.ts', 'which is not in a lower row'],
  ['storage/cleaner/a.ts', 'pod-logs/search/index.ts', 'which is not in a lower row'],
  ['client/http.ts', OPERATIONS, 'which is not in a lower row'],
  ['client/http.ts', 'storage/log/index.ts', 'which is not in a lower row'],
  ['tools/local-cluster/main.ts', '../scripts/build.ts', 'which is not in a lower row'],
  ['storage/log/reset.ts', OPERATIONS, 'which is an earlier part of its row'],
  ['interfaces/kafka/server.ts', 'interfaces/http/index.ts', 'which is an earlier part of its row'],
  ['interfaces/http/app.ts', 'interfaces/kafka/index.ts', 'but the interfaces share only the operations'],
  ['tools/verify/a.ts', 'storage/log/index.ts', 'but it uses a logger only from outside'],
  ['interfaces/web/a.ts', 'pod-logs/search/index.ts', 'but it uses a logger only from outside'],
  ['client/http.ts', 'common/kubernetes/index.ts', 'but it runs in other programs'],
  ['pod-logs/search/blocks/a.ts', OPERATIONS, 'but only search/host knows the operations'],
  ['interfaces/http/app.ts', 'storage/log/reset.ts', 'but storage/log offers only: index.ts'],
  ['logger/start.ts', 'cli/run.ts', 'but cli offers no file'],
  [
    'storage/log/tables/a.ts',
    'storage/log/segments/c.ts',
    'which is in an earlier folder of src/storage/log',
  ],
  ['storage/log/tables/a.ts', 'storage/log/reset.ts', 'which is in an earlier folder of src/storage/log'],
  [
    'pod-logs/search/blocks/a.ts',
    'pod-logs/search/scan/c.ts',
    'which is in an earlier folder of src/pod-logs/search',
  ],
])
  test(`refuses that ${file} imports ${target}`, () => {
    assert.deepEqual(problems({ [file]: [target] }), [`${file} imports ${target}, ${problem}`]);
  });

test('refuses a part that is in no row', () => {
  for (const file of ['new/index.ts', 'storage/logs/index.ts', 'storage/index.ts'])
    assert.deepEqual(problems({ [file]: [] }), [`${file} is in no row`]);
});

test('names the files of a circle', () => {
  assert.deepEqual(problems({ 'cli/a.ts': ['cli/b.ts'], 'cli/b.ts': ['cli/a.ts'] }), [
    'circle: cli/a.ts → cli/b.ts → cli/a.ts',
  ]);
});

test('reads static, dynamic and type imports', () => {
  const imports = readImports(fileURLToPath(new URL('../../../src', import.meta.url)));
  assert.ok(imports.get('logger/main.ts')?.includes('common/engine.ts'));
  assert.ok(imports.get('logger/main.ts')?.includes('logger/start.ts'));
  assert.ok(imports.get('common/batch/records.ts')?.includes('common/batch/types.ts'));
});
