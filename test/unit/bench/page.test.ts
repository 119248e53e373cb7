import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withSections } from '../../bench/page.ts';
import { runSeries, SERIES, withFlags } from '../../bench/series.ts';
import { aligned, markdown } from '../../bench/table.ts';

const ROWS = [
  { name: 'first', 'records/s': 94_049, 'p50, ms': 0.88512, empty: undefined },
  { name: 'the second', 'records/s': 995, 'p50, ms': undefined },
];

/** Runs a series of `ready`, whose result is the command's last word. */
async function run(series) {
  const events = [];
  const failed = await runSeries(series, {
    async measure(command) {
      events.push(command);
      if (command.endsWith('broken')) throw new Error('it broke');
      return { work: 'ready', medianMs: Number(command.split(' ').at(-1)) };
    },
    print: () => {},
    write: async (section) => void events.push(section),
  });
  return { events, failed };
}

test('a terminal gets aligned figures with three digits, and no empty column', () => {
  assert.deepEqual(aligned(ROWS).split('\n'), [
    'name        records/s  p50, ms',
    'first          94,000    0.885',
    'the second        995',
  ]);
});

test('a single row becomes a list', () => {
  assert.equal(aligned([{ 'records/s': 1200, lost: 0 }]), 'records/s  1,200\nlost           0');
  assert.equal(markdown([{ lost: 0 }]), '| figure | value |\n| --- | --- |\n| lost | 0 |');
});

test('a section gives its commands and the number of runs', async () => {
  const { events } = await run({ some: ['ready --seconds 1 --size 10', 'ready --seconds 1 --size 100'] });
  assert.deepEqual(events.at(-1).table.split('\n'), [
    '| command | until it is ready, median ms |',
    '| --- | --- |',
    '| `--size 10` | 10 |',
    '| `--size 100` | 100 |',
    '',
    'Command: `npm run bench -- ready --seconds 1 …`. One run.',
  ]);
});

test('each section is written before the next one starts, and a failing work costs only its own section', async () => {
  const { events, failed } = await run({ a: ['ready 1'], b: ['ready broken', 'ready 2'], c: ['ready 3'] });
  assert.deepEqual(
    events.map((event) => event.name ?? event),
    ['ready 1', 'a', 'ready broken', 'ready 2', 'ready 3', 'c'],
  );
  assert.deepEqual(failed, ['b']);
});

test("given flags replace a command's own", () => {
  assert.equal(
    withFlags('rate --seconds 20 --size 100', { seconds: '1', warmup: '0' }),
    'rate --seconds 1 --size 100 --warmup 0',
  );
});

test('the page has one place for each section, which names the command that writes it', () => {
  const places = readFileSync(PAGE, 'utf8').match(/^<!-- .*: made by npm run bench -- .*$/gm);
  const expected = Object.entries({ figures: SERIES.figures }).flatMap(([series, sections]) =>
    Object.keys(sections).map(
      (name) => `<!-- ${name}: made by npm run bench -- ${series} --only ${name} --write -->`,
    ),
  );
  assert.deepEqual(places.toSorted(), expected.toSorted());
});

test('writing a section replaces only its text, and a section without a place is an error', () => {
  const pageWith = (text) => `before\n<!-- idle: x -->\n${text}<!-- end of idle -->\nafter\n`;
  const idle = [{ name: 'idle', table: 'new' }];
  assert.equal(withSections(pageWith('old\n'), idle), pageWith('\nnew\n\n'));
  assert.throws(() => withSections('', idle), /no place for idle/);
});
