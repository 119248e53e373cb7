// Members with either protocol come, take their time to stop reading, crash and leave at random, while topics and leaders change.
// Two of them must never read one partition at once. A failing run prints its seed: SEED=… repeats it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Joined } from '../../../../src/storage/groups/classic-member.ts';
import { decodeAssignment, encodeAssignment } from '../../../../src/storage/groups/consumer-protocol.ts';
import { partitionKey, partitionKeys, partitionsByTopic } from '../../../../src/storage/groups/partitions.ts';
import { compilePattern } from '../../../../src/storage/groups/pattern.ts';
import { GroupRefusal } from '../../../../src/storage/groups/types.ts';
import { joining, refusalOf, SimulatedGroups, subscription } from '../../../support/groups.ts';
import { Random, SEED } from '../../../support/random.ts';

const GROUP = 'group';
const RUNS = 20;
const STEPS = 60;
const HEARTBEAT_MS = 5_000;
const RETRY_MS = 100;
const QUIET_MS = 200_000;
/** Each is used once, and is also the id of its topic. */
const NAMES = Array.from({ length: STEPS }, (_, index) => `t${index}`);

class World {
  readonly groups = new SimulatedGroups();
  readonly random: Random;
  readonly clients = new Set<Client | ClassicClient>();
  failure: unknown = null;

  constructor(random: Random) {
    this.random = random;
  }

  get partitions(): string[] {
    return this.groups.topics.flatMap(({ id, partitions }) => partitionKeys(id, partitions));
  }

  read({ reads }: Client | ClassicClient, assigned: readonly string[]): void {
    reads.clear();
    for (const key of assigned) {
      for (const other of this.clients) assert.ok(!other.reads.has(key), `two members read ${key}`);
      reads.add(key);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.groups.after(ms, resolve));
  }
}

class Client {
  readonly #world: World;
  readonly #id: string;
  readonly #assignor: string;
  #epoch = 0;
  #assigned: readonly string[] = [];
  /** The heartbeats since it was told to give up a partition. */
  #finishing = 0;
  readonly reads = new Set<string>();
  #isRunning = true;

  constructor(world: World) {
    this.#world = world;
    this.#id = `member-${world.random.below(2 ** 32)}`;
    this.#assignor = world.random.chance(0.2) ? 'range' : 'uniform';
    world.clients.add(this);
    this.#run().catch((error: unknown) => {
      world.failure ??= error;
    });
  }

  crash(): void {
    this.#isRunning = false;
    this.#world.clients.delete(this);
  }

  async leave(): Promise<void> {
    this.crash();
    if (this.#epoch > 0) await this.#heartbeat(-1).catch(() => {});
  }

  #heartbeat(epoch: number) {
    const isFirst = epoch === 0;
    return this.#world.groups.coordinator.consumerHeartbeat(GROUP, {
      memberId: this.#id,
      instanceId: null,
      clientId: '',
      clientHost: '',
      epoch,
      rackId: null,
      rebalanceTimeoutMs: isFirst ? 60_000 : -1,
      topicNames: null,
      topicRegex: isFirst ? '.*' : null,
      assignor: this.#assignor,
      owned: [...this.reads],
    });
  }

  async #run(): Promise<void> {
    const { random } = this.#world;
    while (this.#isRunning)
      try {
        const { epoch, assigned } = await this.#heartbeat(this.#epoch);
        this.#epoch = epoch;
        this.#assigned = assigned ?? this.#assigned;
        // A consumer finishes its work before it gives up a partition, and sends heartbeats meanwhile.
        const isStopping = [...this.reads].some((topic) => !this.#assigned.includes(topic));
        this.#finishing = isStopping && this.#finishing < 3 && random.chance(0.6) ? this.#finishing + 1 : 0;
        if (this.#finishing === 0 && this.#isRunning) this.#world.read(this, this.#assigned);
        await this.#world.sleep(HEARTBEAT_MS);
      } catch (error) {
        if (!(error instanceof GroupRefusal)) throw error;
        const isFenced = /UNKNOWN|FENCED/.test(error.code);
        if (isFenced) this.#forget();
        await this.#world.sleep(RETRY_MS);
      }
  }

  #forget(): void {
    this.#epoch = 0;
    this.#assigned = [];
    this.reads.clear();
  }
}

