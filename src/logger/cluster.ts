// The logger as a member of its cluster: its addresses, its register and session in Consul, the links to the other loggers, and the driver of
// replication that uses them.
import { randomUUID } from 'node:crypto';
import type { Logger as PinoLogger } from 'pino';
import { ConfigError, type LoggerConfig } from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import { isLoopback, type KafkaAddresses, reachableHost } from '../common/lib/addresses.ts';
import { realClock } from '../common/lib/clock.ts';
import { asSettingError, EXIT_SOFTWARE } from '../common/lib/program.ts';
import type { StartGrace } from '../common/lib/start-grace.ts';
import type { MemoryBudget } from '../common/memory/memory-budget.ts';
import { createElection, type Election } from '../consensus/consul/index.ts';
import { createTransport, type HeartbeatThread, type WireTransport } from '../consensus/peers/index.ts';
import { DEFAULT_TIMINGS, type Seed, stuckLimits } from '../consensus/replica/index.ts';
import {
  type LabelKeeper,
  LeadershipHistory,
  Reports,
  Routing,
  reportConsul,
  reportElection,
  reportLeadership,
  reportMembers,
} from '../leadership/index.ts';
import type { DataDirectory } from './data-directory.ts';
import { ReplicationDriver } from './driver/index.ts';
import type { HealthWatch } from './health/watch.ts';
import { kafkaAddressesOf } from './kafka.ts';
import type { Material } from './material.ts';
import { type Metrics, onConsulCall, wireMetrics } from './metrics/metrics.ts';
import type { RecentStats } from './metrics/stats.ts';

/** Ends the process at once, because continuing could lose records or use a wrong identity. */
export type Die = (exitCode: number, reason: string) => void;

/** What several parts of a logger need: its settings, addresses, log and metrics. */
export interface LoggerContext {
  readonly config: LoggerConfig;
  readonly out: PinoLogger;
  /** The destination of `out`. */
  readonly stdout: NodeJS.EventEmitter & { write(line: string): unknown };
  readonly die: Die;
  readonly thread: HeartbeatThread | undefined;
  readonly self: { readonly id: string; readonly uid: string; readonly peer: string };
  readonly apiUrl: string;
  readonly kafka: KafkaAddresses | null;
  readonly opened: DataDirectory;
  readonly metrics: Metrics;
  readonly recent: RecentStats;
  readonly memory: MemoryBudget;
  readonly material: Material;
  readonly grace: StartGrace;
  readonly health: HealthWatch;
}

export interface Cluster {
  readonly election: Election;
  readonly transport: WireTransport;
  readonly replicated: ReplicationDriver;
  readonly history: LeadershipHistory;
  readonly reports: Reports;
  readonly label: LabelKeeper;
  readonly routing: Routing;
}

interface Joining extends Pick<Cluster, 'election' | 'transport' | 'reports' | 'label'> {
  /** Set if a new log begins with a backup. */
  readonly seed: (() => Seed | string | null) | undefined;
  readonly preferredSuccessors: () => readonly string[];
}

export function contextOf(given: Omit<LoggerContext, 'self' | 'apiUrl' | 'kafka'>): LoggerContext {
  const { config, opened, material } = given;
  const scheme = material.apiTls === null ? 'http' : 'https';
  const api = `${reachableHost(config.apiHost, config.podIp)}:${config.apiPort}`;
  const apiUrl = config.apiUrl ?? `${scheme}://${api}`;
  const peer = config.peerAddress ?? `${reachableHost(config.peerHost, config.podIp)}:${config.peerPort}`;
  // With tokens and without TLS between loggers, other machines reach only the ports for clients.
  const kafka = kafkaAddressesOf(
    config,
    config.peerAddress === null && isLoopback(config.peerHost) ? api : peer,
  );
  return { ...given, apiUrl, kafka, self: { id: config.id, uid: opened.log.uid, peer } };
}

/** Connects to Consul and listens for the other loggers. The driver does nothing until it is started. */
export async function joinCluster(
  context: LoggerContext,
  { label, seed }: Pick<Joining, 'label' | 'seed'>,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  const election = electionOf(context);
  stack.defer(() => election.close());
  stack.defer(() => election.catalog.remove());
  const transport = await asSettingError('DLOG_PEER_PORT or DLOG_BEAT_PORT', transportOf(context));
  const history = new LeadershipHistory(context.opened.log, context.config.dataDir);
  await history.load();
  const reports = new Reports({
    id: context.self.id,
    transport,
    history,
    nowMs: realClock.now,
    wallMs: realClock.wall,
  });
  const preferredSuccessors = (): readonly string[] => routing.preferred;
  const replicated = driverOf(context, { election, transport, reports, label, seed, preferredSuccessors });
  stack.defer(() => replicated.stop());
  reports.follow(replicated);
  const { id, podName } = context.config;
  const routing = new Routing({ id, podName, replicated, label, reports, nowMs: realClock.now });
  return { election, transport, replicated, history, reports, label, routing };
}

function electionOf({ config, grace, die, self, apiUrl, metrics, material }: LoggerContext): Election {
  return createElection({
    urls: config.consulUrls,
    token: material.consul.token,
    ca: material.consul.ca,
    cluster: config.cluster,
    timeoutMs: config.consulTimeoutMs,
    id: self.id,
    uid: self.uid,
    api: apiUrl,
    sessionTtlMs: config.consulSessionTtlMs,
    log: { warn: (message) => grace.warn({}, message) },
    onCall: onConsulCall(metrics),
    onIdentityTaken: (error) => die(ConfigError.exitCode, error.message),
  });
}

function transportOf({
  config,
  out,
  grace,
  thread,
  self,
  apiUrl,
  kafka,
  metrics,
  material,
}: LoggerContext): Promise<WireTransport> {
  return createTransport({
    thread,
    cluster: config.cluster,
    self: { ...self, api: apiUrl, kafka },
    listen: { host: config.peerHost, port: config.peerPort, beatPort: config.beatPort },
    heartbeatMs: DEFAULT_TIMINGS.heartbeatMs,
    suspectMs: stuckLimits(config.bodyLimitBytes).threadMs,
    tls: material.peerTls,
    log: out,
    waiting: grace,
    metrics: wireMetrics(metrics),
  });
}

function driverOf(
  { config, out, grace, die, self, apiUrl, opened, metrics }: LoggerContext,
  { election, transport, reports, label, seed, preferredSuccessors }: Joining,
): ReplicationDriver {
  return new ReplicationDriver({
    self,
    api: apiUrl,
    bootstrap: config.peers.length === 0 ? [self] : config.peers,
    log: opened.log,
    state: opened.state,
    register: election.register,
    sessions: election.sessions,
    transport,
    clock: realClock,
    timings: { leaderStuckMs: stuckLimits(config.bodyLimitBytes).commitMs },
    consulTimeMs: election.timeMs,
    newUuid: randomUUID,
    ...(seed && { seed }),
    onReachable: reportConsul(out, grace),
    onElected: reportElection({ metrics, out }),
    onMembers: reportMembers({ label, metrics, out }),
    onLeadership: (begun) => reportLeadership({ metrics, out }, { ...begun, reason: reports.leads(begun) }),
    preferredSuccessors,
    onTransfer: (reason, fault) => reports.handsOver(reason, fault),
    onNote: (text) => out.info(text),
    onFatal: (cause) => die(EXIT_SOFTWARE, `Replication cannot continue: ${messageOf(cause)}`),
  });
}
