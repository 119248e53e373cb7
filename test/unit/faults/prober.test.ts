import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withSection } from '../../bench/page.ts';
import { failingMs } from '../../faults/clients/prober.ts';

const probes = (results: string) =>
  [...results].map((result, at) => ({ startMs: 20 * at, isOk: result === '+' }));

test('counts from the first failure of the span to its last, across successes', () => {
  assert.equal(failingMs(probes('-+-+-++-'), { sinceMs: 20, untilMs: 140 }), 60);
});

test('counts nothing without a failure', () => {
  assert.equal(failingMs(probes('+++'), { sinceMs: 0, untilMs: 60 }), 0);
});

test('rejects a span that ends before the failures do, or has no calls', () => {
  assert.throws(() => failingMs(probes('+--+'), { sinceMs: 0, untilMs: 60 }), /did not succeed/);
  assert.throws(() => failingMs([], { sinceMs: 0, untilMs: 60 }), /did not succeed/);
});

test('a new table of faults keeps the tables before and after it', () => {
  const kept = withSection(readFileSync(PAGE, 'utf8'), 'faults', 'new');
  assert.match(kept, /^\| command \| records\/s \|/m);
  assert.match(kept, /^\| failover \| runs \|/m);
  assert.doesNotMatch(kept, /^\| fault \| runs \|/m);
});
