// dlog search: prints the records that match a query, page by page as the loggers find them, and perhaps follows the new ones.

import { InvalidArgumentError, Option } from '@commander-js/extra-typings';
import type { SearchOptions as ClientSearch, FoundRecord } from '../../client/index.ts';
import type { SearchHint } from '../../common/contract/search.ts';
import { SEARCH_PARAMETERS, SEARCH_SORTS } from '../../common/contract/search.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { grouped } from '../../common/lib/text.ts';
import type { Given } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { type FoundPrintOptions, foundPrinterOf, type LineRole } from '../found-text.ts';
import { format, listOf } from '../option-values.ts';
import { inFewWrites } from '../output.ts';
import { namesFields } from '../record-text.ts';
import {
  noteHints,
  noteNoMatch,
  refuseContainer,
  type SearchContext,
  searching,
  withMatchOptions,
} from './matching.ts';
import { type Around, type Place, printInContext } from './search-context.ts';
import { SearchPages } from './search-pages.ts';
import { printTop } from './search-top.ts';
import { count } from './stats.ts';

const DEFAULT_MATCHES = 100;
const DEFAULT_BEFORE_FOLLOWING = 10;
/** These are held to be printed in their order. */
const BEFORE_FOLLOWING_MAX = 10_000;

export type Print = (records: readonly FoundRecord[], role?: LineRole) => Promise<void>;

const lines = wholeNumber(0, SEARCH_PARAMETERS.context.max);

/** In dlog logs and dlog trouble, -A selects all namespaces. */
export const AFTER_CONTEXT_ADVICE =
  'Here -A takes a number of lines, as in grep. To search all namespaces, write --all-topics in place of -A.';

function linesAfter(text: string): number {
  if (/^\d+$/.test(text)) return lines(text);
  throw new InvalidArgumentError(AFTER_CONTEXT_ADVICE);
}

const NOT_WITH_TOP = [
  'all',
  'oldestFirst',
  'sort',
  'follow',
  'count',
  'afterContext',
  'beforeContext',
  'around',
];

const searchCommand = (dlog: Parent) =>
  withMatchOptions(dlog.command('search'))
    .summary('find records by their content')
    .description(
      'Prints the matching records, newest first: 100 on a terminal, and all of them in a pipe. Queries use Lucene syntax: words, phrases in quotes, field:value, ranges, AND, OR, NOT, wildcards and /regular expressions/. -n NAME searches the pod logs of that namespace. On a terminal, each row shows the time, the level, and either the pod and its log line or the service and its message. In a pipe, each row is a JSON object.',
    )
    .option(
      '-n, --last <n>',
      'number of matches to print (default: 100 on a terminal and all in a pipe; always 100 with -A, -B, -C, --highest or --lowest, and 10 with --follow)',
      wholeNumber(0, 999_999_999),
    )
    .addOption(new Option('--all', 'print all matches').conflicts('last'))
    .addOption(new Option('--oldest-first', 'begin with the oldest match').conflicts('follow'))
    .addOption(
      new Option(
        '--sort <order>',
        'sort by when each record was stored, or by the timestamp of its log line (default: stored)',
      ).choices(SEARCH_SORTS),
    )
    .addOption(
      new Option(
        '--highest <field>',
        'print the matches with the highest numbers, durations or sizes in this field; -n may be 1,000 at most',
      )
        .argParser(notEmpty)
        .conflicts([...NOT_WITH_TOP, 'lowest']),
    )
    .addOption(
      new Option('--lowest <field>', 'like --highest, but for the lowest values')
        .argParser(notEmpty)
        .conflicts(NOT_WITH_TOP),
    )
    .addOption(
      new Option(
        '-f, --follow',
        'print the latest matches, oldest first, and then keep printing new matches as they are committed',
      ).conflicts(['until', 'afterContext', 'beforeContext', 'around']),
    )
    .option(
      '-A, --after-context <n>',
      'also print this many lines from the same source after each match; matches are then printed oldest first',
      linesAfter,
    )
    .option('-B, --before-context <n>', 'like --after-context, but for the lines before each match', lines)
    .option('-C, --around <n>', 'print this many lines both before and after each match', lines)
    .option(
      '--same <field>',
      "field that context lines must have in common with the match; repeatable, or '' for all lines (default: pod and container, file, or service and host)",
      listOf(String),
    )
    .addOption(
      new Option(
        '-c, --count',
        'print only the number of matches; on a terminal, also show how they are spread over time',
      ).conflicts(['last', 'follow', 'format', 'plain', 'after', 'before', 'around']),
    )
    .addOption(
      new Option(
        '--plain',
        'print only the original log lines, without the metadata that a log shipper added',
      ).conflicts('format'),
    )
    .option(
      '--format <template>',
      'print each record in this format: the fields of dlog tail --help, and %{NAME} for any field, such as %{pod}, %{status}, %{message} or the whole %{line}',
      format,
    )
    .addHelpText(
      'after',
      examples(
        'dlog search --kube -n shop deploy/checkout --follow',
        "dlog search 'level:>=error AND service:checkout' --since 10m",
        'dlog search --highest duration -n 20 --since 1h',
        "dlog search -n shop --format '%{pod} %{status} %{message}' 'status:>=500'",
        "dlog search -C 3 -n 1 'NullPointerException'",
        'dlog search --all-topics --sort time --oldest-first 4bf92f3577b34da6',
        "dlog search --follow 'res.statusCode:>=500'",
        'dlog search --all --oldest-first --plain \'"upstream timed out"\' > lines.log',
      ),
    );

type SearchOptions = OptionsOf<typeof searchCommand>;

export function addSearchCommands(dlog: Parent): void {
  runs(searchCommand(dlog), searching(search, check));
}

