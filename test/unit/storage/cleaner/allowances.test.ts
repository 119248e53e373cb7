// Days in the life of a budget, in steps of ten minutes. Sizes are percentages of the budget.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { keptOf, LEARNING_MS, nextAllowances } from '../../../../src/storage/cleaner/allowances.ts';
import { sumOf } from '../../../../src/storage/cleaner/policy.ts';
import { SEED } from '../../../support/random.ts';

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
        const topics = Array.from(sizes, ([id, sizeBytes]) => ({
          id,
          sizeBytes,
          recentRecords: 1000 * (rates[id] ?? 0),
        }));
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

const percent = (bytes: number): number => (100 * bytes) / BUDGET_BYTES;
const ratesOf = (prefix: string, count: number, rate: number): Record<string, number> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}-${at}`, rate]));

test('for two days, any number of floods costs the others an eighth in all', async () => {
  const property = fc.property(
    fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 2, maxLength: 12 }),
    fc.record({ hours: fc.integer({ min: 240, max: 340 }), old: fc.nat(3), added: fc.nat(30) }),
    fc.constantFrom(20, 500, FLOOD),
    (weights, { hours, old, added }, rate) => {
      const { run, sizes } = budget();
      const usual = Object.fromEntries(
        weights.map((weight, at) => [`old-${at}`, (10 * weight) / sumOf(weights)]),
      );
      const floods = { ...ratesOf('old', old, rate), ...ratesOf('new', added, rate) };
      const othersBytes = () => sumOf(Array.from(sizes, ([id, sizeBytes]) => (id in floods ? 0 : sizeBytes)));
      run(hours, usual);
      const beforeBytes = othersBytes();
      for (let hour = 0; hour < 48; hour += 1) {
        run(1, { ...usual, ...floods });
        const lost = percent(beforeBytes - othersBytes());
        assert.ok(lost <= 12.501, `the others lost ${lost}% in hour ${hour}`);
      }
    },
  );
  await fc.assert(property, { seed: SEED, numRuns: 25 });
});

for (const neighbours of [1, 3, 20])
  test(`an error loop beside ${neighbours} large topics loses nothing until it has used the eighth`, () => {
    const { run, sizes } = budget();
    const usual = { ...ratesOf('large', neighbours, 10 / neighbours), shop: 0.01 };
    run(10 * 24, usual);
    const beforeBytes = sizes.get('shop');
    const gained = () => percent(sizes.get('shop') - beforeBytes);
    // 10 KB/s in 4 GiB.
    run(14.5, { ...usual, shop: 20 });
    assert.equal(gained().toFixed(4), ((20 * 14.5) / 24).toFixed(4));
    run(30, { ...usual, shop: 20 });
    assert.ok(gained() > 12.4, `${gained()}`);
  });

for (const count of [4, 20, 200])
  test(`a flood in one of ${count} equal topics gets the eighth too`, () => {
    const { run, sizes } = budget();
    const usual = ratesOf('large', count, 10 / count);
    run(11 * 24, usual);
    run(6, { ...usual, 'large-0': 1000 });
    assert.ok(percent(sizes.get('large-0')) > 87.5 / count + 12.3);
    assert.ok(percent(sizes.get('large-1')) >= 87.5 / count);
  });

test('a new topic keeps its first day in a full budget, also beside a flood', () => {
  for (const [rate, staging] of [
    [10, 1 / 3],
    [6, FLOOD],
  ]) {
    const { run, sizes } = month();
    run(24, { production: 3, staging, new: rate });
    assert.equal(percent(sizes.get('new')).toFixed(4), rate.toFixed(4));
  }
});

test('a record of 0.6.0 protects the topics that it does not list', () => {
  const topics = Object.entries({ large: 6300, small: 100, ...ratesOf('flood', 20, FLOOD) });
  const sized = topics.map(([id, sizeBytes]) => ({ id, sizeBytes }));
  assert.equal(keptOf(sized, 6400, { sinceMs: 0, atMs: 0, bytes: { large: 7875 } }, LEARNING_MS)[1], 100);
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

// Equal parts of seven eighths, and the reserve for the one that writes the most.
for (const [id, days, shares] of [
  ['staging', 12, [44, 56]],
  ['new', 16, [39, 51]],
] as const)
  test(`${id} has its fair share after ${days} days at a higher rate`, () => {
    const { run, sizeOf } = month();
    run(days * 24, { production: 3, [id]: FLOOD });
    assert.deepEqual(['production', id].map(sizeOf), shares);
  });

test('a topic that writes once a day gets its share too', () => {
  const { run, sizeOf } = month();
  for (let day = 0; day < 17; day += 1) {
    run(1 / 6, { nightly: FLOOD });
    run(24 - 1 / 6, { production: 3 });
  }
  assert.equal(sizeOf('nightly'), 48);
});

test('a size that could not be measured once does not end an allowance', () => {
  const { run, sizes, sizeOf } = month();
  const sizeBytes = sizes.get('production');
  sizes.set('production', 0);
  run(4, {});
  sizes.set('production', sizeBytes);
  run(1 / 6, { new: FLOOD });
  assert.ok(sizeOf('production') >= 77);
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
  run(5 * 24, {});
  state.records = 0;
  run(10 * 24, {});
  assert.equal(state.records, 0);
  run(1, { staging: FLOOD });
  assert.ok(sizeOf('production') >= 77, `${sizeOf('production')}`);
  run(12 * 24, { production: 3, staging: FLOOD });
  assert.equal(sizeOf('staging'), 56);
});

test('whatever the allowances, a full budget stays full, and each topic keeps its part of the allowances and of the reserve', async () => {
  const topic = fc.record({ sizeBytes: fc.nat(5000), allowed: fc.nat(5000), recentRecords: fc.nat(9) });
  const property = fc.property(
    fc.array(topic, { minLength: 1, maxLength: 100, size: 'max' }),
    fc.nat(50_000),
    (all, total) => {
      const topics = all.map((one, at) => ({ id: `t${at}`, ...one }));
      const bytes = Object.fromEntries(all.map(({ allowed }, at) => [`t${at}`, allowed]));
      const kept = keptOf(topics, total, { sinceMs: 0, atMs: 0, bytes }, LEARNING_MS);
      const wanted = Math.min(total, sumOf(all.map(({ sizeBytes }) => sizeBytes)));
      assert.ok(sumOf(kept) >= wanted && sumOf(kept) <= wanted + all.length);
      const equalBytes = total / all.length;
      for (const [at, { sizeBytes, allowed }] of all.entries()) {
        const leastBytes = Math.max(Math.min(allowed, (7 / 8) * equalBytes), equalBytes / 8 - 1);
        assert.ok(kept[at] <= sizeBytes && kept[at] >= Math.min(sizeBytes, Math.floor(leastBytes)));
      }
    },
  );
  await fc.assert(property, { seed: SEED });
});
