// Each handler file opens with the versions that it serves. They must be those of the schema.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { APIS } from '../../../../../src/interfaces/kafka/wire/schema.ts';

const DIRECTORY = new URL('../../../../../src/interfaces/kafka/handlers/', import.meta.url);

function versionsIn(file: string): string[] {
  const text = readFileSync(new URL(file, DIRECTORY), 'utf8');
  const list = /^\/\/ Versions: ([^.]+)\./m.exec(text)?.[1];
  return list?.replaceAll(/\n\/\/ +/g, ' ').split(', ') ?? [];
}

test('the handler files name every API once, with its versions', () => {
  const offered = Object.entries(APIS)
    // The login is part of the connection: see src/interfaces/kafka/sasl.ts.
    .filter(([name]) => !name.startsWith('Sasl'))
    .map(([name, { versions }]) => `${name} ${[...new Set(versions)].join('-')}`);
  assert.deepEqual(readdirSync(DIRECTORY).flatMap(versionsIn).toSorted(), offered.toSorted());
});
