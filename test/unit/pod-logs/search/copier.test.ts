// Which blocks a logger asks for. copied-blocks.test.ts has those that it gives and takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const sizes = { blockBytes: 1000, tailBytes: 1, partBytes: 500, firstRows: 5 };

function topicOf() {
  const topic = new ModelTopic(1);
  const records = Array(10).fill({ value: 'the order was paid' });
  topic.append(Array(20).fill({ partition: 0, laterMs: 1000, codec: 'none', records }));
  return topic;
}

/** Builds the index of `own` beside a logger that has indexed `theirs`. Resolves with the number of blocks that this one has sent. */
async function blocksSent(theirs, own): Promise<number> {
  using source = loggerOf(theirs, { sizes });
  await source.index();
  let sent = 0;
  async function copyBlock(wanted) {
    const part = await source.engine.blockPart(wanted, 0);
    if (part !== null) sent += 1;
    return part && Buffer.from(part.base64, 'base64');
  }
  using logger = loggerOf(own, { sizes, copyBlock });
  await logger.index();
  assert.partialDeepStrictEqual(logger.engine.indexer.state, { lag: 0, problem: null });
  return sent;
}

for (const [change, fields] of Object.entries({
  'an erasure of offsets': { erasedBelow: 3 },
  'an erasure of keys': { keysErasedBy: 7 },
  'a new pattern': { settings: { given: { 'search.pattern': String.raw`(?<service>\w+)` } } },
}))
  test(`after ${change}, blocks come only from a logger that knows of it`, async () => {
    const changed = topicOf();
    Object.assign(changed.partition(0), fields);
    assert.equal(await blocksSent(topicOf(), changed), 0);
    assert.ok((await blocksSent(changed, changed)) > 0);
  });
