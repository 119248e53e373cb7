// What dlog search, stats, fields and patterns share: the query, its period, its pods and its topics.
import { type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { ClientError } from '../../client/index.ts';
import {
  CLUSTER_NAME,
  holdsPodLogs,
  isRemoteTopic,
  PODS_TOPIC,
  REMOTE_TOPICS,
  remoteTopicOf,
} from '../../common/contract/rbac.ts';
import { deletionIn, type SearchHint } from '../../common/contract/search.ts';
import { TOPIC_NAME } from '../../common/lib/text.ts';
import { type Behaviour, type CommandContext, deadlineOf, type Given, type Invocation } from '../context.ts';
import { CliError } from '../failures.ts';
import { all, listOf, moment, topic, utf8 } from '../option-values.ts';
import { inClusters, type PodQuery, podQueryOf } from './pod-query.ts';
import { hintAtTopic } from './topic-hint.ts';

export const topicPattern = (text: string): string => (/^[\w.-]{0,249}\*$/.test(text) ? text : topic(text));

/** As the chart's collector.clusterName. */
function clusterName(text: string): string {
  if (/^[\w.:/@-]{1,253}$/.test(text)) return text;
  throw new InvalidArgumentError('expected the name of a Kubernetes cluster');
}

export const withMatchOptions = (command: Command) =>
  command
    .argument(
      '[query...]',
      'search query (default: everything); it can begin or end with workloads, such as deploy/checkout, sts/db, ds/agent, cronjob/backup, job/migrate or pod/db-0',
      all(utf8),
    )
    .option(
      '--since <time>',
      'only lines since this age, time or date, such as 10m or 14:02; see dlog tail --help',
      moment,
    )
    .option('--until <time>', 'only lines before this age, time or date', moment)
    .option(
      '--topic <name>',
      `topic to search, or a prefix such as 'app-*'; repeatable (default: the default topic, plus the topic ${PODS_TOPIC} if you give a namespace or workload; if each namespace has its own topic, all such topics that you can read)`,
      listOf(topicPattern),
    )
    .option(
      '--from-cluster <name>',
      'only pod logs from this Kubernetes cluster; repeatable (default: the local cluster if a namespace is selected, otherwise all clusters that you can read)',
      listOf(clusterName),
    )
    .addOption(new Option('--all-topics', 'search all topics that your token can read').conflicts('topic'));

export type MatchOptions = ReturnType<ReturnType<typeof withMatchOptions>['opts']>;

/** The options of the client's searches. */
interface Matches {
  readonly query: string;
  readonly since: number | undefined;
  readonly until: number | undefined;
  readonly topics: readonly string[] | undefined;
  /** Set if the output needs the fields of each row. */
  readonly fields?: boolean;
}

export interface SearchContext<Options = MatchOptions> extends CommandContext<Options> {
  readonly matches: Matches;
  /** The part of `matches.query` that the user typed as a query, and its position there. */
  readonly typed: { readonly text: string; readonly at: number };
}

/** The behaviour of a command that searches. It shows where a wrong query is wrong. */
export const searching = <Options extends MatchOptions>(
  act: (context: SearchContext<Options>) => Promise<void>,
  check: (given: Given<Options>) => string | null = () => null,
  queryOf: (invocation: Invocation<Options>) => PodQuery = (one) =>
    podQueryOf(one.operands, one.podNamespaces),
): Behaviour<Options> => ({
  roles: ['read'],
  searches: true,
  check: (given) => check(given) ?? checkTimes(given),
  async act(context) {
    const { invocation } = context;
    const { since, until } = invocation.options;
    const { query, typed, selectsPods } = inClusters(queryOf(invocation), invocation.options.fromCluster);
    const topics = await topicsOf(context, selectsPods);
    const search = { ...context, typed, matches: { query, since, until, topics } };
    await showingQueryErrors(search, () => act(search));
  },
});

/** Shows where the query is wrong, if `work` fails for that reason. */
export async function showingQueryErrors<Result>(
  { invocation, terminal, matches: { query } }: SearchContext,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const position = error instanceof ClientError && error.code === 'invalid-query' && error.extra.position;
    if (typeof position === 'number' && !invocation.json) {
      terminal.note(`  ${query}`);
      terminal.note(`  ${' '.repeat([...query.slice(0, position)].length)}^`);
    }
    throw error;
  }
}

