// Patterns: what is masked, what is joined, what has changed, and that counts are those of a naive scan whatever the state of the index.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { LEVELS } from '../../../../src/common/contract/search.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { patterns as lokiPatterns } from '../../../../src/interfaces/http/loki/answers.ts';
import { familiesOf } from '../../../../src/pod-logs/search/aggregate/families.ts';
import { Patterns } from '../../../../src/pod-logs/search/aggregate/patterns.ts';
import { MASK, maskOf } from '../../../../src/pod-logs/search/fields/mask.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import {
  fitsWords,
  PATTERNS,
  patternQueryOf,
  withPattern,
} from '../../../../src/pod-logs/search/filter/patterns.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { patternTest } from '../../../../src/pod-logs/search/logql/parsers.ts';
import { parseQuery } from '../../../../src/pod-logs/search/query/syntax.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { FORMAT_LINES } from '../../../support/format-lines.ts';
import { indexed } from '../../../support/search-block.ts';
import { askerOf, history, live, loggerOf, RUNS, searched } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';
import { bytesIn } from '../../../support/search-questions.ts';

const seed = Number(process.env.SEARCH_SEED ?? 55);
const json = JSON.stringify;
const patternOf = (line) => PATTERNS.ofEntry(entryOf(line, START_MS));
const outputOf = (more = {}) => ({
  kind: 'patterns',
  limit: 1000,
  timing: { buckets: 7, span: [] },
  compared: null,
  ...more,
});
/** A different word without digits for each number. */
const nameOf = (n) =>
  `u${n.toString(26).replace(/./g, (one) => String.fromCharCode(97 + Number.parseInt(one, 26)))}`;

