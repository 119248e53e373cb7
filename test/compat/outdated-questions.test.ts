// The top lines, distinct counts and shares are those of a naive scan, also in the blocks that an earlier parser has written.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import fc from 'fast-check';
import { stateOf } from '../../src/search/index.ts';
import { SEED } from '../support/random.ts';
import { release } from '../support/releases.ts';
import { loggerOf, RUNS } from '../support/search-engine.ts';
import { ModelTopic, sizes } from '../support/search-model.ts';
import { checkQuestions, measuredBatches, questions } from '../support/search-questions.ts';

const RELEASES = { '0.8.0': '42ef1807', '0.9.0': 'ad96d2f7' };
const volume = () => ({ sizeBytes: 2 ** 37, freeBytes: 2 ** 36 });

for (const [name, commit] of Object.entries(RELEASES))
  test(`in the index of ${name}, seed ${SEED}`, async () => {
    const { Engine } = await (await release(commit)).import('search/thread/engine.ts');
    const filled = measuredBatches.filter(({ length }) => length >= 5);
    await fc.assert(
      fc.asyncProperty(filled, sizes, questions, async (batches, given, asked) => {
        using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-search-`);
        const topic = new ModelTopic(1);
        topic.append(batches);
        const options = { directory: directory.path, volume, sizes: { ...given, tailBytes: 1 } };
        const update = { partitions: topic.partitions.map(stateOf), wanted: [topic.topicId] };
        await new Engine(topic.read, options).indexer.updateIndex(update);
        using logger = loggerOf([topic], options);
        await checkQuestions(logger, [topic], asked);
        const { outdatedBlocks } = await logger.engine.updateIndex({
          ...update,
          wanted: [],
          isStrained: true,
        });
        assert.ok(outdatedBlocks > 0);
      }),
      { numRuns: RUNS / 7, seed: SEED },
    );
  });