export const checkTimes = ({
  options: { since = 0, until = Number.POSITIVE_INFINITY },
}: Given<MatchOptions>): string | null =>
  until < since ? '--until is before --since: if both are ages, --since must be the larger one' : null;

const ALL_PODS = `${PODS_TOPIC}*`;

/** Undefined for the client's own topic. */
async function topicsOf(
  context: CommandContext<MatchOptions & { allNamespaces?: true }>,
  selectsPods: boolean,
): Promise<readonly string[] | undefined> {
  const { allTopics, allNamespaces = false, topic: named, fromCluster } = context.invocation.options;
  if (allTopics) return ['*'];
  if (named !== undefined) return named.length === 1 && TOPIC_NAME.test(named[0] ?? '') ? undefined : named;
  if (fromCluster !== undefined)
    return [
      ALL_PODS,
      ...fromCluster.flatMap((one) => (CLUSTER_NAME.test(one) ? `${remoteTopicOf(one)}*` : [])),
    ];
  const { podNamespaces, behaviour } = context.invocation;
  const [client, signal] = [context.client, deadlineOf(context)];
  if (behaviour.followsKubectl && podNamespaces.length > 0) {
    // To list the topics takes a review of every namespace.
    const own = podNamespaces.map((one) => client.topic(`${PODS_TOPIC}.${one}`, { signal }));
    if (await Promise.all(own).catch(() => false)) return [ALL_PODS];
  }
  const topics = await client.topics({ signal });
  const hasPods = topics.some(({ name }) => name === PODS_TOPIC);
  // The default topic is the first.
  const shared = topics
    .filter(({ name }, at) => hasPods && (at === 0 || name === PODS_TOPIC))
    .map(({ name }) => name);
  const ofPods = topics.filter(({ name, settings }) =>
    holdsPodLogs(name, settings['budget.topic'], 'budget.bytes' in settings),
  );
  const isByNamespace = ofPods.some(({ name }) => !isRemoteTopic(name));
  // The reader of a new namespace sees no topic yet.
  if (podNamespaces.length > 0 && (isByNamespace || topics.length === 0)) {
    const names = podNamespaces.map((one) => `${PODS_TOPIC}.${one}`);
    for (const name of names)
      if (!topics.some((one) => one.name === name)) await explainUnlisted(context, name);
    // Prefixes, since such a topic comes and goes with its lines.
    return [...shared, ...names.map((name) => `${name}*`)];
  }
  const wantsOnlyPods = behaviour.followsKubectl || allNamespaces;
  if (podNamespaces.length === 0 && ofPods.some(({ name }) => isRemoteTopic(name)))
    return wantsOnlyPods ? [ALL_PODS, REMOTE_TOPICS] : ['*'];
  if (isByNamespace) return [wantsOnlyPods ? ALL_PODS : '*'];
  return (selectsPods || allNamespaces) && hasPods ? shared : undefined;
}

/** The namespace may be misspelt, which only a search of the others shows. Rejects if the right is missing, which a prefix would hide. */
async function explainUnlisted(context: CommandContext, name: string): Promise<void> {
  const { client, invocation, terminal } = context;
  const [query, signal] = [`namespace:="${name.slice(PODS_TOPIC.length + 1)}"`, deadlineOf(context)];
  if (!invocation.json)
    for await (const { hints = [] } of client.search({ query, topics: [ALL_PODS], limit: 1, signal }))
      for (const { code, detail } of hints) if (code !== 'deleted-period') terminal.note(`hint: ${detail}`);
  await client.topic(name, { signal }).catch((error: unknown) => {
    if (!(error instanceof ClientError && error.code === 'unknown-topic')) throw error;
  });
}