/** Gives up all its partitions before it joins again. */
class ClassicClient {
  readonly #world: World;
  #memberId = '';
  readonly reads = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    world.clients.add(this);
    this.#run().catch((error: unknown) => {
      world.failure ??= error;
    });
  }

  crash(): void {
    this.#world.clients.delete(this);
  }

  async leave(): Promise<void> {
    this.crash();
    await refusalOf(() =>
      this.#world.groups.coordinator.leave(GROUP, { memberId: this.#memberId, instanceId: null }),
    );
  }

  async #run(): Promise<void> {
    while (this.#world.clients.has(this)) {
      const code = await refusalOf(this.#oneGeneration());
      if (code === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
      this.reads.clear();
      await this.#world.sleep(RETRY_MS);
    }
  }

  async #oneGeneration(): Promise<void> {
    const { groups, clients } = this.#world;
    const protocols = [{ name: 'range', metadata: subscription(NAMES) }];
    const joined = await groups.coordinator.join(
      GROUP,
      joining({ memberId: this.#memberId, sessionTimeoutMs: 45_000, protocols }),
    );
    this.#memberId = joined.memberId;
    const member = { ...joined, instanceId: null };
    const { topics } = groups;
    const { assignment } = await groups.coordinator.sync(GROUP, {
      ...member,
      assignments: this.#assign(joined),
    });
    const keys = decodeAssignment(assignment)?.partitions.flatMap(([topic, all]) =>
      all.map((at) => partitionKey(topic, at)),
    );
    if (clients.has(this)) this.#world.read(this, keys ?? assert.fail('the assignment is malformed'));
    // Only the leader watches the topics.
    while (clients.has(this) && (joined.leader !== joined.memberId || groups.topics === topics)) {
      groups.coordinator.heartbeat(GROUP, member, joined.generation);
      await this.#world.sleep(HEARTBEAT_MS);
    }
  }

  #assign({ members }: Joined) {
    return members.map(({ memberId, metadata }, index) => {
      const share = this.#world.partitions.filter((_, at) => at % members.length === index);
      return { memberId, assignment: encodeAssignment([...partitionsByTopic(share)], metadata) };
    });
  }
}

async function run(random: Random): Promise<void> {
  const world = new World(random);
  const { groups, clients } = world;
  const classicShare = random.pick([0, 0.5, 0.8]);
  const unused = [...NAMES];
  const one = () => [...clients][random.below(clients.size)];
  const start = () => {
    if (clients.size < 5) new (random.chance(classicShare) ? ClassicClient : Client)(world);
  };
  const changeTopics = () => {
    const name = unused.pop() as string;
    groups.topics = [
      ...groups.topics.filter(() => random.chance(0.7)),
      { id: name, name, partitions: 1 },
    ].map((topic) => ({ ...topic, partitions: topic.partitions + random.below(3) }));
  };
  const stall = () => {
    groups.commits = false;
  };
  const commit = () => groups.commit();
  const events = [
    ...[start, start, start, changeTopics, stall, commit, commit],
    () => one()?.crash(),
    () => one()?.leave(),
    () => groups.failover(),
  ];
  for (let step = 0; step < STEPS; step += 1) {
    void random.pick(events)();
    await groups.pass(random.below(HEARTBEAT_MS));
    if (world.failure !== null) throw world.failure;
  }
  await groups.commit();
  new (classicShare > 0 ? ClassicClient : Client)(world);
  await groups.pass(QUIET_MS);
  if (world.failure !== null) throw world.failure;
  const read = [...clients].flatMap(({ reads }) => [...reads]).sort();
  assert.deepEqual(read, world.partitions.sort());
  const isClassic = [...clients].every((client) => client instanceof ClassicClient);
  assert.equal(groups.coordinator.find(GROUP)?.kind, isClassic ? 'classic' : 'consumer');
  assert.equal(groups.coordinator.find(GROUP)?.status, 'Stable');
  for (const client of clients) await client.leave();
  await groups.pass(QUIET_MS);
  assert.deepEqual([groups.coordinator.find(GROUP)?.status, groups.timers], ['Empty', 0]);
}

test('whatever happens, no two members read one partition, and in the end each is read', async () => {
  // Loading the library takes real time, which no seed repeats.
  await compilePattern('.*');
  for (let seed = SEED; seed < SEED + RUNS; seed += 1)
    await run(new Random(seed)).catch((error: unknown) => {
      throw new Error(`SEED=${seed}`, { cause: error });
    });
});
