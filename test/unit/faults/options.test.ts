import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FAULTS, PAIRS } from '../../faults/nemesis/index.ts';
import { optionsOf } from '../../faults/options.ts';
import { randomFault } from '../../faults/random.ts';
import { Random } from '../../support/random.ts';

test('each fault has a unique name, and by default all are selected', () => {
  const { faults, runs, write } = optionsOf([]);
  assert.equal(new Set(faults.map(({ name }) => name)).size, FAULTS.length + PAIRS.length);
  assert.deepEqual({ runs, write }, { runs: 1, write: false });
});

test('faults are selected by parts of their names, and the short form selects existing ones', () => {
  const chosen = optionsOf([
    '--only',
    'drain',
    '--only',
    'SIGKILL, the leader',
    '--only',
    'node drain',
  ]).faults;
  assert.deepEqual(
    chosen.map(({ name }) => name),
    [
      "node drain, the leader's",
      'nodes drained, all in turn',
      'webhook delays patches 5 s + all nodes drained in turn',
      'container SIGKILL, the leader',
    ],
  );
  assert.equal(optionsOf(['--short']).faults.length, 26);
});

test('impossible options are refused', () => {
  for (const args of [
    ['--only', 'nothing'],
    ['--runs', '0'],
    ['--runs', 'x'],
    ['--strikes', '0'],
    ['--failovers', '0'],
    ['--failovers', '5', '--short'],
    ['--what'],
  ])
    assert.throws(() => optionsOf(args), TypeError, args.join(' '));
});

test('the same seed gives the same faults, and only pairs that can be combined', () => {
  const names = (seed: number) => {
    const random = new Random(seed);
    return Array.from({ length: 200 }, () => randomFault(FAULTS, random).name);
  };
  assert.deepEqual(names(7), names(7));
  assert.notDeepEqual(names(7), names(8));
  const pairs = names(7).filter((name) => name.includes(' + '));
  assert.ok(pairs.length > 0);
  const alone = new Set(FAULTS.filter(({ alone }) => alone).map(({ name }) => name));
  for (const pair of pairs) {
    const parts = pair.split(' + ');
    assert.equal(parts.length, 2);
    assert.notEqual(parts[0], parts[1]);
    assert.ok(!parts.some((part) => alone.has(part)), pair);
  }
});
