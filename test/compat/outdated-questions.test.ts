// The top lines, distinct counts and shares are those of a naive scan, also in the blocks of earlier releases and parsers.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { stateOf } from '../../src/pod-logs/search/index.ts';
import { SEED } from '../support/random.ts';
import { loggerOf } from '../support/search-engine.ts';
import { ModelTopic } from '../support/search-model.ts';
import { checkQuestions, questions } from '../support/search-questions.ts';
import { OUTDATED_WRITERS, RECORDED, writeFiles } from './recorded-index.ts';

for (const [writer, { topics }] of Object.entries(RECORDED))
  for (const [at, { batches, sizes, files }] of topics.entries())
    test(`in index ${at} of ${writer}, seed ${SEED}`, async () => {
      using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-search-`);
      writeFiles(files, directory.path);
      const topic = new ModelTopic(1);
      topic.append(batches);
      using logger = loggerOf([topic], { directory: directory.path, sizes });
      await checkQuestions(logger, [topic], (await fc.sample(questions, { numRuns: 1, seed: SEED + at }))[0]);
      const { outdatedBlocks } = await logger.engine.updateIndex({
        partitions: topic.partitions.map(stateOf),
        wanted: [],
        isStrained: true,
      });
      assert.equal(outdatedBlocks > 0, OUTDATED_WRITERS.includes(writer));
    });