function topicOf(lines) {
  const topic = new ModelTopic(1);
  for (let at = 0; at < lines.length; at += 50) {
    const records = lines.slice(at, at + 50).map((value) => ({ value }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
  }
  return topic;
}

describe('the pattern of a line', () => {
  const CASES = {
    'paid <_> in <_>': ['paid 12.50 in 31ms', json({ level: 30, msg: 'paid 7 in 1.5s', user: 'ann' })],
    'order <_> failed': [
      'order 3f2b8c1e-abcd-4e5f-9a0b-1c2d3e4f5a6b failed',
      'order deadbeef failed',
      'order QxRtbWZkLpaNeTuv failed',
      'order ann@shop.test failed',
      'order 1, 2, 3 failed',
    ],
    'dial <_> refused': ['dial 10.0.0.1:5432 refused', 'dial 2001:db8::abcd:1 refused'],
    'evicted <_>': ['evicted cart-7d9f8b6c5-xkqpz', 'evicted kube-proxy-wzlqv'],
    '<_> web cron[<_>]: done': ['Jan 31 23:59:59 web cron[9]: done', 'Feb  1 00:00:00 web cron[10]: done'],
    'open /data/<_>: denied': ['open /data/ann/a.txt: denied', 'open /data/b: denied'],
    'GET https://pay.test/cards/<_> failed': ['GET https://pay.test/cards/ann?x=y failed'],
    'user=<_> err="no stock"': ['user=ann err="no stock"', 'user="bob" err="no stock"'],
    '{"user":<_>,"cart":{"items":<_>}}': [
      json({ user: 'ann "a"', cart: { items: [1, 2] } }),
      json({ user: null, cart: { items: [] } }),
    ],
    'java.lang.IllegalStateException: no stock': [
      'java.lang.IllegalStateException: no stock\n\tat shop.Cart.add(Cart.java:7)\n',
    ],
    "Traceback (most recent call last):<_>KeyError: 'sku'": [
      'Traceback (most recent call last):\n  File "/app/a.py", line 3\nKeyError: \'sku\'\n',
    ],
    '/app/<_>RangeError: no stock': [
      '/app/x.js:3\n  throw e;\n  ^\n\nRangeError: no stock\n    at f (x.js:3:1)',
    ],
    'fail: Shop.Cart[<_>]<_>no stock of <_>': [
      'fail: Shop.Cart[0]\n      no stock of 7\n      at Cart.Add()',
    ],
    'GET /api/<_>/cart/<_> 502': [
      '10.0.0.5 - ann [31/Jan/2026:13:00:00 +0100] "GET /api/v1/cart/red?id=7 HTTP/1.1" 502 157 "-" "curl/8"',
      json({ RequestMethod: 'GET', RequestPath: '/api/v2/cart/9', DownstreamStatus: 502, msg: '' }),
      json({ method: 'GET', path: '/api/v2/cart/9/items', response_code: 502 }),
    ],
    'request completed (404)': [json({ msg: 'request completed', res: { statusCode: 404 } })],
    'job ended': [json({ msg: 'job ended', status: 'ok' })],
    'a <_> b': ['a <*> b', 'a \u0007 b'],
    '': ['', json({ msg: '' })],
  };
  for (const [pattern, lines] of Object.entries(CASES))
    it(`is ${json(pattern)}`, () => {
      for (const line of lines) {
        assert.equal(patternOf(line), pattern, line);
        assert.ok(queryOf(patternQueryOf(pattern)).matches(entryOf(line, 0)));
      }
    });

  const piece = fc.oneof(
    fc.constantFrom(
      ...' "\\/=:.-_@?{}[],\n\t',
      'api',
      'Jan',
      'x7',
      '42',
      'abc',
      'é',
      '数',
      '😀',
      '\ufffd',
      '<_>',
    ),
    fc.constantFrom('word '.repeat(60), '1'.repeat(3000), `a=${'b'.repeat(2040)}`),
    fc.string({ unit: 'binary', maxLength: 3 }),
  );
  const messages = fc.array(piece, { maxLength: 30, size: 'max' }).map((pieces) => pieces.join(''));

  it('is short, and its pieces are in the message in their order', () =>
    fc.assert(
      fc.property(messages, (message) => {
        const mask = maskOf(message);
        assert.ok(mask.length < 250 && mask.isWellFormed());
        let at = 0;
        for (const part of mask.split(MASK)) {
          assert.ok(message.includes(part, at), mask);
          at = message.indexOf(part, at) + part.length;
        }
      }),
      { seed, numRuns: 20 * RUNS },
    ));

  it('is the same from the index, also where that has masked or lost values', () =>
    fc.assert(
      fc.property(
        fc.array(
          fc.oneof(
            messages,
            fc.constantFrom(
              ...Object.values(CASES).flat(),
              ...Object.values(FORMAT_LINES).map(([one]) => one),
            ),
            fc
              .record(
                {
                  msg: fc.oneof(messages, fc.constant('')),
                  status: fc.constantFrom(200, 502, 'ok', 'e7', [502, 200]),
                  method: fc.constantFrom('GET', 'x1'),
                  path: messages.map((text) => `/${text}`),
                },
                { requiredKeys: [] },
              )
              .map((one) => json(one)),
          ),
          { minLength: 10, maxLength: 40 },
        ),
        fc.constantFrom(0, 30_000, 1e7),
        async (lines, budgetBytesMin) => {
          using one = await indexed(
            lines.map((line) => ({ value: Buffer.from(line) })),
            { budgetBytesMin },
          );
          const patternAt = PATTERNS.ofBlock(one.block);
          for (const [row, entry] of one.entries.entries()) {
            const pattern = PATTERNS.ofEntry(entry);
            assert.equal(patternAt(row) ?? pattern, pattern);
            // Not `queryOf`, whose time limit for large records may expire on a busy machine.
            const query = withPattern(parseQuery(patternQueryOf(pattern)).text);
            assert.ok(query.matches(entry));
            if (row < 3) one.check(query, pattern);
          }
        },
      ),
      { seed, numRuns: RUNS },
    ));
});

describe('families', () => {
  const textsOf = (patterns) => Array.from(familiesOf(patterns, []), ({ words }) => words.join(' ')).sort();
  const many = (count, textOf) => Array.from({ length: count }, (_, n) => textOf(nameOf(n), n));

  it('join many variants of a word, but not a few, a status, or lines with nothing in common', () => {
    const logins = many(20, (name, n) => `user ${name} from ${nameOf(n + 50)} ${n < 10 ? 'left' : 'came'}`);
    assert.deepEqual(textsOf(logins), ['user <*> from <*> came', 'user <*> from <*> left']);
    for (const apart of [
      many(7, (name) => `worker is ${name}`),
      many(9, (_, n) => `GET /cart ${500 + n}`),
      many(20, (name) => `<_> ${name}`),
    ])
      assert.deepEqual(textsOf(apart), apart.toSorted());
  });

  it('have each pattern in exactly the one that it fits, in any order', async () => {
    const word = fc.oneof(fc.constantFrom('a', 'b'), fc.constant('a'), fc.nat(30).map(nameOf));
    const pattern = fc.tuple(fc.constantFrom('x', 'y'), word, word).map((words) => words.join(' '));
    await fc.assert(
      fc.property(fc.uniqueArray(pattern, { maxLength: 150, size: 'max' }), (patterns) => {
        const families = [...familiesOf(patterns, [])];
        for (const { words, members } of families)
          assert.deepEqual(
            members,
            patterns.filter((one) => fitsWords(words, one.split(' '))),
          );
        assert.equal(families.flatMap(({ members }) => members).length, patterns.length);
        assert.deepEqual(textsOf(patterns.toReversed()), textsOf(patterns));
      }),
      { seed, numRuns: RUNS },
    );
  });
});

describe('the patterns of a search', () => {
  it('have the counts, bytes, trends and levels of a naive scan of their queries, with an index and without', () =>
    fc.assert(
      fc.property(history, fc.array(searched, { minLength: 3, maxLength: 3 }), async (past, requests) => {
        const topic = new ModelTopic(past.partitions);
        using logger = loggerOf(topic, { sizes: past.sizes });
        using bare = loggerOf(topic);
        await live(past, topic, logger);
        for (const [at, request] of [{ query: '', sinceMs: 0, untilMs: Infinity }, ...requests].entries()) {
          const splitMs = at % 2 === 0 ? START_MS + 30 : 0;
          const compared = splitMs === 0 ? null : { sinceMs: 0, untilMs: splitMs, lengthRatio: 1 };
          const all = topic.scan(request);
          const isLater = ({ entry }) => entry.timeMs >= splitMs;
          for (const one of [logger, bare]) {
            const found = await one.search({ ...request, output: outputOf({ compared }) });
            assert.equal(found.matches, all.filter(isLater).length);
            assert.equal(
              found.patterns.reduce((sum, { count }) => sum + count, 0),
              found.matches,
            );
            for (const { query, count, before = 0, trend, level, example } of found.patterns) {
              const { matches } = queryOf(query);
              const own = all.filter(({ entry }) => matches(entry));
              const later = own.filter(isLater);
              const expected = trend.map(() => 0);
              for (const { entry } of later)
                expected[Math.floor((entry.timeMs - found.startTime) / found.stepMs)] += 1;
              const highest = LEVELS.findLast((name) => later.some(({ entry }) => entry.level === name));
              assert.deepEqual(
                [count, before, trend, level],
                [later.length, own.length - later.length, expected, highest],
              );
              const shown = later.find(
                ({ partition, offset }) => partition === example.partition && offset === example.offset,
              );
              assert.equal(shown.entry.level ?? undefined, highest);
            }
            const { patterns } = await one.search({ ...request, output: outputOf({ sort: 'bytes' }) });
            const entries = all.map(({ entry }) => entry);
            const sizes = patterns.map(({ bytes }) => bytes);
            assert.deepEqual(
              sizes,
              patterns
                .map(({ query }) => queryOf(query))
                .map(({ matches }) => bytesIn(entries.filter((entry) => matches(entry))))
                .sort((a, b) => b - a),
            );
            assert.equal(
              sizes.reduce((sum, size) => sum + size, 0),
              bytesIn(entries),
            );
            const [first] = found.patterns;
            if (first === undefined) continue;
            const query = `(${request.query || '*'}) AND NOT ${first.query}`;
            const rest = await one.search({ ...request, query, output: outputOf({ compared }) });
            assert.equal(rest.matches, found.matches - first.count);
          }
        }
      }),
      { seed, numRuns: RUNS / 4 },
    ));

  const timed = (count, second, msg, level = 'info') =>
    Array.from({ length: count }, (_, n) =>
      json({ time: START_MS + 1000 * second, level, msg: `${msg} ${n}` }),
    );

  it('come from the index, but for their examples', async () => {
    const topic = topicOf([...timed(3000, 0, 'served'), ...timed(1, 0, 'broke', 'error')]);
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    const scanned = await logger.search({ query: '', output: outputOf() });
    await logger.index();
    const found = await logger.search({ query: '', output: outputOf() });
    assert.deepEqual(found.patterns, scanned.patterns);
    assert.ok(found.readBytes < scanned.readBytes / 10, `${found.readBytes} bytes`);
    const hidden = await logger.search({
      query: `NOT ${found.patterns[0].query}`,
      output: { kind: 'rows', limit: 9 },
    });
    assert.deepEqual([hidden.hits.length, hidden.readBytes < scanned.readBytes / 10], [1, true]);
  });

  it('keep their counts if the record of an example cannot be read', async (t) => {
    const topic = topicOf(timed(3000, 0, 'served'));
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    await logger.index();
    t.mock.method(topic, 'read', () => Promise.reject(new LoggerError('log-damaged')));
    const { patterns, isComplete } = await logger.search({ query: '', output: outputOf() });
    assert.deepEqual([patterns[0].count, patterns[0].example.line, isComplete], [3000, '', true]);
  });

  it('read no example of a pattern beyond the limit', async () => {
    const topic = topicOf([1, 2, 3, 4, 5, 6].flatMap((words) => timed(50, 0, 'ok '.repeat(words))));
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    await logger.index();
    const all = await logger.search({ query: '', output: outputOf() });
    const first = await logger.search({ query: '', output: outputOf({ limit: 1 }) });
    assert.deepEqual([first.patterns, first.patternCount], [all.patterns.slice(0, 1), 6]);
    assert.ok(first.readBytes < all.readBytes / 4, `${first.readBytes} bytes`);
  });

  it('come from a sample of the whole period only if time is short, and then say so', async (t) => {
    // The index lacks the pattern of a line without a message, so half of these are read.
    const topic = new ModelTopic(2);
    for (let second = 0; second < 40; second += 1) {
      const lines =
        second % 4 < 2
          ? timed(100, second, 'served')
          : Array(100).fill(json({ time: START_MS + 1000 * second, n: 1 }));
      topic.append([
        { partition: second, laterMs: 1000, codec: 'none', records: lines.map((value) => ({ value })) },
      ]);
    }
    using logger = loggerOf(topic, { sizes: { tailBytes: 1, blockBytes: 30_000 }, sliceMs: 0 });
    const timing = { buckets: 40, span: [START_MS, START_MS + 39_000] };
    await logger.index();
    const search = (more) => logger.search({ query: '', output: outputOf({ timing, ...more }) });
    const whole = await search({ timeoutMs: 600_000 });
    assert.deepEqual([whole.exact, whole.sampled], [true, undefined]);
    const parsed = t.mock.method(Records.prototype, 'lazyEntryAt').mock;
    const sample = await search({ timeoutMs: 0 });
    assert.partialDeepStrictEqual(sample, {
      sampled: true,
      exact: false,
      isComplete: true,
      matches: 4000,
      patterns: whole.patterns.map(({ count, trend }) => ({ count, trend })),
    });
    assert.ok(parsed.callCount() < 1500, `${parsed.callCount()} records`);
    // The lines of a pattern differ by at most one byte, so any sample comes close.
    const [exact, estimated] = [
      await search({ sort: 'bytes' }),
      await search({ sort: 'bytes', timeoutMs: 0 }),
    ];
    assert.deepEqual([estimated.sampled, estimated.patterns.length], [true, 2]);
    for (const [at, { count, bytes }] of exact.patterns.entries())
      assert.ok(Math.abs(estimated.patterns[at].bytes - bytes) <= count);
    const compared = await search({ timeoutMs: 0, compared: { sinceMs: 0, untilMs: 5, lengthRatio: 1 } });
    assert.deepEqual([compared.exact, compared.sampled], [true, undefined]);
  });

  it('are new or rising by their rate, and those come first', async () => {
    const earlier = [
      ...timed(1000, 0, 'steady'),
      ...timed(20, 0, 'retry'),
      ...timed(2, 0, 'rare'),
      ...timed(5, 0, 'gone'),
    ];
    const later = [
      ...timed(700, 9, 'steady'),
      ...timed(30, 9, 'retry'),
      ...timed(6, 9, 'rare'),
      ...timed(1, 9, 'broke'),
    ];
    using logger = loggerOf(topicOf([...earlier, ...later]));
    const compared = { sinceMs: START_MS, untilMs: START_MS + 8000, lengthRatio: 0.5 };
    const found = await logger.search({ query: '', output: outputOf({ compared }) });
    assert.deepEqual(
      found.patterns.map(({ pattern, count, before, change }) => [pattern, count, before, change]),
      [
        ['broke <_>', 1, 0, 'new'],
        ['retry <_>', 30, 20, 'rising'],
        ['steady <_>', 700, 1000, undefined],
        ['rare <_>', 6, 2, undefined],
      ],
    );
    assert.deepEqual([found.matches, found.compared.matches], [737, 1027]);
  });
});

describe('patterns that outgrow their memory', () => {
  const RECORD = [{ offsetAt: () => 0 }, 0, { partition: { index: 0 } }];
  function aggregated(lines) {
    const patterns = new Patterns(outputOf({ compared: { sinceMs: 0, untilMs: 5, lengthRatio: 1 } }));
    for (const [line, timeMs = 9] of lines) {
      patterns.take(entryOf(line, timeMs), ...RECORD);
      while (patterns.sizeBytes > 100_000) patterns.shrink();
    }
    return patterns;
  }
  const flood = (lineOf) => Array.from({ length: 5000 }, (_, n) => [lineOf(nameOf(n))]);

  it('stay exact if they are a family', () => {
    const patterns = aggregated([['disk full'], ...flood((name) => `invalid user ${name}`)]);
    assert.partialDeepStrictEqual(patterns.result(), {
      exact: true,
      patterns: [
        { pattern: 'invalid user <_>', query: '_pattern:"invalid user <*>"', count: 5000, change: 'new' },
        { pattern: 'disk full', count: 1 },
      ],
    });
    assert.ok(patterns.result(false).patterns.every(({ change }) => change === undefined));
  });

  it('read no example for a single record once they have forgotten others', () => {
    const listed = (last) =>
      aggregated([...flood((name) => name), ...last])
        .ranked()
        .some(({ pattern }) => pattern === 'disk full');
    assert.deepEqual([listed([['disk full']]), listed([['disk full'], ['disk full']])], [false, true]);
  });

  it('otherwise keep the frequent ones, and call none new that they may have forgotten', () => {
    const { exact, patterns } = aggregated([
      ['disk full', 1],
      ...Array(3).fill(['slow query']),
      ...flood((name) => name),
      ...Array(2).fill(['disk full']),
    ]).result();
    assert.equal(exact, false);
    assert.deepEqual(
      patterns.slice(0, 2).map(({ pattern, count, change }) => [pattern, count, change]),
      [
        ['slow query', 3, undefined],
        ['disk full', 2, undefined],
      ],
    );
  });
});

it("Loki's patterns match their lines with |>, and from their start, however those wrap the message", () => {
  const word = fc.constantFrom(
    ...'paid no a 7 x9 id=7 "é" /a/b/c <nil> & it\'s \\ 数 {"a":1} 10.0.0.1:80'.split(' '),
  );
  const message = fc.array(word, { minLength: 1, maxLength: 6 }).map((words) => `sent ${words.join(' ')}`);
  const inGo = (text) =>
    json(text).replace(/[<>&]|[^ -~]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
  const wrap = fc.constantFrom(
    (text) => text,
    (text) => `  ${text}\n\tat a.b(C.java:1)`,
    (msg) => json({ level: 30, msg, n: 1 }),
    (msg) => `{"msg":${inGo(msg)}}`,
    (text) => `level=info msg=${json(text)}`,
  );
  return fc.assert(
    fc.property(fc.array(message, { minLength: 1, maxLength: 12 }), wrap, async (messages, lineOf) => {
      const lines = messages.map(lineOf);
      using logger = loggerOf(topicOf(lines));
      const period = { start: `${START_MS - 1000}000000`, end: `${START_MS + 9000}000000` };
      const { data } = await askerOf(logger)(lokiPatterns, { query: '{}', ...period });
      for (const line of lines) {
        const fits = ({ pattern }) => patternTest(pattern)(line) && line.startsWith(pattern.split(MASK)[0]);
        assert.ok(data.some(fits), `${line} in ${json(data)}`);
      }
    }),
    { seed, numRuns: RUNS },
  );
});
