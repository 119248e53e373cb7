// The last release and today's code parse the same lines. Each difference must be of a kind that parser/reviewed.ts lists, so a new
// rule changes only what it was meant to change. SEED gives other variations.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addedNamesOf, readerOf } from '../../src/pod-logs/search/fields/entry.ts';
import { entryOf } from '../../src/pod-logs/search/fields/parse.ts';
import { Random, SEED } from '../support/random.ts';
import { lastRelease } from '../support/releases.ts';
import { type Difference, KINDS } from './parser/reviewed.ts';
import { type Sample, samplesOf } from './parser/samples.ts';

const RECORD_MS = Date.UTC(2026, 0, 31, 12);
const REPORTED_MAX = 30;
const TODAY = { entryOf, addedNamesOf, readerOf };
const samples = await samplesOf(new Random(SEED));

/** The values of each field, as a query sees them. */
function fieldsOf(parser, line: string): Map<string, readonly string[]> {
  const entry = parser.entryOf(line, RECORD_MS);
  const names = new Set(['level', 'service', 'message', ...entry.names, ...parser.addedNamesOf(entry)]);
  return new Map([
    ...[...names].map((name) => [name, parser.readerOf(name)(entry)] as const),
    ['@time', [String(entry.timeMs)]],
    ['@source', [JSON.stringify(entry.source?.names ?? null)]],
  ]);
}

/** The values of `some` that `others` lack, with their repeats. */
function without(some: readonly string[], others: readonly string[]): string[] {
  const left = [...some];
  for (const value of others) if (left.includes(value)) left.splice(left.indexOf(value), 1);
  return left;
}

/** A value that is gone is paired with a new one that begins like it, or else with the next. */
function differencesIn(sample: Sample, former): Difference[] {
  const [before, now] = [fieldsOf(former, sample.line), fieldsOf(TODAY, sample.line)];
  const differences: Difference[] = [];
  for (const field of new Set([...before.keys(), ...now.keys()])) {
    const added = without(now.get(field) ?? [], before.get(field) ?? []);
    for (const gone of without(before.get(field) ?? [], now.get(field) ?? [])) {
      const similar = added.findIndex((value) => gone.startsWith(value) || value.startsWith(gone));
      const [value = null] = added.splice(Math.max(0, similar), 1);
      differences.push({ sample, field, before: gone, now: value });
    }
    for (const value of added) differences.push({ sample, field, before: null, now: value });
  }
  return differences;
}

const describeOne = ({ sample, field, before, now }: Difference): string =>
  `${field}: ${JSON.stringify(before)} → ${JSON.stringify(now)} in ${JSON.stringify(sample.line.slice(0, 200))}`;

test(`today's parser differs from the last release's only in reviewed ways, with SEED=${SEED}`, async (t) => {
  const released = await lastRelease();
  const former = {
    ...(await released.import('search/fields/parse.ts')),
    ...(await released.import('search/fields/entry.ts')),
  };
  const differences = samples.flatMap((sample) => differencesIn(sample, former));
  const kinds = Object.entries(KINDS);
  t.diagnostic(`${differences.length} differences in ${samples.length} lines`);
  const unlisted = differences.filter((one) => !kinds.some(([, covers]) => covers(one)));
  const report = unlisted.slice(0, REPORTED_MAX).map(describeOne);
  assert.ok(unlisted.length === 0, `${unlisted.length} are of no listed kind:\n${report.join('\n')}`);
  const unused = kinds.filter(([, covers]) => !differences.some(covers)).map(([kind]) => kind);
  assert.deepEqual(unused, []);
});
