// Serves Kafka's clients, if a port is set for them. Only then is the protocol's code loaded, because it
// takes memory.

import type { Logger as PinoLogger } from 'pino';
import type { LoggerConfig } from '../common/config.ts';
import { inUrl, type KafkaAddresses, parseHostPort } from '../common/lib/addresses.ts';
import { realClock } from '../common/lib/clock.ts';
import { deadlineSignal } from '../common/lib/deadline.ts';
import { asSettingError } from '../common/lib/program.ts';
import { EXPANDED_MAX_BYTES, KAFKA_RECORDS_PER_BATCH_MAX, MESSAGE_MAX_BYTES } from '../common/limits.ts';
import type { Audit, Certificate, Reviews, Tokens } from '../common/security/index.ts';
import type { WireTransport } from '../consensus/peers/index.ts';
import {
  addressFrom,
  type KafkaMetrics,
  type KafkaPeer,
  type KafkaServer,
  loadKafka,
  type PingLeader,
} from '../interfaces/kafka/index.ts';
import type { DurableLog } from '../storage/log/index.ts';
import { type LoggerService, type ReplicatedLog, Waiters } from '../storage/operations/index.ts';
import type { FileSystem } from './metrics/gauges.ts';

const templatesOf = (config: LoggerConfig): Record<string, string> => ({
  DLOG_KAFKA_ADVERTISED: config.kafkaAdvertised,
  DLOG_KAFKA_OUTSIDE_ADVERTISED: config.kafkaOutsideAdvertised,
});

/** Describes contradicting settings, one line each. */
export function kafkaProblems(config: LoggerConfig): string[] {
  const { id, kafkaPort, kafkaOutsidePort, kafkaOutsideAdvertised } = config;
  const problems: string[] = [];
  const needed = { DLOG_KAFKA_PORT: kafkaPort, DLOG_KAFKA_OUTSIDE_ADVERTISED: kafkaOutsideAdvertised };
  if (kafkaOutsidePort !== 0)
    for (const [variable, value] of Object.entries(needed))
      if (!value) problems.push(`${variable} must be set if DLOG_KAFKA_OUTSIDE_PORT is set`);
  // The ordinal may make a port too large. The other loggers would reject such an address, and this logger with it.
  for (const [variable, template] of Object.entries(templatesOf(config))) {
    const address = addressFrom(template, id);
    if (/[,;]/.test(template))
      problems.push(
        `${variable} is ${template}: expected one host:port, that of this logger. {ordinal} lets all loggers share the setting`,
      );
    else if (template !== '' && parseHostPort(address) === null)
      problems.push(`${variable} is ${template}: for ${id} that is ${address}, which is not host:port`);
  }
  return problems;
}

/** Clients on this machine can use an address that stands for all interfaces, so it does not stop the logger. */
export const kafkaWarnings = (config: LoggerConfig): string[] =>
  Object.entries(templatesOf(config))
    .filter(([, template]) => /^(0\.0\.0\.0|\[?[0:]+\]?):[^:]+$/.test(template))
    .map(
      ([variable, template]) =>
        `${variable} is ${template}: clients are sent to this address, but can reach it only from this machine. Use a host name instead. The address to listen on is set by DLOG_API_HOST`,
    );

/** Null if no port is set. `peer` is the address of the replication listener. */
export function kafkaAddressesOf(config: LoggerConfig, peer: string): KafkaAddresses | null {
  if (config.kafkaPort === 0) return null;
  const inside = config.kafkaAdvertised || `${inUrl(parseHostPort(peer)?.host ?? '')}:${config.kafkaPort}`;
  const outside = config.kafkaOutsidePort === 0 ? '' : config.kafkaOutsideAdvertised;
  return {
    inside: addressFrom(inside, config.id),
    outside: outside === '' ? null : addressFrom(outside, config.id),
  };
}

export interface KafkaParts {
  readonly config: LoggerConfig;
  readonly addresses: KafkaAddresses;
  readonly log: DurableLog;
  readonly replicated: ReplicatedLog;
  readonly service: LoggerService;
  readonly transport: Pick<WireTransport, 'kafkaAddresses' | 'absentMs' | 'calls'>;
  readonly tokens: (() => Tokens) | null;
  readonly reviews: Reviews | undefined;
  readonly audit: Audit;
  readonly tls: (() => Certificate) | null;
  readonly disk: () => Promise<FileSystem>;
  readonly out: PinoLogger;
  readonly metrics: KafkaMetrics;
}

