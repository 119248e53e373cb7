import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  agreedRetention,
  beyondSize,
  leavesBucket,
  limitsOf,
  sharesStore,
  takesBucket,
} from '../../../../src/storage/cleaner/policy.ts';
import { settingsOf } from '../../../../src/storage/log/index.ts';

const USUAL = { maxBytes: 900, maxAgeMs: 800, bucketAgeMs: 700, historyMs: 600 };
const SHORT = { maxBytes: 1, maxAgeMs: 1, bucketAgeMs: 1, historyMs: 1 };
const ALL = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };
const [usual, short, unlimited] = [USUAL, SHORT, ALL].map((limits) => ({ ...limits, bucket: 'none' }));
const set = { ...SHORT, bucket: 'set' };

describe('the retention in force', () => {
  for (const [what, members, expected, hasBucket = false] of [
    ['a single logger has its own', [short], SHORT],
    ['one logger cannot shorten it', [short, usual, usual], USUAL],
    ['one logger cannot lift it', [unlimited, usual, usual], USUAL],
    ['a majority shortens it', [usual, short, short], SHORT],
    ['two of five cannot', [short, short, usual, usual, unlimited], USUAL],
    ['one of two cannot', [short, usual], USUAL],
    ['it holds with a member down', [usual, usual, 'unheard'], USUAL],
    ['a member that is down keeps all', [short, usual, 'unheard'], USUAL],
    ['limits that are meant for a bucket wait for it', [short, set, set], ALL],
    ['they hold once the log has it', [short, set, set], SHORT, true],
  ])
    test(what, () => {
      assert.deepEqual(agreedRetention(members, hasBucket), expected);
    });
});

test('taking a bucket needs a majority that has one, and none that has another', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((store) => ({ ...set, store }));
  const takes = (...others) => takesBucket(a, [a, ...others]);
  assert.deepEqual([takes(a, 'unheard'), takes(a, b), takes(b, c)], [true, true, true]);
  assert.deepEqual([takes(usual, 'unheard'), takes(b, b), takes(b, 'unheard')], [false, false, false]);
});

test('a store is shared if a majority has its URL and endpoint', () => {
  const [one, other] = ['one', 'other'].map((store) => ({ ...set, store }));
  assert.equal(sharesStore(one, [one, one, 'unheard']), true);
  assert.equal(sharesStore(one, [one, other, 'unheard']), false);
});

test('leaving the bucket takes every member', () => {
  const off = { ...USUAL, bucket: 'off' };
  assert.equal(leavesBucket([off, off, off]), true);
  for (const other of [set, usual, 'unheard']) assert.equal(leavesBucket([off, off, other]), false);
  assert.equal(leavesBucket([]), false);
});

test('the limits of a topic, without a bucket and with one', () => {
  const limits = (given) =>
    [false, true].map((hasBucket) => {
      const found = limitsOf(settingsOf(given, 'LogAppendTime'), USUAL, hasBucket);
      return found && `${found.ageMs} ms, ${found.bytes} B`;
    });
  const twice = (text) => [text, text];
  assert.deepEqual(limits({}), [null, '700 ms, Infinity B']);
  assert.deepEqual(limits({ 'retention.bytes': '5' }), ['800 ms, 5 B', '700 ms, 5 B']);
  assert.deepEqual(limits({ 'retention.ms': '0' }), twice('0 ms, Infinity B'));
  assert.deepEqual(limits({ 'retention.ms': '-1' }), twice('Infinity ms, Infinity B'));
  assert.deepEqual(
    limits({ 'cleanup.policy': 'compact', 'retention.ms': '5' }),
    twice('Infinity ms, Infinity B'),
  );
  assert.deepEqual(limits({ 'cleanup.policy': 'compact,delete' }), twice('Infinity ms, Infinity B'));
  assert.deepEqual(
    limits({ 'cleanup.policy': 'compact,delete', 'retention.ms': '5' }),
    twice('5 ms, Infinity B'),
  );
});

describe('beyond the size of the log', () => {
  const due = [0, 10].map((base) => ({ base, end: base + 10 }));
  const holding = (number, appended, packTimes, hasLimits = false) => ({
    number,
    hasLimits,
    appendedBytes: new Map(appended.map((sizeBytes, at) => [10 * at, sizeBytes])),
    moved: packTimes.map((maxTimestampMs, at) => ({ to: at + 1, sizeBytes: 100, maxTimestampMs })),
  });
  const lost = (maxBytes, ...holdings) => {
    const { below, starts } = beyondSize(holdings, due, maxBytes);
    return { below, ...Object.fromEntries(starts) };
  };
  const busy = holding(1, [100, 100, 100, 100], []);

  test('a segment goes while the later ones hold the limit, if the files are too large as well', () => {
    assert.deepEqual(
      [301, 300, 200, 1].map((maxBytes) => lost(maxBytes, busy).below),
      [0, 10, 20, 20],
    );
  });

  test('records that a topic keeps count once, and stay', () => {
    assert.deepEqual(lost(500, busy, holding(2, [], [1, 2], true)), { below: 10 });
  });

  test('moved records go first, the oldest first, and only for records that are certainly newer', () => {
    const all = [busy, holding(2, [], [1, 4]), holding(3, [], [2, 3])];
    assert.deepEqual(lost(601, ...all), { below: 0 });
    assert.deepEqual(lost(600, ...all), { below: 0, 2: 1 });
    assert.deepEqual(lost(401, ...all), { below: 0, 2: 1, 3: 1 });
    assert.deepEqual(lost(400, ...all), { below: 0, 2: 2, 3: 2 });
  });
});
