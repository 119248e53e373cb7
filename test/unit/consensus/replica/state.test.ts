// The comments in the State interface name the only files that change each group of fields.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';

const folder = new URL('../../../../src/consensus/replica/', import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, folder), 'utf8');

/** The files that may change each field. */
function ownersByField(): ReadonlyMap<string, readonly string[]> {
  const body = read('state.ts').match(/^export interface State \{\n(.*?)^\}/ms)?.[1] ?? '';
  const owners = new Map<string, readonly string[]>();
  for (const group of body.split('  // Changed by ').slice(1)) {
    const files = group.split('\n', 1)[0]!.match(/[\w-]+\.ts/g) ?? [];
    for (const [, field] of group.matchAll(/^ {2}(\w+):/gm)) owners.set(field!, files);
  }
  return owners;
}

const CHANGE = /\bs\.(\w+)((?:\.\w+)*)(?: (?:\+|\?\?)?= |\.(?:set|delete|push|splice)\()/g;

test('only the files that the state names change its fields', () => {
  const owners = ownersByField();
  const found = new Set<string>();
  const strangers: string[] = [];
  for (const name of globSync('*.ts', { cwd: folder }).map((path) => basename(path)))
    for (const [text, field, inner] of read(name).matchAll(CHANGE)) {
      // Several files share the contents of `leading`.
      if (field === 'leading' && inner !== '') continue;
      found.add(field!);
      if (!owners.get(field!)?.includes(name)) strangers.push(`${name}: ${text}`);
    }
  assert.deepEqual(strangers, []);
  assert.deepEqual([...owners.keys()].filter((field) => !found.has(field)).sort(), []);
});
