// Gives this logger a coordinator of consumer groups for as long as it leads.
import { randomUUID } from 'node:crypto';
import { type ErrorCode, LoggerError } from '../errors.ts';
import { Coordinator, Gatherer, GroupRefusal, type GroupTopic } from '../groups/index.ts';
import { type Clock, realClock } from '../lib/clock.ts';
import { LoopShare } from '../lib/loop-share.ts';
import type { Log } from '../log/index.ts';
import type { Appends } from './appends.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { Topics } from './topics.ts';

/** The clients look for another coordinator. After all other errors they ask this one again. */
const NOT_LEADING: readonly ErrorCode[] = ['not-leader', 'no-leader', 'shutting-down'];

export interface GroupsParts {
  readonly replicated: Pick<
    ReplicatedLog,
    'role' | 'commit' | 'time' | 'onRole' | 'onCommit' | 'confirmLeadership'
  >;
  readonly log: Pick<Log, 'epochs' | 'tables'>;
  readonly appends: Pick<Appends, 'command'>;
  readonly topics: () => readonly GroupTopic[];
}

/** Returns a function for the coordinator, which throws GroupRefusal if this logger has none. The simulation passes its clock. */
export function groupsOfLeader(parts: GroupsParts, clock: Clock = realClock): () => Coordinator {
  const { replicated, log, topics } = parts;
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
    const gatherer = new Gatherer((commands) => parts.appends.command(...commands).catch(refuse), clock.soon);
    coordinator = new Coordinator({
      table: log.tables.committed.groups,
      topics,
      store: (commands) => gatherer.store(commands),
      confirmLeadership: () => replicated.confirmLeadership().catch(refuse),
      logTimeMs: () => replicated.time.now(),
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

function refuse(error: unknown): never {
  if (!(error instanceof LoggerError)) throw error;
  const code = NOT_LEADING.includes(error.code) ? 'NOT_COORDINATOR' : 'COORDINATOR_NOT_AVAILABLE';
  throw new GroupRefusal(code, error.message, { cause: error });
}

/** Returns a function for all topics. Its result is the same array until a topic is created or deleted, or gets more partitions. */
export function groupTopicsOf(
  topics: Pick<Topics, 'all' | 'default'>,
  replicated: Pick<ReplicatedLog, 'commit'>,
): () => readonly GroupTopic[] {
  let last: readonly GroupTopic[] = [];
  let lastCommit = -1;
  return () => {
    // It is called for each group, and only the default topic changes without a commit.
    if (replicated.commit === lastCommit && last[0]?.name === topics.default.name) return last;
    lastCommit = replicated.commit;
    const { all } = topics;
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
