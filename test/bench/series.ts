// The measured sections of README.md, and the commands that measure them. Each command runs in its own process. Otherwise
// it would start with the heap and the compiled code of the previous one.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../src/common/errors.ts';
import { median } from './numbers.ts';
import type { Section } from './page.ts';
import { ONE_RUN, type Report, reportOf } from './reports.ts';
import { aligned, type Bars, barChart, markdown, type Row } from './table.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
/** `fill` takes over two hours on two cores. */
const WORK_TIMEOUT_MS = 5 * 3_600_000;
/** The work has its result, but a figure misses its goal. */
export const EXIT_MISSED = 2;
/** The columns of any report that only the terminal shows. */
const TERMINAL_COLUMNS = ['goal', 'cores: other'];

/** Commands by the name of their section. One that is repeated gives the medians of its runs. */
export type Series = Readonly<Record<string, readonly string[]>>;

const each = (command: string, values: readonly (number | string)[]): string[] =>
  values.map((value) => `${command} ${value}`);
const five = (...commands: readonly string[]): string[] => Array(5).fill(commands).flat();
const besideNats = (command: string): string[] => [command, `${command} --peer nats`];

const TAKEOVERS = {
  'loggers, SIGTERM': 'failover --runs 10 --signal SIGTERM',
  'NATS, SIGTERM': 'failover --runs 5 --signal SIGTERM --peer nats',
  'loggers, SIGKILL': 'failover --runs 10 --signal SIGKILL',
  'busy loggers, SIGKILL': 'failover --runs 10 --signal SIGKILL --busy',
  'NATS, SIGKILL': 'failover --runs 5 --signal SIGKILL --peer nats',
  'Kafka, SIGKILL': 'failover --runs 5 --signal SIGKILL --peer kafka',
};

/** The sections that the page shows as a chart. */
const CHARTS: Readonly<Record<string, Bars>> = {
  'peers-takeover': { names: Object.keys(TAKEOVERS), column: 'median pause, ms', aside: 'longest pause, ms' },
};

export const SERIES: Readonly<Record<string, Series>> = {
  figures: {
    'peers-takeover': Object.values(TAKEOVERS),
    appends: [
      ...each('throughput --seconds 5 --size', [1024, 100]).flatMap(besideNats),
      ...besideNats('latency --warmup 20 --seconds 5'),
      'http --seconds 5',
    ],
    path: ['path'],
    ingest: ['ingest'],
    search: ['search --megabytes 200 --seconds 2'],
    capacity: ['capacity --megabytes 100 --seconds 30'],
  },
  // The page has no table of these.
  details: {
    machine: ['machine'],
    'kafka-tools': ['kafka'],
    scans: ['scans'],
    neighbours: ['neighbours'],
    writes: ['writes'],
    history: ['history --megabytes 2000'],
    trouble: ['trouble'],
    'nats-latency': ['compare --only nats-latency'],
    arrival: ['arrival --megabytes 50'],
    cleaning: five('compaction --mebibytes 64 --keys 50000', 'merging --mebibytes 24'),
    bucket: five('bucket --mebibytes 200'),
    volume: ['volume'],
    collector: ['collector'],
    export: ['export --megabytes 100'],
    groups: ['compare --only groups'],
    overload: five('overload --seconds 8'),
    'catch-up': five('catch-up --records 200000 --readers 8'),
    'nats-throughput': ['compare --runs 3 --only nats-throughput'],
    'nats-node': ['throughput --warmup 2 --seconds 3 --peer nats.js'],
    client: ['compare --runs 3 --only client-1024,client-100'],
    packing: ['packing --mebibytes 128'],
    idle: ['idle --seconds 5'],
    'worst-cases': ['worst-case --bucket'],
  },
  scale: {
    'by-records': each('length --seconds 1 --records', [100_000, 1_000_000, 10_000_000]),
    'by-lines': ['growth'],
    'by-topics': each('topics --rate 200 --warmup 5 --seconds 4 --topics', [1, 10, 100]),
    'by-partitions': each('partitions --warmup 2 --seconds 3 --partitions', [10, 100]),
    'by-groups': each('topics --rate 200 --warmup 5 --seconds 4 --topics 100 --groups', [1, 10, 100]),
    'by-readers': each('fanout --seconds 5 --readers', [1, 10, 100]),
  },
};

/** What `figures --only` also takes. The page has no place for these. */
export const OFF_PAGE: Series = {
  ...SERIES.details,
  takeover: each('failover --runs 10 --signal', ['SIGTERM', 'SIGKILL']),
  compaction: ['compaction --mebibytes 1024 --keys 1000000'],
  silent: ['silent'],
  fill: ['fill'],
  'line-cost': ['line-cost'],
};

/** What `npm run bench` measures when no work is named. */
export const TOUR: Series = {
  appends: ['throughput --seconds 3', 'latency --seconds 3'],
  takeover: each('failover --runs 3 --signal', ['SIGTERM', 'SIGKILL']),
};

