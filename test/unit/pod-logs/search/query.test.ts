import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';

const LINES = {
  ok: '{"level":30,"name":"checkout","errors":0,"ms":5,"req":{"url":"/cart/17"},"msg":"request completed"}',
  failed:
    '{"level":50,"name":"checkout","ms":5.3,"err":{"stack":"Error: timed out\\n at send"},"msg":"request failed"}',
  v2: '{"level":"ERROR","service":"checkout-v2","ms":120,"ip":"10.0.0.1","tags":["a b","c"],"message":"Größe falsch"}',
  logfmt: 'level=warn service=cart user=bob-smith ip=10.0.0.12 id=12345678901234567890 msg="slow request"',
  text: 'ERR_CONNECTION_REFUSED from http://db:5432/x at 12:30:45 user=bob 数据库连接失败',
  otlp: '{"level":"info","message":"hi","attributes":{"http.method":"GET"}}',
};

const found = (text) => {
  const query = queryOf(text);
  return Object.keys(LINES)
    .filter((name) => query.matches(entryOf(LINES[name], 0)))
    .join(' ');
};

describe('what a query finds', () => {
  const CASES = {
    '': 'ok failed v2 logfmt text otlp',
    '*:*': 'ok failed v2 logfmt text otlp',
    error: 'failed v2',
    errors: '',
    REQUEST: 'ok failed logfmt',
    requ: '',
    refused: 'text',
    größe: 'v2',
    连接: 'text',
    '"timed out"': 'failed',
    '"out timed"': '',
    'out timed': 'failed',
    'level:error AND service:checkout': 'failed',
    'level:50': 'failed v2',
    'level:WARNING': 'logfmt',
    'level:>=warn': 'failed v2 logfmt',
    'level:(info OR warn)': 'ok logfmt otlp',
    'service:checkout*': 'ok failed v2',
    'service:/check/': '',
    'message:request': 'ok failed logfmt',
    'message:checkout': '',
    'req.url:/cart/17': 'ok',
    'err:*': 'failed',
    'http.method:get': 'otlp',
    'tags:="a b"': 'v2',
    'tags:=a': '',
    'user:bob': 'logfmt text',
    'user:=bob': 'text',
    'user=bob-smith': 'logfmt',
    '10.0.0.1': 'v2',
    '12:30:45': 'text',
    'http://db:5432/x': 'text',
    'id:12345678901234567890': 'logfmt',
    'id:12345678901234567891': '',
    'ms:5': 'ok',
    'ms:>5': 'failed v2',
    'ms:[5 TO 120}': 'ok failed',
    'ms:{5 TO *]': 'failed v2',
    'ms:[-1 TO 5]': 'ok',
    'user:[a TO bob]': 'text',
    'compl*': 'ok',
    '*pleted': 'ok',
    'ompl*': '',
    'f?iled': 'failed',
    'compl\\*': '',
    '/time[ds] out/': 'failed',
    '/REQUEST/': '',
    '/(?i)REQUEST f/': 'failed',
    'slow OR request AND failed': 'failed logfmt',
    'request AND failed OR slow': 'failed logfmt',
    '(slow OR request) AND failed': 'failed',
    'NOT failed AND request': 'ok logfmt',
    'request -failed !slow': 'ok',
    '+request && (slow || failed)': 'failed logfmt',
    'level:error and service:checkout': 'failed',
    'slow or failed': 'failed logfmt',
    'request and not failed': 'ok logfmt',
    'request not level:info': 'failed logfmt',
    'level:(info or warn)': 'ok logfmt otlp',
    'not slow': '',
    and: '',
    'level : "error" and ms >= 120': 'v2',
    'ms>5': 'failed v2',
    'level>=warn': 'failed v2 logfmt',
    '_exists_:err': 'failed',
    'user.keyword:bob': 'text',
    'log:refused': 'text',
    'msg:falsch': 'v2',
    'request level != info': 'failed logfmt',
    'request ms!=5': 'failed logfmt',
    'level==error': 'failed v2',
    '"user=bob-smith"': 'logfmt',
    '"level=none"': '',
    "'timed out'": 'failed',
    '“timed out”': 'failed',
    "user:'bob-smith'": 'logfmt',
    'msg="slow request"': 'logfmt',
    'msg="request slow"': '',
    'service="checkout" AND level="error"': 'failed',
    "user='bob-smith'": 'logfmt',
    'service = checkout': 'ok failed',
    'request -service="checkout"': 'logfmt',
    '"service":"checkout"': 'ok failed',
    '"msg": "request failed"': 'failed',
    '"level":50': 'failed v2',
    '"ms":5': 'ok',
    '/REQUEST f/i': 'failed',
    'msg:/^SLOW|^HI/i': 'logfmt otlp',
    'slow OR request -failed': 'ok logfmt',
    'failed OR slow -service:checkout': 'logfmt',
    '-service:checkout slow OR failed': 'logfmt',
    'failed NOT checkout OR slow': 'logfmt',
    'failed OR slow +cart': 'logfmt',
    'failed OR slow AND NOT checkout': 'failed logfmt',
    'failed OR (slow -checkout)': 'failed logfmt',
    'failed OR -request': 'failed v2 text otlp',
    '-request -größe OR slow': 'logfmt text otlp',
    'level:35': 'ok otlp',
    'NOT NOT slow': 'logfmt',
    'request NOT service:checkout': 'logfmt',
  };
  for (const [text, expected] of Object.entries(CASES))
    it(text || 'no query', () => assert.equal(found(text), expected));
});

