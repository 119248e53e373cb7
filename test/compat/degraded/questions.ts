// The records of degraded.test.ts, and what the programs of each version ask about them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Random } from '../../support/random.ts';
import { type Answer, dlog, rowsIn } from '../answers.ts';
import { generatedSearch } from '../generated.ts';
import type { Version } from '../versions.ts';
import { proxyTo } from './proxy.ts';

export interface Reply extends Answer {
  /** Only where the program reports it. */
  readonly complete?: boolean;
  /** The program has warned that matches may be missing. */
  readonly partial: boolean;
}

export interface Question {
  readonly name: string;
  readonly ask: (api: string) => Promise<Reply>;
  /** It asks for a full page of the newest rows by time, which need not wait for a missing index. */
  readonly mayBeEarly?: boolean;
}

export const TOPIC = 'app';
export const MINUTE_MS = 60_000;
const START_MS = Date.now();
const ago = (minutes: number): string => new Date(START_MS - minutes * MINUTE_MS).toISOString();
const usual = (count: number, minutes: number): string[] =>
  Array.from({ length: count }, (_, at) => `time=${ago(minutes)} level=info msg=paid items=${at % 7}`);

/** Stored an hour ago. One comes from a host whose clock is 50 minutes ahead. */
export const OLD_LINES = [
  ...usual(100, 62),
  `time=${ago(10)} level=fatal msg="clock ahead" odd=yes`,
  `time=${ago(61)} level=error msg="card declined"`,
  ...usual(1000, 60),
];
export const NEW_LINES = [
  `time=${ago(20)} level=warn msg=delayed odd=yes`,
  `time=${ago(0)} level=warn msg=punctual odd=yes`,
  ...usual(30, 0),
];

const RECENT = { since: ago(30), until: ago(-1) };
const IN_RECENT = `--since ${RECENT.since} --until ${RECENT.until}`;

const COMMANDS = [
  'search --sort time declined',
  `search --sort time --json odd:yes ${IN_RECENT}`,
  'search --oldest-first -C 1 declined',
  `search --count ${IN_RECENT}`,
  `stats --by level ${IN_RECENT}`,
  `patterns --json odd:yes ${IN_RECENT}`,
  'tail --from 100 --json',
];
const HURRIED_COMMANDS = ['search --sort time absent', 'search --plain level:>=warn'];
const NEWEST_ERROR = 'search --sort time --plain -n 1 level:error';
const NEWEST_LINES = 'search --sort time --plain -n 20';

const SEARCHES = [
  { query: 'ahead', sort: 'time', ...RECENT },
  { query: 'declined', sort: 'time' },
  { query: 'odd:yes', sort: 'time', order: 'oldest', ...RECENT },
  { query: 'level:>=warn', linearizable: true },
];
const EARLY_SEARCH = { query: 'odd:yes', sort: 'time', limit: 2 };
const AGGREGATIONS = [
  ['searchCounts', { buckets: 3, ...RECENT }],
  ['searchStats', { by: ['level'], field: 'items', ...RECENT }],
  ['searchValues', 'msg', RECENT],
  ['searchFields', { query: 'odd:yes', ...RECENT }],
] as const;

const ALL = '{service_name=~".+"}';
const OF_LOKI = [
  ['query_range', `${ALL} |= "ahead"`],
  ['query_range', `sum(count_over_time(${ALL} |= "odd" [5m]))`],
  ['index/stats', ALL],
];

/** How far a search has come depends on the index. */
const withoutProgress = (row) => (row?.total === undefined ? row : { ...row, total: null });
/** The widths of columns depend on where pages end. */
const withoutPadding = (row) => (typeof row === 'string' ? row.replace(/ +/g, ' ') : row);

function ofDlog(version: Version, args: readonly string[]): Question {
  async function ask(api: string): Promise<Reply> {
    const notes: string[] = [];
    const { outcome, rows } = await dlog(version, api, args, (note) => notes.push(note));
    return {
      outcome,
      rows: rows.map(withoutProgress).map(withoutPadding),
      partial: /incomplete|time ran out/.test(notes.join()),
    };
  }
  return { name: `dlog of ${version.name ?? 'today'}: ${args.join(' ')}`, ask };
}

/** The time of each page is up at once, as it would be after millions of records. */
function hurried({ name, ask }: Question): Question {
  async function askInHaste(api: string): Promise<Reply> {
    using proxy = await proxyTo(api, ({ url }) => url.replace(/\btimeout=\w+/, 'timeout=0'));
    return await ask(proxy.url);
  }
  return { name: `${name}, in short pages`, ask: askInHaste };
}

