// Which indented lines the collector joins. The runtime's times decide, so each test sets them.

import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import { test } from 'node:test';
import { format } from 'node:util';
import { LEVEL_NAMES } from '../../src/common/contract/level-names.ts';
import { sharedConsul } from '../support/consul.ts';
import { linesOf, PART_BYTES, setUp, textOf, timeAt, written } from './collector-node.ts';

const ORDER = { id: 7, 'sent to': ['a b', { at: null }], paid: true };
const failure = (message: string, more = {}) =>
  Object.assign(new TypeError(message), { stack: `TypeError: ${message}\n    at f (/app/a.js:1:1)` }, more);
const FAILURES = [failure('no stock'), failure('no price', { code: 'E_PRICE' }), failure('no cart')];
/** What one call of console.error writes. */
const REPORTS = [
  ['order failed:\n', failure('no basket')],
  ['order failed\n', failure('no basket')],
  ['order failed:\n\n', failure('no basket')],
  [' WARN order failed:\n', failure('no basket')],
  ['order failed:', FAILURES],
  ['order failed:', new Set(FAILURES)],
  ['order failed:', FAILURES[0], '\n', FAILURES[2]],
  [`order failed:\n${FAILURES.map(({ stack }) => stack.replaceAll(/^/gm, '  ')).join('\n')}`],
  ['order failed:\n  POST /v1/charges\n  status 502\n', failure('bad gateway')],
  ['order failed\n  GET /v1/cart\n  POST /v1/charges 502'],
  ['order failed:\n  --> POST /v1/charges\n  <-- 502 Bad Gateway'],
  ['order failed\n  2026-01-31 12:00:00 timeout\n  2026-01-31 12:00:05 refused'],
  ['ERROR no INFO for the order\n', failure('no basket')],
  ['error: no DEBUG flag\n', failure('no basket')],
  ['2026-01-31 12:00:00 warn no INFO reply\n', failure('no basket')],
  ['ReferenceError: DEBUG is not defined\n', failure('no basket')],
  ['E0131 12:00:00.000001 1 main.go:7] INFO failed\n', failure('no basket')],
  ['failed to load the info\n', failure('no basket')],
  ['INFO retrying after:\n', failure('no basket')],
  [' INFO retrying after:\n', failure('no basket')],
  ['INFO scanned:\n  CRITICAL 3\n  NOTICE 9'],
  ['INFO settings {\n  ERR: 3,\n  INFO: 1\n}'],
  ['counts\n  INFO: 10\n  WARN: 2\n  ERROR: 1'],
  ['env:\n  LOG_LEVEL: INFO\n  DEBUG: false\n  PORT: 80'],
  ['ERROR check failed\n  DEBUG: a=1\n  ERROR: no name\n  WARNING: old field'],
  ['ERROR failed\n  2026-01-31 12:00:00 notice sent\n  2026-01-31 12:00:01 alert raised'],
  ['INFO history\n  2026-01-31 12:00:00 alert raised\n  2026-01-31 12:00:01 fine paid'],
  [' 2026-01-31 12:00:00 INFO sent\n 2026-01-31 12:00:00 INF got ERR as the reply'],
  [' INFO sent\n ERR_CLOSED was the reply'],
  ['listening\n ERROR failed\n ERR no stock'],
  ['info: Shop[0]\n      ERROR 42 is harmless'],
  ['order failed\n  2026-01-31 12:00:00 infrastructure is down\n  2026-01-31 12:00:05 HTTP 502'],
  ['order is invalid\n  ERROR no name\n  WARNING: old field'],
].map((words) => format(...words));
const consul = sharedConsul();

const namesOf = (...levels: string[]) =>
  [...LEVEL_NAMES].flatMap(([name, level]) =>
    levels.includes(level) && name === name.toUpperCase() ? name : [],
  );

