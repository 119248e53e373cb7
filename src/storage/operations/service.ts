// Assembles LoggerService on top of the log and replication. Time, randomness and the rest of the logger come in as parts,
// so the simulation runs this code too.
import { MemoryBudget } from '../../common/memory/memory-budget.ts';
import { Admission, type AdmissionLimits } from './admission.ts';
import type { AppendsParts } from './appends.ts';
import { ClusterAccess, type ClusterParts } from './cluster.ts';
import { GroupAccess } from './group-access.ts';
import { renewalsAtLeader } from './group-renewals.ts';
import { groupsOfLeader, groupTopicsOf } from './groups.ts';
import { ServedTopics, type ServedTopicsParts } from './served-topics.ts';
import type { LoggerService } from './types.ts';
import { TopicWaiters } from './waiters.ts';

export type ServiceParts = Omit<ServedTopicsParts & ClusterParts, 'waiters'> & {
  readonly limits: AdmissionLimits & AppendsParts['limits'];
  readonly memory?: MemoryBudget;
};

export class Service implements LoggerService {
  readonly topics: ServedTopics;
  readonly groups: GroupAccess;
  readonly cluster: ClusterAccess;
  readonly admission: Admission;
  readonly memory: MemoryBudget;
  readonly #waiters: TopicWaiters;

  constructor(parts: ServiceParts) {
    const { log, replicated, limits, clock, memory = new MemoryBudget() } = parts;
    const waiters = new TopicWaiters(log.tables, clock);
    replicated.onCommit((commit) => waiters.committed(commit));
    this.#waiters = waiters;
    this.topics = new ServedTopics({ ...parts, waiters });
    this.cluster = new ClusterAccess({ ...parts, waiters }, this.topics.default);
    this.memory = memory;
    this.admission = new Admission(limits, clock, memory, log);
    this.groups = new GroupAccess(
      groupsOfLeader({ ...parts, topics: groupTopicsOf(this.topics) }, clock),
      this.topics,
      renewalsAtLeader(parts, (group) => this.groups.renew(group)),
    );
  }

  /** The reads that wait for a commit. */
  get waitingReads(): number {
    return this.#waiters.waiting;
  }
}
