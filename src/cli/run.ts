// Runs one command with its own client, and closes the client however the command ends.

import { ClientError, type ClientOptions, LogClient } from '../client/index.ts';
import { PODS_TOPIC } from '../common/contract/rbac.ts';
import { deadlineSignal } from '../common/lib/deadline.ts';
import { type AccessRole, tokenWith } from '../common/security/index.ts';
import type { Invocation, Terminal } from './context.ts';
import { CliError, NoKubeconfig } from './failures.ts';
import { KubeLoggers } from './kube/index.ts';
import { ERASE_LINE } from './progress.ts';
import { RetryLog } from './retry-log.ts';

/** Longer than usual, because a port-forward goes through the API server and a kubelet. */
const KUBE_LIMITS = { connectTimeoutMs: 5_000, requestTimeoutMs: 7_000 };
/** After this long, tell the user why dlog is waiting. */
const EXPLAIN_AFTER_MS = 1000;
/** A call that has failed for less time by then has probably been answered by another logger. */
const FAILING_MS = 250;
/** Also bounds the wait for another program that accepts connections and does not answer. */
const PROBE_TIMEOUT_MS = 500;

/** Rejects with ClientError, CliError or an unexpected error. Failed attempts are added to `retryLog`. */
export async function run(
  asked: Invocation,
  given: Terminal,
  retryLog: RetryLog = new RetryLog(),
): Promise<void> {
  try {
    await runWithClient(asked, given, retryLog);
  } catch (error) {
    const local = error instanceof NoKubeconfig ? (asked.withoutKubeconfig ?? []) : [];
    const listeners = await Promise.all(local.map(listenerAt));
    if (!listeners.includes('logger')) throw error;
    await runWithClient({ ...asked, kube: null, local }, given, retryLog);
  }
}

async function runWithClient(asked: Invocation, given: Terminal, retryLog: RetryLog): Promise<void> {
  const { act, roles } = asked.behaviour;
  const located = await withToken(await withLocalLogger(asked), roles);
  const hopeless = new AbortController();
  const terminal = { ...given, signal: AbortSignal.any([given.signal, hopeless.signal]) };
  const kube = await openKube(located, terminal, (error) => hopeless.abort(error));
  const invocation = { ...located, podNamespaces: podNamespacesOf(located, kube) };
  if (terminal.isScreen && namesLoggers(located, kube))
    terminal.note(
      `dlog: -n names the namespace of the loggers here, so it does not filter; to search only its pods, add namespace:=${located.kube?.namespace} to the query`,
    );
  const found = kube && accessTo(kube, kube.token);
  // The client's deadlines are made for a failover within a cluster, and a person may be far from it.
  const patient = { ...invocation.client, ...found, maxTimeoutMs: invocation.timeoutMs };
  const options = retryLog.watch(patient, (error) => hopeless.abort(error));
  const client = new LogClient(options);
  const explaining = setTimeout(() => explainWait(invocation, terminal, retryLog), EXPLAIN_AFTER_MS);
  try {
    const release = kube?.release ?? null;
    await act({ client, options, invocation, release, terminal, retryLog }, ...invocation.values);
    // `dlog tail --follow` returns normally when it is aborted, whatever the reason.
    hopeless.signal.throwIfAborted();
  } finally {
    clearTimeout(explaining);
    await client.close();
    await kube?.close();
  }
}

/** Without an address, uses the logger on this machine. While none answers, the client tries every port that is in use, or all. */
async function withLocalLogger(invocation: Invocation): Promise<Invocation> {
  const { client, local } = invocation;
  if (local.length === 0) return invocation;
  const probed = invocation.behaviour.roles.length > 0 ? local : [];
  const found = await Promise.all(probed.map(async (url) => ({ url, is: await listenerAt(url) })));
  const logger = found.find(({ is }) => is === 'logger');
  const busy = found.filter(({ is }) => is !== 'nothing').map(({ url }) => url);
  const target = logger ? [logger.url] : busy.length > 0 ? busy : local;
  return { ...invocation, client: { ...client, target } };
}

