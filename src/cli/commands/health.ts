// dlog health and dlog version. They ask every logger that can be reached from here, because each one knows only its own log,
// version and connection to Consul.

import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../../client/index.ts';
import { jsonCall } from '../../client/internal.ts';
import type { Risk, Status, Warning, WarningCode } from '../../common/contract/index.ts';
import { messageOf } from '../../common/errors.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { VERSION } from '../../common/version.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { byId, jsonLine, line } from '../output.ts';

/** For each logger after the first one, besides the time for its distance. */
const ASK_TIMEOUT_MS = 2000;
/** The first logger may also have been slow because it was down. */
const DISTANCE_MAX_MS = 20_000;
const WAIT_POLL_MS = 500;
/** A logger may first have to finish another caller's inspection. */
const INSPECT_TIMEOUT_MS = 8000;

const healthCommand = (dlog: Parent) =>
  dlog
    .command('health')
    .summary('check the health of the cluster; fails if there is a problem')
    .description(
      'Checks every logger that dlog can reach. Exits with 0 if there is a leader, all members are connected, Consul responds, and no logger reports a warning, such as a nearly full volume or a damaged log. On Kubernetes, all loggers and Consul servers must also be ready and spread over the nodes. Otherwise, prints the problems and their runbooks, and exits with 1.',
    )
    .option('--wait', 'wait until the cluster is healthy, for up to --timeout')
    .addHelpText('after', examples('dlog health', 'dlog health --wait --timeout 5m   # after an update'));

type HealthOptions = OptionsOf<typeof healthCommand>;

export function addHealthCommands(dlog: Parent): void {
  runs(healthCommand(dlog), { act: checkHealth, roles: ['read'] });
  runs(
    dlog
      .command('version')
      .summary('show the versions of dlog and of the loggers')
      .description('Shows the version of dlog, and of every logger that it can reach.')
      .addHelpText('after', example('dlog version --kube')),
    { act: showVersion, roles: ['read'] },
  );
}

async function checkHealth(context: CommandContext<HealthOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const { wait } = invocation.options;
  const signal = deadlineOf(context);
  const { status, distanceMs } = await firstStatus(context, signal);
  // An inspection may overrun --timeout only as much as the requests to the other loggers.
  const overrun = deadlineSignal(invocation.timeoutMs + ASK_TIMEOUT_MS);
  let found = await examine(context, status, distanceMs, overrun);
  while (wait && found.problems.length > 0 && !signal.aborted) {
    await sleep(WAIT_POLL_MS, undefined, { signal }).catch(() => undefined);
    // If no logger answers any more, report the last known problems.
    const next = await context.client
      .status({ signal })
      .then((first) => examine(context, first, distanceMs, overrun))
      .catch(() => found);
    if (!overrun.aborted) found = next;
  }
  terminal.signal.throwIfAborted();
  // Each logger reports a problem of the whole cluster.
  const problems = [...new Set(found.problems.map(({ message }) => message))];
  const healthy = problems.length === 0;
  if (invocation.json) terminal.out(jsonLine({ healthy, problems }));
  else if (healthy) terminal.out(line(`healthy: ${summaryOf(found.view)}`));
  if (healthy) return;
  const hint = `the steps are in ${found.pages.join(', ')}`;
  throw new CliError('not-healthy', problems.join('; '), { hint });
}

async function examine(context: CommandContext, first: Status, distanceMs: number, overrun: AbortSignal) {
  const [statuses, risks] = await Promise.all([
    statusOfEach(context, first, distanceMs),
    inspect(context, first, distanceMs, overrun),
  ]);
  const symptoms = problemsIn(statuses);
  const causes = risks
    .filter((risk) => !symptoms.some(({ message }) => message === risk.message))
    .map(({ message, runbook }) => ({ message: `${message} (see ${runbook})`, runbook }));
  return {
    view: viewOf(statuses),
    problems: [...symptoms, ...causes],
    pages: [...new Set([...causes, ...symptoms].map(({ runbook }) => runbook))],
  };
}

