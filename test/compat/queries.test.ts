// Queries keep their meaning: today's logger and each release with a search find the lines that queries/matches.txt names.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { RELEASES, release } from '../support/releases.ts';
import { TODAY } from './versions.ts';

const textOf = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8');
const VERSIONS = [...RELEASES.slice(RELEASES.indexOf('052873f1')), 'today'] as const;
const consul = sharedConsul();

const corpus = textOf('queries/matches.txt')
  .split(/\n(?! )/)
  .filter((entry) => entry !== '' && !entry.startsWith('#'))
  .map((entry) => {
    const [first, ...rest] = entry.split('\n');
    const [query, found] = first.split(' → ');
    const earlier = rest.map((line) => {
      const [, name, matches, note] = /^ {2}(\w+) → (.+?) {2}# (.+)$/.exec(line) ?? assert.fail(line);
      return { name, matches, note };
    });
    return { query, found, earlier };
  });

async function matchesOf(api: string, query: string): Promise<string> {
  const answer = await fetch(`${api}/api/v1/search?order=oldest&limit=1000&q=${encodeURIComponent(query)}`);
  const text = await answer.text();
  if (answer.status === 400) return 'refused';
  const rows = text
    .trim()
    .split('\n')
    .map((row) => JSON.parse(row));
  assert.equal(rows.pop().end?.complete, true, text);
  return rows.map(({ offset }) => offset + 1).join(' ') || 'none';
}

for (const [at, version] of VERSIONS.entries())
  test(`the queries of the corpus find their lines: ${version}`, async (t) => {
    const { logger: main } = version === 'today' ? TODAY : await release(version);
    const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main });
    const stored = await fetch(`${apis[0]}/api/v1/lines`, {
      method: 'POST',
      body: textOf('queries/lines.txt'),
    });
    assert.equal(stored.status, 200, await stored.text());
    const wrong = [];
    for (const { query, found, earlier } of corpus) {
      const listed = VERSIONS.slice(at).flatMap((one) => earlier.filter(({ name }) => name === one));
      const [expected, actual] = [listed[0]?.matches ?? found, await matchesOf(apis[0], query)];
      if (actual !== expected) wrong.push(`${query} → ${actual}, not ${expected}`);
    }
    assert.deepEqual(wrong, []);
  });

test('the changelog describes each change of meaning', () => {
  const notes = textOf('../../CHANGELOG.md').replace(/\s+/g, ' ');
  const changes = corpus.flatMap(({ earlier }) => earlier);
  assert.ok(changes.length > 0);
  assert.deepEqual(
    changes.filter(({ name, note }) => !VERSIONS.includes(name) || !notes.includes(note)),
    [],
  );
});