async function listenerAt(url: string): Promise<'logger' | 'other' | 'nothing'> {
  try {
    const response = await fetch(`${url}/livez`, { signal: deadlineSignal(PROBE_TIMEOUT_MS) });
    const { id } = (await response.json()) as { id?: unknown };
    return typeof id === 'string' ? 'logger' : 'other';
  } catch (error) {
    const { code } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
    return code === 'ECONNREFUSED' ? 'nothing' : 'other';
  }
}

/** In a logger's container, uses one of the logger's own tokens. */
async function withToken(invocation: Invocation, roles: readonly AccessRole[]): Promise<Invocation> {
  const { client, tokensDir } = invocation;
  if (tokensDir === null || roles.length === 0) return invocation;
  const token = await tokenWith(roles, tokensDir);
  return token === null ? invocation : { ...invocation, client: { ...client, token } };
}

const namesLoggers = ({ kube }: Invocation, loggers: KubeLoggers | null): boolean =>
  kube?.mayNamePods === true && kube.namespace === loggers?.namespaces.loggers;

/** In a search, -n selects pods unless it names the loggers' namespace. For dlog logs, the default is the context's. */
function podNamespacesOf(invocation: Invocation, loggers: KubeLoggers | null): readonly string[] {
  const { podNamespaces, behaviour, options } = invocation;
  if ((options as { allNamespaces?: true }).allNamespaces) return [];
  if (namesLoggers(invocation, loggers)) return [];
  const isDefault = loggers !== null && behaviour.followsKubectl && podNamespaces.length === 0;
  return isDefault ? [loggers.namespaces.context] : podNamespaces;
}

function accessTo({ targets, dial }: KubeLoggers, token: (() => string) | null): ClientOptions {
  return { target: targets, dial, ...(token && { token }), ...KUBE_LIMITS };
}

/** Asks for what the command needs anyway, since the status may take a review of every namespace. The command reports other failures. */
async function refusesToken(options: ClientOptions, [namespace]: readonly string[], until: AbortSignal) {
  const client = new LogClient(options);
  const signal = AbortSignal.any([until, deadlineSignal(KUBE_LIMITS.requestTimeoutMs)]);
  const call = namespace ? client.topic(`${PODS_TOPIC}.${namespace}`, { signal }) : client.status({ signal });
  const outcome = await call.catch((error: unknown) => error).finally(() => client.close());
  return outcome instanceof ClientError && outcome.code === 'unauthorized';
}

async function openKube(invocation: Invocation, { signal }: Terminal, onHopeless: (error: CliError) => void) {
  const { kube, timeoutMs, client, behaviour } = invocation;
  if (kube === null) return null;
  const deadline = deadlineSignal(timeoutMs);
  try {
    const either = AbortSignal.any([signal, deadline]);
    const sendsUsersToken = client.token !== undefined || behaviour.relaysTokens;
    const loggers = await KubeLoggers.open({ ...kube, sendsUsersToken }, either);
    loggers.onRefused = onHopeless;
    if (client.token === undefined && behaviour.roles.length > 0)
      await loggers.logIn(either, (token) =>
        refusesToken(
          { ...client, ...accessTo(loggers, () => token) },
          podNamespacesOf(invocation, loggers),
          either,
        ),
      );
    return loggers;
  } catch (cause) {
    if (cause !== deadline.reason) throw cause;
    throw new CliError('kube-unreachable', `the API server did not answer within ${timeoutMs / 1000} s`, {
      cause,
    });
  }
}

function explainWait({ json, timeoutMs }: Invocation, terminal: Terminal, retryLog: RetryLog): void {
  if (json || retryLog.failingMs < FAILING_MS) return;
  // A command may be drawing its progress in this line.
  terminal.progress?.write(ERASE_LINE);
  terminal.note(`dlog: ${retryLog.text}; trying again, up to ${timeoutMs / 1000} s`);
}
