// Days in the life of a budget, in steps of ten minutes. Sizes are percentages of the budget.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { ALLOWANCE_MIN_SHARE, keptOf, LEARNING_MS, nextAllowances } from '../../../src/cleaner/allowances.ts';
import { sumOf } from '../../../src/cleaner/policy.ts';
import { SEED } from '../../support/random.ts';

const BUDGET_BYTES = 1e10;
const [STEP_MS, HOUR_MS] = [600_000, 3_600_000];
const FLOOD = 1e5;

function budget() {
  const sizes = new Map<string, number>();
  const state = { allowances: null, nowMs: 0, records: 0 };
  return {
    state,
    sizes,
    sizeOf: (id: string) => Math.round((100 * sizes.get(id)) / BUDGET_BYTES),
    /** `rates` are what each topic writes in a day. */
    run(hours: number, rates: Record<string, number>): void {
      for (let step = 0; step < Math.round((hours * HOUR_MS) / STEP_MS); step += 1) {
        for (const [id, rate] of Object.entries(rates))
          sizes.set(
            id,
            (sizes.get(id) ?? 0) + Math.round((rate * BUDGET_BYTES * STEP_MS) / (2400 * HOUR_MS)),
          );
        const topics = Array.from(sizes, ([id, sizeBytes]) => ({ id, sizeBytes }));
        const kept = keptOf(topics, BUDGET_BYTES, state.allowances, state.nowMs);
        const next = nextAllowances(topics, kept, BUDGET_BYTES, state.allowances, state.nowMs);
        if (next) Object.assign(state, { allowances: next, records: state.records + 1 });
        for (const [at, { id }] of topics.entries()) sizes.set(id, kept[at]);
        state.nowMs += STEP_MS;
      }
    },
  };
}

/** After 30 days, the budget is full. */
function month() {
  const all = budget();
  all.run(30 * 24, { production: 3, staging: 1 / 3 });
  assert.deepEqual(['production', 'staging'].map(all.sizeOf), [90, 10]);
  return all;
}

test('an hour of flood costs the largest topic little, even in a full budget', () => {
  for (const [flooded, left] of [
    ['staging', 86],
    ['new', 88],
  ]) {
    const { run, sizeOf } = month();
    run(1, { production: 3, [flooded]: FLOOD });
    assert.ok(sizeOf('production') >= left, `${sizeOf('production')} after a flood in ${flooded}`);
  }
});

test("while the budget has room, a flood takes only that, also on the budget's first day", () => {
  for (const hours of [6, 20 * 24]) {
    const { run, sizeOf } = budget();
    const production = (70 * 24) / hours;
    run(hours, { production, staging: production / 35 });
    run(hours / 12, { staging: FLOOD });
    assert.deepEqual(['production', 'staging'].map(sizeOf), [70, 30]);
  }
});

test('a flood in the largest topic costs the others nothing', () => {
  const { run, sizeOf } = month();
  run(48, { production: FLOOD });
  assert.deepEqual(['production', 'staging'].map(sizeOf), [90, 10]);
});

for (const [id, days, share] of [
  ['staging', 3, 50],
  ['new', 6, 45],
] as const)
  test(`${id} has its fair share after ${days} days at a higher rate`, () => {
    const { run, sizeOf } = month();
    run(days * 24, { production: 3, [id]: FLOOD });
    assert.deepEqual(['production', id].map(sizeOf), [share, share]);
  });

test('a topic that writes once a day gets its share too', () => {
  const { run, sizeOf } = month();
  for (let day = 0; day < 17; day += 1) {
    run(1 / 6, { nightly: FLOOD });
    run(24 - 1 / 6, { production: 3 });
  }
  assert.equal(sizeOf('nightly'), 45);
});

test('a size that could not be measured once does not end an allowance', () => {
  const { run, sizes, sizeOf } = month();
  const sizeBytes = sizes.get('production');
  sizes.set('production', 0);
  run(4, {});
  sizes.set('production', sizeBytes);
  run(1 / 6, { new: FLOOD });
  assert.ok(sizeOf('production') >= 88);
});

test('with 10,000 topics, the record is small and is written six times a day', () => {
  const { run, sizes, state } = month();
  for (let at = 0; at < 10_000; at += 1) sizes.set(`preview-${at}`, at);
  state.records = 0;
  run(8, { production: 3 });
  assert.deepEqual([state.records, Object.keys(state.allowances.bytes)], [2, ['production', 'staging']]);
});

test('an idle budget gets no records, and a flood gains nothing from that time', () => {
  const { run, sizeOf, state } = month();
  run(48, {});
  state.records = 0;
  run(10 * 24, {});
  assert.equal(state.records, 0);
  run(1, { staging: FLOOD });
  assert.ok(sizeOf('production') >= 85, `${sizeOf('production')}`);
  run(3 * 24, { production: 3, staging: FLOOD });
  assert.equal(sizeOf('staging'), 50);
});

test('whatever the allowances, a full budget stays full, and each topic keeps an equal part or a 64th', () => {
  const topic = fc.record({ sizeBytes: fc.nat(5000), allowed: fc.nat(5000) });
  const property = fc.property(
    fc.array(topic, { minLength: 1, maxLength: 100, size: 'max' }),
    fc.nat(50_000),
    (all, total) => {
      const topics = all.map(({ sizeBytes }, at) => ({ id: `t${at}`, sizeBytes }));
      const bytes = Object.fromEntries(all.map(({ allowed }, at) => [`t${at}`, allowed]));
      const kept = keptOf(topics, total, { sinceMs: 0, atMs: 0, bytes }, LEARNING_MS);
      const wanted = Math.min(total, sumOf(all.map(({ sizeBytes }) => sizeBytes)));
      assert.ok(sumOf(kept) >= wanted && sumOf(kept) <= wanted + all.length);
      const least = total * Math.min(ALLOWANCE_MIN_SHARE, 1 / all.length);
      for (const [at, { sizeBytes }] of all.entries())
        assert.ok(kept[at] <= sizeBytes && kept[at] >= Math.min(sizeBytes, Math.floor(least)));
    },
  );
  fc.assert(property, { seed: SEED });
});
