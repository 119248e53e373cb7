// Which blocks a logger gives to another, and which it takes. followers.test.ts shows when a follower asks for them.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { decodeHead, encodeHead, INDEX_VERSION } from '../../../../src/pod-logs/search/blocks/block.ts';
import { nameOf } from '../../../../src/pod-logs/search/blocks/indexes.ts';
import { PARSER_REVISION, stampOf } from '../../../../src/pod-logs/search/blocks/revision.ts';
import { sealed } from '../../../../src/pod-logs/search/blocks/sections.ts';
import { SpanList } from '../../../../src/pod-logs/search/blocks/spans.ts';
import { stateOf } from '../../../../src/pod-logs/search/index.ts';
import { Copier } from '../../../../src/pod-logs/search/indexer/copier.ts';
import { PartitionReader } from '../../../../src/pod-logs/search/records/reader.ts';
import { damage, loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const MINUTE_MS = 60_000;
const SIZES = { blockBytes: 5000, tailBytes: 1, partBytes: 500, firstRows: 5 };
const COUNTS = { query: '', output: { kind: 'counts', buckets: 7, span: [] } };

/** Ten lines a minute. */
function append(topic, minutes: number, laterMs = MINUTE_MS) {
  for (let minute = 0; minute < minutes; minute += 1) {
    const value = JSON.stringify({ time: topic.logMs + laterMs, msg: 'the order was paid' });
    topic.append([{ partition: 0, laterMs, codec: 'none', records: Array(10).fill({ value }) }]);
  }
  return topic;
}

const topicOf = (minutes: number, laterMs?: number) => append(new ModelTopic(1), minutes, laterMs);
const contentsOf = (logger) => logger.files().map((path) => readFileSync(path));

describe("another logger's blocks", () => {
  /** A logger without an index, beside `source`. `change` may alter each copy. */
  function beside(source, topic, change = (bytes) => bytes) {
    const copyBlock = async (wanted) => {
      const part = await source.engine.blockPart(wanted, 0);
      return part && change(Buffer.from(part.base64, 'base64'));
    };
    // Its own blocks have another size, so they cannot be taken for copies.
    return loggerOf(topic, { sizes: { ...SIZES, blockBytes: 3000 }, copyBlock });
  }

  async function sourceOf(topic) {
    const source = loggerOf(topic, { sizes: SIZES });
    await source.index();
    return source;
  }

  const copiesIn = (logger, source): number =>
    contentsOf(logger).filter((own) => contentsOf(source).some((other) => other.equals(own))).length;

  it('fill an empty index, and answer without the records', async () => {
    const topic = topicOf(200);
    using source = await sourceOf(topic);
    append(topic, 3);
    using logger = beside(source, topic);
    await logger.index();
    assert.ok(copiesIn(logger, source) >= source.files().length - 3 && source.files().length > 20);
    const found = await logger.search({ ...COUNTS, query: 'paid' });
    assert.partialDeepStrictEqual(found, { matches: 2030, readBytes: 0 });
  });

  for (const [what, own, change] of [
    ['describe other records', () => topicOf(60, 2 * MINUTE_MS)],
    ['are cut off', () => topicOf(60), (bytes) => bytes.subarray(0, -1)],
    ['are empty', () => topicOf(60), () => Buffer.alloc(0)],
    ['have a damaged head', () => topicOf(60), (bytes) => bytes.fill(0, 36, 52)],
  ])
    it(`are not taken if they ${what}`, async () => {
      using source = await sourceOf(topicOf(60));
      const topic = own();
      using alone = beside({ engine: { blockPart: () => null } }, topic);
      using logger = beside(source, topic, change);
      await alone.index();
      await logger.index();
      assert.deepEqual(contentsOf(logger), contentsOf(alone));
    });

  it("are not taken beyond this logger's commit", async () => {
    using source = await sourceOf(topicOf(60));
    using logger = beside(source, topicOf(33));
    await logger.index();
    assert.partialDeepStrictEqual(logger.engine.indexer.state, { indexed: 330, lag: 0, problem: null });
  });

  it('are built from the records once they have proved damaged', async () => {
    const topic = topicOf(60);
    using source = await sourceOf(topic);
    using logger = beside(source, topic, (bytes) => bytes.fill(1, 200));
    await logger.index();
    assert.equal((await logger.search(COUNTS)).matches, 600);
    await logger.index();
    assert.partialDeepStrictEqual(await logger.search(COUNTS), { matches: 600, readBytes: 0 });
  });

  it('do not replace the blocks below a gap', async () => {
    const topic = topicOf(200);
    using source = loggerOf(topic, { sizes: SIZES });
    using logger = beside(source, topic);
    await logger.index();
    await source.index();
    const files = logger.files();
    damage(files, 'delete', 20);
    await logger.restart().index();
    assert.deepEqual(logger.files().slice(0, 20), files.slice(0, 20));
  });

  it('are given only for the same version, settings and erasures, and with all their records', async () => {
    const topic = topicOf(0);
    const records = Array.from({ length: 5 }, (_, at) => ({ value: 'paid', isCompacted: at === 1 }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
    using source = await sourceOf(topic);
    const state = stateOf(topic.partition(0));
    const partOf = (changed = {}) =>
      source.engine.blockPart({ version: INDEX_VERSION, name: nameOf(state), offset: 2, ...changed }, 0);
    assert.partialDeepStrictEqual(await partOf(), { from: 0, to: 5 });
    assert.equal(await partOf({ version: INDEX_VERSION + 1 }), null);
    assert.equal(await partOf({ name: nameOf({ ...state, erasedBelow: 1 }) }), null);
    topic.partition(0).compact();
    await source.wipe().index();
    assert.equal(await partOf(), null);
  });
});

/** A logger with an index of several blocks, which `blocks` has in the order of their offsets. */
async function indexedLogger(t, topic, copyBlock = undefined) {
  const logger = loggerOf(topic, { sizes: SIZES, copyBlock });
  t.after(() => logger[Symbol.dispose]());
  await logger.index();
  const blocks = logger
    .files()
    .filter((path) => path.endsWith('.block'))
    .map((path) => ({ path, bytes: readFileSync(path), ...decodeHead(readFileSync(path)) }))
    .sort((one, other) => one.from - other.from);
  assert.ok(blocks.length >= 3);
  const name = nameOf(stateOf(topic.partition(0)));
  return Object.assign(logger, {
    blocks,
    partOf: (wanted, at = 0) => logger.engine.blockPart({ version: INDEX_VERSION, name, ...wanted }, at),
    updateOf: (more = {}) => ({
      partitions: topic.partitions.map(stateOf),
      wanted: [topic.topicId],
      ...more,
    }),
    async outdateBlocks() {
      for (const { path, bytes } of blocks) writeFileSync(path, outdated(bytes));
      await logger.restart().index();
    },
  });
}

/** The same block with the stamp of an earlier parser. */
function outdated(bytes: Buffer): Buffer {
  const copy = Buffer.from(bytes);
  const stampAt = encodeHead(decodeHead(bytes)).length;
  sealed(stampOf(PARSER_REVISION - 1), stampAt).copy(copy, stampAt);
  return copy;
}

/** The copier of a logger that has the records of `topic`. Each method takes the other logger's answer, and resolves with the copy. */
function receiverOf(topic) {
  const partition = stateOf(topic.partition(0));
  const list = new SpanList();
  const served = { partition, index: { list }, reader: new PartitionReader(topic.read, partition) };
  const answers = [];
  const copier = new Copier(async () => answers.at(-1), 0);
  return {
    list,
    forGap(offset: number, answer, isFollower = true) {
      answers.push(answer);
      return copier.forGap(served, offset, isFollower);
    },
    fromLeader(offset: number, answer) {
      answers.push(answer);
      return copier.fromLeader(served, offset);
    },
  };
}

for (const [kind, method] of [
  ['a gap', 'forGap'],
  ['a tail', 'fromLeader'],
])
  describe(`the copy for ${kind}`, () => {
    it("is taken only if its last record has the same log time as the logger's own", async (t) => {
      const [{ from, bytes }] = (await indexedLogger(t, topicOf(20))).blocks;
      for (const laterMs of [MINUTE_MS - 1, MINUTE_MS + 1])
        assert.equal(await receiverOf(topicOf(20, laterMs))[method](from, bytes), null);
      assert.partialDeepStrictEqual(await receiverOf(topicOf(20))[method](from, bytes), { bytes });
    });

    it('is taken only if it has the wanted offset', async (t) => {
      const topic = topicOf(20);
      const [, { from, to, bytes }] = (await indexedLogger(t, topic)).blocks;
      const taken = [];
      for (const offset of [from - 1, from, to - 1, to])
        if (await receiverOf(topic)[method](offset, bytes)) taken.push(offset);
      assert.deepEqual(taken, [from, to - 1]);
    });

    it('is not taken a second time, even after other copies', async (t) => {
      const topic = topicOf(20);
      const [first, second] = (await indexedLogger(t, topic)).blocks;
      const receiver = receiverOf(topic);
      for (const { from, bytes } of [first, second]) assert.ok(await receiver[method](from, bytes));
      assert.equal(await receiver[method](first.from, first.bytes), null);
    });
  });

describe('a logger that asks for a block', () => {
  it('waits for it only as a follower', async () => {
    const receiver = receiverOf(topicOf(1));
    assert.equal(await receiver.forGap(5, 'later', true), 'later');
    assert.equal(await receiver.forGap(5, 'later', false), null);
  });

  it('takes an outdated one for a gap, but not for a tail', async (t) => {
    const topic = topicOf(20);
    const [{ from, bytes }] = (await indexedLogger(t, topic)).blocks;
    assert.ok(await receiverOf(topic).forGap(from, outdated(bytes)));
    assert.equal(await receiverOf(topic).fromLeader(from, outdated(bytes)), null);
  });

  it('builds the rest of a block that a copy has replaced, unless that block was outdated', async (t) => {
    const topic = topicOf(20);
    const [first, second] = (await indexedLogger(t, topic)).blocks;
    async function copiesRest(revision: number): Promise<boolean> {
      const receiver = receiverOf(topic);
      receiver.list.add({ from: first.to - 1, to: second.to, revision });
      assert.ok(await receiver.forGap(first.to - 2, first.bytes));
      receiver.list.items = [first];
      return (await receiver.forGap(second.to - 1, second.bytes)) !== null;
    }
    assert.equal(await copiesRest(PARSER_REVISION), false);
    assert.equal(await copiesRest(PARSER_REVISION - 1), true);
  });

  it('drops the replacement of an outdated block if an erasure has deleted the index meanwhile', async (t) => {
    const topic = topicOf(20);
    let duringCopy = null;
    const follower = await indexedLogger(t, topic, async () => (await duringCopy?.()) ?? null);
    await follower.outdateBlocks();
    duringCopy = t.mock.fn(async () => {
      Object.assign(topic.partition(0), { keysErasedBy: 7 });
      await follower.engine.indexer.updateIndex(follower.updateOf({ wanted: [] }));
      return follower.blocks[0].bytes;
    });
    await follower.engine.rebuilder.update(follower.updateOf({ isFollower: true }));
    assert.equal(duringCopy.mock.callCount(), 1);
    assert.deepEqual(follower.files(), []);
  });
});

describe('a logger that is asked for a block', () => {
  const REPLACEMENT = { offset: 0, commit: 200, revision: PARSER_REVISION };

  it('sends none to a logger with another parser', async (t) => {
    const { partOf } = await indexedLogger(t, topicOf(20));
    assert.partialDeepStrictEqual(await partOf(REPLACEMENT), { from: 0 });
    assert.equal(await partOf({ ...REPLACEMENT, revision: PARSER_REVISION + 1 }), null);
  });

  it('sends nothing beyond the end of the file, or from a file that is missing', async (t) => {
    const { partOf, blocks } = await indexedLogger(t, topicOf(20));
    const [{ path, bytes }] = blocks;
    assert.equal(await partOf({ offset: 0 }, bytes.length), null);
    rmSync(path);
    assert.equal(await partOf({ offset: 0 }), null);
  });

  it('promises a missing one only as the leader, and only to a follower', async (t) => {
    const { engine, partOf, updateOf } = await indexedLogger(t, topicOf(20));
    assert.equal(await partOf({ offset: 200, commit: 210 }), 'later');
    assert.equal(await partOf({ offset: 200 }), null);
    await engine.indexer.updateIndex(updateOf({ isFollower: true }));
    assert.equal(await partOf({ offset: 200, commit: 210 }), null);
  });

  it('promises to replace an outdated one, unless it follows or is strained', async (t) => {
    const logger = await indexedLogger(t, topicOf(20));
    await logger.outdateBlocks();
    assert.equal(await logger.partOf(REPLACEMENT), 'later');
    for (const state of [{ isFollower: true }, { isStrained: true }]) {
      // Without partitions, the update rebuilds nothing.
      await logger.engine.rebuilder.update(logger.updateOf({ ...state, partitions: [] }));
      assert.equal(await logger.partOf(REPLACEMENT), null);
    }
  });

  it('does not promise to replace an outdated one whose rebuild has failed', async (t) => {
    const topic = topicOf(20);
    const logger = await indexedLogger(t, topic);
    await logger.outdateBlocks();
    t.mock.method(topic, 'read', () => Promise.reject(new Error('the disk has failed')));
    await logger.engine.rebuilder.update(logger.updateOf());
    assert.equal(await logger.partOf({ ...REPLACEMENT, offset: 199 }), null);
  });
});
