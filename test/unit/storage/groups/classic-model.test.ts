// Clients that behave as Kafka's join, read, commit, crash and return at random, while the log stalls and the leader changes. In the
// end all that are left must share the topics. A failing run prints its seed: SEED=… repeats it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupRefusal, type MemberIdentity } from '../../../../src/storage/groups/types.ts';
import { joining, SimulatedGroups } from '../../../support/groups.ts';
import { Random, SEED } from '../../../support/random.ts';

const GROUP = 'group';
const TOPICS = ['a', 'b', 'c', 'd'];
const RUNS = 20;
const STEPS = 60;
const HEARTBEAT_MS = 3_000;
const RETRY_MS = 100;
/** Longer than all time-outs together. */
const QUIET_MS = 200_000;

class World {
  readonly groups = new SimulatedGroups();
  readonly clients = new Set<Client>();
  /** What went wrong in a client. */
  failure: unknown = null;
  /** The highest offset in each topic whose commit was acknowledged. */
  readonly acknowledged = new Map<string, number>();

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.groups.after(ms, resolve));
  }

  /** In one generation a topic belongs to one member. */
  checkOwners(): void {
    const owners = new Map<string, Client>();
    for (const client of this.clients)
      for (const topic of client.positions.keys()) {
        const key = `${topic} in generation ${client.generation}`;
        assert.ok(!owners.has(key), `two members read ${key}`);
        owners.set(key, client);
      }
  }
}

class Client {
  readonly #world: World;
  readonly instanceId: string | null;
  #memberId = '';
  generation = -1;
  /** The next offset in each topic that is assigned to it. */
  readonly positions = new Map<string, number>();
  isRunning = true;

  constructor(world: World, instanceId: string | null) {
    this.#world = world;
    this.instanceId = instanceId;
    world.clients.add(this);
    this.#run().catch((error: unknown) => {
      world.failure ??= error;
    });
  }

  /** Without a word to the coordinator. */
  crash(): void {
    this.isRunning = false;
    this.#world.clients.delete(this);
  }

  leave(): void {
    this.crash();
    try {
      this.#world.groups.coordinator.leave(GROUP, this.#identity);
    } catch (error) {
      assert.ok(error instanceof GroupRefusal);
    }
  }

  get #identity(): MemberIdentity {
    return { memberId: this.#memberId, instanceId: this.instanceId };
  }

  async #run(): Promise<void> {
    while (this.isRunning) {
      try {
        await this.#joinAndRead();
      } catch (error) {
        if (!(error instanceof GroupRefusal)) throw error;
        this.positions.clear();
        if (error.code === 'FENCED_INSTANCE_ID') return;
        if (error.code === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
        if (error.code === 'MEMBER_ID_REQUIRED') this.#memberId = error.memberId;
        else await this.#world.sleep(RETRY_MS);
      }
    }
  }

  async #joinAndRead(): Promise<void> {
    const { groups } = this.#world;
    const request = joining({ ...this.#identity, takesMemberId: true, rebalanceTimeoutMs: 20_000 });
    const joined = await groups.coordinator.join(GROUP, request);
    this.#memberId = joined.memberId;
    this.generation = joined.generation;
    const isLeader = joined.leader === joined.memberId;
    const { assignment } = await groups.coordinator.sync(GROUP, {
      ...this.#identity,
      generation: joined.generation,
      protocolType: null,
      protocol: null,
      assignments: isLeader ? assign(joined.members.map(({ memberId }) => memberId)) : [],
    });
    const topics = String(assignment).split('');
    const acknowledged = new Map(this.#world.acknowledged);
    const committed = await groups.coordinator.offsets(GROUP, null, -1);
    if (!this.isRunning) return;
    for (const topic of topics) {
      const offset = committed.get(topic)?.offset ?? 0;
      assert.ok(offset >= (acknowledged.get(topic) ?? 0), `the commit of ${offset} in ${topic} was lost`);
      this.positions.set(topic, offset);
    }
    this.#world.checkOwners();
    while (this.isRunning) {
      await this.#world.sleep(HEARTBEAT_MS);
      if (this.isRunning) await this.#read();
    }
  }

  async #read(): Promise<void> {
    const { groups, acknowledged } = this.#world;
    const member = { ...this.#identity, generation: this.generation };
    const offsets = Array.from(this.positions, ([topic, offset]) => ({
      topic,
      offset: offset + 1,
      leaderEpoch: -1,
      metadata: '',
    }));
    await groups.coordinator.commit(GROUP, member, offsets);
    for (const { topic, offset } of offsets) {
      assert.ok(offset >= (acknowledged.get(topic) ?? 0), `${topic} was read twice at the same time`);
      acknowledged.set(topic, offset);
      this.positions.set(topic, offset);
    }
    groups.coordinator.heartbeat(GROUP, this.#identity, this.generation);
  }
}

const assign = (members: readonly string[]) =>
  members.map((memberId, index) => ({
    memberId,
    assignment: Buffer.from(TOPICS.filter((_, topic) => topic % members.length === index).join('')),
  }));

async function run(random: Random): Promise<void> {
  const world = new World();
  const { groups, clients } = world;
  const start = () => {
    const instanceId = random.chance(0.3) ? `instance-${random.below(2)}` : null;
    // A static member restarts: two processes with one instance id would be a fault of their user.
    if (instanceId !== null) [...clients].find((client) => client.instanceId === instanceId)?.crash();
    if (clients.size < 5) new Client(world, instanceId);
  };
  const one = (): Client | undefined => [...clients][random.below(clients.size)];
  const stall = () => {
    groups.commits = false;
  };
  const commit = () => groups.commit();
  const events = [
    ...[start, start, start, stall, commit, commit],
    () => one()?.crash(),
    () => one()?.leave(),
    () => groups.failover(),
  ];
  for (let step = 0; step < STEPS; step += 1) {
    await random.pick(events)();
    await groups.pass(random.below(random.chance(0.2) ? 30_000 : 1_000));
    if (world.failure !== null) throw world.failure;
  }
  await groups.commit();
  new Client(world, null);
  await groups.pass(QUIET_MS);
  const owned = [...clients].flatMap(({ positions }) => [...positions.keys()]);
  assert.deepEqual(owned.sort(), TOPICS);
  assert.equal(groups.coordinator.find(GROUP)?.status, 'Stable');
  for (const client of clients) client.leave();
  await groups.pass(QUIET_MS);
  assert.deepEqual([groups.coordinator.find(GROUP)?.status, groups.timers], ['Empty', 0]);
}

test('whatever happens, commits last and the remaining members share the topics', async () => {
  for (let seed = SEED; seed < SEED + RUNS; seed += 1)
    await run(new Random(seed)).catch((error: unknown) => {
      throw new Error(`SEED=${seed}`, { cause: error });
    });
});