/** Has one logger ask Kubernetes and Consul's servers now. Outside Kubernetes, that can only explain why Consul fails. */
async function inspect(
  { client, terminal }: CommandContext,
  first: Status,
  distanceMs: number,
  overrun: AbortSignal,
): Promise<readonly Risk[]> {
  if (!first.label.enabled && first.consul.reachable) return [];
  const timeoutMs = INSPECT_TIMEOUT_MS + distanceMs;
  const signal = AbortSignal.any([terminal.signal, overrun, deadlineSignal(timeoutMs)]);
  const shape = { risks: (value: unknown) => value === undefined || Array.isArray(value) };
  const call = jsonCall<Pick<Status, 'risks'>>('/api/v1/status?inspect=true', timeoutMs, shape);
  try {
    const { value } = await client.connection.exchange(call, { signal, leaderOnly: false, repeatable: true });
    return value.risks ?? [];
  } catch (error) {
    return [problem(`the pods and Consul were not inspected: ${messageOf(error)}`, 'quorum-at-risk')];
  }
}

async function showVersion(context: CommandContext): Promise<void> {
  const { invocation, terminal } = context;
  // Shown even if no logger answers.
  if (!invocation.json) terminal.out(`dlog ${VERSION}\n`);
  const { status, distanceMs } = await firstStatus(context, deadlineOf(context));
  const statuses = await statusOfEach(context, status, distanceMs);
  const loggers = statuses.map(({ id, version }) => ({ id, version }));
  terminal.out(
    invocation.json
      ? jsonLine({ dlog: VERSION, loggers })
      : loggers.map(({ id, version }) => line(`${id} ${version}`)).join(''),
  );
}

type Statuses = readonly [Status, ...Status[]];

/** The status of any logger, and the time to add to the deadline of a further client, whose logger is as far away. */
export async function firstStatus({ client }: CommandContext, signal: AbortSignal) {
  const startedMs = performance.now();
  const status = await client.status({ signal });
  const tookMs = Math.ceil(performance.now() - startedMs);
  return { status, distanceMs: Math.min(2 * tookMs, DISTANCE_MAX_MS) };
}

/** Without loggers that do not answer: whether they are missed is the leader's to say, which has other connections. */
async function statusOfEach(
  { options, terminal }: CommandContext,
  first: Status,
  distanceMs: number,
): Promise<Statuses> {
  const { consul: _, onRetry: __, ...access } = options;
  const others = await Promise.all(
    first.members.map(async ({ id, api }) => {
      if (id === first.id || api === null) return [];
      const other = new LogClient({ ...access, target: api });
      const signal = AbortSignal.any([terminal.signal, deadlineSignal(ASK_TIMEOUT_MS + distanceMs)]);
      const status = await other.status({ signal }).catch(() => null);
      await other.close();
      return status ?? [];
    }),
  );
  terminal.signal.throwIfAborted();
  return [first, ...others.flat()];
}

/** The leader's status, which knows most of the cluster, or any. */
const viewOf = (statuses: Statuses): Status => statuses.find(({ role }) => role === 'leader') ?? statuses[0];

const problem = (message: string, page: string): Risk => ({
  message,
  runbook: `docs/how-to/runbooks/${page}.md`,
});

export function problemsIn(statuses: Statuses): Risk[] {
  const view = viewOf(statuses);
  const { leader, obstacle } = view;
  return [
    ...(leader ? [] : [problem(`there is no leader${obstacle ? `: ${obstacle}` : ''}`, 'no-leader')]),
    ...memberProblems(view).map((message) => problem(message, 'quorum-at-risk')),
    ...statuses.flatMap(ownProblems),
    ...warningsIn(statuses, [...HARMLESS, ...SLOWING]),
  ];
}

