// dlog trouble: the workloads that are broken, and why. The loggers decide the rows, so the page and MCP show the same.
import type { SearchPattern, SearchTrouble, TroubleRow } from '../../client/index.ts';
import { TROUBLE_PARAMETERS } from '../../common/contract/trouble.ts';
import {
  groupsByCause,
  othersLabelOf,
  urgencyLabelOf,
  wordingOf,
} from '../../common/display/trouble-groups.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import { grouped } from '../../common/lib/text.ts';
import type { Invocation } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { localTime } from '../found-text.ts';
import { jsonLine, line } from '../output.ts';
import { ALERTS_PER_SEVERITY, checkAlertOptions, withAlertOptions } from './alerts-options.ts';
import { requestOf } from './counting.ts';
import { noteHints, type SearchContext, searching, withMatchOptions } from './matching.ts';
import { inClusters, kubectlQueryOf, labelTermsOf, oneOf } from './pod-query.ts';

/** Gives the text that ends a row, with which a reader finds its example. */
export type PlaceOf = (example: SearchPattern['example']) => string;

const listCommand = (dlog: Parent) =>
  withMatchOptions(dlog.command('trouble'))
    .summary('list failing workloads and their causes')
    .description(
      'Lists each workload that crashes, cannot start, responds with 5xx, keeps logging errors or has stopped logging, together with the cause. Each row shows its urgency (critical, warning, no alert or ended), and the most urgent rows come first. --since (default: 1h) determines only which problems count as new, and how long a resolved problem stays in the list. A query can only select workloads. Connects with --kube unless you give a URL. Without a kubeconfig, connects to the logger on this machine.',
    )
    // dlog itself parses these two.
    .option(
      '-n, --namespace <name>',
      'namespace of the pods; repeatable (default: the namespace of the context)',
    )
    .option('-l, --selector <labels>', 'label selector for pods, as in dlog logs')
    .option('-A, --all-namespaces', 'include all namespaces that you can read')
    .option(
      '--limit <n>',
      `print this many workloads (default: ${TROUBLE_PARAMETERS.limit.default}); with --alertmanager, the maximum number of alerts of each severity (default: ${ALERTS_PER_SEVERITY})`,
      wholeNumber(1, TROUBLE_PARAMETERS.limit.max),
    );

const troubleCommand = (dlog: Parent) =>
  withAlertOptions(listCommand(dlog)).addHelpText(
    'after',
    examples(
      'dlog trouble -A',
      'dlog trouble -n shop --since 12h',
      'dlog trouble -A --alertmanager http://localhost:9093',
    ),
  );

type TroubleOptions = OptionsOf<typeof troubleCommand>;

export const workloadsQueryOf = ({ operands, podNamespaces, podSelector }: Invocation<unknown>) =>
  kubectlQueryOf(operands, [
    ...oneOf('namespace', podNamespaces),
    ...(podSelector === undefined ? [] : labelTermsOf(podSelector)),
  ]);

export function addTroubleCommand(dlog: Parent): void {
  const act = (context: SearchContext<TroubleOptions>) => trouble(context, context.invocation.options.limit);
  const list = searching<TroubleOptions>(act, checkAlertOptions, workloadsQueryOf);
  runs(troubleCommand(dlog), {
    ...list,
    followsKubectl: true,
    async act(context) {
      if (context.invocation.options.alertmanager === undefined) return await list.act(context);
      const { invocation } = context;
      // Only the sender loads the metrics library.
      const { sendAlerts } = await import('./alerts.ts');
      await sendAlerts(
        context,
        inClusters(workloadsQueryOf(invocation), invocation.options.fromCluster).query,
      );
    },
  });
}

export async function trouble(context: SearchContext, limit?: number, placeOf?: PlaceOf): Promise<void> {
  const { client, invocation, terminal } = context;
  const found = await client.searchTrouble({ ...requestOf(context), limit });
  if (invocation.json) terminal.out(jsonLine(found));
  else {
    printTrouble(context, found, placeOf);
    noteHints(context, found.hints);
    if (terminal.isScreen && found.troubleCount > 0)
      terminal.note("hint: dlog logs -A 'QUERY' prints the lines of a row");
    else if (terminal.isScreen && invocation.podNamespaces.length > 0)
      terminal.note('hint: -A checks all namespaces');
  }
  if (!found.complete)
    throw new CliError('not-in-time', 'the list is incomplete', {
      hint: 'try again, or with one --namespace',
    });
}

export const secondOf = (timeMs = 0): string => localTime(timeMs).slice(0, -4);
export const nameOf = ({
  cluster,
  namespace,
  workload,
}: Pick<TroubleRow, 'cluster' | 'namespace' | 'workload'>): string =>
  [cluster, namespace, workload].filter(Boolean).join('/');

function headingOf(row: TroubleRow): string {
  const { problem, since, orEarlier, partial, ended, rollout, silentSince } = row;
  const heading = [
    nameOf(row) || '(no workload)',
    `[${urgencyLabelOf(row)}]`,
    ended === undefined && row.new && '[new]',
    row.limited && '[limited]',
    problem,
    `since ${secondOf(since)}${orEarlier || partial ? ' or earlier' : ''}`,
    ended !== undefined && `until ${secondOf(ended)}`,
    rollout !== undefined && `after the rollout of ${secondOf(rollout)}`,
    silentSince !== undefined &&
      `(last known state; its collector has sent nothing since ${secondOf(silentSince)})`,
  ];
  return heading.filter(Boolean).join('  ');
}

const causeLinesOf = ({ cause }: TroubleRow): string[] =>
  cause?.split('\n').map((text, at) => `  ${at === 0 ? 'cause' : '     '}  ${text}`) ?? [];

function linesOf(row: TroubleRow, placeOf?: PlaceOf, withCause = true): string[] {
  const { example, query } = row;
  const causes = withCause ? causeLinesOf(row) : [];
  return [headingOf(row), ...causes, `  query  ${query}${(example && placeOf?.(example)) ?? ''}`];
}

/** The other workloads are indented below the first. Each wording of their cause is shown once. */
function groupLinesOf(group: readonly TroubleRow[], placeOf?: PlaceOf): string[] {
  const [first, ...others] = group;
  if (first === undefined) return [];
  const lines = linesOf(first, placeOf);
  const wordings = new Set([wordingOf(first)]);
  if (others.length > 0) lines.push(`  ${othersLabelOf(group)}:`);
  for (const row of others) {
    lines.push(...linesOf(row, placeOf, !wordings.has(wordingOf(row))).map((text) => `    ${text}`));
    wordings.add(wordingOf(row));
  }
  return lines;
}

/** The rows go to stdout, so a script sees none if nothing is wrong. */
export function printTrouble(
  { invocation, terminal }: SearchContext,
  found: SearchTrouble,
  placeOf?: PlaceOf,
): void {
  const { podNamespaces } = invocation;
  const where =
    podNamespaces.length === 0
      ? ''
      : ` in the ${podNamespaces.length === 1 ? 'namespace' : 'namespaces'} ${podNamespaces.join(', ')}`;
  const groups = terminal.isScreen ? groupsByCause(found.trouble) : found.trouble.map((row) => [row]);
  terminal.out(groups.flatMap((group) => groupLinesOf(group, placeOf).map(line)).join(''));
  terminal.note(`${found.title}${where}. ${found.checked}`);
  if (found.troubleCount > found.trouble.length)
    terminal.note(`dlog: these are the worst ${grouped(found.trouble.length)}; --limit prints more`);
}
