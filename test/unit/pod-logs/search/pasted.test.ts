import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { compileAll, queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { parseQuery } from '../../../../src/pod-logs/search/query/syntax.ts';
import { FORMAT_LINES } from '../../../support/format-lines.ts';

const json = JSON.stringify;
const finds = (text, line) => queryOf(text).matches(entryOf(line, 0));

describe('a pasted message finds its line, and no other', () => {
  const MESSAGES = [
    'TypeError: Cannot read properties of undefined',
    'dial tcp db:5432: connect: connection refused',
    'at com.example.Shop.pay(Shop.java:42)',
    'worker ended with code -1',
    'init() failed',
    '[preauth]',
    'retrying:',
    'NOT NULL constraint failed: users.name',
    'relation "users" does not exist: 42P01',
    'cannot open C:\\temp\\new (file',
    'unexpected " at the end of input',
    'battery level: 5 is too low to go on',
    'plugged=2 level=3',
    'crop:[0, 48] size:<1024, 1> in frame 7 of 9',
    'version:[516A]',
    'cannot create pod: timeout in namespace: shop',
    'connected to node:6379',
    'key cluster:lock',
    'stream:orders is behind',
    '[lost node:a]',
    'calling service:payments failed',
    'ValidationError: "password"',
    '%{"email" => "mia"}',
    'node:events:497',
    'at load (node:internal/modules/cjs/loader:1228:3)',
    '(node:7) Warning: too many listeners',
    'could not run SELECT count(*) FROM t WHERE a AND b[1]',
  ];
  const linesOf = (msg) => [
    `2026-01-31 12:00:00 ERROR ${msg}`,
    json({ level: 50, msg }),
    `level=error msg=${json(msg)}`,
    json({ log: json({ level: 50, err: { stack: `Error\n\t${msg}\n` } }) }),
  ];
  for (const text of MESSAGES)
    it(text, () => {
      for (const message of MESSAGES)
        for (const line of linesOf(message)) assert.equal(finds(text, line), message === text, line);
    });

  it('whatever its spaces', () => assert.ok(finds(' pool: a b ', 'ERROR pool:  a\tb')));

  it('between filters', () => {
    const line = json({ level: 50, pod: 'a "1"', msg: 'init() failed: 7' });
    const queries = [
      'level:error init() failed: 7',
      'init() failed: 7 level:error',
      '((init() failed: 7) AND pod:="a \\"1\\"") AND NOT level:="warn"',
      'level:warn init() failed: 7',
      'init() failed: 7 AND NOT pod:="a \\"1\\""',
    ];
    assert.deepEqual(
      queries.map((text) => finds(text, line)),
      [true, true, true, false, false],
    );
  });
});

it('a whole line of each format finds itself, pasted, in quotes and as an expression', () => {
  for (const [coloured] of Object.values(FORMAT_LINES)) {
    const line = coloured.replace(/.\[\d+m/g, '');
    const expression = `/^${line.replace(/[^\w\s\ufeff]/g, '\\$&')}$/`;
    for (const text of [line, `"${line.replace(/["\\]/g, '\\$&')}"`, expression])
      assert.ok(finds(text, coloured), text);
  }
});

it('a phrase and an expression span the fields of a line in any wrapping', () => {
  const CASES = [
    ['level=error status=502 user=bob', '"status=502 user=bob"', '/status=5\\d\\d/'],
    ['{"status":502,"user":"bob"}', '"\\"status\\":502,\\"user"', '/"status":5\\d\\d/'],
  ];
  for (const [line, ...queries] of CASES)
    for (const whole of [
      line,
      json({ log: line }),
      `2026-01-31T12:00:00.1Z stdout F ${line}`,
      `web-1 | ${line}`,
    ])
      for (const text of queries) assert.ok(finds(text, whole), `${text} in ${whole}`);
});

it('colours hide no word of any field', () =>
  assert.ok(finds('timeout', json({ msg: 'ended', detail: '\u001b[31mtimeout\u001b[0m' }))));

it('what is meant as a query is not searched as text', () => {
  for (const text of ['level:error', '-probe', 'NOT probe', 'ms:>5', 'id=5', '"id":5'])
    assert.equal(
      finds(text, `level=info probe_id=5 msg=${json(text.includes('id') ? 'probe' : `probe ${text}`)}`),
      false,
      text,
    );
});

it('a pasted message still works within the filters of the page and dlog', () => {
  const filters = 'AND (user:="bob" kind:="(a)" OR "deploy/cart") AND level:error';
  const lineOf = (user) => json({ level: 'error', msg: 'init() failed: no db', user, kind: '(a)' });
  assert.deepEqual(
    ['bob', 'ann'].map((user) => finds(`(init() failed: no db) ${filters}`, lineOf(user))),
    [true, false],
  );
});

it('a message may be pasted behind the filters that clicks have left', () => {
  const text = 'user:="bob" AND NOT _pattern:"up" AND NOT kind:="a" dial tcp db:5432: connect: refused';
  const lineOf = (user) => json({ msg: 'dial tcp db:5432: connect: refused', user });
  assert.deepEqual([finds(text, lineOf('bob')), finds(text, lineOf('ann'))], [true, false]);
});

describe('a term on the source narrows the search', () => {
  const lineOf = (name, log) =>
    json({
      log,
      cluster: name,
      stream: name === 'shop' ? 'stderr' : 'stdout',
      kubernetes: {
        ...{ namespace_name: name, pod_name: `${name}-5b8f7c9d6-q4w9z`, container_name: name, host: name },
        labels: { team: name },
      },
    });
  const names = [
    'cluster',
    'namespace',
    'workload',
    'pod',
    'container',
    'node',
    'service',
    'k8s.pod.label.team',
  ];
  const terms = [
    ...names.map((name) => `${name}:shop`),
    ...['stream:stderr', 'namespace:="shop"', 'namespace:sh*', 'namespace:(shop OR bank)', '-namespace:ops'],
  ];
  const others = ['namespace : shop', 'NOT namespace:ops', '(namespace:shop OR pod:bank)', '+namespace:shop'];
  /** By the place of the term, the names whose plain term may be a part of a message there. */
  const inMessages = {
    first: ['cluster', 'node'],
    last: ['cluster', 'node', 'workload', 'pod', 'container'],
    between: names,
  };
  const check = (form, place, term) => {
    const text = form.replace('%', term);
    const foundIn = (log) => ['shop', 'ops'].map((name) => finds(text, lineOf(name, log)));
    const isText = inMessages[place].some((name) => term === `${name}:shop`);
    assert.deepEqual(foundIn(`asked for ${text} today`), [true, isText], `a line quotes ${text}`);
    assert.equal(foundIn(`${form.replace('%', '')}, ${term}.`)[1], false, text);
  };

  it('anywhere in a valid query: of other sources, only a message with that very text is found', () => {
    for (const term of [...terms, ...others]) {
      check('% panic', 'first', term);
      check('panic %', 'last', term);
      check('it will panic % very soon now', 'between', term);
      check('see db:5432: % lost: now', 'between', term);
    }
  });

  it('before and after a text that is no query', () => {
    for (const term of terms) {
      check('% init() failed', 'first', term);
      check('init() failed %', 'last', term);
      assert.ok(finds(`init() failed ${term}`, lineOf('shop', 'init() failed')), term);
    }
  });

  it('without exception if it stands alone, among other fields, or after AND', () => {
    for (const term of terms)
      for (const text of [term, `${term} status:500`, `status:500 ${term}`, `panic AND ${term}`])
        assert.equal(finds(text, lineOf('ops', `asked for ${text} today`)), false, text);
  });

  it('beside a message that has such a term itself', () => {
    for (const message of ['connected to node:6379', 'key cluster:lock', 'node:6379', 'evicted pod:web-1'])
      for (const form of [
        'namespace:shop %',
        '% namespace:shop',
        '% pod:shop',
        '(%) AND (namespace:="shop")',
      ]) {
        const text = form.replace('%', message);
        const found = ['shop', 'ops'].map((name) => finds(text, lineOf(name, message)));
        assert.deepEqual(found, [true, false], text);
      }
  });
});

it('reading a query as pasted text never refuses one that is valid as it is', async () => {
  const piece = fc.constantFrom(
    ...['level:[warn TO *]', 'level:{debug TO error}', 'level:>= warn', 'level:/err or/', 'service:[a TO b]'],
    ...['service:a\\ b', 'service:(a OR b)', 'n:[1 TO 2]', 'AND', 'OR', 'NOT', 'no', 'db:', 'stock', '"a b"'],
  );
  await fc.assert(
    fc.property(fc.array(piece, { minLength: 1, maxLength: 5 }), (pieces) => {
      const text = pieces.join(' ');
      try {
        compileAll(parseQuery(text), text);
      } catch {
        return;
      }
      assert.doesNotThrow(() => queryOf(text), text);
    }),
    { seed: 54, numRuns: 500 },
  );
  assert.ok(finds('level:[warn TO *]', 'level=error msg=x'));
});
