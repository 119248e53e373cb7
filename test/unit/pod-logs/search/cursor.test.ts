import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { decodeCursor, encodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { CURSOR_FORMS } from '../../../support/cursor-forms.ts';

for (const { name, scope, text, cursor } of CURSOR_FORMS)
  it(`the text of a cursor stays: ${name}`, () => {
    assert.equal(encodeCursor(scope, cursor), text);
    assert.deepEqual(decodeCursor(scope, text), cursor);
  });

it('a cursor by time without nanoseconds, as 0.4.0 gave it, is refused', () => {
  const text = 'oqjbphi-5-0_26yivpvpy4-14_o7vl0xika-7-0.-mubbs7w4-mubbs7w5-o7vl0xika-1-6';
  assert.throws(() => decodeCursor({ patterns: ['audit', 'pods*'] }, text), {
    code: 'invalid-request',
    message: /too old/,
  });
});

it('a cursor of several topics comes back whole, and is refused if a character changes', async () => {
  const number = fc.maxSafeNat().map((one) => Math.max(0, one - 1));
  const cursors = fc.record(
    {
      isBackward: fc.boolean(),
      sinceMs: number,
      untilMs: number,
      positions: fc.record(
        {
          offsets: fc
            .array(
              fc.tuple(
                number.map((tag) => tag + 1),
                fc.array(number, { minLength: 1 }),
              ),
            )
            .map((all) => new Map(all)),
          markMs: fc.option(number),
          beginning: fc.option(
            fc.record({ logMs: number, ties: fc.array(number) }, { noNullPrototype: true }),
          ),
        },
        { noNullPrototype: true },
      ),
      byTime: fc.constantFrom(undefined, { after: null }, { after: [1, 0, 2, 3, 4, 5] }),
    },
    { noNullPrototype: true },
  );
  const scope = { patterns: ['*'] };
  await fc.assert(
    fc.property(cursors, fc.nat(), fc.constantFrom(...'0z-_.%'), (cursor, at, character) => {
      const text = encodeCursor(scope, cursor);
      assert.deepEqual(decodeCursor(scope, text), cursor);
      const changed = [...text].with(at % text.length, character).join('');
      if (changed !== text) assert.throws(() => decodeCursor(scope, changed), { code: 'invalid-request' });
    }),
    { seed: 45 },
  );
});
