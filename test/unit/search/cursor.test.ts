import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { decodeCursor, encodeCursor, topicTagOf } from '../../../src/search/index.ts';

it('a cursor of one topic in stored order is that of 0.3.0, so loggers of both versions continue a search', () => {
  const positions = new Map([[topicTagOf('id'), [7, 0]]]);
  const cursor = {
    isBackward: true,
    sinceMs: 5,
    untilMs: Number.POSITIVE_INFINITY,
    positions,
    byTime: undefined,
  };
  assert.equal(encodeCursor({ topicId: 'id' }, cursor), 'nxeq6ga-5-0-7-0');
  assert.deepEqual(decodeCursor({ topicId: 'id' }, 'nxeq6ga-5-0-7-0'), cursor);
});

it('a cursor of several topics comes back whole, and is refused if a character changes', () => {
  const number = fc.maxSafeNat().map((one) => Math.max(0, one - 1));
  const cursors = fc.record(
    {
      isBackward: fc.boolean(),
      sinceMs: number,
      untilMs: number,
      positions: fc
        .array(
          fc.tuple(
            number.map((tag) => tag + 1),
            fc.array(number, { minLength: 1 }),
          ),
        )
        .map((all) => new Map(all)),
      byTime: fc.constantFrom(
        undefined,
        { after: null },
        { after: [1, 0, 2, 3, 4, 5] },
        { after: [1, -1, 2, 3, 4, 5] },
      ),
    },
    { noNullPrototype: true },
  );
  const scope = { patterns: ['*'] };
  fc.assert(
    fc.property(cursors, fc.nat(), fc.constantFrom(...'0z-_.%'), (cursor, at, character) => {
      const text = encodeCursor(scope, cursor);
      assert.deepEqual(decodeCursor(scope, text), cursor);
      const changed = [...text].with(at % text.length, character).join('');
      if (changed !== text) assert.throws(() => decodeCursor(scope, changed), { code: 'invalid-request' });
    }),
    { seed: 45 },
  );
});
