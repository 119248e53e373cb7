// An index must outlive an upgrade, also one that raises INDEX_VERSION: otherwise all loggers would rebuild theirs at once. So today's
// engine must use the blocks of the last release, and find the same in them as in the records.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { SOURCE_NAMES } from '../../src/common/contract/search.ts';
import { idFilterOf } from '../../src/pod-logs/search/filter/filter-id.ts';
import { both, UNSURE } from '../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../src/pod-logs/search/filter/query.ts';
import { Summary } from '../../src/pod-logs/search/summaries/summary.ts';
import { lastRelease } from '../support/releases.ts';
import { indexed } from '../support/search-block.ts';
import { loggerOf } from '../support/search-engine.ts';
import { ModelTopic } from '../support/search-model.ts';
import { blocksBy, inputsOf, opened } from './recorded-index.ts';

const linesOf = (path) =>
  readFileSync(new URL(path, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
const lines = linesOf('queries/lines.txt');
const queries = linesOf('queries/matches.txt').flatMap((row) => /^(\S.*) → (?!refused)/.exec(row)?.[1] ?? []);

const last = await lastRelease();
const writtenBy = {
  ...(await last.import('search/indexer/block-writer.ts')),
  ...(await last.import('search/records/records.ts')),
  ...(await last.import('search/blocks/block.ts')),
};
const blockOf = (texts) => indexed(inputsOf(texts), { writtenBy });

test('the index of the last release contradicts no query and no value of a source', async () => {
  using one = await blockOf(lines);
  assert.ok(queries.length > 100);
  for (const text of queries) one.check(queryOf(text), text);
  for (const field of SOURCE_NAMES) one.checkField(field);
  assert.equal(one.check(queryOf('cluster:="pg-main"')), 1);
});

for (const writer of ['0.11.0', '0.12.0'])
  test(`the recorded index of ${writer} contradicts no query and no value of a source`, async () => {
    using one = await opened(blocksBy(writer, 'corpus')[0]);
    for (const text of queries) one.check(queryOf(text), text);
    for (const field of SOURCE_NAMES) one.checkField(field);
    assert.equal(
      one.check(queryOf('cluster:="pg-main"')),
      1,
      "an outdated block leaves a line's own field to its record",
    );
  });

test("the last release's summary answers for a name unless a line's own field counts", async () => {
  const [unnamed, named] = lines.filter((line) => line.includes('pg-main'));
  using hidden = await blockOf([named, 'plain']);
  assert.deepEqual(Summary.of(hidden.block).coded('cluster').values.filter(Boolean), ['eu']);
  using shown = await blockOf([named, unnamed]);
  assert.equal(Summary.of(shown.block).coded('cluster'), null);
});

test('an id within a digest is found, whichever version has written a block or joined it', async () => {
  // 0.7.0 wrote no anchors, and dropped those of the blocks that it joined.
  const withoutAnchors = blocksBy('0.7.0', 'digests');
  const [{ lines: pulls }] = withoutAnchors;
  const id = pulls[5].slice(-55, -23);
  const query = {
    matches: ({ line }) => line.includes(id),
    prefilter: true,
    filterBlock: (filter) => both(idFilterOf(id)(filter), UNSURE),
  };
  for (const versions of [{ writtenBy }, { joinedBy: writtenBy }]) {
    const sizes = { joinedRows: 20, partBytes: 500, budgetBytesMin: 1 };
    using one = await indexed(inputsOf(pulls), { ...versions, ...sizes });
    assert.ok(one.check(query) > 0);
  }
  for (const recorded of withoutAnchors) {
    using one = await opened(recorded);
    assert.ok(one.check(query) > 0);
  }
});

for (const place of ['on the volume', 'in the bucket'])
  test(`its blocks ${place} answer after the upgrade, without a rebuild`, async () => {
    const topic = new ModelTopic(1);
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: Array(50).fill({ value: 'paid' }) }]);
    if (place === 'in the bucket') topic.partition(0).bucketBelow = 50;
    using folder = mkdtempDisposableSync(`${tmpdir()}/dlog-index-`);
    const directory = folder.path;
    using logger = loggerOf(topic, { directory });
    const { Engine } = await last.import('search/thread/engine.ts');
    const options = { directory, archive: logger.archive, volume: () => logger.volume };
    logger.engine = new Engine((...wanted) => topic.read(...wanted), options);
    await logger.index();
    await logger.upload();
    const found = await logger.restart().search({
      query: 'paid',
      output: { kind: 'counts', by: { field: 'pod', limit: 9 }, buckets: 1, span: [] },
    });
    assert.partialDeepStrictEqual(found, { matches: 50, readBytes: 0 });
  });
