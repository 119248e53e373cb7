// Builds what decides about access, for both protocols, and finds the ways to pods' lines that the configuration leaves open.

import { ConfigError, type LoggerConfig } from '../common/config.ts';
import type { Opening } from '../common/contract/index.ts';
import { isPodTopic, isRemoteTopic } from '../common/contract/rbac.ts';
import { connectReviewer } from '../common/kubernetes/index.ts';
import { isLoopback } from '../common/lib/addresses.ts';
import { realClock } from '../common/lib/clock.ts';
import { RateLimitedLog } from '../common/lib/rate-limited-log.ts';
import {
  followSetting,
  type RemoteTokens,
  Reviews,
  readRemoteTokens,
  readTokens,
  Tokens,
} from '../common/security/index.ts';
import type { Access } from '../interfaces/http/index.ts';
import type { Service } from '../storage/operations/index.ts';
import type { LoggerContext } from './cluster.ts';
import type { Check } from './health/checks.ts';
import { kubernetesHooks } from './metrics/metrics.ts';

export const needsTokens = (config: LoggerConfig): boolean =>
  config.apiTokensDir !== '' || config.kubernetesAccess;

/** Null if no tokens are required. */
export async function accessOf(
  context: LoggerContext,
  service: Service,
  stack: AsyncDisposableStack,
): Promise<Access | null> {
  const { apiTokensDir, remoteTokensDir, kubernetesAccess, metricsNeedToken } = context.config;
  if (remoteTokensDir !== '' && apiTokensDir === '')
    throw new ConfigError(['DLOG_REMOTE_TOKENS_DIR needs DLOG_API_TOKENS_DIR']);
  if (!needsTokens(context.config)) return null;
  return {
    tokens: await tokensOf(context, stack),
    reviews: kubernetesAccess ? await reviewsOf(context, service, stack) : undefined,
    metricsNeedToken: metricsNeedToken || kubernetesAccess,
  };
}

/** The two directories are followed separately, so that a bad file in one does not keep a revoked token of the other valid. */
async function tokensOf(
  { config, out, health }: LoggerContext,
  stack: AsyncDisposableStack,
): Promise<() => Tokens> {
  const none = new Tokens([]);
  if (config.apiTokensDir === '') return () => none;
  const local = await followSetting((last: Tokens | null) => readTokens(config.apiTokensDir, last), {
    variable: 'DLOG_API_TOKENS_DIR',
    what: 'API tokens',
    log: out,
  });
  stack.defer(() => local.stop());
  if (config.remoteTokensDir === '') return () => local.current;
  const read = (last: RemoteTokens | null) => readRemoteTokens(config.remoteTokensDir, last);
  const remote = await followSetting(read, {
    variable: 'DLOG_REMOTE_TOKENS_DIR',
    what: 'Tokens of remote clusters',
    log: out,
  });
  stack.defer(() => remote.stop());
  const join = () => ({
    local: local.current,
    remote: remote.current,
    all: local.current.withRemote(remote.current),
  });
  let joined = join();
  const tokens = (): Tokens => {
    if (joined.local !== local.current || joined.remote !== remote.current) joined = join();
    return joined.all;
  };
  health.add(remoteTokensCheck(tokens));
  return tokens;
}

const remoteTokensCheck = (tokens: () => Tokens): Check => ({
  code: 'remote-token-invalid',
  runbook: 'remote-cluster-silent.md',
  find() {
    const { problems } = tokens();
    return problems.length === 0 ? null : `Tokens of remote clusters are refused: ${problems.join('; ')}`;
  },
});

async function reviewsOf(
  { config, out, metrics, opened }: LoggerContext,
  { topics }: Service,
  stack: AsyncDisposableStack,
): Promise<Reviews> {
  const reviewer = await connectReviewer(config.namespace, kubernetesHooks(metrics, out).onCall);
  stack.defer(() => reviewer.close());
  const warnings = new RateLimitedLog(out);
  let listed: unknown;
  let names: string[] = [];
  return new Reviews({
    reviewer,
    namespace: reviewer.namespace,
    sameNamespaces: config.sameNamespaces.split(',').filter(Boolean),
    now: realClock.now,
    onFailure: (reason) =>
      warnings.warn('', { event: 'review-failed', reason }, 'Cannot check access with the Kubernetes API'),
    isUsers: (name) => topics.find({ name })?.settings.isAudit === false,
    lastWriteMs: (name) => topics.find({ name })?.partitions[0]?.lastLogMs ?? 0,
    topics() {
      const list = opened.log.tables.committed.list();
      if (list !== listed || names[0] !== topics.default.name) names = topics.all.map(({ name }) => name);
      listed = list;
      return names;
    },
  });
}

/** Without remote clusters, a name such as `remote-pods.mine` belongs to a user's own topic. */
const holdsPodLogs = ({ remoteTokensDir }: LoggerConfig, topic: string): boolean =>
  isPodTopic(topic) || (remoteTokensDir !== '' && isRemoteTopic(topic));

/** Reading the leader's output needs no token. The default topic may have been given the name of a topic for pod logs. */
export const mayPrint = (config: LoggerConfig, topic: string, isDefault: boolean): boolean =>
  !needsTokens(config) || (isDefault && !holdsPodLogs(config, topic));

/** Empty unless the log has pods' lines and other machines can connect. A logger cannot know what a NetworkPolicy prevents. */
export function openingsOf(config: LoggerConfig, topics: readonly string[]): Opening[] {
  if (isLoopback(config.apiHost) || !topics.some((topic) => holdsPodLogs(config, topic))) return [];
  const isClosed = needsTokens(config);
  const anyone = (port: number): string => `anyone who reaches port ${port}`;
  const all: readonly (readonly [isOpen: boolean, what: string, to: string, allows: string])[] = [
    [!isClosed, 'api', anyone(config.apiPort), 'read and delete all logs'],
    [!isClosed && config.kafkaPort !== 0, 'kafka', anyone(config.kafkaPort), 'read and delete all logs'],
    [
      isClosed && !config.kubernetesAccess && !config.metricsNeedToken,
      'metrics',
      anyone(config.apiPort),
      'see the names and sizes of topics',
    ],
    [
      config.peerTlsCertFile === '' && !isLoopback(config.peerHost),
      'replication',
      anyone(config.peerPort),
      'act as a logger and copy all logs',
    ],
    [
      config.consulToken + config.consulTokenFile === '',
      'consul',
      'anyone who reaches Consul',
      'disturb elections',
    ],
    [
      config.printRecords && !isClosed,
      'output',
      'anyone who can read the output of the loggers',
      'see log lines from all namespaces',
    ],
  ];
  return all.filter(([isOpen]) => isOpen).map(([, what, to, allows]) => ({ what, to, allows }));
}
