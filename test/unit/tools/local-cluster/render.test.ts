import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { StackEvent } from '../../../../src/tools/local-cluster/events.ts';
import { renderer } from '../../../../src/tools/local-cluster/render.ts';

const now = () => new Date(2026, 0, 2, 3, 4, 5, 678);
const render = (event: StackEvent, { colour = false, keys = false, verbose = false } = {}): string =>
  renderer({ colour, keys, verbose, now })(event);

const shown: [StackEvent, string][] = [
  [{ event: 'leader', id: 'logger-1', epoch: 3 }, '03:04:05.678  logger-1  ★ leads in epoch 3\n'],
  [
    { event: 'record', id: 'logger-1', offset: 6, epoch: 3, value: 'Message: 7' },
    '03:04:05.678  logger-1  #6 Message: 7\n',
  ],
  [
    { event: 'exit', id: 'logger-1', code: null, signal: 'SIGKILL' },
    '03:04:05.678  logger-1  ✗ ended (SIGKILL)\n',
  ],
  [{ event: 'exit', id: 'logger-1', code: 70, signal: null }, '03:04:05.678  logger-1  ✗ ended (code 70)\n'],
  [{ event: 'restarted', id: 'logger-1', pid: 5 }, '03:04:05.678  logger-1  started again, pid 5\n'],
  [{ event: 'note', message: 'starting Consul' }, '03:04:05.678  stack     starting Consul\n'],
];
for (const [event, text] of shown)
  test(`shows ${JSON.stringify(event)}`, () => assert.equal(render(event), text));

const TAKEOVER = { event: 'takeover', id: 'logger-1', epoch: 2, previous: 'logger-0' } as const;
for (const [facts, text] of [
  [
    { reason: 'connection-lost', withoutLeaderMs: 47, withoutWritesMs: 61 },
    'writes again after 61 ms, no leader for 47 ms (logger-0 lost: connection closed)',
  ],
  [
    { reason: 'silent', withoutLeaderMs: null, withoutWritesMs: 400 },
    'writes again after 400 ms (logger-0 lost: no heartbeats)',
  ],
  [
    { reason: 'transfer', withoutLeaderMs: null, withoutWritesMs: null },
    'writes again (logger-0 transferred leadership)',
  ],
  [{ reason: 'later', withoutLeaderMs: null, withoutWritesMs: null }, 'writes again (logger-0 later)'],
] as const)
  test(`explains a takeover: ${facts.reason}`, () => {
    assert.equal(render({ ...TAKEOVER, ...facts }), `03:04:05.678  logger-1  ${text}\n`);
  });

test('acknowledgements are only shown if they were slow or repeated', () => {
  const sent = { event: 'sent', id: 'producer', message: 'Message: 7', offset: 6 } as const;
  assert.equal(render({ ...sent, attempts: 1, ms: 3 }), '');
  assert.match(render({ ...sent, attempts: 1, ms: 300.4 }), /Message: 7 took 300 ms\n$/);
  assert.match(render({ ...sent, attempts: 3, ms: 9 }), /Message: 7 took 9 ms and 3 attempts\n$/);
});

test('without --verbose, only warnings and errors of the processes are shown', () => {
  const log = { event: 'log', id: 'logger-0', message: 'text' } as const;
  const hidden = [
    { ...log, level: 30 },
    { ...log, level: 40, attempt: true },
  ] as const;
  for (const event of hidden) {
    assert.equal(render(event), '');
    assert.match(render(event, { verbose: true }), /text/);
  }
  for (const level of [40, 50]) assert.match(render({ ...log, level }), /text/);
});

test('while everything stops, only failures are shown', () => {
  const shown = renderer({ colour: false, keys: false, verbose: false, now });
  assert.match(shown({ event: 'stopping', reason: 'q was pressed' }), /stopping: q was pressed/);
  const exit = { event: 'exit', id: 'logger-0', signal: null } as const;
  const log = { event: 'log', id: 'logger-0', message: 'text' } as const;
  assert.equal(shown({ ...exit, code: 0 }), '');
  assert.equal(shown({ ...exit, code: null, signal: 'SIGTERM' }), '');
  assert.equal(shown({ ...log, level: 40 }), '');
  assert.match(shown({ ...exit, code: 70 }), /code 70/);
  assert.match(shown({ ...log, level: 50 }), /text/);
});

test('a record cannot send control characters to the terminal, or fill it', () => {
  const record = { event: 'record', id: 'logger-0', offset: 0, epoch: 1 } as const;
  assert.match(render({ ...record, value: 'a\u001b[2J\nb' }), /#0 a·\[2J·b\n$/);
  assert.ok(render({ ...record, value: 'x'.repeat(10_000) }).length < 300);
});

test('no message can forge a line or drive the terminal', () => {
  const forged = 'a\n\u001b[2J\u202eb';
  for (const event of [
    { event: 'note', message: forged },
    { event: 'stopping', reason: forged },
    { event: 'transfer', id: 'logger-0', to: forged, epoch: 1 },
  ] as const)
    assert.match(renderer({ colour: false, keys: true, verbose: false })(event), /^.*a··\[2J·b.*\n$/);
});

test('a record fits into a row of the terminal', () => {
  const value = 'x'.repeat(100);
  const event = { event: 'record', id: 'logger-0', offset: 12, epoch: 1, value } as const;
  const shown = renderer({ colour: false, keys: true, verbose: false, columns: () => 60, now });
  for (const [text, start] of [
    [shown(event), '#12 xx'],
    [shown(event, 1_234), '… 1,234 records up to #12 xx'],
  ] as const) {
    assert.ok(text.startsWith(`03:04:05.678  logger-0  ${start}`), text);
    assert.ok(text.endsWith('x…\n'));
    assert.equal(text.trimEnd().length, 60);
  }
});

test('the ready event shows the addresses, commands to try, and the keys if they are read', () => {
  const ready: StackEvent = {
    event: 'ready',
    loggers: [0, 1, 2].map((at) => ({
      id: `logger-${at}`,
      pid: 1,
      api: `http://127.0.0.1:${8081 + at}`,
      kafka: `127.0.0.1:${9092 + at}`,
    })),
    producer: { pid: 2, url: 'http://127.0.0.1:8181' },
    consul: { pid: null, address: 'http://127.0.0.1:8500' },
    cluster: 'local',
    data: '/tmp/x',
  };
  const text = render(ready);
  for (const part of [
    'Status page: http://127.0.0.1:8081/\n',
    'logger-0  http://127.0.0.1:8081  Kafka 127.0.0.1:9092  pid 1\n',
    'http://127.0.0.1:8181/metrics',
    'http://127.0.0.1:8500',
    '/tmp/x',
    'export DLOG_URL=http://127.0.0.1:8081,http://127.0.0.1:8082\n',
    '    dlog tail --follow\n',
  ])
    assert.ok(text.includes(part), part);
  assert.doesNotMatch(text, /kill the leader/);
  assert.match(render(ready, { keys: true }), /k kill the leader · t transfer leadership/);
  assert.doesNotMatch(render({ ...ready, producer: null }), /producer/);
});

test('colour does not change the text of a line', () => {
  for (const [event, text] of shown) {
    const coloured = render(event, { colour: true });
    assert.notEqual(coloured, text);
    assert.equal(stripVTControlCharacters(coloured), text);
  }
});