function aroundOf({
  around,
  beforeContext: before = around,
  afterContext: after = around,
  same,
  format,
}: SearchOptions): Around | null {
  if (before === undefined && after === undefined) return null;
  const fields = namesFields(format) || undefined;
  return { before: before ?? 0, after: after ?? 0, same: same?.filter((field) => field !== ''), fields };
}

function check({ options, global }: Given<SearchOptions>): string | null {
  const { same, plain, highest, lowest, last = DEFAULT_MATCHES } = options;
  if (same !== undefined && aroundOf(options) === null) return '--same needs -A, -B or -C';
  if (plain && global.json) return 'search takes --plain or --json, not both';
  const { max } = SEARCH_PARAMETERS.ranking;
  if ((highest ?? lowest) !== undefined && (last < 1 || last > max))
    return `with --highest or --lowest, -n must be from 1 to ${grouped(max)}`;
  return null;
}

async function search(context: SearchContext<SearchOptions>): Promise<void> {
  const { options, afterC: word } = context.invocation;
  const { format, follow, plain, highest, lowest, last } = options;
  if (word !== undefined && context.typed.at > 0)
    await refuseContainer(
      context,
      word,
      `in dlog search, -c means --count; to select a container, use dlog logs -c ${word}`,
    );
  if (options.count) return await count(context);
  const form = { template: format ?? null, isPlain: plain === true };
  const searched = namesFields(format)
    ? { ...context, matches: { ...context.matches, fields: true } }
    : context;
  if ((highest ?? lowest) !== undefined)
    return await printTop(searched, { highest, lowest, limit: last ?? DEFAULT_MATCHES }, async (top) => {
      await printerFor(context, { ...form, unit: top.unit })(top.records);
      if (last === undefined && top.records.length === DEFAULT_MATCHES && top.measured > DEFAULT_MATCHES)
        context.terminal.note(
          `dlog: these are ${DEFAULT_MATCHES} of ${grouped(top.measured)} matches; -n prints more`,
        );
    });
  await (follow ? printAndFollow : printMatches)(printerFor(context, form), searched);
}

export function printerFor({ invocation, terminal }: SearchContext, own: Partial<FoundPrintOptions>): Print {
  const textsOf = foundPrinterOf({
    json: invocation.json,
    template: null,
    isScreen: terminal.isScreen,
    namesNamespace: invocation.podNamespaces.length !== 1,
    ...own,
  });
  return async (records, role) => {
    for (const text of inFewWrites(textsOf(records, role))) if (!terminal.out(text)) await terminal.drained();
  };
}

async function printMatches(print: Print, context: SearchContext<SearchOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const { all, last, oldestFirst, sort, plain } = invocation.options;
  if (last === 0) return;
  const around = aroundOf(invocation.options);
  const places: Place[] = [];
  let found = 0;
  let isComplete = false;
  let hints: readonly SearchHint[] = [];
  const order = oldestFirst ? 'oldest' : 'newest';
  // Matches with context are held until the search ends, so they need a limit in a pipe too.
  const isUnlimited = all || (!terminal.isScreen && around === null);
  const limit = last ?? (isUnlimited ? Number.POSITIVE_INFINITY : DEFAULT_MATCHES);
  const pages = new SearchPages(context);
  for await (const page of pages.read({
    limit,
    order,
    sort,
    minimal: plain,
    largePages: !terminal.isScreen,
  })) {
    const { records } = page;
    if (around === null) await print(records);
    else
      places.push(
        ...records.map(({ topic, partition, offset }) => ({ partition, offset, ...(topic && { topic }) })),
      );
    // A hint beside matches may come with only one of the pages.
    const earlier = found > 0 ? hints : [];
    hints = [...new Map([...earlier, ...(page.hints ?? [])].map((hint) => [hint.detail, hint])).values()];
    found += records.length;
    isComplete = page.complete;
  }
  // The lines around a match read from top to bottom, so the matches do too.
  if (around !== null) await printInContext(oldestFirst ? places : places.reverse(), around, print, context);
  if (found === 0) pages.requireEnd();
  if (!isComplete && found >= limit && (last === undefined || !invocation.json))
    terminal.note(`dlog: stopped at the ${order} ${grouped(found)}; -n or --all looks for more`);
  if (found === 0 && !invocation.json) await noteNoMatch(context, { complete: pages.isComplete, hints });
  else noteHints(context, hints);
}

async function printAndFollow(print: Print, context: SearchContext<SearchOptions>): Promise<void> {
  const { all, since, last, sort } = context.invocation.options;
  if (all || (since !== undefined && last === undefined))
    return await printNew({ since: since ?? 0 }, print, context);
  const count = Math.min(last ?? DEFAULT_BEFORE_FOLLOWING, BEFORE_FOLLOWING_MAX);
  const held: FoundRecord[] = [];
  let cursor = '';
  for await (const page of new SearchPages(context).read({
    limit: Math.max(1, count),
    order: 'newest',
    sort,
  })) {
    if (!context.invocation.json) noteHints(context, page.hints);
    held.push(...page.records);
    cursor = page.follow;
  }
  await print(held.slice(0, count).reverse());
  if (held.length >= count && count < (last ?? 0))
    context.terminal.note(
      `dlog: --follow begins with at most ${grouped(count)} earlier matches; --all or --since without -n prints all`,
    );
  await printNew({ cursor }, print, context);
}

export async function printNew(from: ClientSearch, print: Print, context: SearchContext): Promise<void> {
  const onGap = (gap: SearchHint | null): void =>
    context.terminal.note(
      gap ? `dlog: lines are missing: ${gap.detail}` : 'dlog: new lines arrive from all topics again',
    );
  const wanted = { ...context.matches, ...from, onGap, signal: context.terminal.signal };
  for await (const record of context.client.followSearch(wanted)) await print([record]);
}
