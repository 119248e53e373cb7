// What this logger has last said about its cluster. While it does not respond, the values stay and are marked as old. When the user loses
// access to something, that is removed.
import { batch, computed, signal } from '@preact/signals';
import type {
  GroupInfo,
  LeadershipEpoch,
  StatsSample,
  Status,
  TopicInfo,
} from '../../../common/contract/index.ts';

export interface Transfer {
  readonly to: string;
  readonly epoch: number;
  readonly atMs: number;
}

export interface Groups {
  readonly groups: readonly GroupInfo[];
  readonly total: number;
  readonly atMs: number;
}

interface Failure {
  readonly error: unknown;
}

class ClusterState {
  readonly status = signal<(Status & { readonly atMs: number }) | null>(null);
  /** Why the status is old or missing. */
  readonly failure = signal<Failure | null>(null);
  /** By member: log positions per second. */
  readonly growth = signal<ReadonlyMap<string, number | null>>(new Map());
  readonly samples = signal<readonly StatsSample[]>([]);
  readonly history = signal<{ readonly epochs: readonly LeadershipEpoch[]; readonly atMs: number } | null>(
    null,
  );
  /** The transfer that this page has begun, until it succeeds. */
  readonly transfer = signal<Transfer | null>(null);
  /** Null until the logger has said so. */
  readonly mayOperate = signal<boolean | null>(null);
  readonly groups = signal<Groups | null>(null);
  readonly groupsFailure = signal<Failure | null>(null);

  /** Those on which the user has any role. Null until they are known. */
  readonly topics = signal<readonly TopicInfo[] | null>(null);
  readonly #unreadable = signal<ReadonlySet<string>>(new Set());
  readonly readable = computed(
    () => this.topics.value?.filter(({ name }) => !this.#unreadable.value.has(name)) ?? null,
  );
  readonly readableIds = computed(() => new Set(this.readable.value?.map(({ id }) => id)));
  /** By name: the ids of the topics whose records the page may have shown, and which are now deleted or denied. */
  readonly lost = signal<ReadonlyMap<string, TopicInfo['id']>>(new Map());

  seeTopics(topics: readonly TopicInfo[], unreadable = this.#unreadable.peek()): void {
    const former = this.readable.peek() ?? [];
    batch(() => {
      this.topics.value = topics;
      if (unreadable.size + this.#unreadable.peek().size > 0) this.#unreadable.value = unreadable;
      const present = new Set(this.readable.value?.map(({ name }) => name));
      const gone = new Map(former.filter(({ name }) => !present.has(name)).map(({ name, id }) => [name, id]));
      const stillLost = [...this.lost.peek()].filter(([name]) => !present.has(name));
      if (gone.size > 0 || stillLost.length < this.lost.peek().size)
        this.lost.value = new Map([...stillLost, ...gone]);
      const groups = this.groups.peek()?.groups ?? [];
      // The next poll brings back the groups that the user may still read.
      if (groups.some((group) => group.topics.some(({ topic }) => gone.has(topic)))) this.groups.value = null;
    });
  }
}

export const cluster = new ClusterState();
