import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const PACKAGE =
  /(?:^import |\bfrom |\bimport\(|\.meta\.resolve\()'(?!node:)((?:@[\w-]+\/)?\w[\w.-]*)(?:\/[^']*)?'/gm;

test('every package that the programs load is in dependencies', () => {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  const loaded = globSync(['src/**/*.ts', 'bin/*.js']).flatMap((file) =>
    Array.from(readFileSync(file, 'utf8').matchAll(PACKAGE), ([, name]) => name),
  );
  for (const name of ['@kubernetes/client-node', 'consul', 'fastify', 'prom-client', 'pino'])
    assert.ok(loaded.includes(name), name);
  assert.deepEqual(
    [...new Set(loaded)].filter((name) => !(name in dependencies)),
    [],
  );
});
