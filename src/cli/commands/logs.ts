// dlog logs: prints the lines of pods in the order of time, with the words and flags of kubectl logs and stern.
import { Option } from '@commander-js/extra-typings';
import { wholeNumber } from '../../lib/option-values.ts';
import type { Given, Invocation } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { listOf, name } from '../option-values.ts';
import * as matching from './matching.ts';
import { kubectlQueryOf, labelTermsOf, oneOf } from './pod-query.ts';
import { printerFor, printLast, printNew } from './search.ts';
import { requestOf, requireComplete } from './stats.ts';

const ALL = Number.POSITIVE_INFINITY;
/** A terminal cannot show ninety days. */
const SCREEN_LINES = 1000;
/** These are held to be printed in their order. */
const TAIL_MAX = 100_000;
/** Each container takes three terms of the query. */
const PREVIOUS_MAX = 25;
const RUN = 'k8s.container.restart_count';

const tailCount = (text: string): number => (text === '-1' ? ALL : wholeNumber(0, TAIL_MAX)(text));

const logsCommand = (dlog: Parent) =>
  matching
    .withMatchOptions(dlog.command('logs'))
    .summary("print pods' lines, as kubectl logs and stern do")
    .description(
      "Prints the lines and Events of pods, also of those that are gone, in the order of time. A terminal gets the last 1,000 unless --since or --tail is given. The first word may also be the bare name of a pod or workload, or an expression for pods' names such as . or ^web-. Uses --kube unless a URL names the loggers. As kubectl dlog, it needs no command.",
    )
    // dlog itself parses these two.
    .option('-n, --namespace <name>', "namespace of the pods; repeatable (default: the context's)")
    .option('-l, --selector <labels>', "labels of the pods, such as 'app=web,env in (a,b)'")
    .option('-A, --all-namespaces', 'all namespaces that you may read')
    .option('-c, --container <name>', 'only this container; repeatable (default: all)', listOf(name))
    .addOption(new Option('-f, --follow', 'then print lines as they arrive').conflicts(['until', 'previous']))
    .option('-p, --previous', 'only the last run that has ended, of each container')
    .option('--tail <n>', 'only the last n lines of all pods together, or -1 for all', tailCount)
    .option('--plain', 'print only the lines as they were written')
    .addHelpText('after', examples('dlog logs -n shop deploy/cart -f', "kubectl dlog -A 'level:>=error'"));

type LogsOptions = OptionsOf<typeof logsCommand>;

export function addLogsCommand(dlog: Parent): void {
  runs(logsCommand(dlog), { ...matching.searching(logs, check, queryOf), followsKubectl: true });
}

function check({ options, global }: Given<LogsOptions>): string | null {
  if (options.plain && global.json) return 'logs takes --plain or --json, not both';
  return global.cluster && !global.consul ? "select Kubernetes' cluster with --context" : null;
}

const queryOf = ({ operands, options, podNamespaces, podSelector }: Invocation<LogsOptions>) =>
  kubectlQueryOf(operands, [
    ...oneOf('namespace', podNamespaces),
    ...oneOf('container', options.container ?? []),
    ...(podSelector === undefined ? [] : labelTermsOf(podSelector)),
  ]);

async function logs(given: matching.SearchContext<LogsOptions>): Promise<void> {
  const { invocation, terminal, typed, matches } = given;
  const { follow, previous, since, plain = false, container, tail } = invocation.options;
  // kubectl takes the container as a second argument.
  if (container === undefined && invocation.operands[1] === typed.text)
    await matching.refuseContainer(given, typed.text, `write -c ${typed.text}, or '"${typed.text}"'`);
  const query = previous ? `${matches.query || '*'} AND (${await previousRunsOf(given)})` : matches.query;
  const context = { ...given, matches: { ...matches, query, fields: !plain && !invocation.json } };
  const print = printerFor(context, { isPlain: plain, showsFields: true });
  const count = tail ?? (terminal.isScreen && since === undefined ? SCREEN_LINES : ALL);
  const { found, cursor } = await printLast(count, 'time', print, context);
  if (found === 0) await matching.noteNoMatch(context);
  if (found === 0 && !invocation.json && matches.query.includes(`(pod:="${invocation.operands[0]}" OR`))
    terminal.note('hint: the first word names a pod; to search all pods for it, write . before it');
  if (found === count && tail === undefined && !invocation.json)
    terminal.note('dlog: --since or --tail shows earlier lines');
  if (follow) await printNew({ cursor }, print, context);
}

/** A run has ended if a later one has written a line, or if it has the Event with an exit code. */
async function previousRunsOf(context: matching.SearchContext): Promise<string> {
  // The user's query narrows the lines of a run, but must not choose the run.
  const query = `${matching.podsOf(context)} AND (${RUN}:>0 OR stream:event ${RUN}:*)`;
  const grouping = { by: ['k8s.pod.uid', 'container', 'stream'], field: RUN, limit: 3 * PREVIOUS_MAX + 1 };
  const found = await context.client.searchStats({ ...requestOf(context), query, ...grouping });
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
