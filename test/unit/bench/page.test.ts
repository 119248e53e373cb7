import assert from 'node:assert/strict';
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import manifest from '../../../package.json' with { type: 'json' };
import { PAGE, writeSection } from '../../bench/page.ts';
import { runSeries, SERIES, withFlags } from '../../bench/series.ts';
import { aligned, barChart, markdown } from '../../bench/table.ts';

const ROWS = [
  { name: 'first', 'records/s': 94_049, 'p50, ms': 0.88512, empty: undefined },
  { name: 'the second', 'records/s': 995, 'p50, ms': undefined },
];

const readPage = () => readFileSync(PAGE, 'utf8');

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

test('a repeated command gives one row, with the medians of its runs', async () => {
  const figures = [30, 1, 10, 3, 20, 2];
  const written = [];
  await runSeries(
    { some: Array(3).fill(['ready --size 1', 'ready --size 2']).flat() },
    {
      measure: async () => ({ work: 'ready', medianMs: figures.shift() }),
      print: () => {},
      write: async ({ table }) => void written.push(...table.split('\n').slice(2)),
    },
  );
  assert.deepEqual(written, [
    '| `--size 1` | 20 |',
    '| `--size 2` | 2 |',
    '',
    'Command: `npm run bench -- ready …`. Medians of 3 runs.',
  ]);
});

test('a chart has a bar for each row, on an axis from 0, and its figures in the label', () => {
  const rows = [
    { p50: 25.4, max: 31 },
    { p50: 9240, max: 9900 },
  ];
  const lines = barChart(rows, { names: ['quick', 'slow'], column: 'p50', aside: 'max' }).split('\n');
  assert.deepEqual(lines.slice(-4, -1), [
    '  x-axis ["quick: 25 (31)", "slow: 9,200 (9,900)"]',
    '  y-axis "p50 (max)" 0 --> 9240',
    '  bar [25, 9240]',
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
  const places = readPage().match(/^<!-- .*: made by npm run bench -- .*$/gm);
  const expected = Object.entries({ figures: SERIES.figures }).flatMap(([series, sections]) =>
    Object.keys(sections).map(
      (name) => `<!-- ${name}: made by npm run bench -- ${series} --only ${name} --write -->`,
    ),
  );
  assert.deepEqual(places.toSorted(), expected.toSorted());
});

test('the page gets two digits, and neither goals nor diagnostics, which the terminal shows', async () => {
  const side = { seconds: 1, limitMiB: 512, failures: [] };
  const figures = { partitions: 15_900, takeoverMs: 161, librdkafkaCores: -0.007 };
  const result = {
    work: 'silent',
    text: 'text',
    silent: 1,
    runs: 1,
    few: { ...side, figures },
    many: { ...side, figures },
  };
  const outputs = [];
  await runSeries(
    { silent: ['silent'] },
    {
      measure: async () => result,
      print: (text) => void outputs.push(text),
      write: async ({ table }) => void outputs.push(table),
    },
  );
  const [printed, written] = outputs;
  assert.match(printed, /goal[\s\S]*-0\.007[\s\S]*161 .*1\.5 ×/);
  assert.doesNotMatch(written, /goal|×|idle librdkafka/);
  assert.match(written, /^\| partitions \| 15,900 \| 15,900 \|/m);
  assert.match(written, /^\| failover after SIGKILL, ms \| 160 \| 160 \| 1 \|$/m);
});

test('each part of the page that names a command shows its version and machine', () => {
  const parts = readPage().split(/^(?=#)/m);
  const measured = parts.filter((part) => /\bCommands?: `/.test(part));
  assert.ok(measured.length >= 10);
  for (const part of measured) assert.match(part, /^Measured with version \d+\.\d+\.\d+ on .+\.$/m);
});

test('the manual leaves measured tables to the page', () => {
  const measured = globSync('docs/**/*.md').filter((path) =>
    /made by npm run (bench|test:faults)/.test(readFileSync(path, 'utf8')),
  );
  assert.deepEqual(measured, []);
});

test('a section is written only between its markers, and missing markers are an error', async () => {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-page-`);
  const page = pathToFileURL(`${directory.path}/page.md`);
  const partWith = (name, text) =>
    `# By hand\n\n<!-- ${name}: x -->\n${text}<!-- end of ${name} -->\n\nMore.\n`;
  const old = partWith('idle', '\nold\n\nMeasured with version 0.1.0 on a laptop.\n\n');
  const written = `\nnew\n\nMeasured with version ${manifest.version} on a server.\n\n`;
  const write = (name) => writeSection({ name, table: 'new', machine: 'a server' }, page);
  writeFileSync(page, old + partWith('busy', ''));

  await write('busy');
  assert.equal(readFileSync(page, 'utf8'), old + partWith('busy', written));
  await write('idle');
  assert.equal(readFileSync(page, 'utf8'), partWith('idle', written) + partWith('busy', written));
  await assert.rejects(write('other'), /no place for other/);
});