/** False also if no match comes within --timeout. */
async function hasMatch(context: SearchContext, query: string): Promise<boolean> {
  const signal = deadlineOf(context);
  try {
    for await (const { records } of context.client.search({ ...context.matches, query, limit: 1, signal }))
      if (records.length > 0) return true;
  } catch (error) {
    if (!signal.aborted || context.terminal.signal.aborted) throw error;
  }
  return false;
}

/** Throws if `word` is no term of the query, as dlog reads it, but the name of a container, as kubectl would read it. */
export async function refuseContainer(context: SearchContext, word: string, hint: string): Promise<void> {
  if (/^[a-z\d-]+$/.test(word) && (await hasMatch(context, `${podsOf(context)} AND container:="${word}"`)))
    throw new CliError('usage', `${word} names a container, but would be searched as a word`, { hint });
}

/** The query without the part that the user typed. */
export const podsOf = ({ matches: { query }, typed: { text, at } }: SearchContext): string =>
  text === '' ? query || '*' : `${query.slice(0, at)}*${query.slice(at + text.length)}`;

/** The commands that have reported a deleted period, which each page of a search may repeat. */
const withDeletion = new WeakSet<SearchContext['terminal']>();

export function noteDeletion({ terminal }: SearchContext, hints: readonly SearchHint[] | undefined): void {
  const deletion = deletionIn(hints);
  if (deletion === undefined || withDeletion.has(terminal)) return;
  withDeletion.add(terminal);
  terminal.note(`hint: ${deletion.detail}`);
}

/** A prefix such as `pods*` stands for several topics. */
export const topicsText = (names: readonly string[]): string =>
  `the ${names.length === 1 && !names[0]?.endsWith('*') ? 'topic' : 'topics'} ${names.join(', ')}`;

/** For a search without a match: gives the likely reasons. Only after a complete one does it say that nothing matches. */
export async function noteNoMatch(
  context: SearchContext,
  { complete, hints }: { readonly complete: boolean; readonly hints?: readonly SearchHint[] | undefined },
): Promise<void> {
  const { invocation, terminal, matches } = context;
  if (invocation.json) return;
  if (!complete) return noteHints(context, hints);
  const names = matches.topics?.join(', ');
  // A pattern leaves out the topics that the caller may not read, which must not look like an empty log.
  const topics =
    names && `${topicsText(matches.topics ?? [])}${names.includes('*') ? ' that you may read' : ''}`;
  const namespace =
    invocation.podNamespaces.length === 0
      ? ''
      : `the ${invocation.podNamespaces.length === 1 ? 'namespace' : 'namespaces'} ${invocation.podNamespaces.join(', ')} of `;
  const kept = deletionIn(hints) || withDeletion.has(terminal) ? 'the retained lines of ' : '';
  terminal.note(
    `dlog: nothing matches in ${kept}${namespace}${topics ?? invocation.client.topic ?? 'the default topic'}`,
  );
  noteHints(context, hints);
  if (matches.topics === undefined) await hintAtTopic(context, PODS_TOPIC);
}

export function noteHints(context: SearchContext, hints: readonly SearchHint[] = []): void {
  const { terminal, matches, typed } = context;
  noteDeletion(context, hints);
  const [before, after] = [
    matches.query.slice(0, typed.at),
    matches.query.slice(typed.at + typed.text.length),
  ];
  for (const { code, detail, query } of hints) {
    if (code === 'deleted-period') continue;
    terminal.note(`hint: ${detail}`);
    if (query === undefined) continue;
    const hasFilters = query.startsWith(before) && query.endsWith(after);
    // The name is in -n or in a word such as deploy/checkout.
    if (!hasFilters && code === 'unknown-source') continue;
    terminal.note(
      `      try ${quoted(hasFilters ? query.slice(before.length, query.length - after.length) : query)}`,
    );
  }
}

/** For a shell. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
