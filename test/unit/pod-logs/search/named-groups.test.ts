// Named groups are fields of their query, with and without an index.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const LINES = [
  'WARN db gave up after 3974ms',
  'WARN cache gave up after 12ms, and again after 99ms',
  '{"note":"after 5ms","msg":"db gave up after 1000ms"}',
  '{"msg":"db gave up after 8000ms","took":7}',
  '{"path":"/users/42/cart","took":2000}',
  'INFO größe 😀 ready',
];
const TOOK = String.raw`/(?<peer>\w+)? ?(?:gave up )?after (?<took>\d+)ms/`;

for (const isIndexed of [false, true])
  describe(`a named group ${isIndexed ? 'with' : 'without'} an index`, () => {
    let logger: ReturnType<typeof loggerOf>;
    before(async () => {
      const topic = new ModelTopic(1);
      topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: LINES.map((value) => ({ value })) }]);
      logger = loggerOf(topic);
      if (isIndexed) await logger.index();
    });
    after(() => logger[Symbol.dispose]());

    const hitsOf = async (query: string, withFields = false) =>
      (await logger.search({ query, output: { kind: 'rows', limit: 9, withFields } })).hits.reverse();
    const columnOf = async (query: string, field: string) =>
      (await hitsOf(query, true)).map(({ members }) =>
        JSON.parse(`{${members}}`)
          .fields.flatMap(({ name, value }) => (name === field ? value : []))
          .join(),
      );

    it('is a column with the first match, unless the line has that field', async () => {
      assert.deepEqual(await columnOf(TOOK, 'took'), ['3974', '12', '1000', '7']);
      assert.deepEqual(await columnOf('/😀 (?P<state>.+)/', 'state'), ['ready']);
      assert.deepEqual(await columnOf(String.raw`/(?<id>\/\S+)/`, 'id'), ['/users/42/cart']);
    });

    it('can be compared', async () => {
      for (const [query, offsets] of [
        [`${TOOK} took:>=1000`, [0, 2]],
        [`took:>=1000 AND ${TOOK}`, [0, 2]],
        [`${TOOK} NOT took:>=1000`, [1, 3]],
        [`${TOOK} took:>1s OR ready`, [5]],
        [`(${TOOK} OR cart) took:>1500`, [0, 4]],
        [`${TOOK} peer:=cache`, [1]],
        [String.raw`/after (?<wait>\d+ms)/ wait:>2s`, [0, 3]],
        [String.raw`path:/users\/(?<rest>.+)/ rest:/(?<id>\d+)/ id:42`, [4]],
        ['/(?<db>db)? gave/ NOT db:*', [1]],
        ['/(?<level>db)/ level:>=warn', [0]],
        ['took:>=1000', [4]],
      ]) {
        assert.deepEqual(
          (await hitsOf(query)).map(({ offset }) => offset),
          offsets,
          query,
        );
        const { matches } = await logger.search({ query, output: { kind: 'counts', buckets: 1, span: [] } });
        assert.equal(matches, offsets.length, query);
      }
    });

    it('is measured, grouped by and listed, also after a count of the same query', async () => {
      for (const query of [TOOK, `message:${TOOK}`]) {
        const ask = (output) => logger.search({ query, output: { limit: 9, ...output } });
        const counts = { kind: 'counts', buckets: 1, span: [] };
        assert.equal((await ask(counts)).matches, 4);
        const { groups } = await ask({
          kind: 'stats',
          by: ['peer'],
          field: 'took',
          percents: [],
          sort: 'count',
          timing: null,
        });
        assert.deepEqual(
          groups.map(({ by, sum }) => [...by, sum]),
          [
            ['db', 4981],
            ['cache', 12],
          ],
        );
        const values = [
          { value: 'db', count: 3 },
          { value: 'cache', count: 1 },
        ];
        assert.deepEqual((await ask({ kind: 'values', field: 'peer' })).values, values);
        assert.deepEqual((await ask({ ...counts, by: { field: 'peer', limit: 9 } })).series, ['db', 'cache']);
        const { fields } = await ask({ kind: 'fields', values: 9, sample: 9 });
        assert.partialDeepStrictEqual(fields, [
          { name: 'peer', values },
          { name: 'took', count: 4, type: 'number' },
        ]);
      }
    });

    it('is not called an unknown field', async () => {
      const output = { kind: 'hints', isEmpty: true, sinceMs: 0, untilMs: Number.POSITIVE_INFINITY };
      assert.deepEqual((await logger.search({ query: '/(?<peer>db)/ peer:mail', output })).hints, []);
    });
  });

const PAIRS = [
  'INFO done (took=12ms, path=/cart)',
  'INFO done (took=1200ms, path=/cart)',
  'INFO sent (to=ann@example.com)',
  'INFO sent (to=bob@example.com)',
  'INFO sent (to=root)',
  'INFO sent (id=7, to=eve@example.org)',
];

for (const isIndexed of [false, true])
  it(`a group hides a pair that directly follows a bracket, ${isIndexed ? 'with' : 'without'} an index`, async () => {
    const topic = new ModelTopic(1);
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: PAIRS.map((value) => ({ value })) }]);
    using logger = loggerOf(topic);
    if (isIndexed) await logger.index();
    const [took, domain] = [String.raw`/took=(?<took>\d+)ms/`, String.raw`/@(?<to>[\w.]+)/`];
    const hitsOf = async (query) =>
      (await logger.search({ query, output: { kind: 'rows', limit: 9, withFields: true } })).hits.reverse();
    for (const [query, offsets] of [
      [`${took} took:>=1000`, [1]],
      [`${took} NOT took:=12ms`, [0, 1]],
      [`${domain} to:=example.com`, [2, 3]],
      [`(${domain} OR root) NOT to:ann`, [2, 3, 4, 5]],
      [`(${domain} OR root) to:=root`, [4]],
      [`to:${domain}`, [2, 3, 5]],
      ['took:>=1s', [1]],
    ]) {
      const found = (await hitsOf(query)).map(({ offset }) => offset);
      assert.deepEqual(found, offsets, query);
    }
    const shown = (await hitsOf(domain)).map(({ members }) =>
      JSON.parse(`{${members}}`).fields.flatMap(({ name, value }) => (name === 'to' ? value : [])),
    );
    assert.deepEqual(shown, [['example.com'], ['example.com'], ['eve@example.org']]);
    const { values } = await logger.search({
      query: domain,
      output: { kind: 'values', field: 'to', limit: 9 },
    });
    assert.deepEqual(values, [
      { value: 'example.com', count: 2 },
      { value: 'eve@example.org', count: 1 },
    ]);
  });
