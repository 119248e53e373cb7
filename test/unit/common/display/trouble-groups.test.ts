import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printTrouble } from '../../../../src/cli/commands/trouble.ts';
import { groupsByCause } from '../../../../src/common/display/trouble-groups.ts';

const rowOf = (workload: string, cause?: string, more = {}) => ({
  ...{ namespace: 'shop', workload, kind: 'errors', problem: '9 errors', since: 0, query: workload },
  urgency: 'warning',
  cause,
  ...more,
});

const ROWS = [
  rowOf('cart', 'java.sql.SQLNonTransientConnectionException: Too many connections'),
  rowOf('pricing', "KeyError: 'CHF'"),
  rowOf('orders', 'java.sql.SQLNonTransientConnectionException: Too many connections'),
  rowOf('mysql', '[Warning] Too many connections'),
];

test('causes are the same by their wording or their address', () => {
  for (const [one, other, groups, more] of [
    ['job 17 of 8f3a2b1c9 failed after 30ms', 'job 4 of c0ffee123 failed after 512ms', 1],
    ['dial tcp 10.0.0.7:5432: connect: connection refused', 'connect ECONNREFUSED 10.0.0.7:5432', 1],
    ['connect ECONNREFUSED 10.0.0.8:5432', 'connect ECONNREFUSED 10.0.0.7:5432', 2],
    ['connect ECONNREFUSED 127.0.0.1:80', 'connect ECONNREFUSED 127.0.0.1:80', 2],
    ['dial tcp db:5432: i/o timeout', 'dial tcp db:5432: i/o timeout', 2, { namespace: 'office' }],
    ['got status 403', 'got status 503', 2],
    ['ORA-00942', 'ORA-01017', 2],
    ['Error 1045 (28000)', 'Error 1146 (28000)', 2],
    ['exit status 1', 'exit status 137', 2],
    ['no licence', 'no licence', 2, { ended: 1 }],
    ['no licence', 'no licence', 2, { urgency: 'none' }],
    ['no licence', 'no licence', 1, { urgency: 'critical' }],
    ['no licence', 'no licence', 2, { cluster: 'west' }],
    ['It printed nothing before it ended.', 'It printed nothing before it ended.', 2],
    [undefined, undefined, 2],
  ])
    assert.equal(groupsByCause([rowOf('a', one), rowOf('b', other, more)]).length, groups, one);
});

function printed(isScreen: boolean, trouble = ROWS): string[] {
  let output = '';
  const terminal = { isScreen, out: (text) => (output += text), note: () => {} };
  printTrouble({ invocation: { podNamespaces: [] }, terminal }, { trouble });
  return output
    .replace(/ {2}since [-\d]+ [:\d]+/g, '')
    .trimEnd()
    .split('\n');
}

test('a partial row may have begun earlier, and a missing cause is left out', () => {
  const row = rowOf('cart', undefined, { problem: 'at least 9 errors', partial: true });
  assert.deepEqual(printed(false, [row]), [
    'shop/cart  [warning]  at least 9 errors or earlier',
    '  query  cart',
  ]);
});

test('a terminal gets a database with its clients, and a pipe the plain order', () => {
  assert.deepEqual(printed(true), [
    'shop/mysql  [warning]  9 errors',
    '  cause  [Warning] Too many connections',
    '  query  mysql',
    '  and 2 more with this cause:',
    '    shop/cart  [warning]  9 errors',
    '      cause  java.sql.SQLNonTransientConnectionException: Too many connections',
    '      query  cart',
    '    shop/orders  [warning]  9 errors',
    '      query  orders',
    'shop/pricing  [warning]  9 errors',
    "  cause  KeyError: 'CHF'",
    '  query  pricing',
  ]);
  assert.deepEqual(
    printed(false),
    ROWS.flatMap(({ workload, cause }) => [
      `shop/${workload}  [warning]  9 errors`,
      `  cause  ${cause}`,
      `  query  ${workload}`,
    ]),
  );
});

test('each row says how urgent it is, and whether its data is stale', () => {
  const [silentSince, ended] = [new Date(2026, 0, 2, 12, 4).getTime(), new Date(2026, 0, 2, 11).getTime()];
  const rows = [
    rowOf('cart', 'Too many connections', { urgency: 'critical', new: true }),
    rowOf('mysql', 'Too many connections'),
    rowOf('edge', 'no licence', { silentSince }),
    rowOf('orders', 'Too many connections', { urgency: 'none' }),
    rowOf('mailer', 'no licence', { urgency: 'none', new: true, ended }),
  ];
  assert.deepEqual(
    printed(true, rows).filter((text) => !/^ +(?:cause|query) /.test(text)),
    [
      'shop/mysql  [warning]  9 errors',
      '  and 1 more with this cause (1 critical):',
      '    shop/cart  [critical]  [new]  9 errors',
      'shop/edge  [warning]  9 errors  (last known state; its collector has sent nothing since 2026-01-02 12:04:00)',
      'shop/orders  [no alert]  9 errors',
      'shop/mailer  [ended]  9 errors  until 2026-01-02 11:00:00',
    ],
  );
});
