// The indexer's shortcuts give what the long way gives.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { OpenBlock, readBlock } from '../../../../src/pod-logs/search/blocks/block.ts';
import { ByteView } from '../../../../src/pod-logs/search/byte-view.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { Dictionary } from '../../../../src/pod-logs/search/indexer/dictionary.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { columnsOf, podOf, storedLines } from '../../../support/collected-lines.ts';
import { FORMAT_LINES, NOON_MS } from '../../../support/format-lines.ts';
import { Random, SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { checkShape, originFor, SHAPED_LINES, teach } from '../../../support/shapes.ts';
import { KUBERNETES_ERROR } from '../../../support/travelling-lines.ts';

const PIECES = [...'"\\ ={}[],:-.e7xä\n\t\u00a0', '', 'null', 'error', '\u001b[0m', 'Aborted', '{}', ' a=b'];

test('a line that fits a shape has the fields that the parser finds', () => {
  const random = new Random(SEED);
  const changed = (line: string) => {
    const tokens = line.split(/\b/);
    return tokens.toSpliced(random.below(tokens.length + 1), random.below(2), random.pick(PIECES)).join('');
  };
  for (const line of SHAPED_LINES) assert.ok(checkShape(teach(line), Buffer.from(line)), line);
  const others = Object.values(FORMAT_LINES).map(([line]) => line);
  let fitting = 0;
  for (let run = 0; run < 600; run += 1) {
    const usual = random.pick(random.chance(0.6) ? SHAPED_LINES : others);
    const line = random.chance(0.5) ? usual : changed(usual);
    const origin = teach(line);
    for (let tried = 0; tried < 30; tried += 1)
      if (checkShape(origin, Buffer.from(changed(line)))) fitting += 1;
  }
  assert.ok(fitting > 500, `${fitting}`);
});

test('the parser still reads a crash, quoted JSON, a fatal line, and the lines of another kind of origin', () => {
  const fits = (taught, line, fields = {}) => {
    teach(taught, originFor('cart'));
    return checkShape(originFor('cart', fields), Buffer.from(line));
  };
  assert.ok(fits('msg=one', 'msg=two'));
  assert.ok(!fits('msg=one', 'msg=Aborted'));
  assert.ok(!fits('msg=one', 'msg={}'));
  assert.ok(!fits('level=crit kind=one', 'level=crit kind=critical'));
  assert.ok(!fits('msg=one', 'msg=two', { level: 'error' }));
  assert.ok(!fits('stream=one', 'stream=two', { attributes: { 'log.iostream': 'stdout' } }));
  assert.ok(!fits('a=one', 'a=two', { attributes: { original: 'a=two' } }));
});

test('shapes spare the parser most lines, and change no byte of a block', async (t) => {
  const random = new Random(SEED);
  const lines = Array.from({ length: 1500 }, () => ({
    resource: podOf('shop', `cart-${random.below(2)}`),
    nanos: BigInt(NOON_MS) * 1_000_000n,
    line: random.pick([...SHAPED_LINES, '{"attributes":{"user":"own"}}']).replace('4711', random.hex()),
    more: random.chance(0.1) ? { attributes: [{ key: 'user', value: { intValue: '42' } }] } : {},
  }));
  const batch = await columnsOf(storedLines(lines));
  const parses = t.mock.method(Records.prototype, 'lineEntryAt').mock;
  // A topic's pattern turns shapes off.
  const reading = { match: () => null, zone: null };
  for (const sizes of [
    { columns: 12 },
    { repeats: 1 },
    { joinedRows: 400, blockBytes: 50_000 },
    { partBytes: 9000 },
  ]) {
    parses.resetCalls();
    using parsed = await indexed(batch, { ...sizes, reading });
    assert.equal(parses.callCount(), lines.length);
    parses.resetCalls();
    using shaped = await indexed(batch, sizes);
    assert.ok(
      readFileSync(shaped.block.head.path).equals(readFileSync(parsed.block.head.path)),
      JSON.stringify(sizes),
    );
  }
  assert.ok(parses.callCount() < lines.length / 5, `${parses.callCount()}`);
});

test('a dictionary sorts its entries by their bytes', async () => {
  const value = fc
    .array(fc.constantFrom('\0', 'a', '\xfe', 'same start'), { maxLength: 7 })
    .map((pieces) => pieces.join(''));
  const sorts = (texts: string[]) => {
    const dictionary = new Dictionary();
    for (const text of [...texts, ...texts])
      dictionary.entryOf(new ByteView(Buffer.from(text, 'latin1')), 0, text.length);
    assert.deepEqual(
      Array.from(dictionary.sortedEntries(), (entry) => texts[entry]),
      texts.toSorted(),
    );
  };
  await fc.assert(fc.property(fc.uniqueArray(value, { maxLength: 100, size: 'max' }), sorts), { seed: SEED });
});

test('a small block begins with the placeholders of the block that it will be joined with', async () => {
  const random = new Random(SEED);
  const topic = new ModelTopic(1);
  using logger = loggerOf(topic, { sizes: { blockBytes: 500_000, tailBytes: 1 } });
  for (const length of [500, 2]) {
    const records = Array.from({ length }, () => ({ value: `id=${random.uuid()} zone=eu1` }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
    await logger.index();
  }
  using block = new OpenBlock(readBlock(logger.files().at(-1)));
  assert.equal(block.head.rows, 2);
  assert.deepEqual(
    ['id', 'zone'].map((field) => block.columnsOf(field)[0].layout.hasPlaceholders),
    [true, false],
  );
});

test('an id that rows repeat is found in each of their parts', async () => {
  const random = new Random(SEED);
  const ids = Array.from({ length: 40 }, () => `7${random.hex()}`);
  const records = ids.flatMap((id) => Array(3).fill({ value: Buffer.from(`job ${id}`) }));
  using one = await indexed(records, { partBytes: 30, budgetBytesMin: 50_000 });
  assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
  for (const id of ids) assert.ok(one.check(queryOf(id), id) < 20);
});

test("a line in Kubernetes' format has a shape only if its values give the level of that shape", () => {
  const origin = teach(KUBERNETES_ERROR);
  const fits = (line: string) => checkShape(origin, Buffer.from(line));
  assert.ok(fits(KUBERNETES_ERROR.replace('timeout', 'refused')));
  assert.ok(!fits(KUBERNETES_ERROR.replace('x.go', 'x.py').replace('timeout', 'null')));
  assert.ok(!fits(KUBERNETES_ERROR.replace('1580306777.04728', '17')));
});
