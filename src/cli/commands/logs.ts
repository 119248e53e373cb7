// dlog logs: prints the lines of pods in the order of time, with the words and flags of kubectl logs and stern.
import { Option } from '@commander-js/extra-typings';
import { ClientError, type FoundRecord } from '../../client/index.ts';
import { gapIn } from '../../common/contract/search.ts';
import { type Find, foldEvents, isEvent, takeLines } from '../../common/display/pod-lines.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import type { Given, Invocation } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { all, listOf, name } from '../option-values.ts';
import { countToEnd, requireComplete } from './counting.ts';
import { type Filter, lineFilterOf, repeatFilter } from './logs-filters.ts';
import * as matching from './matching.ts';
import { excluding, kubectlQueryOf, labelTermsOf, oneOf, termsForBareName } from './pod-query.ts';
import { type Print, printerFor, printNew } from './search.ts';
import { SearchPages } from './search-pages.ts';

const ALL = Number.POSITIVE_INFINITY;
/** A terminal cannot show ninety days. */
const SCREEN_LINES = 1000;
/** These are held to be printed in their order. */
const TAIL_MAX = 100_000;
/** Among so many lines, repeated Events are folded, and the columns have one width. */
const PRINTED_TOGETHER = 1000;
/** Each container takes three terms of the query. */
const PREVIOUS_MAX = 25;
const RUN = 'k8s.container.restart_count';
/** --tail shows up to as many Events as lines, or else this many. */
const TAIL_EVENTS = 20;
/** A query with one of these terms asks for Events. */
const EVENT_TERM = /\bstream\s*[:=]+\s*(?:\([^)]*)?["']?event|\b(?:exit_code|restart_count|_cause)\s*[:=<>]/i;
/** Programs may have these fields of Events too. A negated term asks for nothing. */
const SHARED_TERM = /(?<![\w.!-]|\bNOT[\s(]+|[-!]\()(?:reason|object)\s*[:=]/i;
const SIMILAR_PODS = { max: 5, withinMs: 3000 };

const tailCount = (text: string): number => (text === '-1' ? ALL : wholeNumber(0, TAIL_MAX)(text));

const logsCommand = (dlog: Parent) =>
  matching
    .withMatchOptions(dlog.command('logs'))
    .summary('print pod logs, like kubectl logs and stern')
    .description(
      'Prints the log lines and Kubernetes Events of pods in time order, including pods that no longer exist. On a terminal, prints the last 1,000 lines unless you give --since or --tail. The first argument can also be the plain name of a pod or workload, or a regular expression for pod names, such as . or ^web-. Connects with --kube unless you give a URL. When you run it as kubectl dlog, you can omit the word logs.',
    )
    // dlog itself parses these two.
    .option(
      '-n, --namespace <name>',
      'namespace of the pods; repeatable (default: the namespace of the context)',
    )
    .option(
      '-l, --selector <labels>',
      "label selector for pods, such as 'app=web,env in (a,b)'; it sees the labels that a pod had when it wrote the line, except those with an empty value",
    )
    .option('-A, --all-namespaces', 'include all namespaces that you can read')
    .option('-c, --container <name>', 'only this container; repeatable (default: all)', listOf(name))
    .option(
      '-E, --exclude-container <regex>',
      'exclude containers that match this regular expression; repeatable',
      all(String),
    )
    .option(
      '--exclude-pod <regex>',
      'exclude pods that match this regular expression; repeatable',
      all(String),
    )
    .option(
      '-i, --include <regex>',
      'print only lines that match this regular expression; repeatable',
      all(String),
    )
    .option(
      '-e, --exclude <regex>',
      'exclude lines that match this regular expression; repeatable',
      all(String),
    )
    .addOption(
      new Option('-f, --follow', 'keep printing new lines as they arrive').conflicts(['until', 'previous']),
    )
    .option(
      '-p, --previous',
      "print the logs of the last terminated instance of each container, for up to 25 containers; requires the chart's collector",
    )
    .option(
      '--tail <n>',
      'print only the last n lines across all pods, up to 100,000, or -1 for all lines; Events do not count towards n',
      tailCount,
    )
    .option('--plain', 'print only the lines as they were written, without Events')
    // These flags of kubectl and stern ask for what dlog does anyway.
    .addOption(new Option('-t, --timestamps').hideHelp().conflicts('plain'))
    .addOption(new Option('--prefix').hideHelp().conflicts('plain'))
    .addOption(new Option('--all-containers').hideHelp())
    .addOption(new Option('--all-pods').hideHelp())
    .addOption(new Option('--init-containers').hideHelp())
    .addOption(new Option('--ephemeral-containers').hideHelp())
    .addOption(new Option('--ignore-errors').hideHelp())
    .addOption(new Option('--max-log-requests <n>').hideHelp())
    .addHelpText('after', examples('dlog logs -n shop deploy/cart -f', "kubectl dlog -A 'level:>=error'"));

type LogsOptions = OptionsOf<typeof logsCommand>;

export function addLogsCommand(dlog: Parent): void {
  runs(logsCommand(dlog), { ...matching.searching(logs, check, queryOf), followsKubectl: true });
}

function check({ options, global }: Given<LogsOptions>): string | null {
  if (options.plain && global.json) return 'logs takes --plain or --json, not both';
  return global.cluster && !global.consul
    ? 'select the Kubernetes cluster with --context, or a remote cluster with --from-cluster'
    : null;
}

const queryOf = ({ operands, options, podNamespaces, podSelector }: Invocation<LogsOptions>) =>
  kubectlQueryOf(operands, [
    ...oneOf('namespace', podNamespaces),
    ...oneOf('container', options.container ?? []),
    ...(options.excludeContainer ?? []).map((one) => excluding('container', '-E', one)),
    ...(options.excludePod ?? []).map((one) => excluding('pod', '--exclude-pod', one)),
    ...(podSelector === undefined ? [] : labelTermsOf(podSelector)),
  ]);

async function logs(given: matching.SearchContext<LogsOptions>): Promise<void> {
  const { invocation, terminal, typed, matches } = given;
  const { follow, previous, plain = false, container, include, exclude } = invocation.options;
  const isWanted = await lineFilterOf(include, exclude);
  // kubectl takes the container as a second argument.
  if (container === undefined && invocation.operands[1] === typed.text)
    await matching.refuseContainer(given, typed.text, `write -c ${typed.text}, or '"${typed.text}"'`);
  const query = previous ? `${matches.query || '*'} AND (${await previousRunsOf(given)})` : matches.query;
  const form = { fields: !plain && !invocation.json, minimal: !invocation.json };
  const context = { ...given, matches: { ...matches, query, ...form } };
  const countsEvents =
    EVENT_TERM.test(typed.text) || (plain && SHARED_TERM.test(typed.text) && (await matchesNoLine(context)));
  const view: View = {
    print: printerFor(context, { isPlain: plain, showsFields: true }),
    // The query stays as it is, because the loggers' hints quote it.
    isWanted: plain && !countsEvents ? (record) => !isEvent(record) && isWanted(record) : isWanted,
    countsEvents,
    folds: !countsEvents && !invocation.json,
  };
  const pages = new SearchPages(context, invocation.timeoutMs / 2);
  const { matched, printed, cursor } = await printStored(view, pages, context);
  if (matched === 0 && !follow && invocation.options.tail !== 0) pages.requireEnd();
  if (matched === 0) await matching.noteNoMatch(context, { complete: pages.isComplete });
  else if (printed === 0 && plain && !countsEvents && !include && !exclude && invocation.options.tail !== 0)
    terminal.note('dlog: only Events match, which --plain omits unless the query has stream:event');
  if (!invocation.json) await explainName(given, matched > 0);
  if (!follow) return;
  const isNew = view.folds ? repeatFilter() : () => true;
  await printNew({ cursor }, (records) => view.print(records.filter(view.isWanted).filter(isNew)), context);
}

/** True if the query finds nothing that a program wrote. */
async function matchesNoLine(context: matching.SearchContext): Promise<boolean> {
  const query = `(${context.matches.query}) AND NOT stream:="event"`;
  try {
    for await (const { records } of new SearchPages(context, context.invocation.timeoutMs / 2).read({
      query,
      limit: 1,
    }))
      if (records.length > 0) return false;
    return true;
  } catch (error) {
    // The search that follows reports a wrong query, in the user's own words.
    if (error instanceof ClientError && error.code === 'invalid-query') return false;
    throw error;
  }
}

interface View {
  readonly print: Print;
  readonly isWanted: Filter;
  /** The user has asked for Events, so they are lines like any other. */
  readonly countsEvents: boolean;
  /** Programs get every Event as JSON, unless --tail limits the output. */
  readonly folds: boolean;
}

/** Prints the lines so far. The returned cursor is for the later ones. */
async function printStored(view: View, pages: SearchPages, context: matching.SearchContext<LogsOptions>) {
  const { invocation, terminal, matches } = context;
  const { tail, since } = invocation.options;
  const result = { matched: 0, printed: 0, cursor: '' };
  const find: Find<FoundRecord> = async function* (search) {
    for await (const page of pages.read({ ...search, sort: 'time', largePages: true })) {
      // `pages` has reported a gap already.
      const hints = page.hints?.filter((hint) => hint !== gapIn(page.hints));
      if (!invocation.json && result.matched === 0) matching.noteHints(context, hints);
      result.matched += page.records.length;
      // All pages end where the first one does.
      result.cursor ||= page.follow;
      yield page;
    }
  };
  const { query } = matches;
  const count = tail ?? (terminal.isScreen && since === undefined ? SCREEN_LINES : ALL);
  if (count === ALL) {
    // The groups do not move if a page ends early.
    for await (const { records } of find({ query, order: 'oldest', limit: ALL, cursor: undefined }))
      for (
        let at = -((result.matched - records.length) % PRINTED_TOGETHER);
        at < records.length;
        at += PRINTED_TOGETHER
      ) {
        const wanted = records.slice(Math.max(0, at), at + PRINTED_TOGETHER).filter(view.isWanted);
        await view.print(view.folds ? foldEvents(wanted) : wanted);
        result.printed += wanted.length;
      }
    return result;
  }
  const limits = { ...view, count, eventsMax: Math.max(count, TAIL_EVENTS) };
  const { rows, lines, lacksEvents } = await takeLines(find, { query, order: 'newest' }, limits);
  await view.print(rows.reverse());
  if (lacksEvents && !invocation.json)
    terminal.note('dlog: earlier Events are left out; the query stream:event shows them');
  if (lines === count && tail === undefined) terminal.note('dlog: --since or --tail shows earlier lines');
  return { ...result, printed: rows.length };
}

/** A bare first word is a whole name, as for kubectl. For stern it is a part of one, so this names the pods that stern would add. */
async function explainName(context: matching.SearchContext, hasMatches: boolean): Promise<void> {
  const { client, invocation, terminal, matches } = context;
  const [word = ''] = invocation.operands;
  const named = `(${termsForBareName(word)}`;
  if (!matches.query.includes(named)) return;
  const containing = matches.query.replace(named, `(pod:/${word}/`);
  const query = `${containing} AND NOT (${matching.podsOf(context)})`;
  const signal = AbortSignal.any([terminal.signal, deadlineSignal(SIMILAR_PODS.withinMs)]);
  const expression = matching.quoted(`${word}.*`);
  try {
    const { values } = await client.searchValues('pod', {
      ...matches,
      query,
      limit: SIMILAR_PODS.max + 1,
      signal,
    });
    const pods = values.map(({ value }, at) => (at < SIMILAR_PODS.max ? value : '…'));
    if (pods.length > 0)
      terminal.note(`hint: other pods contain ${word}: ${pods.join(', ')}; ${expression} selects them too`);
  } catch (error) {
    if (!signal.aborted && !(error instanceof ClientError)) throw error;
    if (!terminal.signal.aborted) terminal.note(`hint: ${expression} selects all pods that contain ${word}`);
  }
  if (!hasMatches)
    terminal.note(
      'hint: the first argument is read as a pod name; to search all pods for that word, put a . argument before it',
    );
}

/** A run has ended if a later one has written a line, or if it has the Event with an exit code. */
async function previousRunsOf(context: matching.SearchContext): Promise<string> {
  // The user's query narrows the lines of a run, but must not choose the run.
  const query = `${matching.podsOf(context)} AND (${RUN}:>0 OR stream:event ${RUN}:*)`;
  const grouping = { by: ['k8s.pod.uid', 'container', 'stream'], field: RUN, limit: 3 * PREVIOUS_MAX + 1 };
  const found = await countToEnd(context, (request) =>
    context.client.searchStats({ ...request, query, ...grouping }),
  );
  requireComplete(found);
  const runs = new Map<string, number>();
  for (const { by, max } of found.groups) {
    const terms = `k8s.pod.uid:=${JSON.stringify(by[0])} container:=${JSON.stringify(by[1])}`;
    runs.set(terms, Math.max(runs.get(terms) ?? 0, Number(max) - (by[2] === 'event' ? 0 : 1)));
  }
  if (runs.size === 0) throw new CliError('failed', 'no container of these pods has restarted or failed');
  if (runs.size > PREVIOUS_MAX)
    throw new CliError('failed', 'too many containers: name a pod, or add --since');
  return [...runs].map(([terms, run]) => `${terms} ${RUN}:${run}`).join(' OR ');
}
