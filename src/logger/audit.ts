// Connects the audit to the log. The leader appends the entries of all loggers, past the checks that keep clients out of the topic.
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeBatch } from '../common/batch/index.ts';
import { AUDIT_TOPIC } from '../common/contract/rbac.ts';
import { LoggerError, messageOf } from '../common/errors.ts';
import { realClock } from '../common/lib/clock.ts';
import { RateLimitedLog } from '../common/lib/rate-limited-log.ts';
import { Audit, AuditTrail } from '../common/security/index.ts';
import type { Log, Topic } from '../storage/log/index.ts';
import type { Appends } from '../storage/operations/index.ts';
import type { Cluster, LoggerContext } from './cluster.ts';

const FLUSH_EVERY_MS = 1000;

/** Undefined also if a user's topic has the name. */
export function auditTopicIn({ tables }: Pick<Log, 'tables'>): Topic | undefined {
  const topic = tables.atEnd.named(AUDIT_TOPIC);
  return topic?.settings.isAudit ? topic : undefined;
}

/** Call it before the ports open: the last entries are sent after they have closed. */
export function auditOf(
  { config, out, opened, material }: LoggerContext,
  { replicated, transport }: Cluster,
  appends: Appends,
  stack: AsyncDisposableStack,
): Audit {
  const appendHere = async (partition: number, lines: readonly string[]): Promise<void> => {
    const topic = auditTopicIn(opened.log);
    const place = topic?.partitions[partition] ?? topic?.partitions.at(-1);
    if (!topic || !place)
      throw new LoggerError('unknown-topic', `${AUDIT_TOPIC} is not the topic of the audit log`);
    const records = lines.map((line) => ({ value: Buffer.from(line) }));
    const bytes = encodeBatch(records, { timestampMs: 0, producer: null });
    await appends.appendBatch({ bytes, count: lines.length, producer: null }, place.number, topic.settings);
  };
  transport.calls.serve('audit', async (call) =>
    call ? appendHere(call.partition, call.lines).then(() => null, messageOf) : 'the call is invalid',
  );
  // DLOG_LOG_LEVEL silences neither the lines nor their loss.
  const log = out.child({}, { level: 'info' });
  const warnings = new RateLimitedLog(log);
  const trail = new AuditTrail({
    id: config.id,
    clock: realClock,
    hasTopic: () => auditTopicIn(opened.log) !== undefined,
    warn: (fields, text) => warnings.warn('', fields, text),
    async append(partition, lines) {
      const { role } = replicated;
      if (role.kind === 'leader') return await appendHere(partition, lines);
      if (role.leader === null) throw new LoggerError('no-leader');
      const problem = await transport.calls.call(role.leader.id, 'audit', { partition, lines });
      if (problem !== null) throw new Error(problem);
    },
  });
  const timer = setInterval(() => void trail.flush(), FLUSH_EVERY_MS);
  stack.defer(async () => {
    clearInterval(timer);
    await Promise.race([trail.flush(), sleep(config.shutdownTimeoutMs / 10, undefined, { ref: false })]);
    trail.reportUnsent();
  });
  // The chart gives all loggers one key for replication. Whoever has it can copy the whole log anyway.
  return new Audit(log, config.audit, realClock.now, trail, material.peerTls?.().key);
}
