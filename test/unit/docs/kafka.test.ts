// docs/reference/kafka.md against the code.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import { APIS } from '../../../src/interfaces/kafka/wire/schema.ts';

const page = readFileSync(new URL('../../../docs/reference/kafka.md', import.meta.url), 'utf8');

/** The cells of the table under a heading. */
function rowsUnder(heading: string): string[][] {
  const [section = ''] = page.slice(page.indexOf(`\n## ${heading}\n`) + 1).split('\n## ');
  const rows = section.split('\n').filter((line) => line.startsWith('| '));
  return rows.slice(2).map((row) => row.slice(2).split(' | '));
}

test('the page lists every API with its versions, and no others', () => {
  const served = Object.entries(APIS).map(([name, { versions }]) => [name, [...new Set(versions)].join('–')]);
  assert.deepEqual(
    rowsUnder('APIs')
      .flatMap(([, apis]) => apis.replace(/ \|$/, '').split(', '))
      .map((api) => api.split(' '))
      .sort(),
    served.sort(),
  );
});

test('every error in its table is one that loggers send', () => {
  const named = rowsUnder('Errors').flatMap(([codes = '']) => codes.match(/[A-Z_]+/g) ?? []);
  assert.ok(named.length > 20);
  assert.deepEqual(
    named.filter((name) => !Object.hasOwn(KAFKA_ERRORS, name)),
    [],
  );
});
