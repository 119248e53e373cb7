// The spellings, refusals and limits of LogQL that the random queries of logql.test.ts do not have.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { parseLogql } from '../../../../src/pod-logs/search/index.ts';
import { samplesOf } from '../../../../src/pod-logs/search/logql/metrics.ts';
import { planOf } from '../../../../src/pod-logs/search/logql/plan.ts';
import { Scans } from '../../../../src/pod-logs/search/logql/scans.ts';

/** The line and the parsed labels; null if the line is filtered out. */
function run(stages: string, line: string) {
  const plan = planOf(parseLogql(`{} ${stages}`));
  const entry = entryOf(line, 1);
  if (!plan.query.matches(entry)) return null;
  const row = plan.rowOf(entry);
  return {
    line: row.line,
    ...Object.fromEntries(row.allLabels.filter(([name]) => row.labels.get(name).origin === 'parsed')),
  };
}

test('operators have the usual precedence', async () => {
  for (const [text, value] of Object.entries({
    '1 + 2 * 3': 7,
    '8 / 2 / 2 - 1 - 1': 0,
    '2 ^ 3 ^ 2': 512,
    '(1 + 2) * -3 % 4': -1,
    '1e-1 * 10 == bool 1 # a comment': 1,
    'vector(1) / vector(10) > 0.05': 0.1,
    '3 > vector(2)': 2,
    'vector(1) or vector(2) unless vector(3)': 1,
    'SUM(vector(4)) BY (a)': 4,
    'approx_topk(1, vector(5))': 5,
  })) {
    const question = {
      metric: parseLogql(text),
      steps: { startMs: 0, stepMs: 1, count: 1 },
      isInstant: true,
    };
    const { value: answer } = await samplesOf(new Scans([], () => 2 ** 20), question).next();
    assert.equal(Number(/"([^"]+)"\]/.exec(answer.json)[1]), value, text);
  }
});

test('the range may come before or after the stages', () => {
  const plain = (text) =>
    JSON.stringify(parseLogql(text), (name, value) => (name === 'position' ? 0 : value));
  for (const text of ['rate({a="b"}[1h30m] |= "c")', 'rate(({a="b"} |= "c") [5400s])'])
    assert.equal(plain(text), plain('rate({a="b"} |= "c" [90m])'));
});

test('stages', () => {
  for (const [stages, line, expected] of [
    ['| json', '{"a b":{"c":1e3,"n":null},"1":true,"a b.c":2,"l":[{"x":1}]}', { a_b_c: '1e3', _1: 'true' }],
    [
      '| json',
      '{"id":9007199254740993,"__proto__":"x","service_name":"own"}',
      { id: '9007199254740993', ['__proto__']: 'x', service_name_extracted: 'own' },
    ],
    [
      '| json x=`["a b"].l[1]`, o="a", none',
      '{"a":{"b":[1]},"a b":{"l":[0,"one"]}}',
      { x: 'one', o: '{"b":[1]}' },
    ],
    ['| json != "b"', '{"a":"b"}', null],
    ['| logfmt a, c="b.c"', 'a=1 b.c="x y" d=2', { a: '1', c: 'x y' }],
    [
      '| logfmt | json="1" offset>1 count<3',
      'json=1 offset=2 count=2',
      { json: '1', offset: '2', count: '2' },
    ],
    ['| logfmt | took > 1m20s, size == 1.5KiB', 'took=80001ms size=1536', { took: '80001ms', size: '1536' }],
    ['| logfmt | took > 1m20s or size >= 2kb', 'took=1.3m size="1.9 kB"', null],
    [
      '| logfmt | n > -1 | keep none',
      'n=x',
      { __error__: 'LabelFilterErr', __error_details__: 'n cannot be read as number' },
    ],
    ['| logfmt | a=~"x\\\\.y|z"', 'a=xzy', null],
    [
      '| logfmt | label_format b=a, c="<{{.b}}>" | line_format "{{ __line__ }} {{- .c -}} ."',
      'a=1',
      { line: 'a=1<1>.', b: '1', c: '<1>' },
    ],
    ['| logfmt | label_format a="2", b="{{.a}}"', 'a=1', { a: '2', b: '1' }],
    ['| json', '{"a":{"b":1}} and more', { a_b: '1' }],
    ['| json a="[1].b"', '[0,{"b":1}]', { a: '1' }],
    ['|> "GET <_> 200" or "" !> "<_>/b<_>"', 'GET /a 200', {}],
    ['|> "GET <_> 200"', 'GET /a 200 OK', null],
    ['|> "<_>GET <_>"', 'GET /a', null],
    ['|> "took <_>."', 'it took 1.5s.', {}],
    ['|> ""', 'a', null],
    ['| pattern "<ip> - <_> [<when>]"', '::1 - bob [now] rest', { ip: '::1', when: 'now' }],
    ['|= "\\xc3\\xa9\\u00e9\\t\\101"', 'éé\tA', {}],
    ['|= "ERROR x" | decolorize', '\u001b[31mERROR\u001b[0m x', { line: 'ERROR x' }],
    ['|~ "^ok$"', '{"log":"ok\\n","stream":"stdout"}', { line: 'ok' }],
    ['|= "bob"', '{"message":"no wrapping","user":"bob"}', {}],
    [`|= "${'a'.repeat(64)}" `.repeat(50), 'a'.repeat(64), {}],
  ])
    assert.deepEqual(run(stages, line), expected && { line, ...expected }, stages);
});