function memberProblems(view: Status): string[] {
  if (!knowsMembers(view)) return [];
  const { members } = view;
  const missing = members.filter(({ connected }) => !connected).sort(byId);
  const atRisk = lossesOf(view) === 0 ? ['one more loss stops writes'] : [];
  if (missing.length > 0) return [`not connected: ${missing.map(({ id }) => id).join(', ')}`, ...atRisk];
  // A connected member counts only once the leader has compared their logs. On Kubernetes, one node may hold all that can be spared.
  const spare = Math.floor((members.length - 1) / 2);
  return lossesOf(view) < spare
    ? ['a connected member does not count towards the majority yet', ...atRisk]
    : [];
}

/** These are found above at once. */
const DERIVED: readonly string[] = ['no-leader', 'quorum-at-risk'] satisfies WarningCode[];
const DERIVED_IF_ASKED: readonly string[] = ['log-damaged', 'consul-unreachable'] satisfies WarningCode[];
/** These only slow down searches, and their messages keep changing. `dlog status` shows them. */
const SLOWING: readonly string[] = ['index-behind'] satisfies WarningCode[];
/** The summary shows these, but the cluster is healthy: a folder in quarantine outlasts the damage that it holds. */
const HARMLESS: readonly string[] = ['log-set-aside'] satisfies WarningCode[];

/** Each logger also passes on those of the others, which may not be reachable from here. Its own are newer. */
function warningsIn(statuses: Statuses, ignored: readonly string[] = []): Warning[] {
  const asked = new Set(statuses.map(({ id }) => id));
  const found = statuses.flatMap(({ id, warnings }) =>
    warnings.filter(({ code, logger }) => {
      if (DERIVED.includes(code) || ignored.includes(code)) return false;
      return logger === id ? !DERIVED_IF_ASKED.includes(code) : !asked.has(logger);
    }),
  );
  return [...new Map(found.map((warning) => [`${warning.logger} ${warning.code}`, warning])).values()];
}

const ownProblems = ({ id, damage, consul, label }: Status): Risk[] => [
  ...(damage ? [problem(`the log of ${id} is damaged: ${damage}`, 'log-damaged')] : []),
  ...(consul.reachable
    ? []
    : [problem(`${id} cannot reach Consul${consul.error ? `: ${consul.error}` : ''}`, 'consul-unreachable')]),
  ...(label.enabled && label.error
    ? [problem(`the pod of ${id} cannot be labelled: ${label.error}`, 'label-mismatch')]
    : []),
];

/** A follower knows only its own connections until the leader has reported its view. */
const knowsMembers = ({ role, toleratedLosses }: Status): boolean =>
  role === 'leader' || toleratedLosses !== null;

function lossesOf({ members, toleratedLosses }: Status): number {
  const connected = members.filter((member) => member.connected).length;
  return toleratedLosses ?? Math.max(0, connected - (Math.floor(members.length / 2) + 1));
}

export function quorumText(status: Status): string {
  const { members } = status;
  if (!knowsMembers(status)) return `${members.length} members`;
  const connected = members.filter((member) => member.connected).length;
  const losses = lossesOf(status);
  const rest =
    losses === 0
      ? 'one more loss stops writes'
      : `writes survive ${losses === 1 ? 'one more loss' : `${losses} more losses`}`;
  const nodes = [...new Set(status.criticalNodes?.map(({ node }) => node))];
  const exception =
    losses > 0 && nodes.length > 0 ? `, but a majority depends on node ${nodes.join(' and on ')}` : '';
  return `${connected} of ${members.length} members connected, ${rest}${exception}`;
}

/** The state of the cluster in a line that changes only when an operator should know. */
export function summaryOf(status: Status): string {
  const { epoch, leader } = status;
  const problems = [...ownProblems(status), ...warningsIn([status], SLOWING)];
  return [
    leader ? `${leader.id} leads in epoch ${epoch}` : 'no leader',
    ...(leader ? [quorumText(status)] : []),
    ...problems.map(({ message }) => message),
  ].join('; ');
}
