// The sections of docs/reference/performance.md, and the commands that measure them. Each command runs in its own process. Otherwise
// it would start with the heap and the compiled code of the previous one.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../src/errors.ts';
import type { Section } from './page.ts';
import { reportOf } from './reports.ts';
import { aligned, markdown, type Row } from './table.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
const WORK_TIMEOUT_MS = 1_800_000;
/** The work has its result, but a figure misses its goal. */
export const EXIT_MISSED = 2;

/** Commands by the name of their section. */
export type Series = Readonly<Record<string, readonly string[]>>;

const each = (command: string, values: readonly (number | string)[]): string[] =>
  values.map((value) => `${command} ${value}`);

export const SERIES: Readonly<Record<string, Series>> = {
  figures: {
    capacity: ['capacity --megabytes 200'],
    machine: ['machine'],
    appends: [
      ...each('throughput --seconds 5 --size', [1024, 100]),
      'rate --warmup 10 --seconds 5',
      'http --seconds 5',
    ],
    takeover: each('failover --runs 10 --signal', ['SIGTERM', 'SIGKILL']),
    'nats-latency': ['compare --only nats-latency'],
    'peers-takeover': [
      ...each('failover --runs 3 --peer nats --signal', ['SIGTERM', 'SIGKILL']),
      'failover --runs 1 --peer kafka --signal SIGKILL',
    ],
    search: ['search --seconds 4'],
    arrival: ['arrival --megabytes 50'],
    compaction: ['compaction --mebibytes 1024 --keys 1000000'],
    bucket: ['bucket --mebibytes 512'],
    'kafka-tools': ['kafka'],
  },
  // The page has only a sentence or a row about each of these.
  details: {
    groups: ['compare --only groups'],
    overload: ['compare --only overload'],
    'nats-throughput': ['compare --runs 3 --only nats-throughput'],
    'nats-node': ['throughput --warmup 2 --seconds 3 --peer nats.js'],
    client: ['compare --runs 3 --only client-1024,client-100'],
    packing: ['packing --mebibytes 128'],
    merging: ['merging --mebibytes 128'],
    'busy-takeover': ['failover --runs 10 --busy'],
    idle: ['idle --seconds 5'],
    'worst-cases': ['worst-case'],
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
    const { shared, labels } = factored(commands);
    const rows: Row[] = [];
    const methods = new Set<string>();
    for (const [at, command] of commands.entries())
      try {
        const report = reportOf(await measure(command));
        rows.push(...report.rows.map((row) => ({ command: labels[at], ...row })));
        methods.add(report.method);
      } catch (error) {
        print(messageOf(error));
        if (!failed.includes(name)) failed.push(name);
      }
    const caption = [`Command: \`npm run bench -- ${shared}\`.`, ...methods].join(' ');
    const seconds = Math.round((performance.now() - startMs) / 1000);
    print(`\n${name} (${seconds} s)\n\n${aligned(rows)}\n\n${caption}`.replaceAll('`', ''));
    const quoted = rows.map((row) => ({ ...row, command: row.command && `\`${row.command}\`` }));
    if (!failed.includes(name)) await write({ name, table: `${markdown(quoted)}\n\n${caption}` });
  }
  return failed;
}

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
