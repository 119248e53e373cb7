// What the page shows of a line, and how it writes one into a file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  fieldsNamed,
  inOrder,
  otherFields,
  shortMessage,
  shortPod,
} from '../../../../src/common/display/line.ts';
import { STATUS_FIELDS, withFailed } from '../../../../src/interfaces/web/search/failed-requests.ts';
import { plotOfCounts, roundUp } from '../../../../src/interfaces/web/search/series.ts';
import { csvLine } from '../../../../src/interfaces/web/text/csv.ts';
import { REQUEST_STATUS_FIELDS } from '../../../../src/pod-logs/search/trouble/requests.ts';

const time = Date.UTC(2026, 11, 25, 10, 7, 9, 2);
const row = (message: string, more = {}) => ({ message, time, level: 'error', isPlain: true, ...more });

describe('the message in a row', () => {
  const cases = [
    ['2026-12-25 10:07:09.002 ERROR [main] c.e.Shop - failed', '[main] c.e.Shop - failed'],
    ['10:07:09.002 [main] ERROR c.e.Shop - failed', '[main] c.e.Shop - failed'],
    ['2026-12-25 10:07:09,002 - ERROR - failed', 'failed'],
    ['2026-12-25T15:37:09+05:30 ERROR failed', 'failed'],
    ['2026/12/25 10:07:09 [error] 7#7: failed', '7#7: failed'],
    ['[Fri Dec 25 10:07:09 2026] [error] failed', 'failed'],
    ['2026-12-25 10:07:09.002 UTC [77] ERROR:  failed', '[77] failed'],
    ['E1225 10:07:09.002000 1 a.go:7] failed', '1 a.go:7] failed'],
    ['Dec 25 10:07:09 web1 sshd[7]: failed', 'web1 sshd[7]: failed'],
    ['10.1.2.3 - bob [25/Dec/2026:10:07:09 +0000] "GET /" 502', '10.1.2.3 - bob "GET /" 502'],
  ];
  for (const [line, short] of cases)
    it(`has no time and level: ${line}`, () => assert.equal(shortMessage(row(line)).text, short));

  for (const line of [
    '10:07:10 is too late',
    'due at 10:07:09',
    'got ERROR back',
    'WARN was set',
    'Error in 7',
    'ERROR ',
  ])
    it(`keeps what the columns do not say: ${line}`, () => assert.equal(shortMessage(row(line)).text, line));

  it('keeps its highlights on their words', () => {
    const { text, highlights } = shortMessage(
      row('10:07:09 [main] ERROR failed', {
        highlights: [
          [10, 14],
          [16, 21],
          [22, 28],
        ],
      }),
    );
    assert.deepEqual(
      highlights.map(([from, to]) => text.slice(from, to)),
      ['main', '', 'failed'],
    );
  });

  it('is followed by the other fields, those with a match first', () => {
    const pairs = { level: '50', msg: 'order 7', order: '7', ms: '3', user: 'bob' };
    const fields = Object.entries(pairs).map(([name, value]) => ({
      name,
      value,
      ...(name === 'user' && { highlights: [[0, 3]] }),
    }));
    const names = (isPlain: boolean) =>
      otherFields(row('order 7', { fields, isPlain }), ['ms']).map(({ name }) => name);
    assert.deepEqual(names(false), ['user', 'order']);
    assert.deepEqual(names(true), ['user']);
  });

  it('is followed by fields that only have the name of a time or a level', () => {
    const pairs = { ts: '1769860800', levelname: 'ERROR', time: '35ms', severity: 'low' };
    const fields = Object.entries(pairs).map(([name, value]) => ({ name, value }));
    assert.deepEqual(otherFields(row('x', { fields }), []), fields.slice(2));
  });

  it('is followed by a field of the envelope only if that explains the match', () => {
    const highlights = [[0, 2]];
    const fields = [
      { name: 'resource.attributes.k8s.pod.uid', value: 'u1', envelope: true },
      { name: 'resource.attributes.k8s.pod.name', value: 'p1', envelope: true, highlights },
      { name: 'traceId', value: 't1', envelope: true, highlights },
    ];
    assert.deepEqual(otherFields(row('x', { fields, source: { pod: 'p1' } }), []), fields.slice(2));
  });

  it('names a character that would reverse the text', () => assert.equal(inOrder('a\u202eb'), 'a\\u202eb'));
});

