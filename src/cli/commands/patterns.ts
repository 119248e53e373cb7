// dlog patterns: the matches grouped by their message, so that a flood is one row and a new error stands out.
import { Option } from '@commander-js/extra-typings';
import { SEARCH_PARAMETERS, type SearchPattern, type SearchPatterns } from '../../contract/search.ts';
import { wholeNumber } from '../../lib/option-values.ts';
import { grouped } from '../../lib/text.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { localTime } from '../found-text.ts';
import { sparkline } from '../numbers.ts';
import { jsonLine, table } from '../output.ts';
import {
  noteHints,
  noteNoMatch,
  quoted,
  type SearchContext,
  searching,
  withMatchOptions,
} from './matching.ts';
import { cut, requestOf, requireComplete } from './stats.ts';

const DEFAULT_PATTERNS = 20;
const TREND_BUCKETS = 10;
const SOURCE_COLUMNS = 32;
const TEXT_COLUMNS = 120;

const patternsCommand = (dlog: Parent) =>
  withMatchOptions(dlog.command('patterns'))
    .summary('group records by their message, and find what changed')
    .description(
      'Groups the records that match a query, as for dlog search, by their message with the varying parts masked. Prints the count, level and trend of each pattern, with an example. To keep or hide a pattern in a search, write _pattern:"PATTERN" or NOT _pattern:"PATTERN".',
    )
    .addOption(
      new Option(
        '--changed',
        'only the patterns that are new, or far more frequent than in the equally long period before --since',
      ),
    )
    .option(
      '--limit <n>',
      `print this many patterns (default: ${DEFAULT_PATTERNS})`,
      wholeNumber(1, SEARCH_PARAMETERS.patterns.max),
    )
    .addHelpText(
      'after',
      examples(
        'dlog patterns -n shop --since 14:02 --changed',
        "dlog patterns deploy/checkout 'level:>=warn' --since 1h",
      ),
    );

type PatternsOptions = OptionsOf<typeof patternsCommand>;

export function addPatternsCommand(dlog: Parent): void {
  runs(
    patternsCommand(dlog),
    searching(patterns, ({ options }) =>
      options.changed && options.since === undefined ? '--changed needs --since' : null,
    ),
  );
}

async function patterns(context: SearchContext<PatternsOptions>): Promise<void> {
  const { client, invocation, terminal } = context;
  const { changed, limit = DEFAULT_PATTERNS } = invocation.options;
  const found = await client.searchPatterns({
    ...requestOf(context),
    limit,
    buckets: TREND_BUCKETS,
    compare: changed && 'previous',
  });
  const shown = found.patterns.filter(({ change }) => !changed || change !== undefined);
  if (invocation.json) terminal.out(jsonLine({ ...found, patterns: shown }));
  else if (found.matches === 0) await noteNoMatch(context, found.hints);
  else {
    if (shown.length > 0) terminal.out(table(rowsOf(shown, changed === true)));
    for (const note of notesOf(found, shown)) terminal.note(`dlog: ${note}`);
    noteHints(context, found.hints);
    if (terminal.isScreen && shown[0] !== undefined)
      terminal.note(
        `hint: dlog search ${quoted(shown[0].query)} finds the first of these; NOT before it hides it`,
      );
  }
  requireComplete(found);
}

/** Two rows for each pattern. The second has an example and its pod, unless the example says nothing more. */
function rowsOf(shown: readonly SearchPattern[], isCompared: boolean): string[][] {
  const ifCompared = (...cells: string[]): string[] => (isCompared ? cells : []);
  const heads = [...ifCompared('CHANGE', 'BEFORE'), 'COUNT', 'LEVEL', 'TREND', 'EXAMPLE FROM', 'PATTERN'];
  const rows = shown.flatMap(({ pattern, count, level = '', trend, example, before = 0, change = '' }) => {
    const [firstLine = ''] = example.line.split('\n');
    const { pod, service = '' } = example.source ?? {};
    const row = [
      ...ifCompared(change, grouped(before)),
      grouped(count),
      level.toUpperCase(),
      sparkline(
        trend.map((one) => one || undefined),
        Math.max(...trend),
      ),
      cut(pod ?? service, SOURCE_COLUMNS),
      cut(pattern, TEXT_COLUMNS),
    ];
    const blanks = heads.slice(1).map(() => '');
    return firstLine === pattern ? [row] : [row, [...blanks, `  ${cut(firstLine, TEXT_COLUMNS)}`]];
  });
  return [heads, ...rows];
}

function notesOf(found: SearchPatterns, shown: readonly SearchPattern[]): string[] {
  const { compared, patterns, patternCount, exact, complete } = found;
  const earlier =
    compared && `${localTime(compared.since).slice(0, -4)} to ${localTime(compared.until).slice(0, -4)}`;
  return [
    compared?.matches === 0 && `nothing matches from ${earlier}, so every pattern is new`,
    shown.length === 0 && complete && `no pattern is new, or far more frequent than from ${earlier}`,
    shown.length === patterns.length &&
      patternCount > shown.length &&
      `these are ${grouped(shown.length)} of ${grouped(patternCount)}${exact ? '' : ' or more'} patterns; --limit prints more`,
    !exact && 'there are too many different patterns, so counts may be too low',
  ].filter((note) => note !== false);
}