/** A follower hears of a commit within a heartbeat, unless it is behind. */
const FORWARDED_COMMIT_WAIT_MS = 1000;

export async function serveKafka(parts: KafkaParts): Promise<KafkaServer> {
  const { config, replicated, service, tokens, reviews, audit, tls, out, metrics } = parts;
  const { id, cluster } = config;
  const { ElectionHold, forwarding, kafkaHandlers, KafkaServer } = await loadKafka();
  const commits = new Waiters();
  replicated.onCommit((commit) => commits.set(commit));
  const election = new ElectionHold(realClock, servePings(parts));
  replicated.onRole((role) => election.set(role.kind === 'leader' || role.leader !== null));
  const server = new KafkaServer({
    id,
    cluster,
    service,
    limits: {
      recordBytes: config.recordLimitBytes,
      batchBytes: config.bodyLimitBytes,
      messageBytes: Math.max(config.bodyLimitBytes, MESSAGE_MAX_BYTES),
      plainBytes: Math.max(config.bodyLimitBytes, EXPANDED_MAX_BYTES),
      maxRecords: KAFKA_RECORDS_PER_BATCH_MAX,
    },
    handlers: kafkaHandlers({
      retentionMs: config.retentionMs,
      retentionBytes: config.retentionBytes,
      segmentBytes: config.segmentSizeBytes,
      securityProtocol: `${tokens === null ? '' : 'SASL_'}${tls === null ? 'PLAINTEXT' : 'SSL'}`,
      commit: () => replicated.commit,
      dataDirectory: config.dataDir,
      async sizes() {
        const { freeBytes, sizeBytes } = await parts.disk();
        return { volumeBytes: sizeBytes, freeBytes };
      },
    }),
    forward: forwarding({
      service,
      calls: parts.transport.calls,
      commit: () => replicated.commit,
      reached: (commit) => commits.wait(commit - 1, deadlineSignal(FORWARDED_COMMIT_WAIT_MS)),
    }),
    members: () => peersOf(parts),
    leader() {
      const { role } = replicated;
      const leader = role.kind === 'leader' ? { id } : role.leader;
      return leader === null ? null : { id: leader.id, epoch: role.epoch };
    },
    election,
    tokens,
    reviews,
    audit,
    tls,
    maxPendingBytes: config.maxPendingBytes,
    log: out,
    metrics,
  });
  const host = config.apiHost;
  await asSettingError('DLOG_KAFKA_PORT', server.listen('inside', { host, port: config.kafkaPort }));
  if (config.kafkaOutsidePort !== 0)
    await asSettingError(
      'DLOG_KAFKA_OUTSIDE_PORT',
      server.listen('outside', { host, port: config.kafkaOutsidePort }),
    );
  return server;
}

/** Replies to the pings of other loggers, and returns the function that pings the leader from here. */
function servePings({ replicated, transport: { calls } }: KafkaParts): PingLeader {
  calls.serve('ping', async () => null);
  return () => {
    const { role } = replicated;
    return role.kind === 'leader' || role.leader === null ? null : calls.call(role.leader.id, 'ping', {});
  };
}

/** A connection that breaks is usually back well within this time, so clients do not see a logger come and go. */
const ABSENT_MAX_MS = 1000;

/** This logger, which need not be a member yet, and the members. */
export function peersOf({
  config,
  addresses,
  log,
  service,
  transport,
}: Pick<KafkaParts, 'config' | 'addresses' | 'log' | 'service' | 'transport'>): readonly KafkaPeer[] {
  // `connected` is the leader's view, so all loggers agree even if two followers cannot reach each other.
  const others = service.cluster
    .membership()
    .members.filter(({ id }) => id !== config.id)
    .map(({ id, connected, end }) => ({
      id,
      addresses: transport.kafkaAddresses(id),
      isUp: connected || transport.absentMs(id) < ABSENT_MAX_MS,
      end,
    }));
  return [{ id: config.id, addresses, isUp: true, end: log.end }, ...others];
}
