// The periodic work of a logger: statistics, the recovery mark, reports, health, the leader's fitness, and configured topics.

import { messageOf } from '../common/errors.ts';
import type { Kubernetes } from '../common/kubernetes/index.ts';
import { realClock } from '../common/lib/clock.ts';
import { everySecond, spacedOut } from '../common/lib/periodic.ts';
import { watchFitness, watchRoute } from '../leadership/index.ts';
import { keepTopics, type Service } from '../storage/operations/index.ts';
import type { Agreements } from './agreements/index.ts';
import type { Cluster, LoggerContext } from './cluster.ts';
import { agreedTopics } from './declared-topics.ts';
import { releaseCheck, routeCheck, topicsCheck } from './health/checks.ts';
import { checkHealth } from './health/index.ts';
import { type FileSystem, fileSystemOf } from './metrics/gauges.ts';

/** Starts the periodic work, and follows the members that the StatefulSet wants. */
export function keepUp(
  context: LoggerContext,
  { api, wantedMembers }: Kubernetes,
  { replicated, history, reports, label, routing, transport }: Cluster,
  service: Service,
  { declare }: Agreements,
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
    return { role: role.kind, epoch: role.epoch, commit, records: opened.log.tables.recordCount, members };
  }, signal);
  wantedMembers.start((ids) => replicated.setWantedMembers(ids));
  // The closer the mark is to the end of the log, the shorter is the tail that recovery must judge after a crash.
  everySecond(() => opened.log.saveMark(), logged('error', 'The recovery mark was not saved'), signal);
  // Measured on its own, so that a disk that hangs does not hold up the reports.
  let capacityBytes: number | undefined;
  let space: FileSystem | undefined;
  everySecond(
    async () => {
      capacityBytes = await opened.log.measureCapacity();
      space = await fileSystemOf(config.dataDir);
    },
    logged('error', 'Cannot measure the free disk space'),
    signal,
  );
  const limitToFollowers = (): void => opened.log.limitToFollowers(reports.followersCapacityBytes);
  replicated.onRole(limitToFollowers);
  everySecond(
    async () => {
      limitToFollowers();
      routing.update(service.cluster.ready().ok);
      reports.send(health.warnings, capacityBytes, routing.report(), space);
    },
    logged('error', 'Cannot send the status report to the other loggers'),
    signal,
  );
  everySecond(() => history.save(), logged('warn', 'The leadership history was not saved'), signal);
  everySecond(
    checkHealth(context, service, replicated),
    logged('error', 'Cannot run the health checks'),
    signal,
  );
  replicated.onRole(() => routing.update(service.cluster.ready().ok));
  if (api !== null)
    void watchRoute({ api, routing, clock: realClock, resyncMs: config.labelResyncMs }, signal);
  health.add(routeCheck(config.id, routing, label), releaseCheck(config.id, transport));
  watchFitness({ replicated, log: opened.log, reports, routing, nowMs: realClock.now, out }, signal);
  if (config.topics.length > 0 || config.topicsFile !== '') {
    let obstacles: readonly string[] = [];
    health.add(topicsCheck(() => obstacles));
    const onChange = (topic: string, text: string): void =>
      out.info({ event: 'declared-topic', topic }, text);
    everySecond(
      spacedOut(
        () => (replicated.role.kind === 'leader' ? opened.log.tables.committed.partitionCount : 0),
        async () => {
          const topics = agreedTopics(config, declare);
          const { waiting } = await topics.catch(() => ({ waiting: [] }));
          const found = await keepTopics(async () => (await topics).agreed, service, onChange);
          const isWaiting = waiting.length > 0 && service.cluster.leadership().leading;
          const wait = `${waiting.join(', ')}: a majority of the members must declare the same settings`;
          obstacles = isWaiting ? [wait, ...found] : found;
        },
      ),
      logged('error', 'Declared topics cannot be applied'),
      signal,
    );
  }
}
