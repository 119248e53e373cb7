// Keeps the guides few, and each release in the changelog in one form.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const read = (path: string): string => readFileSync(path, 'utf8');

test('there are at most 16 guides', () => {
  const guides = globSync(['docs/*.md', 'docs/{tutorial,how-to}/*.md'], { exclude: ['docs/README.md'] });
  assert.ok(guides.length <= 16, `${guides.length} guides`);
});

test('the changelog has two releases, each with its breaking changes and their steps, its additions and its fixes', () => {
  const releases = read('CHANGELOG.md').split(/^## /m).slice(1);
  assert.equal(releases.length, 2);
  for (const release of releases) {
    const [title, ...sections] = release.split(/^### /m);
    const headings = sections.map((section) => section.split('\n')[0]);
    assert.deepEqual(headings, ['Breaking changes', 'Additions', 'Fixes'], title);
    const [breaking, ...lists] = sections.map((section) => section.split('\n').slice(1));
    // The change, who is affected, and what to do.
    for (const row of breaking.filter((line) => line.startsWith('|'))) assert.match(row, /^(\| \S.* ){3}\|$/);
    for (const line of lists.flat()) assert.match(line, /^(- |#### |$)/, 'one line for each change');
  }
});
