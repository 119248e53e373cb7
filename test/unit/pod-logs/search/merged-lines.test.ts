// Searches read a batch with columns in place. Unlike any other batch, it has many log times, and blocks begin and end within it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endOffsetOf } from '../../../../src/common/batch/index.ts';
import { columnsOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { Random, SEED } from '../../../support/random.ts';
import { loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const RECORDS = 300;
const random = new Random(SEED);
const appended = [0, 1].map(() => storedLines(randomLines(random, RECORDS)));
const merged = await Promise.all(
  appended.map(async (batches) => [await columnsOf(batches.slice(0, 6)), await columnsOf(batches.slice(6))]),
);

function searchable(batches: Buffer[][]) {
  const topic = new ModelTopic(2);
  const hold = (held: Buffer[][], commit = RECORDS): void => {
    for (const partition of topic.partitions) {
      partition.offsets.commit = commit;
      partition.offsetAt = async () => 0;
      partition.read = async (offset) =>
        Buffer.from(held[partition.index].find((batch) => endOffsetOf(batch) > offset));
    }
  };
  hold(batches);
  return Object.assign(loggerOf(topic, { sizes: { blockBytes: 9000, tailBytes: 1, partBytes: 1000 } }), {
    hold,
  });
}

async function answersOf(logger): Promise<string[][]> {
  const answers: string[][] = [];
  for (const query of ['', 'pod:cart-1 level:error', 'blue 502', 'lonely'])
    for (const isBackward of [true, false]) {
      const { hits } = await logger.search({ query, isBackward, output: rows(400) });
      answers.push(hits.map(({ offset, members }) => `${offset} ${members}`));
    }
  return answers;
}

test('merged lines of several partitions come in the same order, with and without an index', async () => {
  using scanned = searchable(appended);
  using logger = searchable(merged);
  const expected = await answersOf(scanned);
  assert.equal(expected[0].length, 400);
  assert.deepEqual(await answersOf(logger), expected);
  await logger.index();
  assert.ok(logger.files().length > 2);
  assert.deepEqual(await answersOf(logger), expected);
});

test('an index that ends within a merged batch is kept after a restart', async () => {
  using logger = searchable(appended);
  logger.hold(appended, 90);
  await logger.index();
  const files = logger.files();
  logger.hold(merged);
  await logger.restart().search({ query: 'blue', output: rows(1) });
  assert.notDeepEqual(files, []);
  assert.deepEqual(logger.files(), files);
});
