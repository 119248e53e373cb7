import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { SectionReader, SectionWriter } from '../../../../src/pod-logs/search/blocks/sections.ts';
import {
  ALL_PARTS,
  locationsOf,
  pageLocation,
  WordTableWriter,
} from '../../../../src/pod-logs/search/blocks/word-table.ts';
import { hasLongWord } from '../../../../src/pod-logs/search/words.ts';
import { Random, SEED } from '../../../support/random.ts';

test('hasLongWord skips no character that matters', () => {
  const random = new Random(SEED);
  const long = /[a-z\d]{32}(?:[a-z\d\x80-\uffff]|\\+u)|[\\\x80-\uffff][a-z\d]{32}/i;
  const piece = () =>
    'aF7'.repeat(12).slice(0, random.pick([0, 1, 15, 30, 31, 32, 32, 33])) +
    random.pick([' ', '-', '"', '\\', '\\u', 'é', 'İ', '']);
  for (let run = 0; run < 5000; run += 1) {
    const line = Array.from({ length: random.below(5) }, piece).join('');
    assert.equal(hasLongWord(line, ['short']), long.test(line), line);
    assert.equal(hasLongWord(line, ['a'.repeat(32)]), /[a-z\d]{32}/i.test(line), line);
  }
});

test('a table of words takes the hidden words of an exact one, and refuses another', () => {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-words-`);
  const written = (writer, name, wantedBytes) => {
    const sections = new SectionWriter(1);
    const table = writer.finish(sections, wantedBytes, Infinity);
    writeFileSync(`${directory.path}/${name}`, Buffer.concat([Buffer.of(0), ...sections.chunks]));
    return { table, file: new SectionReader(`${directory.path}/${name}`) };
  };
  for (const [words, count] of [
    [1, 1],
    [2, 12],
    [300, 13],
    [300, 40],
    [20_000, 58],
  ]) {
    const parts = Array.from({ length: count }, (_, part) => 50 + part);
    const [small, large] = [new WordTableWriter(), new WordTableWriter()];
    for (let word = 0; word < words; word += 1) small.add(word, word % count);
    for (const part of parts.keys()) small.add(-1, part);
    small.add(-2, ALL_PARTS);
    small.add(-3, pageLocation(0));
    const [exact, short] = [written(small, 'exact', null), written(small, 'short', 0)];
    using _exact = exact.file;
    using _short = short.file;
    assert.equal(large.addTable(short.table, short.file, parts), false);
    assert.equal(large.addTable(exact.table, exact.file, parts), true);
    const { table, file } = written(large, 'joined', null);
    using _joined = file;
    const partsOf = (word) => locationsOf(word, table, file).parts;
    for (let word = 0; word < words; word += 7) assert.ok(partsOf(word).includes(50 + (word % count)));
    assert.deepEqual(new Set(partsOf(-1)), new Set(parts));
    assert.equal(partsOf(-2), null);
    assert.deepEqual(locationsOf(-3, table, file), { parts: [], pages: 0 });
  }
});