test('what the subset lacks is refused by its name', () => {
  for (const [text, name] of Object.entries({
    '{} | unpack': 'the stage unpack',
    '{} | logfmt --strict': 'logfmt --strict',
    '{} |= ip("10.0.0.0/8")': 'ip()',
    '{} | a = ip("10.0.0.0/8")': 'ip()',

    '{} | a="1" or b="2" and c="3"': 'mixing and with or without parentheses',
    'stddev_over_time({} | unwrap a [1m])': 'the function stddev_over_time',
    'sort_desc(rate({}[1m]))': 'the function sort_desc',
    'label_replace(rate({}[1m]), "a", "b", "c", "d")': 'the function label_replace',
    'rate({}[1m]) / on (a) rate({}[1m])': 'matching with on',
  }))
    assert.throws(
      () => parseLogql(text),
      ({ code, message }) =>
        code === 'invalid-query' && message.endsWith(`: ${name} is not in the supported subset of LogQL`),
      text,
    );
});

test('mistakes and excesses are refused with a reason', () => {
  for (const [text, message] of Object.entries({
    error: /character 1 .*selector/,
    '{a="b"': /character 7 .*expected \}, found the end/,
    '{a=b}': /expected a string/,
    '{} |~ "\\d"': /double the backslash/,
    '{} | unwrap a': /unwrap needs a function/,
    'sum_over_time({}[1m])': /needs unwrap/,
    'count_over_time({} | unwrap a [1m])': /takes no unwrap/,
    'max_over_time({} | unwrap a | json [1m])': /only label filters/,
    'rate({}[1m]) by (a)': /does not support grouping/,
    'rate({}[0s])': /a duration/,
    'rate({}[1m]) or 0': /vector\(0\)/,
    '{} |> "<a> b"': /only the capture <_>/,
    '{} | pattern "<a><b>"': /text between/,
    [`${'('.repeat(33)}1${')'.repeat(33)}`]: /32 levels deep/,
    [`1${'+1'.repeat(512)}`]: /1024 words/,
    [`{a="${'b'.repeat(16_384)}"}`]: /16384 characters/,
  }))
    assert.throws(() => parseLogql(text), { code: 'invalid-query', message }, text.slice(0, 50));
  assert.throws(() => run('| regexp "a"', 'a'), { code: 'invalid-query', message: /named group/ });
  assert.throws(() => run('|~ "a{900}" |~ "b{900}" |~ "c{900}"', 'a'), {
    code: 'invalid-query',
    message: /too large/,
  });
});
