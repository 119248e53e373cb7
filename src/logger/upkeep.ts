// The periodic work of a logger: statistics, the recovery mark, reports, health, the leader's fitness, configured topics and retention.
import type { LogRetention } from '../cleaner/index.ts';
import { messageOf } from '../errors.ts';
import type { Kubernetes } from '../kubernetes/index.ts';
import { watchFitness } from '../leadership/index.ts';
import { everySecond } from '../lib/periodic.ts';
import { keepTopics, type Service } from '../service/index.ts';
import type { Cluster, LoggerContext } from './cluster.ts';
import { declaredTopics } from './declared-topics.ts';
import { checkHealth } from './health/index.ts';

/** Starts the periodic work, and follows the members that the StatefulSet wants. */
export function keepUp(
  context: LoggerContext & { readonly hasBucket: boolean },
  { wantedMembers }: Kubernetes,
  { replicated, history, reports, label }: Cluster,
  service: Service,
  stack: AsyncDisposableStack,
): void {
  const { config, out, opened, recent, health } = context;
  const ending = new AbortController();
  stack.defer(() => ending.abort());
  const { signal } = ending;
  const logged =
    (level: 'warn' | 'error', text: string) =>
    (error: unknown): void =>
      out[level](`${text}: ${messageOf(error)}`);
  recent.keep(() => {
    const { role, commit, members } = replicated;
    return { role: role.kind, epoch: role.epoch, commit, topics: service.topics(), members };
  }, signal);
  wantedMembers.start((ids) => replicated.setWantedMembers(ids));
  // The closer the mark is to the end of the log, the shorter is the tail that recovery must judge after a crash.
  everySecond(() => opened.log.saveMark(), logged('error', 'The recovery mark was not saved'), signal);
  // Measured on its own, so that a disk that hangs does not hold up the reports.
  let capacityBytes: number | undefined;
  everySecond(
    async () => {
      capacityBytes = await opened.log.measureCapacity();
    },
    logged('error', 'Free space was not measured'),
    signal,
  );
  const limitToFollowers = (): void => opened.log.limitToFollowers(reports.followersCapacityBytes);
  replicated.onRole(limitToFollowers);
  everySecond(
    async () => {
      limitToFollowers();
      reports.send(health.warnings, capacityBytes);
    },
    logged('error', 'Nothing was reported to the others'),
    signal,
  );
  everySecond(() => history.save(), logged('warn', 'The leadership history was not saved'), signal);
  everySecond(checkHealth(context, service, replicated), logged('error', 'Health was not checked'), signal);
  watchFitness({ replicated, log: opened.log, reports, label, out }, signal);
  if (config.topics.length > 0 || config.topicsFile !== '') {
    const note = (obstacle: string): void =>
      out.warn({ event: 'declared-topics' }, `Declared topics cannot be applied: ${obstacle}`);
    everySecond(
      keepTopics(() => declaredTopics(config), service, note),
      logged('error', 'Declared topics cannot be applied'),
      signal,
    );
  }
  const { retentionBytes: maxBytes, retentionMs: maxAgeMs } = config;
  // Until the log has taken note of this logger's bucket, its retention would delete records that are to be saved.
  const retention = (): LogRetention =>
    context.hasBucket && opened.log.tables.committed.bucket === null
      ? { maxBytes: 0, maxAgeMs: 0 }
      : { maxBytes, maxAgeMs };
  // What is written between two runs must fit into the space that retention leaves free.
  if (maxBytes > 0 || maxAgeMs > 0)
    everySecond(
      () => replicated.retain(retention()),
      logged('error', 'Old segments cannot be removed'),
      signal,
    );
  const { cleaner } = service;
  everySecond(() => cleaner.expire(retention()), logged('error', 'Old records cannot be expired'), signal);
  everySecond(() => cleaner.reclaim(retention()), logged('error', 'Space cannot be reclaimed'), signal);
  everySecond(() => cleaner.compact(), logged('error', 'A topic cannot be compacted'), signal);
}
