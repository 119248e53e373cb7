import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Progress } from '../../../../src/pod-logs/watcher/progress.ts';

test('the place and its time stay before the oldest change that is not stored', () => {
  const progress = new Progress({ position: '10', timeMs: 1000 });
  const settleFirst = progress.take(11n);
  progress.advance('11', 2000);
  const settleSecond = progress.take(12n);
  progress.advance('12', 3000);
  progress.advance('', 4000);
  settleSecond();
  assert.deepEqual([progress.place, progress.storedSteps()], [{ position: '10', timeMs: 1000 }, [12n]]);
  assert.deepEqual([progress.take(11n), progress.take(12n)], [null, null]);
  settleFirst();
  assert.deepEqual([progress.place, progress.storedSteps()], [{ position: '12', timeMs: 3000 }, []]);
});

test('the stored changes are limited, and make room once the position has passed them', () => {
  const progress = new Progress({ position: '0' });
  for (let version = 1n; version <= 100_010n; version++) progress.take(version)();
  assert.equal(progress.storedSteps().length, 100_000);
  progress.advance('100010');
  progress.storedSteps();
  progress.take(100_011n)();
  assert.deepEqual(progress.storedSteps(), [100_011n]);
});
