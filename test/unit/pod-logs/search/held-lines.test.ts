// The rows that the search thread writes, from lines that have waited without their batch.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foundPrinterOf } from '../../../../src/cli/found-text.ts';
import { rowsAndEndOf } from '../../../../src/client/search.ts';
import { endOffsetOf, wholeBatches } from '../../../../src/common/batch/index.ts';
import { chunkOf, LINES } from '../../../../src/common/batch/json-rows.ts';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { HeldLine } from '../../../../src/pod-logs/search/scan/held-lines.ts';
import { sizeOf, WAITING_BYTES_MAX } from '../../../../src/pod-logs/search/scan/hits.ts';
import { columnsOf, podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { Random, SEED } from '../../../support/random.ts';
import { ALWAYS, loggerOf, NEVER } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

function loggerWith(batches: Buffer[]) {
  const topic = new ModelTopic(1);
  const [partition] = topic.partitions;
  partition.offsets.commit = endOffsetOf(batches.at(-1));
  partition.offsetAt = async () => 0;
  Object.defineProperty(partition, 'lastLogMs', { value: NOON_MS + 10 * partition.offsets.commit });
  partition.read = async (offset) => Buffer.from(batches.find((batch) => endOffsetOf(batch) > offset));
  return loggerOf(topic, { sizes: { blockBytes: 2 ** 20, tailBytes: 1, partBytes: 2 ** 16 } });
}

const byTime = (limit, form = {}) => ({ kind: 'rows-by-time', after: null, limit, ...form });
const lineAt = (ms, line, pod = 'cart-0') => ({
  resource: podOf('shop', pod),
  nanos: BigInt(NOON_MS - ms) * 1_000_000n,
  line,
});

/** As a client gets it. */
function rowOf({ offset, record, members }): Buffer {
  const end = `,${members}}\n`;
  if (typeof record === 'string') return Buffer.from(record + end, 'latin1');
  return chunkOf([record], { offset, inRow: null }, offset + 1, { prefixOf: () => '', end }, 2 ** 24).bytes;
}

const ODD = ['{}', '{"a":{}}', '{cut', 'é 😀 \u007f \u2028 \u0001', '\ufffd', 'x'.repeat(20_000)];
const lines = [...randomLines(new Random(SEED), 300), ...ODD.map((line, at) => lineAt(at, line))];
const appended = storedLines(lines);
const FORMS = { appended, merged: [await columnsOf(appended)] };

for (const [name, batches] of Object.entries(FORMS)) {
  test(`a row of ${name} lines begins as that of /log, in either order`, async () => {
    using logger = loggerWith(batches);
    const whole = await wholeBatches(appended, 0, 2 ** 24);
    const { bytes } = chunkOf(whole, { offset: 0, inRow: null }, lines.length, LINES, 2 ** 24);
    const expected = bytes.toString().split('\n');
    const form = { withFields: true, withHighlights: true };
    for (const query of ['', String.raw`/(?<number>\d+)/`]) {
      const stored = await logger.search({ query, output: { kind: 'rows', limit: 999, ...form } });
      const sorted = await logger.search({ query, output: byTime(999, form) });
      assert.ok(stored.hits.length >= (query === '' ? lines.length : 50));
      for (const hit of stored.hits)
        assert.equal(rowOf(hit).toString(), `${expected[hit.offset].slice(0, -1)},${hit.members}}\n`);
      assert.equal(sorted.hits.length, stored.hits.length);
      for (const [at, hit] of sorted.hits.sort((a, b) => b.offset - a.offset).entries())
        assert.equal(rowOf(hit).toString(), rowOf(stored.hits[at]).toString());
    }
  });

  test(`dlog logs prints the same from minimal rows of ${name} lines`, async () => {
    using logger = loggerWith(batches);
    const [whole, minimal] = await Array.fromAsync([false, true], async (isMinimal) => {
      const { hits } = await logger.search({
        query: '',
        output: byTime(999, { withFields: true, isMinimal }),
      });
      return await rowsAndEndOf({ body: [...hits.map(rowOf), '{"end":{}}\n'] }, 999, {});
    });
    assert.ok(minimal.sizeBytes < 0.8 * whole.sizeBytes);
    for (const form of [{ showsFields: true }, { isPlain: true }]) {
      const print = ({ records }) =>
        foundPrinterOf({ template: null, namesNamespace: true, ...form })(records);
      assert.deepEqual(print(minimal), print(whole));
    }
  });
}

test('more matches than can wait come in order and in small slices, and only those that are sent become rows', async (t) => {
  const count = 800;
  // Their times are scattered, and the coloured ones wait as rows.
  const textAt = (at) => `${at % 10 === 0 ? '\u001b[1m' : ''}${'x'.repeat(8000)}`;
  const many = Array.from({ length: count }, (_, at) =>
    lineAt((at * 7) % count, textAt(at), `cart-${at % 3}`),
  );
  using logger = loggerWith(storedLines(many));
  const { make } = HeldLine.prototype;
  let made = 0;
  t.after(() => Object.assign(HeldLine.prototype, { make }));
  HeldLine.prototype.make = function () {
    made += 1;
    return make.call(this);
  };
  for (const isIndexed of [false, true]) {
    if (isIndexed) await logger.index();
    made = 0;
    const request = {
      query: '',
      output: byTime(count),
      isBackward: true,
      positions: null,
      timeoutMs: 600_000,
    };
    using run = await SearchRun.begin(logger, logger.scope, { ...request, ...ALWAYS });
    const ages = [];
    while (!run.isDone) {
      const hits = await Array.fromAsync(run.slice(NEVER));
      assert.ok(hits.reduce((sum, hit) => sum + sizeOf(hit), 0) < WAITING_BYTES_MAX / 4);
      ages.push(...hits.map(({ members }) => NOON_MS - JSON.parse(`{${members}}`).time));
    }
    assert.equal(ages.join(), [...many.keys()].join());
    assert.equal(made, 0.9 * count);
  }
});
