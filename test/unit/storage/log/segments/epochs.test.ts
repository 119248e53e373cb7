import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  epochAt,
  epochsFrom,
  epochsProblem,
  epochsUpTo,
  formatEpochs,
  lastEpoch,
  parseEpochs,
} from '../../../../../src/storage/log/segments/epochs.ts';

const epochEntry = (epoch: number, start: number) => ({ epoch, start });
const EPOCHS = [
  epochEntry(1, 0),
  epochEntry(3, 100),
  epochEntry(4, 200),
  epochEntry(5, 200),
  epochEntry(9, 300),
];

test("the checkpoint has Kafka's format, version 0", () => {
  assert.equal(formatEpochs([epochEntry(1, 0), epochEntry(3, 100)]).toString(), '0\n2\n1 0\n3 100\n');
  assert.equal(formatEpochs([]).toString(), '0\n0\n');
});

test('a checkpoint is read as it was written', async () => {
  const steps = fc.array(
    fc.record({ skipped: fc.integer({ min: 1, max: 2 ** 31 }), records: fc.nat(2 ** 40) }),
  );
  await fc.assert(
    fc.property(steps, (list) => {
      let [epoch, start] = [0, 0];
      const epochs = list.map(({ skipped, records }) => {
        epoch += skipped;
        start += records;
        return epochEntry(epoch, start);
      });
      assert.deepEqual(parseEpochs(formatEpochs(epochs)), epochs);
    }),
  );
});

test('an incomplete checkpoint is invalid, and so is one whose epoch entries do not ascend', () => {
  const none = [
    '',
    '0\n',
    '0\n0',
    '1\n0\n',
    '0\n1\n',
    '0\n2\n1 0\n',
    '0\n1\n1 0',
    '0\n1\n1 0\n2 0\n',
    '0\n1\n1  0\n',
  ];
  const wrong = [
    '0\n1\n-1 0\n',
    '0\n1\n0 0\n',
    '0\n2\n2 0\n2 5\n',
    '0\n2\n2 5\n3 4\n',
    '0\n1\n1 x\n',
    '0\n1\n1 0 0\n',
  ];
  for (const text of [...none, ...wrong])
    assert.equal(parseEpochs(Buffer.from(text)), null, JSON.stringify(text));
});

test('a record has the epoch of the last epoch entry at or before it', () => {
  const expected = [
    [0, 1],
    [99, 1],
    [100, 3],
    [199, 3],
    [200, 5],
    [300, 9],
    [1e9, 9],
  ] as const;
  for (const [offset, epoch] of expected) assert.equal(epochAt(EPOCHS, offset), epoch, `offset ${offset}`);
  assert.equal(epochAt([epochEntry(2, 50)], 49), 0);
  assert.equal(lastEpoch(EPOCHS), 9);
  assert.equal(lastEpoch([]), 0);
});

test('a truncation keeps the epoch entries up to the new end, including those that start there', () => {
  assert.deepEqual(epochsUpTo(EPOCHS, 200), EPOCHS.slice(0, 4));
  assert.deepEqual(epochsUpTo(EPOCHS, 199), EPOCHS.slice(0, 2));
});

test('after old records are deleted, the epoch entry that covers the first record and all later ones remain', () => {
  assert.deepEqual(epochsFrom(EPOCHS, 0), EPOCHS);
  assert.deepEqual(epochsFrom(EPOCHS, 99), EPOCHS);
  assert.deepEqual(epochsFrom(EPOCHS, 150), EPOCHS.slice(1));
  assert.deepEqual(epochsFrom(EPOCHS, 200), EPOCHS.slice(2));
  assert.deepEqual(epochsFrom(EPOCHS, 201), EPOCHS.slice(3));
  assert.deepEqual(epochsFrom(EPOCHS, 1000), EPOCHS.slice(4));
});

test('epochs ascend and starts never descend', () => {
  assert.equal(epochsProblem(EPOCHS), null);
  assert.match(epochsProblem([epochEntry(2, 0), epochEntry(2, 5)]) ?? '', /epoch 2 comes after epoch 2/);
  assert.match(epochsProblem([epochEntry(2, 5), epochEntry(3, 4)]) ?? '', /start 4 comes after start 5/);
});
