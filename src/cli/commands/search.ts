// dlog search: prints the records that match a query, page by page as the loggers find them, and perhaps follows the new ones.

import { Option } from '@commander-js/extra-typings';
import { ClientError, type FoundRecord, type SearchPage } from '../../client/index.ts';
import { wholeNumber } from '../../lib/option-values.ts';
import { grouped } from '../../lib/text.ts';
import type { CommandContext, Given } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs, topicOption } from '../definition.ts';
import { foundPrinterOf } from '../found-text.ts';
import { all, format, moment, utf8 } from '../option-values.ts';
import { bar, ERASE_LINE } from '../progress.ts';
import { hintAtTopic } from './topic-hint.ts';

const DEFAULT_MATCHES = 100;
const DEFAULT_BEFORE_FOLLOWING = 10;
/** These are held to be printed in their order. */
const BEFORE_FOLLOWING_MAX = 10_000;
/** Most searches are over sooner, and a bar would only flicker. */
const BAR_AFTER_MS = 200;

type Print = (record: FoundRecord) => Promise<void>;

const searchCommand = (dlog: Parent) =>
  dlog
    .command('search')
    .summary('find records by their content')
    .description(
      "Prints the newest 100 records that match, newest first. The query has Lucene's syntax: words, phrases in quotes, field:value, ranges, AND, OR, NOT, wildcards and /expressions/. On a terminal, prints time, level, service and message; otherwise rows of JSON.",
    )
    .argument('[query...]', 'what to find (default: everything)', all(utf8))
    .option('--since <time>', 'only events since this age or date, as for dlog tail --since', moment)
    .addOption(
      new Option('--until <time>', 'only events before this age or date')
        .argParser(moment)
        .conflicts('follow'),
    )
    .option(
      '-n, --last <n>',
      'print this many (default: 100, or 10 before following)',
      wholeNumber(0, 999_999_999),
    )
    .addOption(new Option('--all', 'print all that match').conflicts('last'))
    .addOption(new Option('--oldest-first', 'begin with the oldest match').conflicts('follow'))
    .option('-f, --follow', 'print the last matches in their order, and then new ones as they are committed')
    .option('--format <template>', 'print records like this, as for dlog tail --format', format)
    .addOption(topicOption())
    .addHelpText(
      'after',
      examples(
        "dlog search 'level:error AND service:checkout' --since 10m",
        "dlog search --follow 'res.statusCode:>=500'",
        'dlog search --all --oldest-first --format %v \'"upstream timed out"\' > lines.log',
      ),
    );

type SearchOptions = OptionsOf<typeof searchCommand>;

export function addSearchCommands(dlog: Parent): void {
  runs(searchCommand(dlog), { act: search, roles: ['read'], check: checkTimes });
}

const checkTimes = ({
  options: { since = 0, until = Number.POSITIVE_INFINITY },
}: Given<SearchOptions>): string | null =>
  until < since ? '--until is before --since: of two ages, --since takes the greater' : null;

async function search(context: CommandContext<SearchOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const { format, follow } = invocation.options;
  const query = invocation.operands.join(' ');
  const textOf = foundPrinterOf({
    json: invocation.json,
    template: format ?? null,
    isScreen: terminal.isScreen,
  });
  const print: Print = async (record) => {
    if (!terminal.out(textOf(record))) await terminal.drained();
  };
  try {
    await (follow ? printAndFollow : printMatches)(query, print, context);
  } catch (error) {
    if (error instanceof ClientError && error.code === 'invalid-query' && !invocation.json)
      pointAt(query, error.extra.position, context);
    throw error;
  }
}

async function printMatches(
  query: string,
  print: Print,
  context: CommandContext<SearchOptions>,
): Promise<void> {
  const { invocation, terminal } = context;
  const { all, last = DEFAULT_MATCHES, oldestFirst } = invocation.options;
  if (last === 0) return;
  let count = 0;
  let isComplete = false;
  const order = oldestFirst ? 'oldest' : 'newest';
  for await (const { records, complete } of pagesOf(
    query,
    all ? Number.POSITIVE_INFINITY : last,
    order,
    context,
  )) {
    for (const record of records) await print(record);
    count += records.length;
    isComplete = complete;
  }
  if (invocation.json) return;
  if (!isComplete)
    terminal.note(`dlog: stopped at the ${order} ${grouped(count)}; -n or --all looks for more`);
  if (count > 0) return;
  terminal.note(`dlog: nothing matches in ${invocation.client.topic ?? 'the default topic'}`);
  if (/^[^"]*(:\s|\.\w+:\d)/.test(query))
    terminal.note(
      'hint: a word before a colon names a field; to find text with a colon, put it in double quotes',
    );
  await hintAtTopic(context);
}

async function printAndFollow(
  query: string,
  print: Print,
  context: CommandContext<SearchOptions>,
): Promise<void> {
  const { client, invocation, terminal } = context;
  const { all, since, last } = invocation.options;
  const { signal } = terminal;
  const fromTheStart = all || (since !== undefined && last === undefined);
  let cursor: string | undefined;
  if (!fromTheStart) {
    const count = Math.min(last ?? DEFAULT_BEFORE_FOLLOWING, BEFORE_FOLLOWING_MAX);
    const newest: FoundRecord[] = [];
    for await (const { records, follow } of pagesOf(query, Math.max(1, count), 'newest', context)) {
      newest.push(...records);
      cursor = follow;
    }
    for (const record of newest.slice(0, count).reverse()) await print(record);
  }
  const wanted = { query, since: since ?? (fromTheStart ? 0 : undefined), cursor, signal };
  for await (const record of client.followSearch(wanted)) await print(record);
}

/** Shows the progress meanwhile. Gives up if the search does not advance for --timeout, however long it takes in all. */
async function* pagesOf(
  query: string,
  limit: number,
  order: 'newest' | 'oldest',
  { client, invocation, terminal }: CommandContext<SearchOptions>,
): AsyncGenerator<SearchPage> {
  const { since, until } = invocation.options;
  const stalled = new AbortController();
  const startMs = performance.now();
  let timer: NodeJS.Timeout | undefined;
  let isDrawn = false;
  const watch = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => stalled.abort(), invocation.timeoutMs);
  };
  const pause = (): void => {
    clearTimeout(timer);
    if (isDrawn) terminal.progress?.write(ERASE_LINE);
    isDrawn = false;
  };
  const onProgress = ({ searched, total }: { readonly searched: number; readonly total: number }): void => {
    watch();
    const { progress } = terminal;
    if (progress === null || total === 0 || performance.now() - startMs < BAR_AFTER_MS) return;
    const text = `${bar(searched / total)}  ${grouped(searched)} of ${grouped(total)} records searched`;
    progress.write(ERASE_LINE + text.slice(0, progress.columns - 1));
    isDrawn = true;
  };
  const signal = AbortSignal.any([terminal.signal, stalled.signal]);
  try {
    watch();
    for await (const page of client.search({ query, since, until, limit, order, signal, onProgress })) {
      // A slow reader of the output is no stall.
      pause();
      yield page;
      watch();
    }
  } finally {
    pause();
  }
}

function pointAt(query: string, position: unknown, { terminal }: CommandContext): void {
  if (typeof position !== 'number') return;
  terminal.note(`  ${query}`);
  terminal.note(`  ${' '.repeat([...query.slice(0, position)].length)}^`);
}