const jobs = (indent: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${indent}worker: job ${at} is done`);

/** Each record is written at once, and `gapMs` after the one before. */
const spaced = (records: string[], gapMs: number, startMs = 0): Buffer[] =>
  records.flatMap((record, at) =>
    linesOf([record]).flatMap((line) => written(line, 'stdout', timeAt(startMs + at * gapMs))),
  );

async function assertSpaced(node, pod: string, records: string[], gapMs: number): Promise<void> {
  const rows = (await node.rowsOf(pod, records)).sort((one, other) => one.time - other.time);
  assert.deepEqual(
    rows.map((row) => [textOf(row), row.time]),
    records.map((record, at) => [record, Date.parse(timeAt(at * gapMs))]),
  );
}

test('indented lines keep their own records and times, unless they were written together', async (t) => {
  const node = await setUp(t, consul().urls, {
    multiline: true,
    multilineExcludePods: ['shop/raw-*', 'other/*'],
  });
  const slow = {
    events: [
      'listening',
      '  job 1 is done',
      '\tjob 2 is done (3 ms)',
      '        level=info msg=paid',
      '    Error: one\n        at f (/app/a.js:1:1)',
      '    job 3 is done',
    ],
    whole: [
      `orders ${JSON.stringify([1, [], ORDER, 'a b', -1.5], null, 2)}`,
      'failed {\n  originalError: Error: no basket\n      at f (/app/a.js:1:1),\n  list: [ 1, 2 ]\n}',
      'settings:\n  ports:\n  - name: the web\n  mode: very fast',
      'Error: query failed\n  the table is gone\n  since a while\n    at f (/app/a.js:1:1)',
      'usage of the tool\n  it takes no flags\n  and prints nothing',
      "/app/a.py:3: UserWarning: it is old\n  warnings.warn('it is old')",
      'info: Shop.Web[0]\n      GET /pay 200',
    ],
  };
  const busy = {
    tab: jobs('\t', 250),
    four: jobs('    ', 2100),
    two: [...jobs('  ', 3), '  a message\n  of two lines', '  the next one'],
    // At once, each of these would be part of a report.
    guessed: [
      'listening',
      '  POST /cart',
      'paid',
      '    2026-01-31 12:00:00 paid',
      '  Error: one\n      at f (/app/a.js:1:1)',
      ' Error: two\n    at f (/app/a.js:1:1)',
      '  ERROR: no stock in app.py:3',
      'routes:',
      '  <-- GET /cart',
    ],
  };
  const atOnce = {
    known: [
      'listening',
      ' GET /cart.html 200 in 3ms',
      '    2026-01-31 12:00:00 INFO paid',
      ' ERROR no stock',
      '  <-- GET /cart?items=1,',
      '  --> GET /cart?items=1, 200 1ms 1b',
      'paid\n',
      '  Error: one\n      at f (/app/a.js:1:1)\n\n',
      '  Error: two\n      at f (/app/a.js:1:1)',
    ],
    dated: [
      '  2026-01-31T12:00:00.289898Z  INFO shop: paid\n    at src/main.rs:16\n',
      '  2026-01-31T12:00:00.289899Z TRACE shop: sent\n    at src/main.rs:17\n',
      ' 2026-01-31 12:00:00,123 - root - ERROR - no stock',
      ' 2026-01-31 12:00:00 [main] ERROR no price',
      ' 2026-01-31 12:00:00 error: no cart',
      ' 2026-01-31 12:00:00 [warn] no name',
      'listening',
      ' 2026-01-31 12:00:00 ERRORS in batch',
      'listening',
      ' 2026-01-31 12:00:00 Warnings: 2',
    ],
    loud: namesOf('warn', 'error', 'fatal').flatMap((name) =>
      [
        ` 2026-01-31 12:00:00 ${name} no INFO`,
        ` 2026-01-31 12:00:00 ${name.toLowerCase()}: failed`,
        ` 2026-01-31 12:00:00 [main] [${name.toLowerCase()}] failed`,
        ` ${name} failed`,
        `  [${name}] failed`,
        // The loggers read this as a level too.
        `  ${name}: 2`,
      ].flatMap((line) => [' INFO stored', line, 'INFO stored', line]),
    ),
    quiet: namesOf('trace', 'debug', 'info').flatMap((name) => [
      `${name} stored\n  ${name}: 10`,
      `${name} stored`,
      '  ERR no stock',
    ]),
    'after-info': [
      ...[
        'INFO stored',
        'info: stored',
        '2026-01-31 12:00:00 info stored',
        '2026-01-31 12:00:00,123 - root - DEBUG - stored',
        'time=2026-01-31T12:00:00Z level=info msg=stored',
        'I0131 12:00:00.000001 1 main.go:7] stored',
        ' 2026-01-31 12:00:00 INFO stored',
      ].flatMap((line) => [line, '  Error: one\n    at f (/app/a.js:1:1)', line, ' TypeError: two']),
    ],
    // These only resemble the lines of Rich.
    unpadded: [
      'crit: Shop[0]\n      CRITICAL failure of the disk\n      System.IO.IOException: full\n         at Shop.Save()',
      'fail: Shop[0]\n      ERROR  42 from the bank',
      'summary of the scan\n      CRITICAL 3\n      HIGH     4\n      WARNING  9',
      'query failed\n  SELECT id\n         ERROR   AS e\n  FROM t',
    ],
    reports: REPORTS,
    'raw-0': ['starting', '    deeply indented', '', '\tat App.main(App.java:1)'],
  };
  // A line with INF begins a record only after a pause.
  const bursts = [
    [' 2026-01-31 12:00:00 INF stored', ' 2026-01-31 12:00:00 ERR no stock'],
    [' 2026-01-31 12:00:00 INF stored', ' 2026-01-31 12:00:00 KeyError: no cart'],
    [' 2026-01-31 12:00:00 INF stored', '  Error: one\n    at f (/app/a.js:1:1)'],
    [' 2026-01-31 12:00:00 INF stored', ' TypeError: two'],
    [' 2026-01-31 12:00:00 INF stored\n 2026-01-31 12:00:00 DBG sent', ' SEVERE no stock'],
  ];
  await node.write(
    'shop_bursts',
    bursts.flatMap((records, at) => spaced(records, 0, 10 * at)),
  );
  const paces = [
    [slow, 10_000],
    [busy, 2],
    [atOnce, 0],
  ] as const;
  for (const [pods, gapMs] of paces)
    for (const [pod, records] of Object.entries(pods))
      await node.write(`shop_${pod}`, spaced(records, gapMs));
  node.start();
  for (const [pods, gapMs] of paces)
    for (const [pod, records] of Object.entries(pods))
      await t.test(pod, () => assertSpaced(node, pod, records, gapMs));
  await t.test('bursts', async () => {
    const rows = await node.rowsOf('bursts', bursts.flat());
    assert.deepEqual(rows.map(textOf), bursts.flat());
  });
});

test('an error stays with its report when the runtime stalls, or the other stream writes in between', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const stalled = [
    'Traceback (most recent call last):\n  File "a.py", line 1, in f\n    DEBUG = flags[0]\nIndexError: no',
    format('order failed:\n', FAILURES[0]),
    format('order failed:', FAILURES),
  ];
  await node.write('shop_stalled', spaced(linesOf(stalled), 5));
  // The last two are Koa's errors.
  const mixed = [stalled[1], 'paid\n', '  Error: one\n      at f (/app/a.js:1:1)\n\n', '  Error: two'];
  await node.write(
    'shop_mixed',
    linesOf(mixed).flatMap((line) => [...written(line, 'stderr'), ...written('{}')]),
  );
  node.start();
  assert.deepEqual((await node.rowsOf('stalled', stalled)).map(textOf).sort(), stalled.toSorted());
  const rows = await node.rowsOf('mixed', [...mixed, ...linesOf(mixed)]);
  assert.deepEqual(
    rows.map(textOf).filter((text) => text !== '{}'),
    mixed,
  );
});

test('the other stream’s prose does not divide a trace', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const trace =
    'Traceback (most recent call last):\n  File "a.py", line 1, in f\n    pay the cart\nOSError: no';
  const lines = linesOf([trace]).flatMap((line, at) => [
    ...written(line, 'stderr', timeAt(10 * at)),
    ...(at === 1 ? written('  job is done', 'stdout', timeAt(10 * at)) : []),
  ]);
  await node.write('shop_web', lines);
  node.start();
  const records = ['  job is done', trace];
  assert.deepEqual((await node.rowsOf('web', records)).map(textOf).sort(), records);
});

test('indented lines stay apart when they are read in pieces, and a message stays whole after a rotation', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const before = jobs('\t', 4);
  await node.write('shop_web', spaced(before.slice(0, 2), 2));
  node.start();
  await node.reaches('exporter_sent_log_records', 1);
  await node.write('shop_web', spaced(before.slice(2), 2, 4));
  await assertSpaced(node, 'web', before, 2);
  // The former file's last deadline is for line 5 too.
  const after = ['sent\n\tone\n\ttwo\n\tthree\n\tfour\n\tfive'];
  await rename(node.fileOf('shop_web'), `${node.fileOf('shop_web')}.20260131-120000`);
  await node.write('shop_web', spaced(after, 2, 8));
  await assertSpaced(node, 'web', [...before, ...after], 2);
});

test('indented lines stay apart after lines in several parts', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const records = [...Array(20).fill('x'.repeat(PART_BYTES + 1)), 'starting\n\tthe jobs', ...jobs('\t', 200)];
  const asDocker = (line: Buffer): Buffer => {
    const [, time, tag, text] = /^(\S+) stdout (.) (.*)\n$/.exec(String(line));
    return Buffer.from(
      `${JSON.stringify({ log: tag === 'F' ? `${text}\n` : text, stream: 'stdout', time })}\n`,
    );
  };
  node.start();
  await node.write('shop_cri', spaced(records, 2));
  await assertSpaced(node, 'cri', records, 2);
  await node.write('shop_docker', spaced(records, 2).map(asDocker));
  await assertSpaced(node, 'docker', records, 2);
});