describe('the source in a row', () => {
  for (const [pod, workload, short] of [
    ['cart-6f9c7b8d54-4kq9z', 'cart', 'cart…4kq9z'],
    ['db-0', 'db', 'db-0'],
    ['proxy-x7k2p', 'proxy', 'proxy-x7k2p'],
    ['cart-6f9c7b8d54-4kq9z', undefined, 'cart-6f9c7b8d54-4kq9z'],
    ['other-6f9c7b8d54-4kq9z', 'cart', 'other-6f9c7b8d54-4kq9z'],
  ])
    it(`is ${short} for the workload ${workload}`, () =>
      assert.equal(shortPod({ pod, workload }).join(''), short));

  it('fills a column in place of a field of the same name', () => {
    const line = { source: { pod: 'a' }, fields: [{ name: 'pod', value: 'b' }] };
    assert.deepEqual(fieldsNamed(line, 'pod'), [{ name: 'pod', value: 'a' }]);
    assert.deepEqual(fieldsNamed(line, 'constructor'), []);
  });
});

describe('CSV', () => {
  it('quotes text', () => assert.equal(csvLine(['a,"b"\nc', 7, null, '-1.5']), '"a,""b""\nc",7,,"-1.5"\r\n'));

  for (const text of ['=1+1', '+1+1', '-1+1', '@SUM(A1)', ' =1', '\t=1', '\r=1', '＝1'])
    it(`marks ${JSON.stringify(text)} as text`, () => assert.equal(csvLine([text]), `"'${text}"\r\n`));
});

describe('the chart', () => {
  it('has a round scale, whose middle is whole for counts', () => {
    assert.deepEqual(
      [1, 3, 11, 130, 1000].map((value) => roundUp(value, true)),
      [2, 4, 12, 160, 1000],
    );
    assert.equal(roundUp(0.27, false), 0.3);
  });

  it('counts values that are also the names of properties', () => {
    const buckets = [
      { time: 0, counts: { constructor: 2 } },
      { time: 1, counts: {}, missing: 1 },
    ];
    const { series } = plotOfCounts({ stepMs: 1, series: ['constructor'], buckets }, 'user');
    assert.deepEqual(
      series.map(({ name, values }) => [name, values]),
      [
        ['constructor', [2, 0]],
        ['no user', [0, 1]],
      ],
    );
  });
});

describe('failed requests', () => {
  const answer = (stepMs, counts, complete = true) => ({
    stepMs,
    complete,
    buckets: counts.map((one, at) => ({ time: 1000 + at * stepMs, counts: one })),
  });
  const plot = plotOfCounts(answer(10, [{ none: 5, info: 1 }, { none: 2 }]), 'level');
  const statuses = [{ 500: 1, 200: 1 }, { 503: 2 }, { 502: 3 }];

  it('leave the grey bars without changing their sum, also if their buckets are narrower', () =>
    assert.deepEqual(
      withFailed(plot, answer(5, statuses)).series.map(({ name, values }) => `${name}: ${values}`),
      ['5xx without level: 3,2', 'info: 1,0', 'no level: 2,0'],
    ));

  it('are not charted from an incomplete count', () =>
    assert.equal(withFailed(plot, answer(5, statuses, false)), plot));

  it('are recognized by each field that the loggers know', () =>
    assert.deepEqual(
      REQUEST_STATUS_FIELDS.filter((name) => !STATUS_FIELDS.includes(name)),
      [],
    ));
});