/** The command with these flags, which replace its own. */
export function withFlags(command: string, flags: Readonly<Record<string, string>>): string {
  let changed = command;
  for (const [name, value] of Object.entries(flags)) {
    const flag = ` --${name} ${value}`;
    changed = changed.includes(` --${name} `)
      ? changed.replace(new RegExp(` --${name} \\S+`), flag)
      : changed + flag;
  }
  return changed;
}

export interface SeriesEffects {
  readonly measure: (command: string) => Promise<{ work: string }>;
  readonly print: (text: string) => void;
  readonly write: (section: Section) => Promise<void>;
}

/**
 * Prints and writes each section as soon as it is measured. If a command fails, its section is not written, but everything else goes
 * on. Resolves with the names of such sections.
 */
export async function runSeries(series: Series, { measure, print, write }: SeriesEffects): Promise<string[]> {
  const failed: string[] = [];
  for (const [name, commands] of Object.entries(series)) {
    const startMs = performance.now();
    const reports = new Map<string, Report[]>(commands.map((command) => [command, []]));
    for (const command of commands)
      try {
        reports.get(command)?.push(reportOf(await measure(command)));
      } catch (error) {
        print(messageOf(error));
        if (!failed.includes(name)) failed.push(name);
      }
    const { shared, labels } = factored([...reports.keys()]);
    const runs = [...reports.values()];
    const rowsOf = (table: 'rows' | 'furtherRows'): Row[] =>
      runs.flatMap((some, at) =>
        mediansOf(some.map((report) => report[table] ?? [])).map((row) => ({ command: labels[at], ...row })),
      );
    const rows = rowsOf('rows');
    const tables = [rows, rowsOf('furtherRows')].filter(({ length }) => length > 0);
    const methods = new Set(runs.flatMap((some) => some.map(({ method }) => methodOf(method, some.length))));
    const portable = shared.replace(/ --logs \S+/, ' --logs FOLDER');
    const caption = [`Command: \`npm run bench -- ${portable}\`.`, ...methods].join(' ');
    const seconds = Math.round((performance.now() - startMs) / 1000);
    print([`\n${name} (${seconds} s)`, ...tables.map(aligned), caption.replaceAll('`', '')].join('\n\n'));
    if (failed.includes(name)) continue;
    const diagnostics = runs.flat().flatMap((report) => report.diagnostics ?? []);
    const bars = CHARTS[name];
    const pageTables = tables.map((some) => markdown(pageRows(some, diagnostics)));
    const table = bars ? barChart(rows, bars) : [...pageTables, caption].join('\n\n');
    await write({ name, table });
  }
  return failed;
}

/** The page states what an operator can plan with, so it has neither goals nor diagnostics. */
function pageRows(rows: readonly Row[], diagnostics: readonly string[]): Row[] {
  const hidden = new Set([...TERMINAL_COLUMNS, ...diagnostics]);
  return rows
    .filter(({ figure }) => !hidden.has(String(figure)))
    .map((row) => ({
      ...Object.fromEntries(Object.entries(row).filter(([column]) => !hidden.has(column))),
      command: row.command && `\`${row.command}\``,
    }));
}

/** The rows of one command, with the median of each figure over its runs. */
function mediansOf(runs: readonly (readonly Row[])[]): Row[] {
  return (runs[0] ?? []).map((row, at) =>
    Object.fromEntries(
      Object.entries(row).map(([column, cell]) => [
        column,
        typeof cell === 'number' ? median(runs.map((rows) => Number(rows[at]?.[column]))) : cell,
      ]),
    ),
  );
}

const methodOf = (method: string, runs: number): string =>
  runs === 1 ? method : method.replace(ONE_RUN, `Medians of ${runs} runs.`);

/** Splits commands into the beginning that they share, and the rest of each. */
function factored(commands: readonly string[]): { shared: string; labels: string[] } {
  const all = commands.map((command) => command.split(/ (?=--)/));
  const [first = []] = all;
  const differing = first.findIndex((part, at) => all.some((parts) => parts[at] !== part));
  if (differing === -1) return { shared: first.join(' '), labels: [] };
  return {
    shared: [...first.slice(0, differing), '…'].join(' '),
    labels: all.map((parts) => parts.slice(differing).join(' ')),
  };
}

/** Runs `npm run bench -- COMMAND` in a new process, and resolves with its result. Rejects if it fails. */
export async function runWork<Result extends { work: string }>(command: string): Promise<Result> {
  const child = spawn(process.execPath, [...process.execArgv, MAIN, ...command.split(' '), '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: WORK_TIMEOUT_MS,
  });
  const [output, [code, signal]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (code !== 0 && code !== EXIT_MISSED)
    throw new Error(`${command} ended with ${code ?? signal}: ${output}`);
  return JSON.parse(output) as Result;
}
