// A coordinator of consumer groups with a simulated clock, and a log in memory that a test can stop.
import { setImmediate as turn } from 'node:timers/promises';
import type { JoinRequest } from '../../src/storage/groups/classic-member.ts';
import { encodeAssignment, type NamedPartitions } from '../../src/storage/groups/consumer-protocol.ts';
import { Coordinator } from '../../src/storage/groups/coordinator.ts';
import { type GroupCommand, GroupTable } from '../../src/storage/groups/table.ts';
import { type GroupErrorCode, GroupRefusal, type GroupTopic } from '../../src/storage/groups/types.ts';

/** A group that has been idle for this long may be evicted. */
export const WEEK_MS = 7 * 24 * 3_600_000;

interface Timer {
  readonly atMs: number;
  readonly run: () => void;
}

export class SimulatedGroups {
  nowMs = 0;
  table = new GroupTable();
  topics: readonly GroupTopic[] = [];
  readonly commands: GroupCommand[] = [];
  readonly warnings: object[] = [];
  /** While false, nothing is committed. */
  commits = true;
  /** While true, work waits for a later turn of the event loop wherever it can. */
  isBusy = false;
  turns = 0;
  /** Called while work waits for its turn. */
  onTurn = (): void => {};
  /** The table without what is not committed yet; null if all is. */
  #committed: string | null = null;
  coordinator: Coordinator;
  readonly #timers = new Set<Timer>();
  #waiting: { readonly commit: () => void; readonly fail: (error: Error) => void }[] = [];
  #ids = 0;

  constructor() {
    this.coordinator = this.#lead();
  }

  get timers(): number {
    return this.#timers.size;
  }

  /** Lets time pass, with all that is due in it. */
  async pass(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    await turn();
    for (;;) {
      const due = [...this.#timers].filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs)[0];
      if (due === undefined) break;
      this.#timers.delete(due);
      this.nowMs = due.atMs;
      due.run();
      await turn();
    }
    this.nowMs = endMs;
  }

  after(ms: number, run: () => void): () => void {
    const timer = { atMs: this.nowMs + ms, run };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  async commit(): Promise<void> {
    this.commits = true;
    this.#committed = null;
    for (const { commit } of this.#waiting.splice(0)) commit();
    await turn();
  }

  async failStores(): Promise<void> {
    for (const { fail } of this.#waiting.splice(0)) fail(new GroupRefusal('COORDINATOR_NOT_AVAILABLE'));
    await turn();
  }

  /** Another logger becomes the leader. It has the table from a snapshot, without what was not committed. */
  failover(): void {
    this.coordinator.close();
    for (const { fail } of this.#waiting.splice(0)) fail(new GroupRefusal('COORDINATOR_NOT_AVAILABLE'));
    this.table = GroupTable.fromJSON(JSON.parse(this.#committed ?? JSON.stringify(this.table)));
    this.#committed = null;
    this.coordinator = this.#lead();
  }

  #lead(): Coordinator {
    return new Coordinator({
      table: this.table,
      topics: () => this.topics,
      store: (commands) => this.#store(commands),
      confirmLeadership: async () => {},
      after: (ms, run) => this.after(ms, run),
      logTimeMs: () => this.nowMs,
      warn: (fields) => this.warnings.push(fields),
      share: {
        spent: () => this.isBusy,
        turn: () => {
          this.turns += 1;
          this.onTurn();
          return turn();
        },
      },
      newId: () => String(++this.#ids),
    });
  }

  async #store(commands: readonly GroupCommand[]): Promise<void> {
    if (!this.commits && commands.length > 0) this.#committed ??= JSON.stringify(this.table);
    for (const command of commands) {
      this.commands.push(command);
      this.table.apply(JSON.parse(JSON.stringify(command)), this.nowMs);
    }
    if (this.commits || this.#committed === null) return;
    await new Promise<void>((commit, fail) => this.#waiting.push({ commit, fail }));
  }
}

export const joining = (some: Partial<JoinRequest> = {}): JoinRequest => ({
  memberId: '',
  instanceId: null,
  clientId: 'client',
  clientHost: '127.0.0.1',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 60_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.from('metadata') }],
  takesMemberId: false,
  maySkipAssignment: false,
  ...some,
});

/** The metadata of a consumer with the classic protocol, in version 1. */
export function subscription(topics: readonly string[], owned: NamedPartitions = []): Buffer {
  const names = topics.flatMap((name) => [0, name.length, ...Buffer.from(name)]);
  const start = Buffer.from([0, 1, 0, 0, 0, topics.length, ...names, 0, 0, 0, 0]);
  // An assignment has the same list between its version and its user data.
  return Buffer.concat([start, encodeAssignment(owned, start).subarray(2, -4)]);
}

/** The code with which a request is refused; null if it succeeds. */
export async function refusalOf(request: Promise<unknown> | (() => unknown)): Promise<GroupErrorCode | null> {
  try {
    await (typeof request === 'function' ? request() : request);
    return null;
  } catch (error) {
    if (error instanceof GroupRefusal) return error.code;
    throw error;
  }
}
