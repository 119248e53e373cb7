// dlog trouble --alertmanager: assembles the alert sender, and runs its rounds until it is interrupted.
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../../client/index.ts';
import { accessOf, Http } from '../../client/internal.ts';
import { PODS_TOPIC, REMOTE_TOPICS } from '../../common/contract/rbac.ts';
import { ALERTING_KINDS } from '../../common/contract/trouble.ts';
import { messageOf } from '../../common/errors.ts';
import type { HostPort } from '../../common/lib/addresses.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { type Probes, startProbes } from '../../common/lib/probes.ts';
import { VERSION } from '../../common/version.ts';
import {
  Alertmanager,
  createSenderMetrics,
  Identity,
  Journal,
  Lists,
  Matches,
  type Policy,
  patienceMsOf,
  Selection,
  Sender,
  type SenderMetrics,
} from '../../pod-logs/alerts/index.ts';
import type { CommandContext } from '../context.ts';
import { CliError } from '../failures.ts';
import { authoritiesOf, headersOf, loggerAccessOf } from './alerts-credentials.ts';
import { ALERTS_PER_SEVERITY, type AlertOptions } from './alerts-options.ts';

const ROUND_MS = 30_000;
/** The loggers get this rest even after a slow search. */
const PAUSE_MIN_MS = 10_000;
const CONNECT_TIMEOUT_MS = 5000;
/** Unlike other commands, the sender does not ask which topics exist: it must start while the loggers are down, and cover later topics. */
const DEFAULT_TOPICS = [`${PODS_TOPIC}*`, REMOTE_TOPICS];

type Context = CommandContext<AlertOptions>;

function policyOf({ invocation }: Context, query: string): Policy {
  const { options, client, kube } = invocation;
  const topics = options.allTopics ? ['*'] : (options.topic ?? DEFAULT_TOPICS);
  const kinds = options.kind ?? ALERTING_KINDS;
  const loggers = [client.target, client.consul?.urls, invocation.cluster, kube?.context, kube?.release];
  const more = [...(options.exclude ?? []), ...(options.search ?? []).map(({ name }) => name)];
  const selected = JSON.stringify([loggers, query, topics, kinds, ...more]);
  return {
    sender: options.sender ?? `dlog-${hash('sha256', selected).slice(0, 12)}`,
    topics,
    kinds,
    limit: options.limit ?? ALERTS_PER_SEVERITY,
    externalUrl: options.externalUrl,
    omitsCause: options.omitCause === true,
    remoteCauses: options.remoteCause,
  };
}

/** The sender is always ready, so that an Alertmanager that is down does not block `helm upgrade --wait`. */
async function serveMetrics(
  place: HostPort | undefined,
  { registry }: SenderMetrics,
): Promise<Probes | null> {
  if (place === undefined) return null;
  const metrics = async () => ({ contentType: registry.contentType, body: await registry.metrics() });
  return await startProbes({ ...place, notReady: () => null, metrics }).catch((cause: unknown) => {
    throw new CliError('failed', messageOf(cause), { cause, hint: 'choose another --metrics-address' });
  });
}

/** Closes its connections when `cleanup` ends. */
export async function senderOf(
  context: Context,
  query: string,
  cleanup: AsyncDisposableStack,
): Promise<Sender> {
  const { invocation, terminal } = context;
  const { options, timeoutMs } = invocation;
  const { signal } = terminal;
  const policy = policyOf(context, query);
  const headers = headersOf(options);
  const selection = new Selection({
    query,
    topics: policy.topics,
    excluded: options.exclude,
    loggers: options.loggers,
  });
  // Without dlog's listener for retries, which ends the command at a TLS problem.
  const settings = { ...context.options, ...loggerAccessOf(context), onRetry: () => {} };
  const client = new LogClient(settings);
  cleanup.defer(() => client.close());
  // A client gives up on a request that is much later than its search's timeout, and repeats it. Only the trouble list must not be repeated.
  const patient = new LogClient({ ...settings, requestTimeoutMs: patienceMsOf(timeoutMs) });
  cleanup.defer(() => patient.close());
  const listClient = {
    searchTrouble: patient.searchTrouble.bind(patient),
    topics: client.topics.bind(client),
  };
  const http = new Http(CONNECT_TIMEOUT_MS, accessOf(authoritiesOf(options)));
  cleanup.defer(() => http.close());
  const metrics = createSenderMetrics({ version: VERSION, node: process.version });
  const probes = await serveMetrics(options.metricsAddress, metrics);
  cleanup.defer(() => probes?.close());
  return new Sender({
    lists: new Lists(listClient, selection, timeoutMs, signal),
    searches: (options.search ?? []).map((search) => new Matches(search, client, selection, signal)),
    alertmanagers: [...new Set(options.alertmanager)].map(
      (url) => new Alertmanager(url, http, headers, signal),
    ),
    identity: new Identity(policy, () =>
      client.topics({ signal: AbortSignal.any([signal, deadlineSignal(patienceMsOf(timeoutMs))]) }),
    ),
    policy,
    // An interruption aborts the requests, which is no failure.
    journal: new Journal((text) => void (signal.aborted || terminal.out(text))),
    metrics,
  });
}

/** Leaves the alerts firing when it ends, because the next sender continues them. */
export async function sendAlerts(context: Context, query: string): Promise<void> {
  const { signal } = context.terminal;
  await using cleanup = new AsyncDisposableStack();
  const sender = await senderOf(context, query, cleanup);
  while (!signal.aborted) {
    const nextMs = performance.now() + ROUND_MS;
    await sender.round();
    await sleep(Math.max(PAUSE_MIN_MS, nextMs - performance.now()), undefined, { signal }).catch(() => {});
  }
}
