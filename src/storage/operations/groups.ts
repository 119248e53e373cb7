// Gives this logger a coordinator of consumer groups for as long as it leads.
import { randomUUID } from 'node:crypto';
import { type ErrorCode, LoggerError } from '../../common/errors.ts';
import { type Clock, realClock } from '../../common/lib/clock.ts';
import { LoopShare } from '../../common/lib/loop-share.ts';
import {
  Coordinator,
  Gatherer,
  GROUP_RENEWAL_MS,
  type GroupCommand,
  GroupRefusal,
  type GroupTopic,
} from '../groups/index.ts';
import type { SharedLog } from '../log/index.ts';
import type { Appends } from './appends.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { CommittedTopics } from './topics.ts';

/** The clients look for another coordinator. After all other errors they ask this one again. */
const NOT_LEADING: readonly ErrorCode[] = ['not-leader', 'no-leader', 'shutting-down'];

export interface GroupsParts {
  readonly replicated: Pick<
    ReplicatedLog,
    'role' | 'commit' | 'time' | 'onRole' | 'onCommit' | 'confirmLeadership'
  >;
  readonly log: Pick<SharedLog, 'epochs' | 'tables' | 'end' | 'isNearlyFull'>;
  readonly appends: Pick<Appends, 'command'>;
  readonly topics: () => readonly GroupTopic[];
  readonly warn: (fields: object, text: string) => void;
}

/** Returns a function for the coordinator, which throws GroupRefusal if this logger has none. The simulation passes its clock. */
export function groupsOfLeader(parts: GroupsParts, clock: Clock = realClock): () => Coordinator {
  const { replicated, log, topics, warn } = parts;
  const share = new LoopShare(
    () => clock.now(),
    (run) => clock.soon(run),
  );
  let coordinator: Coordinator | null = null;
  /** The table of groups is complete once everything from before this leadership is committed. */
  const begin = (): void => {
    const { role, commit } = replicated;
    const epoch = log.epochs.at(-1);
    const isComplete = role.kind === 'leader' && epoch?.epoch === role.epoch && commit >= epoch.start;
    if (coordinator !== null || !isComplete) return;
    const append = appendingChanges(parts);
    const gatherer = new Gatherer((commands) => append(commands).catch(refuse), clock.soon);
    coordinator = new Coordinator({
      table: log.tables.committed.groups,
      topics,
      store: (commands) => gatherer.store(commands),
      confirmLeadership: () => replicated.confirmLeadership().catch(refuse),
      logTimeMs: () => replicated.time.now(),
      warn,
      share,
      after: clock.after,
      newId: randomUUID,
    });
  };
  replicated.onRole(() => {
    coordinator?.close();
    coordinator = null;
    begin();
  });
  replicated.onCommit(begin);
  return () => {
    if (coordinator !== null) return coordinator;
    const isLeader = replicated.role.kind === 'leader';
    throw new GroupRefusal(isLeader ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NOT_COORDINATOR');
  };
}

/**
 * Consumers commit every few seconds, also when a full volume has brought them no record for days. There, commits that change nothing are
 * not appended, or they would use up the space of those that do.
 */
function appendingChanges({
  log,
  replicated,
  appends,
}: GroupsParts): (commands: readonly GroupCommand[]) => Promise<void> {
  const changesNothing = ({ commitOffsets: commit }: GroupCommand): boolean => {
    if (commit === undefined || commit.offsets.length === 0) return false;
    const { groups } = log.tables.committed;
    const idleSinceMs = groups.idleSinceMs(commit.group);
    if (idleSinceMs !== null && replicated.time.now() - idleSinceMs >= GROUP_RENEWAL_MS) return false;
    return commit.offsets.every((one) => groups.holds(commit.group, one));
  };
  let appending = 0;
  return async (commands) => {
    // An earlier command could still change the offsets. During a transfer it is not even in the log.
    const isSettled = appending === 0 && replicated.commit === log.end;
    if (log.isNearlyFull && isSettled && commands.every(changesNothing))
      return await replicated.confirmLeadership();
    appending += 1;
    try {
      await appends.command(...commands);
    } finally {
      appending -= 1;
    }
  };
}

function refuse(error: unknown): never {
  if (!(error instanceof LoggerError)) throw error;
  const code = NOT_LEADING.includes(error.code) ? 'NOT_COORDINATOR' : 'COORDINATOR_NOT_AVAILABLE';
  throw new GroupRefusal(code, error.message, { cause: error });
}

/** Returns a function for all topics. Its result is the same array until a topic is created or deleted, or gets more partitions. */
export function groupTopicsOf(topics: Pick<CommittedTopics, 'all' | 'default'>): () => readonly GroupTopic[] {
  let last: readonly GroupTopic[] = [];
  let lastAll: unknown = null;
  return () => {
    const { all } = topics;
    // It is called for each heartbeat. Only the default topic changes within the same array.
    if (all === lastAll && last[0]?.name === topics.default.name && last[0].id === topics.default.topicId)
      return last;
    lastAll = all;
    const isSame =
      all.length === last.length &&
      all.every(({ topicId, name, partitions }, index) => {
        const known = last[index];
        return topicId === known?.id && name === known.name && partitions.length === known.partitions;
      });
    if (!isSame)
      last = all.map(({ name, topicId, partitions }) => ({
        id: topicId,
        name,
        partitions: partitions.length,
      }));
    return last;
  };
}
