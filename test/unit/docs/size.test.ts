// Keeps the guides few, and each release in the changelog in one form.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const read = (path: string): string => readFileSync(path, 'utf8');

test('there are at most 16 guides', () => {
  const guides = globSync(['docs/*.md', 'docs/{tutorial,how-to}/*.md'], { exclude: ['docs/README.md'] });
  assert.ok(guides.length <= 16, `${guides.length} guides`);
});

test('each release in the changelog has its upgrade steps, at most ten headlines, and the changes for programs', () => {
  // The first release had nothing to upgrade from.
  const releases = read('CHANGELOG.md').split(/^## /m).slice(1, -1);
  assert.ok(releases.length > 0);
  for (const release of releases) {
    const [title, ...sections] = release.split(/^### /m);
    const headings = sections.map((section) => section.split('\n')[0]);
    assert.deepEqual(headings, ['Upgrade steps', 'Headlines', 'Changes for programs'], title);
    assert.ok((sections[1]?.match(/^- /gm) ?? []).length <= 10, title);
  }
});
