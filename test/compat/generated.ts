// Seeded inputs for the differential test. They are made of the stored lines' own words and fields, so that most of them find something.
import { readFileSync } from 'node:fs';
import { SOURCE_NAMES } from '../../src/common/contract/search.ts';
import { withoutColours } from '../../src/pod-logs/search/fields/colours.ts';
import { readerOf } from '../../src/pod-logs/search/fields/entry.ts';
import { entryOf } from '../../src/pod-logs/search/fields/parse.ts';
import { runsOf } from '../support/fixture-lines.ts';
import type { Random } from '../support/random.ts';

export type Input =
  | { readonly query: string }
  /** `file` is the content of the file that `dlog produce` reads. */
  | { readonly args: readonly string[]; readonly file?: string };

/** The pods' lines end at this time. */
export const END_MS = Date.UTC(2026, 0, 31, 12);

const WRITTEN_QUERIES = readFileSync(new URL('queries/matches.txt', import.meta.url), 'utf8').match(
  /^[^\s#].*(?= → )/gm,
);
const NAMES = [...SOURCE_NAMES, 'level', 'message'];
const JOINTS = [' ', ' ', ' ', ' AND ', ' OR ', ' and ', ' or ', ' NOT ', ' -', ' +', ' && ', ' AND NOT '];
const COMPARISONS = [':', ':', ':', ':=', '=', ' : ', ': ', ' == ', '!=', ':>', ':<=', ' >= '];

/** Messages in which the name of a field is just a word, from a pod and from elsewhere. */
export const AMBIGUOUS_LINES = NAMES.flatMap((name) => {
  const log = `moved to ${name}:blue just now`;
  return [
    log,
    JSON.stringify({ log, kubernetes: { namespace_name: 'shop', pod_name: 'web-1', host: 'node-2' } }),
  ];
});

function termOf(random: Random, line: string): string {
  const entry = entryOf(line, 0);
  const field = random.pick([...entry.names, ...NAMES.filter((name) => readerOf(name)(entry).length > 0)]);
  const value = readerOf(field ?? 'message')(entry)[0] ?? '';
  const word = random.pick(value.match(/[\p{L}\p{N}][\p{L}\p{N}.-]*/gu) ?? ['x']);
  const spelt = random.pick([
    word,
    word,
    JSON.stringify(value),
    `${word.slice(0, 3)}*`,
    `/${word}/`,
    `(${word} OR red)`,
  ]);
  return random.weighted([
    [3, spelt],
    [4, `${field}${random.pick(COMPARISONS)}${spelt}`],
    [1, `${field}:${random.pick(['*', `[${word} TO *]`])}`],
    [1, random.pick(WRITTEN_QUERIES)],
    [2, random.pick(runsOf(line))],
  ]);
}

export function generatedQuery(random: Random, lines: readonly string[]): Input {
  if (random.chance(0.05))
    return { query: random.pick(runsOf(`moved to ${random.pick(NAMES)}:blue just now`)) };
  const line = withoutColours(random.pick(lines));
  if (random.chance(0.3)) return { query: random.pick(runsOf(line)) };
  let query = termOf(random, line);
  while (random.chance(0.5))
    query = `${random.chance(0.2) ? `(${query})` : query}${random.pick(JOINTS)}${termOf(random, line)}`;
  return { query };
}

const WORKLOADS = [
  'deploy/cart',
  'deployment.apps/checkout',
  'sts/payments',
  'cronjob/invoices',
  'job/migrate',
  'pod/payments-0',
];
/** `server` and `app` are containers too, and `cart` is a workload. */
const WORDS = [
  'error',
  'cart',
  'server',
  'app',
  'level:>=warn',
  'stream:stderr',
  '"the cart"',
  'paid OR failed',
  'reason:BackOff',
  'stream:event',
];
const SCOPES = [
  '-n shop',
  '-n shop',
  '-n depot',
  '-n shop -n payments',
  '--namespace shpo',
  '--all-topics',
  '--topic pods*',
];
const before = (seconds: number): string => new Date(END_MS - 1000 * seconds).toISOString();
/** Each has both ends, since an answer would otherwise depend on the present time. */
const PERIODS = [
  `--since ${before(700)} --until ${before(0)}`,
  `--since ${before(110)} --until ${before(5)}`,
];
const FLAGS = {
  search: [
    '-c',
    '-c',
    '--count',
    '--plain',
    '--json',
    '-n 3',
    '--oldest-first',
    '--sort time',
    '-C 1 -n 2',
    '-A 2 -n 1',
  ],
  logs: [
    '--plain',
    '--json',
    '--tail 5',
    '--tail 0',
    '-c server',
    '-p',
    '-A',
    '-l app=mailer',
    '-l tier',
    '-i error',
    '-e GET',
    '-E ^serv',
    '--exclude-pod ^cart',
  ],
  stats: ['--json', '--by level', '--by workload,stream', '--field status', '--buckets 3', '--limit 2'],
  fields: ['--json', '--all', '--limit 3'],
  patterns: ['--json', '--limit 3', '--changed'],
};

const upTo = <Item>(most: number, random: Random, from: readonly Item[]): Item[] =>
  Array.from({ length: random.below(most + 1) }, () => random.pick(from));

export function generatedSearch(random: Random): Input {
  const command = random.pick(['search', 'search', 'search', 'logs', ...Object.keys(FLAGS)]);
  const scope = random.chance(0.8) ? [random.pick(SCOPES)] : [];
  const flags = [random.pick(PERIODS), ...scope, ...upTo(2, random, FLAGS[command])].join(' ').split(' ');
  const operands = upTo(2, random, [...WORKLOADS, ...WORDS]);
  return { args: [command, ...operands.toSpliced(random.below(operands.length + 1), 0, ...flags)] };
}

const ROWS = [
  'plain',
  'k:v',
  '',
  '[INFO] up',
  '{"a":1}',
  '{\n "a": 1\n}',
  '[7,"a",1]',
  '["a"]',
  '[{"a":1},{"a":2}]',
  '[\n 1,\n 2\n]',
  '\ufeffü',
];
const PRODUCE_FLAGS = [
  '--whole',
  '--delimiter ,',
  '--key k',
  '--key-delimiter :',
  '--header a=b',
  '--json-input',
];

export function generatedProduce(random: Random): Input {
  const end = random.pick(['\n', '\r\n']);
  const file = [random.pick(ROWS), ...upTo(1, random, ROWS)].join(end) + random.pick([end, '']);
  return { args: ['produce', ...upTo(1, random, PRODUCE_FLAGS).flatMap((flag) => flag.split(' '))], file };
}
