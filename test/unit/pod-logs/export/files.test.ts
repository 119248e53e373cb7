import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ID, TOPIC_NAME } from '../../../../src/common/lib/text.ts';
import {
  duplicatesIn,
  fileAt,
  gapsIn,
  keyOf,
  STRIPE_OFFSETS,
} from '../../../../src/pod-logs/export/files.ts';

const END = 4 * STRIPE_OFFSETS;
const anyFile = fc
  .record({
    topic: fc.stringMatching(/^[\w.-]{1,20}$/).filter((name) => TOPIC_NAME.test(name)),
    release: fc.stringMatching(ID),
    id: fc.stringMatching(/^[\w-]{22}-\d$/),
    createdAt: fc.nat(),
    isGenerated: fc.boolean(),
    isMarker: fc.boolean(),
    from: fc.nat(END / 2),
    to: fc.nat(END / 4),
  })
  .map((file) => ({
    ...file,
    to: file.from + file.to + 1,
    date: '2026-01-31',
    log: 'log-20260131-5f2c09ab31de',
  }));

test('a name gives its file back, and that of a copy gives none', async () => {
  const check = (file) => {
    assert.deepEqual(fileAt(keyOf(file)), file);
    assert.equal(fileAt(`${keyOf(file)}_old`), null);
  };
  await fc.assert(fc.property(anyFile, check), { seed: 1 });
});

test('the files that stay and their gaps hold each offset once', async () => {
  const check = (files) => {
    const kept = files.filter((file) => !file.isMarker && !duplicatesIn(files).includes(file));
    const spans = [...kept, ...gapsIn(kept, { from: 0, to: END })].sort(
      (one, other) => one.from - other.from,
    );
    assert.deepEqual([...spans.map(({ from }) => from), END], [0, ...spans.map(({ to }) => to)]);
  };
  await fc.assert(fc.property(fc.array(anyFile), check), { seed: 1 });
});
