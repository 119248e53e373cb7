// What operators and HTTP readers see and change of consumer groups. Clients of Kafka's protocol ask the coordinator itself.
import type { GroupInfo } from '../../common/contract/index.ts';
import { type ErrorCode, LoggerError } from '../../common/errors.ts';
import { type Coordinator, GroupRefusal, inPartition } from '../groups/index.ts';
import { eachGroup, highestLags, membersOf, mostLaggingGroups } from './group-progress.ts';
import type { GroupLag, Groups, Topics } from './types.ts';

/** Refusals of the coordinator besides those for which there is a check here. */
const CODES: Readonly<Partial<Record<GroupRefusal['code'], ErrorCode>>> = {
  NOT_COORDINATOR: 'not-leader',
  COORDINATOR_LOAD_IN_PROGRESS: 'no-leader',
  INVALID_GROUP_ID: 'invalid-request',
  NON_EMPTY_GROUP: 'group-in-use',
  GROUP_ID_NOT_FOUND: 'unknown-group',
  INVALID_COMMIT_OFFSET_SIZE: 'too-many-groups',
};

/** A client that is no member. */
const NO_MEMBER = { memberId: '', instanceId: null, generation: -1 };

type Filter = (group: GroupInfo) => boolean;

export class GroupAccess implements Groups {
  readonly coordinator: () => Coordinator;
  readonly #topics: Topics;
  readonly #renewAtLeader: (group: string) => void;

  /** `coordinator` throws GroupRefusal if this logger has none. */
  constructor(
    coordinator: () => Coordinator,
    topics: Topics,
    renewAtLeader: (group: string) => void = () => {},
  ) {
    this.#renewAtLeader = renewAtLeader;
    this.coordinator = coordinator;
    this.#topics = topics;
  }

  list(isShown: Filter = () => true): Promise<AsyncIterable<GroupInfo>> {
    return this.#ask(async (coordinator) => {
      await coordinator.currentTable();
      return this.#each(coordinator, coordinator.ids(), isShown);
    });
  }

  mostLagging(limit: number, isShown: Filter = () => true): ReturnType<Groups['mostLagging']> {
    return this.#ask(async (coordinator) => {
      const all = await this.list(isShown);
      const { ids, total } = await mostLaggingGroups(all, limit, (id) => coordinator.isAbandoned(id));
      // They are looked up again, because each may list thousands of partitions.
      return { groups: this.#each(coordinator, ids, isShown), total };
    });
  }

  topicsOf(group: string): Promise<ReadonlySet<string>> {
    return this.#ask((coordinator) => coordinator.topicsOf(group));
  }

  async highestLags(limit: number): Promise<readonly GroupLag[]> {
    try {
      const coordinator = this.coordinator();
      // An abandoned group would alert forever, and take the place of a group that is in use.
      const ids = coordinator.ids().filter((id) => !coordinator.isAbandoned(id));
      return await highestLags(eachGroup(coordinator, this.#topics, ids), limit);
    } catch (error) {
      if (error instanceof GroupRefusal) return [];
      throw error;
    }
  }

  renew(group: string): void {
    // A full disk or a change of leader must not fail the read. The next one tries again.
    this.#ask((coordinator) => coordinator.renew(group)).catch((error: unknown) => {
      if (!(error instanceof LoggerError)) throw error;
      if (error.code === 'not-leader') this.#renewAtLeader(group);
    });
  }

  offset(group: string, topic: string, partition = 0): Promise<number | null> {
    return this.#ask(async (coordinator) => {
      const table = await coordinator.currentTable();
      const offset = table.offset(group, topic, partition)?.offset ?? -1;
      // Kafka's clients commit -1 to take an offset back.
      return offset < 0 ? null : offset;
    });
  }

  commit(group: string, topic: string, offset: number, partition = 0): Promise<void> {
    return this.#ask(async (coordinator) => {
      // The refusals below are final, so they need a confirmed leader: a replaced one may lack the partition or its newest records.
      if (offset > (this.#topics.find({ name: topic })?.partitions[partition]?.offsets.commit ?? -1))
        await coordinator.currentTable();
      const { first, commit } = this.#topics.named(topic).partition(partition).offsets;
      if (offset > commit)
        throw new LoggerError(
          'offset-out-of-range',
          `the offset is beyond the end of ${topic}, which is committed up to offset ${commit}`,
          {
            extra: { first, commit },
          },
        );
      requireIdle(coordinator, group);
      return coordinator.commit(group, NO_MEMBER, [
        { ...inPartition(topic, partition), offset, leaderEpoch: -1, metadata: '' },
      ]);
    });
  }

  delete(group: string, topic: string, partition?: number): Promise<void> {
    return this.#ask(async (coordinator) => {
      await requireDeletable(coordinator, group);
      const kept = await coordinator.deleteOffsets(group, [{ topic, partition }]);
      if (kept.size > 0)
        throw new LoggerError('group-in-use', `a member has joined group ${JSON.stringify(group)}`);
    });
  }

  deleteGroup(group: string): Promise<void> {
    return this.#ask(async (coordinator) => {
      await requireDeletable(coordinator, group);
      await coordinator.deleteGroup(group);
    });
  }

  async *#each(coordinator: Coordinator, ids: readonly string[], isShown: Filter): AsyncGenerator<GroupInfo> {
    try {
      for await (const group of eachGroup(coordinator, this.#topics, ids)) if (isShown(group)) yield group;
    } catch (error) {
      throw translated(error);
    }
  }

  async #ask<Answer>(question: (coordinator: Coordinator) => Promise<Answer>): Promise<Answer> {
    try {
      return await question(this.coordinator());
    } catch (error) {
      throw translated(error);
    }
  }
}

function translated(error: unknown): unknown {
  if (!(error instanceof GroupRefusal)) return error;
  if (error.cause instanceof LoggerError) return error.cause;
  return new LoggerError(CODES[error.code] ?? 'internal', error.message, { cause: error });
}

/** The refusals are final, so they need a confirmed leader. */
async function requireDeletable(coordinator: Coordinator, id: string): Promise<void> {
  await coordinator.currentTable();
  if (!requireIdle(coordinator, id))
    throw new LoggerError('unknown-group', `there is no group ${JSON.stringify(id)}`);
}

/** Members would not notice that their offsets change, and commit their own. Returns whether there is such a group. */
function requireIdle(coordinator: Coordinator, id: string): boolean {
  const group = coordinator.find(id);
  if (group !== null && group.status !== 'Empty')
    throw new LoggerError(
      'group-in-use',
      `group ${JSON.stringify(id)} has ${membersOf(group).length} members`,
    );
  return group !== null;
}
