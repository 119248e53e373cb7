// Queries keep their meaning: today's logger and the last release's find the lines that queries/matches.txt names.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease } from '../support/releases.ts';
import { TODAY } from './versions.ts';

const textOf = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8');
const CHANGELOG = textOf('../../CHANGELOG.md').replace(/\s+/g, ' ');
const consul = sharedConsul();

const corpus = textOf('queries/matches.txt')
  .split(/\n(?! )/)
  .filter((entry) => entry !== '' && !entry.startsWith('#'))
  .map((entry) => {
    const [first, corrected] = entry.split('\n');
    const [query, today] = first.split(' → ');
    if (!corrected) return { query, today, before: today };
    const [, before, note] = /^ {2}before → (.+?) {2}# (.+)$/.exec(corrected) ?? assert.fail(corrected);
    assert.ok(CHANGELOG.includes(note), `not in the changelog: ${note}`);
    return { query, today, before };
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

for (const version of ['before', 'today'])
  test(`the queries of the corpus find their lines: ${version}`, async (t) => {
    const { logger: main } = version === 'today' ? TODAY : await lastRelease();
    const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main });
    const stored = await fetch(`${apis[0]}/api/v1/lines`, {
      method: 'POST',
      body: textOf('queries/lines.txt'),
    });
    assert.equal(stored.status, 200, await stored.text());
    const wrong = [];
    for (const { query, [version]: expected } of corpus) {
      const actual = await matchesOf(apis[0], query);
      if (actual !== expected) wrong.push(`${query} → ${actual}, not ${expected}`);
    }
    assert.deepEqual(wrong, []);
  });