it('a pair is also found within a message', () => {
  const entry = entryOf(JSON.stringify({ level: 'info', msg: 'got err="no route", x = 5, {"id":7}' }), 0);
  const queries = ['err="no route"', 'msg:(err="no route")', 'x = 5', '"id":7', 'err="got"', '"id":5'];
  assert.deepEqual(
    queries.map((text) => queryOf(text).matches(entry)),
    [true, true, true, true, false, false],
  );
});

it("a field's name may begin with a digit", () => {
  const queries = [
    '5xx:7',
    '5xx:>6',
    '5xx >= 7',
    '5xx:="7"',
    '5xx:[1 TO 9]',
    '5xx:*',
    '5xx:(7 OR 8)',
    '404:1',
    '5xx=7',
  ];
  for (const text of queries) {
    const lines = ['{"5xx":7,"404":1}', '5xx=7 404=1', '{"4xx":7}'];
    assert.deepEqual(
      lines.map((line) => queryOf(text).matches(entryOf(line, 0))),
      [true, true, false],
      text,
    );
  }
  assert.ok(queryOf('5xx:7').matches(entryOf('counted 5xx:7', 0)));
});

it('the members of an OTLP body need no prefix', () =>
  assert.ok(queryOf('order:7 msg:declined').matches(entryOf('{"body":{"msg":"declined","order":7}}', 0))));

it('a range of dates compares times, however they are written', () => {
  const { matches } = queryOf('at:[2026-01-31T13:00+02:00 TO 2026-02-01}');
  const values = ['2026-01-31T12:00:00Z', Date.UTC(2026, 0, 31, 12), '2026-01-31T14:00:00+04:00', 'soon'];
  assert.deepEqual(
    values.map((at) => matches(entryOf(JSON.stringify({ at }), 0))),
    [true, true, false, false],
  );
});

describe('a wrong query is refused with its position', () => {
  const CASES = [
    ['a AND', 5, /term is missing/],
    ['a OR OR b', 5, /unexpected OR/],
    ['(a b', 4, /not closed/],
    ['a) b', 1, /unexpected \)/],
    ['a "b', 2, /quote is not closed/],
    ['a AND [b]', 6, /in quotes/],
    ['the call of init() has failed AND', 17, /unexpected \)/],
    ['ms:[1 5]', 6, /a range is written/],
    ['a level:eror', 8, /unknown level "eror"/],
    ['a /(/', 2, /missing closing/],
    ['/(a)\\1/', 0, /invalid escape/],
    ['a req.*:cart', 2, /cannot contain wildcards/],
    ['time:[now-1h TO now]', 5, /since and until/],
    ['@timestamp > now-15m', 11, /since and until/],
    ['roam~2', 4, /fuzzy/],
    ['('.repeat(4000), 16, /nested/],
    ['a OR '.repeat(200), 640, /terms/],
    ['a'.repeat(5000), 4096, /characters/],
    ['/a{1000}/ /b{1000}/', 10, /too large/],
    [`/(${'ab'.repeat(1000)}){1000}/`, 0, /too large/],
  ];
  for (const [text, position, message] of CASES)
    it(text.slice(0, 30), () =>
      assert.throws(() => queryOf(text), { code: 'invalid-query', message, extra: { position } }),
    );
});

describe('an expression without a field must reach into a value', () => {
  const healthy = ['{"msg":"paid","error":null,"o":{"errors":0}}', 'msg=paid error=null errors=0'];
  const wrapped = healthy.flatMap((line) => [
    line,
    JSON.stringify({ log: line, stream: 'stdout' }),
    `2026-01-31T12:00:00.000000123Z stdout F ${line}`,
  ]);
  const finds = (text, line) => queryOf(text).matches(entryOf(line, 0));

  it('and a name alone is no match, in any wrapping', () => {
    for (const line of wrapped)
      for (const text of ['/error/', '/ERR|refused/i', '/.*error.*/', '/\\berrors?\\W/', '/^.*error/']) {
        assert.equal(finds(text, line), false, `${text} in ${line}`);
        assert.equal(finds(`NOT ${text}`, line), true);
      }
  });

  it('but may span names and values', () => {
    for (const line of wrapped)
      for (const text of ['/error\\W+null/', '/paid.*errors/', '/errors|msg\\W+paid/'])
        assert.equal(finds(text, line), true, `${text} in ${line}`);
    assert.equal(finds('/error/', '{"error":"an error"}'), true);
    assert.equal(finds('/error=/', '{"url":"/cart?error=1"}'), true);
  });
});
