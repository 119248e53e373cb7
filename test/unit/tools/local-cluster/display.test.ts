import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import { Display } from '../../../../src/tools/local-cluster/display.ts';
import type { StackEvent } from '../../../../src/tools/local-cluster/events.ts';

const record = (offset: number): StackEvent => ({
  event: 'record',
  id: 'logger-0',
  offset,
  epoch: 1,
  value: '',
});
const NOTE: StackEvent = { event: 'note', message: 'no leader' };

function open(t: TestContext, { columns = 80, colour = false } = {}) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const written: string[] = [];
  const terminal = Object.assign(new EventEmitter(), {
    columns,
    write: (text: string) => written.push(text) > 0,
  });
  const textOf = (event: StackEvent, records = 1): string => {
    if (event.event === 'record') return `#${event.offset}${records > 1 ? ` of ${records}` : ''}\n`;
    return event.event === 'note' ? `${event.message}\n` : '';
  };
  const display = new Display(terminal as never, textOf, colour);
  return {
    display,
    terminal,
    take: () => written.splice(0).join(''),
    second: () => t.mock.timers.tick(1_000),
  };
}

test('up to three records a second have a line each', (t) => {
  const { display, take, second } = open(t);
  for (const offset of [0, 1, 2]) display.show(record(offset));
  second();
  for (const offset of [3, 4, 5]) display.show(record(offset));
  assert.equal(take(), '#0\n#1\n#2\n#3\n#4\n#5\n');
});

test('more records are counted, with one line a second until there are fewer', (t) => {
  const { display, take, second } = open(t);
  const show = (from: number, to: number): void => {
    for (let offset = from; offset < to; offset++) display.show(record(offset));
    second();
  };
  show(0, 500);
  assert.equal(take(), '#0\n#1\n#2\n#499 of 497\n');
  show(500, 1_000);
  assert.equal(take(), '#999 of 500\n');
  show(1_000, 1_001);
  assert.equal(take(), '#1000\n');
  show(1_001, 1_002);
  assert.equal(take(), '#1001\n');
  second();
  assert.equal(take(), '');
});

test('records that the leader did not print are counted too, and those printed again are not', (t) => {
  const { display, take } = open(t);
  for (const offset of [70, 170, 169]) display.show(record(offset));
  assert.equal(take(), '#70\n#170 of 100\n#169\n');
});

test('each topic is counted by its own offsets', (t) => {
  const { display, take, second } = open(t);
  const order = (offset: number) => ({ ...record(offset), topic: 'orders' });
  for (const event of [record(97), order(0), record(98)]) display.show(event);
  assert.equal(take(), '#97\n#0\n#98\n');
  for (const event of [order(1), record(99), order(2)]) display.show(event);
  second();
  assert.equal(take(), '#2 of 3\n');
});

test('counted records come before the event that followed them', (t) => {
  const { display, take } = open(t);
  for (let offset = 0; offset < 10; offset++) display.show(record(offset));
  display.show({ event: 'log', id: 'logger-0', level: 30, message: 'not shown' });
  assert.equal(take(), '#0\n#1\n#2\n');
  display.show(NOTE);
  assert.equal(take(), '#9 of 7\nno leader\n');
});

test('the status line stays below the output, and is removed at the end', (t) => {
  const { display, take } = open(t);
  display.setStatus('logger-0 leads');
  assert.equal(take(), 'logger-0 leads');
  display.show(NOTE);
  assert.equal(take(), '\r\u001b[Jno leader\nlogger-0 leads');
  display.setStatus('logger-0 leads');
  assert.equal(take(), '');
  display.end();
  assert.equal(take(), '\r\u001b[J');
  display.show(NOTE);
  assert.equal(take(), 'no leader\n');
});

test('the status line is cut to the width, also when that changes', (t) => {
  const { display, terminal, take } = open(t, { columns: 20 });
  display.setStatus('0123456789012345678901234');
  assert.equal(take(), '012345678901234567…');
  terminal.columns = 8;
  terminal.emit('resize');
  assert.equal(take(), '\r\u001b[2A\u001b[J012345…', 'it took three rows');
  terminal.columns = 30;
  terminal.emit('resize');
  assert.equal(take(), '\r\u001b[J0123456789012345678901234');
});
