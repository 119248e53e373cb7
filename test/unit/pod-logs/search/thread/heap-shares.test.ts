import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heapShareOf } from '../../../../../src/pod-logs/search/thread/heap-shares.ts';

const MiB = 2 ** 20;

const searches = (length, { kind = 'counts', isPatient = false, sizeBytes = MiB } = {}) =>
  Array.from({ length }, () => ({
    job: { isPatient },
    collector: { sizeBytes: () => sizeBytes },
    output: { kind },
  }));
const shareOf = ([own, ...others]) => heapShareOf(own, others) / MiB;

test("a query of Loki's API keeps the share of one in eight, beside spare places and long searches", () => {
  const long = searches(12, { kind: 'logql', isPatient: true });
  assert.equal(shareOf([...searches(10, { kind: 'logql' }), ...long]), 4);
});

test('an aggregation keeps the share of one in sixteen', () => {
  assert.deepEqual(
    [1, 4, 16, 20].map((count) => shareOf(searches(count))),
    [12, 8, 2, 2],
  );
});

test('long searches share their own part, unless they have found little', () => {
  const small = searches(6, { isPatient: true, sizeBytes: 1000 });
  assert.equal(shareOf([...searches(6, { isPatient: true }), ...small, ...searches(16)]), 4);
});
