import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { textIn } from '../../../../src/common/lib/text-input.ts';

async function read(bytes, chunkBytes) {
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  return Buffer.concat(await Array.fromAsync(textIn(chunks(), (problem) => new Error(problem))));
}

const SAVED = {
  'UTF-8 with a mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16LE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};
const chunkBytes = fc.integer({ min: 1, max: 9 });

for (const [name, save] of Object.entries(SAVED))
  test(`${name} gives the text, however it is cut`, () =>
    fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), chunkBytes, async (text, size) => {
        assert.equal(String(await read(save(`${text}\n${text}`), size)), `${text}\n${text}`);
      }),
      { seed: 35 },
    ));

test('bytes without a mark are unchanged, also those that begin like one', async () => {
  for (const hex of ['', 'ff', 'efbb', 'efbb41', '0000', '0000fe41', 'ff00fffe', '41efbbbf'])
    for (const size of [1, 9]) assert.equal((await read(Buffer.from(hex, 'hex'), size)).toString('hex'), hex);
});

test('UTF-16 needs no line end, however long its line is', async () => {
  for (const text of ['', 'a', '上海', '🙂', '上海 '.repeat(5000), '海'.repeat(5000)])
    for (const save of Object.values(SAVED)) assert.equal(String(await read(save(text), 1001)), text);
});

test('text in Windows-1252 is unchanged', async () => {
  const bytes = Buffer.from('\xffZo\xeb paid 5 \x80\r\n', 'latin1');
  for (const size of [1, 99]) assert.deepEqual(await read(bytes, size), bytes);
});

test('a broken character of UTF-16 costs only itself', async () => {
  for (const save of [SAVED['UTF-16LE'], SAVED['UTF-16BE']])
    for (const size of [1, 99]) {
      const cutOff = save('o\ud83dne\ntwo').subarray(0, -1);
      assert.equal(String(await read(cutOff, size)), 'o\ufffdne\ntw\ufffd');
    }
});

test('UTF-32 is refused by name, however it is cut', async () => {
  for (const hex of ['fffe000041000000', '0000feff00000041'])
    for (const size of [1, 2, 3, 9]) await assert.rejects(read(Buffer.from(hex, 'hex'), size), /is UTF-32/);
});

test('a short first line does not wait for more input', async () => {
  const unmarked = (text) => Buffer.from(text);
  for (const save of [unmarked, ...Object.values(SAVED)])
    for (const line of ['\n', 'a\n']) {
      async function* typed() {
        yield save(line);
        assert.fail('the decoder waits');
      }
      const { value } = await textIn(typed(), (problem) => new Error(problem)).next();
      assert.equal(String(value), line);
    }
});
