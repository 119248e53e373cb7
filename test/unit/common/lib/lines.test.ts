// Splits bytes into lines, whatever chunks they arrive in.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { linesIn } from '../../../../src/common/lib/lines.ts';

const tooLong = (number: number): Error => new Error(`line ${number} is too long`);

async function* given(chunks: readonly (Buffer | string)[]) {
  yield* chunks;
}

async function linesOf(chunks: readonly (Buffer | string)[], maxBytes = 1000) {
  const lines: [string, boolean][] = [];
  for await (const { bytes, ended } of linesIn(given(chunks), maxBytes, tooLong))
    lines.push([bytes.toString('latin1'), ended]);
  return lines;
}

test('any bytes in any pieces: the lines joined by LF are the bytes', async () => {
  const byte = fc.oneof(fc.constantFrom(0x0a, 0x0d, 0xe2, 0x80, 0xa8), fc.integer({ min: 0, max: 255 }));
  await fc.assert(
    fc.property(fc.array(fc.array(byte, { maxLength: 8 }), { maxLength: 8 }), async (pieces) => {
      const whole = Buffer.from(pieces.flat()).toString('latin1');
      const lines = await linesOf(pieces.map((piece) => Buffer.from(piece)));
      assert.equal(lines.map(([text, ended]) => (ended ? `${text}\n` : text)).join(''), whole);
      assert.ok(
        lines.every(([text, ended], at) => !text.includes('\n') && (ended || at === lines.length - 1)),
      );
    }),
  );
});

test('any delimiter is found, wherever the pieces end', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', '\n', '\0'), maxLength: 12 });
  const delimiter = fc.constantFrom('\0', '\n\n', 'a\na', 'aa\0');
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 6 }), delimiter, async (pieces, between) => {
      const found: string[] = [];
      for await (const { bytes } of linesIn(given(pieces), 1000, tooLong, Buffer.from(between)))
        found.push(bytes.toString());
      const expected = pieces.join('').split(between);
      if (expected.at(-1) === '') expected.pop();
      assert.deepEqual(found, expected);
    }),
  );
});

test('a line above the limit ends the input with its number; one at the limit does not', async () => {
  assert.deepEqual(await linesOf(['ab', 'cd\n', 'abcd'], 4), [
    ['abcd', true],
    ['abcd', false],
  ]);
  await assert.rejects(linesOf(['abcd\nab', 'cde\n'], 4), { message: 'line 2 is too long' });
  await assert.rejects(linesOf(['abcde'], 4), { message: 'line 1 is too long' });
});
