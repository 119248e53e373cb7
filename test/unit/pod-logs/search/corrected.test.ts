// Text lines: pairs without their punctuation, and the levels of failures and of lines with a terminal's codes.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { withoutColours as asShown, withoutCodes } from '../../../../src/common/display/line.ts';
import { FieldList } from '../../../../src/pod-logs/search/aggregate/field-list.ts';
import { withoutEscapes } from '../../../../src/pod-logs/search/fields/colours.ts';
import { readerOf, visibleFieldsOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { FAILURE_SIGNS } from '../../../../src/pod-logs/search/fields/failures.ts';
import { FIELDS_MAX } from '../../../../src/pod-logs/search/fields/json.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { forRows, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { keyReaderOf } from '../../../../src/pod-logs/search/scan/context-key.ts';
import { Summary } from '../../../../src/pod-logs/search/summaries/summary.ts';
import { FAILING_LINES } from '../../../support/failing-lines.ts';
import { FAILURES_WITH_VALUES, MEASUREMENT_LINES, WORKER_LINES } from '../../../support/level-lines.ts';
import { SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { START_MS } from '../../../support/search-model.ts';
import { TRACED_LINES } from '../../../support/traced-lines.ts';

const parsed = (line) => entryOf(line, START_MS);
const blockOf = (lines, sizes = {}) =>
  indexed(
    lines.map((line) => ({ value: Buffer.from(line) })),
    sizes,
  );
const pairsOf = (line) =>
  visibleFieldsOf(parsed(line))
    .filter(([name]) => name !== 'message')
    .map(([name, value]) => `${name}=${value}`)
    .sort();

describe('pairs within text', () => {
  const PAIRS = {
    'INFO stored Order(id=7, city=oslo, total=180)': ['id=7', 'city=oslo', 'total=180'],
    'INFO stored [Order{id=9, city=oslo}]': ['id=9', 'city=oslo'],
    'INFO stored Order[id=7,city=oslo]': ['id=7', 'city=oslo'],
    'INFO: stored Order[tags=[a, b], m={x=1}]': ['tags=[a, b]', 'm={x=1}', 'x=1'],
    "stored Order(id=7, city='New York', note='a, b')": ['id=7', 'city=New York', 'note=a, b'],
    'stored Order(city=New York, to=Address(zip=1, street=Main St))': [
      'city=New York',
      'to=Address(zip=1, street=Main St)',
      'zip=1',
      'street=Main St',
    ],
    'stored Order(note="a, b", id=7)': ['note=a, b', 'id=7'],
    'stored #<struct O id=7, city="oslo">': ['id=7', 'city=oslo'],
    'login failed for user=ann, tries=3.': ['user=ann', 'tries=3'],
    'no answer from host=db; port=5432: timed out': ['host=db', 'port=5432'],
    'done (tries=3, took=5 ms)': ['tries=3', 'took=5'],
    'replied "no cart with id=7" again': ['id=7'],
    'failed (kind=Pod, name=web: not found)': ['kind=Pod', 'name=web'],
    'stored Order { id=7, city=oslo }': ['id=7', 'city=oslo'],
    'stored Order [ id=7, city=New York\t]': ['id=7', 'city=New York'],
    'stored Book(id=7, title=War - Peace)': ['id=7', 'title=War - Peace'],
    'stored (id=7, title=War - Peace, range=[1 - 2])': ['id=7', 'title=War - Peace', 'range=[1 - 2]'],
    'stored A(id=7) [tenant=acme, city=oslo - GET /cart] served': ['id=7', 'tenant=acme', 'city=oslo'],
    'sent (id=7, request=GET /cart)': ['id=7', 'request=GET /cart'],
    'failed (id=7, cause=connection refused wait=5s)': ['id=7', 'cause=connection refused', 'wait=5s'],
    'INFO [tenant=acme, city=New York | main] served': ['tenant=acme', 'city=New York | main'],
    'saved order 17 (qty=1, item=Shirt - Blue)': ['qty=1', 'item=Shirt - Blue'],
    'INFO [qty=1, item=Shirt : Blue | XL] saved': ['qty=1', 'item=Shirt : Blue | XL'],
    'INFO [id=7, note=retry GET /cart] saved': ['id=7', 'note=retry GET /cart'],
    'INFO [qty=1, item=Shirt - Blue | POST /cart] saved': ['qty=1', 'item=Shirt - Blue'],
    'INFO stored Book [id=7, title=War - Peace]': ['id=7', 'title=War - Peace'],
    'INFO stored Page<Book>(id=7, title=War - Peace)': ['id=7', 'title=War - Peace'],
    'INFO stored User [id=7, role=Editor (guest)]': ['id=7', 'role=Editor (guest)'],
    'INFO [id=7, agent=Mozilla/5.0 (X11)] served': ['id=7', 'agent=Mozilla/5.0 (X11)'],
    'INFO [id=7, sql=SELECT * FROM t] ran': ['id=7', 'sql=SELECT * FROM t'],
    'INFO [id=7, cron=*/5 * * * *] ran': ['id=7', 'cron=*/5 * * * *'],
    'worker [pid=3 is ready]': ['pid=3'],
    'worker [shop, user=ann has left]': ['user=ann'],
    'sent A(id=1) (shop, user=ann has left)': ['id=1', 'user=ann'],
    'retry (n=1, delay=5s because of a timeout)': ['n=1', 'delay=5s'],
    "audit note='for uid=5 only' uid=7, done": ['note=for uid=5 only', 'uid=5', 'uid=7'],
    'cut short Order(id=7, city=oslo, to=Address(zip=1, str': [
      'id=7',
      'city=oslo',
      'to=Address(zip=1',
      'zip=1',
    ],
    'sent [A(id=1), A(id=2)] id=3': ['id=1', 'id=2', 'id=3'],
    'asked name=example.com. dir=../.. list=a,b url=/a(b) n=1': [
      'name=example.com.',
      'dir=../..',
      'list=a,b',
      'url=/a(b)',
      'n=1',
    ],
    'mapped (a=>1) to (YWJjZA==)': [],
    'ERROR failed\n  File "a.py"\n    price(currency=chosen)': [],
    'level=info list=a,b, call=f(x=1) n=1.': ['level=info', 'list=a,b,', 'call=f(x=1)', 'n=1.'],
  };
  for (const [line, expected] of Object.entries(PAIRS))
    it(JSON.stringify(line), () => assert.deepEqual(pairsOf(line), expected.toSorted()));

  it(`are the values that a program has printed, seed ${SEED}`, async () => {
    const value = fc.stringMatching(/^[a-z\d]([a-z\d./:@-]{0,8}[a-z\d])?$/);
    const members = fc.dictionary(fc.constantFrom('id', 'city', 'a.b', 'n_1'), value, { minKeys: 1 });
    const brackets = fc.constantFrom(['Order(', ')'], ['Order{', '}'], ['[Order[', ']]'], ['(', ').']);
    const parts = [members, brackets, fc.constantFrom(', ', ',', '; '), fc.constantFrom('', "'", '"')];
    await fc.assert(
      fc.property(...parts, (given, [open, close], between, quote) => {
        const pairs = Object.entries(given);
        const printed = pairs.map(([name, one]) => `${name}=${quote}${one}${quote}`).join(between);
        const expected = pairs.map((pair) => pair.join('=')).sort();
        assert.deepEqual(pairsOf(`INFO stored ${open}${printed}${close} today`), expected);
      }),
      { seed: SEED, numRuns: 500 },
    );
  });

  it('give the service without its punctuation', async () => {
    const lines = [
      'paid service=cart, n=1',
      "paid (by app='cart') now",
      'paid service=cart.',
      'paid app=cart',
    ];
    for (const line of lines) assert.equal(parsed(line).service, 'cart', line);
    assert.deepEqual(pairsOf(lines[0]), ['n=1', 'service=cart']);
    for (const line of ['service=cart, n=1', '<6>service=cart, n=1'])
      assert.equal(parsed(line).service, 'cart,');
    using one = await blockOf(lines);
    assert.equal(one.check(queryOf('service:=cart')), 0);
    assert.equal(one.checkField('service'), 0);
  });

  it('hide no field of a wrapping, and no embedded one', () => {
    const wrapped = parsed('{"id":"outer","log":"stored Order(n=1, id=7)"}');
    assert.deepEqual(readerOf('id')(wrapped).toSorted(), ['7', 'outer']);
    assert.deepEqual(readerOf('id')(parsed('stored Order(id=7) {"id":8}')), ['8']);
  });

  it("add no value to a field of the line's format", () => {
    const request = '"GET /a?filter=(status=500,method=PUT,city=oslo) HTTP/1.1" 200 12 "-" "curl"';
    const entry = parsed(`10.0.0.1 - - [03/Jan/2027:09:18:30 +0000] ${request}`);
    assert.deepEqual(
      ['status', 'method', 'city'].map((name) => readerOf(name)(entry)),
      [['200'], ['GET'], ['oslo']],
    );
  });

  it('give no level, time or source', () => {
    const entry = parsed('stored Pod(level=fatal, namespace_id=1,service=cart,time=1600000000)');
    assert.partialDeepStrictEqual(entry, { level: null, service: null, timeMs: START_MS });
    assert.deepEqual(readerOf('service_extracted')(entry), ['cart']);
  });

  it('lose their commas however many there are', () => {
    const pairs = Array.from({ length: 3000 }, (_, at) => `f${at}=${at}`);
    for (const line of [`config ${pairs.join(', ')}`, `stored Config(${pairs.join(', ')})`])
      assert.deepEqual(pairsOf(line), pairs.toSorted());
  });

  it('take no column from other fields', async () => {
    const lines = Array.from({ length: 4 }, (_, n) => `x A(first${n}=1, last${n}=2) own=1`);
    using one = await blockOf(lines, { columns: 6 });
    const unsure = ['own:=1', 'last0:=2', 'first3:=1'].map((text) => one.check(queryOf(text), text));
    assert.deepEqual(unsure, [0, 0, 1]);
  });

  it('are seen only by a query that names them', async () => {
    using one = await blockOf(['stored Order(node=x, city=oslo)']);
    const matches = (text) => queryOf(text).matches(one.entries[0]);
    const queries = ['node:x', 'node:*', '/^oslo$/', 'node_extracted:x', 'city:=oslo'];
    assert.deepEqual(queries.map(matches), [false, false, false, true, true]);
    for (const text of queries) one.check(queryOf(text), text);
  });

  it('give a context, unless they follow a bracket', () => {
    const keyOf = (line) => keyReaderOf(null)(parsed(line));
    for (const line of ['up container_id=abc n=1', 'up container_id=abc, n=1', 'up (n=1, container_id=abc)'])
      assert.deepEqual(keyOf(line), [{ name: 'container_id', value: 'abc' }], line);
    assert.deepEqual(keyOf('up Task(container_id=abc)'), []);
  });

  it('give the same node with and without a source', async () => {
    const log = 'moved node=x, n=1';
    using one = await blockOf([log, JSON.stringify({ log, kubernetes: { pod_name: 'web-1' } })]);
    assert.deepEqual(one.entries.map(readerOf('node')), [['x,'], ['x,']]);
    assert.deepEqual(readerOf('node_extracted')(one.entries[1]), ['x']);
    for (const field of ['node', 'node_extracted']) one.checkField(field);
  });

  it('are shown in the order of their line', () => {
    const fields = visibleFieldsOf(parsed('x a=1 b=2, O(d=4, e=5) f=6'));
    assert.equal(fields.map(([name]) => name).join(' '), 'a b d e f message');
  });

  it('that get no column are found by the parent of their name', async () => {
    using one = await blockOf(['x A(a=1)', 'x A(b=1)', 'x A(req.url.path=1)'], { columns: 2 });
    for (const text of ['req:*', 'req.url:*', 'req.url.path:1'])
      assert.equal(one.check(queryOf(text), text), 1);
  });

  it('are bounded in a long line of brackets', () => {
    assert.equal(readerOf('a')(parsed(`x ${'(a=b)'.repeat(200_000)}`)).length, FIELDS_MAX);
    assert.deepEqual(readerOf('a')(parsed(`x ${'(a=b'.repeat(200_000)})`)), []);
  });

  it('that get no column are told apart by name', async () => {
    const lines = ['x A(a=1,b=2)', 'x {"e":1,"f":2}', 'x A(c=3)', 'x A(d=3)', 'x {"c":3}'];
    using one = await blockOf(lines, { columns: 2 });
    assert.deepEqual(
      ['c:3', 'a:1'].map((text) => one.check(queryOf(text), text)),
      [4, 0],
    );
  });

  it('are answered by the index, and by the records if they get no column', async () => {
    const lines = ['x A(a=1, b=2)', 'x b=2', 'x A(c=3, d=4, e=5)', 'x A(f=6)'];
    using one = await blockOf(lines);
    for (const text of ['b:=2', 'b:>1', 'NOT a:1', 'b:="2)"'])
      assert.equal(one.check(queryOf(text), text), 0);
    assert.equal(one.checkField('b'), 0);
    const list = new FieldList({ sample: 10 }, true);
    const mask = forRows(lines.length, YES);
    list.takeRows(one.block, mask);
    assert.equal(mask.indexOf(YES), -1);
    using narrow = await blockOf(lines, { columns: 5 });
    assert.equal(narrow.check(queryOf('f:6')), 1);
  });
});

describe('the frames of a stack trace', () => {
  for (const [line, expected] of Object.entries(TRACED_LINES))
    it(`give no pairs, unlike the other lines of ${JSON.stringify(line)}`, () =>
      assert.deepEqual(pairsOf(line), expected.toSorted()));

  it('give no level and no service', () => {
    const line =
      'Traceback (most recent call last):\n  File "a.py", line 1, in f\n    run(a, level=info , service=name )';
    assert.partialDeepStrictEqual(parsed(line), { level: 'error', service: null });
  });
});

describe('the level', () => {
  for (const line of [...FAILING_LINES, ...FAILURES_WITH_VALUES])
    it(`is error for ${JSON.stringify(line)}`, () => {
      assert.equal(parsed(line).level, 'error');
      assert.ok(FAILURE_SIGNS.test(line));
    });

  for (const [line, level] of Object.entries(WORKER_LINES))
    it(`is ${level} for ${line}`, () => assert.equal(parsed(line).level, level));

  const KEPT = {
    ...Object.fromEntries(MEASUREMENT_LINES.map((line) => [line, null])),
    'INFO the user wrote NOTICE: PHP message: PHP Fatal error: no': 'info',
    '2026/01/31 12:00:00 [error] 7#7: *1 FastCGI sent in stderr: "PHP message: PHP Warning: no"': 'error',
    'INFO retrying after KeyError: 3': 'info',
    '2027-01-03 09:18:30 DEBUG ValueError: bad': 'debug',
    '{"level":"info","msg":"KeyError: 3"}': 'info',
    '1:M 03 Jan 2027 09:18:35.352 # Server initialized': 'warn',
    'WARN a child crashed by signal: 9': 'warn',
    '[DEBUG] ValueError: DEBUG is bad': 'debug',
    '<7>KeyError: 3': 'debug',
    '[req-7] [INFO] KeyError: 3': 'info',
    'INFO: error: none so far': 'info',
    'DEBUG cat: /nope: No such file or directory': 'debug',
    'msg="KeyError: 3" n=1': null,
    'worker1: started': null,
    'org.shop.Cart: loaded 3 items': null,
    'jobs.Failed: 0': null,
    'cache: key1: not found': null,
    'dial: tcp 10.0.0.1:80: connection refused': null,
    'a.c:1:19: note: each undeclared identifier is reported only once': null,
    'caught a KeyError: 3': null,
    'LastError: none': null,
    'ContinueOnError: false': null,
    'OnError: continue': null,
    'LastError: 0': null,
    NoError: null,
    'MeanSquaredError: 0.0123': null,
    '[epoch 3] MeanAbsoluteError: 1.2e-05': null,
    'sync: error: <nil>': null,
    'jobs.Failed: 0 of 12': null,
    'Shop::Cart (0.3ms):': null,
    'bash: warning: setlocale: LC_ALL: cannot change locale (en_US.UTF-8): No such file or directory': null,
    'tar: a.txt: Warning: Cannot stat: No such file or directory': null,
    'cc1: warning: /opt/include: No such file or directory': null,
    'rsyslogd: warning: syntax error in a.conf': null,
    '    raise ValueError (bad)': null,
    'Use of uninitialized value $x in addition (+) at a.pl line 1.': null,
  };
  for (const [line, level] of Object.entries(KEPT))
    it(`stays ${level} for ${line}`, () => assert.equal(parsed(line).level, level));

  it('is counted from the summary', async () => {
    using one = await blockOf(['KeyError: 3', 'plain', 'INFO ok']);
    const { codes, values } = Summary.of(one.block).coded('level');
    assert.deepEqual(
      Array.from(codes, (code) => values[code]),
      ['error', null, 'info'],
    );
  });
});

describe("a terminal's codes", () => {
  const CODES = ['\u001b[?1h\u001b=', '\u001b[?25l', '\u001b[2J\u001b[H', '\u001b(B', '\u001b]0;title\u0007'];
  const LINK = '\u001b]8;;https://example.com\u001b\\docs\u001b]8;;\u001b\\';

  it('hide no level', () => {
    for (const code of CODES) {
      assert.equal(parsed(`${code}WARN slow`).level, 'warn');
      assert.equal(parsed(`${code}{"level":50,"msg":"no"}`).level, 'error');
      assert.equal(parsed(`${code}KeyError: 3`).level, 'error');
    }
  });

  it('are not displayed', () => {
    for (const strip of [withoutEscapes, asShown])
      assert.equal(strip(`${CODES.join('a')}see ${LINK}.`), 'aaaasee docs.');
    assert.deepEqual(withoutCodes('\u001b[?25l paid \u001b=now', [[7, 11]]), {
      text: ' paid now',
      highlights: [[1, 5]],
    });
  });
});