function ofClient(version: Version, name: unknown, call): Question {
  async function ask(api: string): Promise<Reply> {
    const { LogClient } = await import(pathToFileURL(join(version.directory, 'src/client/index.ts')).href);
    await using client = new LogClient({ target: api, topic: TOPIC });
    const reply = await call(client).catch((error) => ({ outcome: error.code ?? assert.fail(error) }));
    return { outcome: 'ok', rows: [], partial: false, ...reply };
  }
  return { name: `client of ${version.name ?? 'today'}: ${JSON.stringify(name)}`, ask };
}

const ofSearch = (version: Version, options: object): Question =>
  ofClient(version, options, async (client) => {
    const pages = await Array.fromAsync(client.search(options));
    return {
      rows: pages.flatMap(({ records }) => records.map(({ offset, value }) => `${offset} ${value}`)),
      complete: pages.at(-1).complete,
      partial: pages.some(({ partial }) => partial),
    };
  });

const ofAggregation = (version: Version, [method, ...args]): Question =>
  ofClient(version, [method, ...args], async (client) => {
    const { complete, ...result } = await client[method](...args);
    return { rows: rowsIn(JSON.stringify(withoutProgress(result))), complete };
  });

function ofLoki([route, query]: readonly string[]): Question {
  async function ask(api: string): Promise<Reply> {
    const parameters = new URLSearchParams({ query, start: RECENT.since, end: RECENT.until, step: '5m' });
    const headers = { 'x-scope-orgid': TOPIC };
    const answer = await fetch(`${api}/loki/api/v1/${route}?${parameters}`, { headers });
    if (!answer.ok) return { outcome: await answer.text(), rows: [], partial: false };
    const { data, entries, warnings = [] } = await answer.json();
    return { outcome: 'ok', rows: data?.result ?? [entries], partial: warnings.length > 0 };
  }
  return { name: `Loki's ${route}: ${query}`, ask };
}

/** About OLD_LINES and NEW_LINES. Each version asks all. */
export function writtenQuestions(versions: readonly Version[]): Question[] {
  const ofPrograms = versions.flatMap((version) => {
    const ofCommand = (command: string) => ofDlog(version, [...command.split(' '), '--topic', TOPIC]);
    const early = [
      hurried(ofCommand(NEWEST_ERROR)),
      ofCommand(NEWEST_LINES),
      ofSearch(version, EARLY_SEARCH),
    ];
    return [
      ...COMMANDS.map(ofCommand),
      ...HURRIED_COMMANDS.map(ofCommand).map(hurried),
      ...SEARCHES.map((options) => ofSearch(version, options)),
      ...AGGREGATIONS.map((call) => ofAggregation(version, call)),
      ...early.map((question) => ({ ...question, mayBeEarly: true })),
    ];
  });
  return [...ofPrograms, ...OF_LOKI.map(ofLoki)];
}

/**
 * A pattern's example is any of its records with the highest level. Among several partitions, every release takes the one that it has
 * read first, which depends on the order of a bucket's answers. COMMANDS compares the examples of one partition.
 */
function withAnyExamples(version: Version, args: readonly string[]): Question {
  const { name, ask } = ofDlog(version, [...args, '--json']);
  const withAny = (pattern) => ({ ...pattern, example: { hasLine: pattern.example.line !== '' } });
  return {
    name,
    async ask(api) {
      const reply = await ask(api);
      return { ...reply, rows: reply.rows.map((row) => ({ ...row, patterns: row.patterns.map(withAny) })) };
    },
  };
}

/** About the shop's lines. The versions take turns. */
export const generatedQuestions = (versions: readonly Version[], random: Random, count: number): Question[] =>
  Array.from({ length: count }, (_, at) => {
    const { args } = generatedSearch(random);
    const showsExamples = args[0] === 'patterns' && !args.includes('--changed');
    return (showsExamples ? withAnyExamples : ofDlog)(versions[at % versions.length], args);
  });

/** The exit code of each version's dlog, for commands whose result depends on the state. */
export async function outcomesOf(versions: readonly Version[], api: string, commands: readonly string[]) {
  const outcomes: Record<string, string> = {};
  for (const version of versions)
    for (const command of commands) {
      const { name, ask } = ofDlog(version, command.split(' '));
      outcomes[name] = (await ask(api)).outcome;
    }
  return outcomes;
}
