import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { loggerSettings, producerSettings } from '../../../../src/common/config.ts';
import { bytesOf, millisecondsOf, withoutUnit, withUnit } from '../../../../src/common/lib/units.ts';
import { NO_SIZES, NO_TIMES, SIZES, TIMES } from '../../../support/units.ts';

for (const [kind, read, values, wrong] of [
  ['size', bytesOf, SIZES, NO_SIZES],
  ['time', millisecondsOf, TIMES, NO_TIMES],
]) {
  test(`a ${kind} is read as people write it`, () => {
    for (const [text, value] of Object.entries(values)) assert.equal(read(text), value, text);
    for (const text of wrong) assert.equal(read(text), null, text);
  });

  test(`any text is a whole ${kind}, or none`, async () => {
    const text = fc.string({ unit: fc.constantFrom(...'0123456789. -kKMGTiBmshd') });
    const isSound = (value) => value === null || (Number.isInteger(value) && value >= 0);
    await fc.assert(
      fc.property(text, (one) => isSound(read(one))),
      { numRuns: 2000 },
    );
  });
}

test('every variable of bytes or milliseconds takes a unit, and keeps its range', () => {
  for (const { variable, fallback, parse } of [loggerSettings, producerSettings].flatMap(Object.values)) {
    const unit = variable.endsWith('_BYTES') ? 'B' : variable.endsWith('_MS') ? 'ms' : null;
    if (unit !== null) assert.equal(parse(`${fallback}${unit}`), Number(fallback), variable);
  }
  assert.throws(() => loggerSettings.segmentSizeBytes.parse('2Gi'));
});

test('a setting of a topic loses its unit, and other values stay', () => {
  assert.equal(withoutUnit('retention.ms', '7d'), '604800000');
  assert.equal(withoutUnit('max.message.bytes', '1Mi'), '1048576');
  for (const value of ['-1', '9223372036854775807', '6Gi'])
    assert.equal(withoutUnit('retention.ms', value), value);
  assert.equal(withoutUnit('cleanup.policy', '7d'), '7d');
});

test('a setting is shown with the unit in which it is round, and reads back the same unless it is marked', async () => {
  for (const [name, value, shown] of [
    ['retention.bytes', '134217728', '128MiB'],
    ['budget.bytes', '1610612736', '1.5GiB'],
    ['retention.bytes', '500000000', '500MB'],
    ['budget.bytes', '4187593113', '~3.9GiB'],
    ['retention.bytes', '900', '900'],
    ['retention.bytes', '-1', '-1'],
    ['retention.ms', '604800000', '7d'],
    ['retention.ms', '5400000', '1.5h'],
    ['retention.ms', '0', '0'],
    ['budget.topic', '1000', '1000'],
  ])
    assert.equal(withUnit(name, value), shown);
  const property = fc.property(
    fc.constantFrom('a.ms', 'a.bytes'),
    fc.nat(9999),
    fc.constantFrom(1, 100, 512, 60_000, 2 ** 29, 1e8),
    (name, amount, size) => {
      const shown = withUnit(name, String(amount * size));
      return shown.startsWith('~') || withoutUnit(name, shown) === String(amount * size);
    },
  );
  await fc.assert(property);
});
