import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DefaultTopic } from '../../../../src/logger/agreements/default-topic.ts';
import type { Notes } from '../../../../src/logger/agreements/peer-notes.ts';
import type { Topic } from '../../../../src/storage/log/index.ts';
import { settle } from '../../../support/log-fixture.ts';

const MEMBERS = ['a', 'b', 'c'];

/** Loggers that hear each other at once, and share one log. */
class Cluster {
  leader: string | null = 'a';
  readonly otherTopics = new Set<string>();
  readonly commands: string[] = [];
  readonly warnings: string[] = [];
  obstacle: string | null = null;
  readonly #topics = {
    format: 1,
    defaultName: null as string | null,
    named: (name: string) => (this.otherTopics.has(name) ? ({ name } as Topic) : undefined),
  };
  readonly #notes = new Map<string, Notes>();
  readonly #running = new Map<string, { topic: DefaultTopic; setting: string }>();

  createTopic(name: string): this {
    this.otherTopics.add(name);
    this.#topics.format = 2;
    return this;
  }

  /** Starts or restarts loggers, by id and setting. */
  async start(settings: Record<string, string>): Promise<this> {
    const { leader } = this;
    this.leader = null;
    for (const [id, setting] of Object.entries(settings))
      this.#running.set(id, { setting, topic: this.#logger(id, setting) });
    for (const id of this.#running.keys()) this.#announce(id);
    return this.elect(leader);
  }

  async elect(leader: string | null): Promise<this> {
    this.leader = leader;
    for (let round = 0; round < 2; round += 1) {
      for (const { topic } of this.#running.values()) topic.update();
      await settle();
    }
    return this;
  }

  wipe(id: string): void {
    this.#notes.delete(id);
  }

  get names(): string[] {
    return Array.from(this.#running.values(), ({ topic }) => topic.name);
  }

  #announce(id: string): void {
    const defaultName = this.#notes.get(id)?.defaultName;
    const topicSetting = this.#running.get(id)?.setting as string;
    for (const [other, { topic }] of this.#running)
      if (other !== id) topic.heard(id, { maxFormat: 3, topicSetting, ...(defaultName && { defaultName }) });
  }

  #logger(id: string, setting: string): DefaultTopic {
    const stored = this.#notes;
    const notes = {
      get value(): Notes {
        return stored.get(id) ?? { maxFormats: new Map(), defaultName: null };
      },
      set: (change: Partial<Notes>) => void stored.set(id, { ...notes.value, ...change }),
    };
    return new DefaultTopic({
      id,
      setting,
      idOf: (name) => name,
      tables: { committed: this.#topics, atEnd: this.#topics },
      notes,
      members: () => MEMBERS,
      leader: () => this.leader,
      rename: async (to) => {
        await null;
        if (this.obstacle !== null) throw new Error(this.obstacle);
        this.commands.push(to);
        this.#topics.defaultName = to;
      },
      announce: () => queueMicrotask(() => this.#announce(id)),
      warn: (text) => this.warnings.push(`${id}: ${text}`),
    });
  }
}

const all = (name: string) => ({ a: name, b: name, c: name });
const thrice = (name: string): string[] => [name, name, name];

test('loggers with three different settings keep one name through a failover', async () => {
  const cluster = await new Cluster().start({ a: 'one', b: 'two', c: 'three' });
  assert.deepEqual((await cluster.elect('b')).names, thrice('one'));
});

test("the majority's setting counts, not the leader's", async () => {
  assert.deepEqual((await new Cluster().start({ a: 'odd', b: 'logs', c: 'logs' })).names, thrice('logs'));
});

test('one logger with another setting follows the others, even as their leader, and says so once', async () => {
  const cluster = await new Cluster().start(all('logs'));
  await cluster.start({ b: 'audit' });
  assert.deepEqual((await cluster.elect('b')).names, thrice('logs'));
  assert.equal(cluster.warnings.length, 1);
  assert.match(String(cluster.warnings[0]), /^b: .*named logs, not audit.*once a majority/);
});

test('a wiped logger takes the name of its peers before there is a leader', async () => {
  const cluster = await new Cluster().start(all('logs'));
  await cluster.elect(null);
  cluster.wipe('c');
  assert.deepEqual((await cluster.start({ c: 'audit' })).names, thrice('logs'));
});

test('any other log is renamed by one command', async () => {
  const cluster = (await new Cluster().start(all('logs'))).createTopic('orders');
  await cluster.start(all('audit'));
  assert.deepEqual([cluster.names, cluster.commands], [thrice('audit'), ['audit']]);
});

test('the name stays while the command is refused', async () => {
  const cluster = (await new Cluster().start(all('logs'))).createTopic('orders');
  cluster.obstacle = 'c is too old';
  await cluster.start({ a: 'audit', b: 'audit' });
  assert.deepEqual(cluster.names, thrice('logs'));
  assert.match(cluster.warnings.join('\n'), /^a: .*c is too old$/m);
});

test('the name of an existing topic is refused, though all loggers are set to it', async () => {
  const cluster = (await new Cluster().start(all('logs'))).createTopic('orders');
  await cluster.start(all('orders'));
  assert.deepEqual([cluster.names, cluster.commands], [thrice('logs'), []]);
  assert.match(String(cluster.warnings[0]), /there is already a topic orders/);
});

test('an upgrade appends no command, though the first new leader has another setting', async () => {
  const cluster = await new Cluster().createTopic('orders').start({ a: 'odd' });
  await cluster.start({ b: 'logs' });
  await cluster.start({ c: 'logs' });
  assert.deepEqual([cluster.names, cluster.commands], [thrice('logs'), []]);
});

test('an upgrade uncovers a topic that the setting has hidden', async () => {
  const cluster = await new Cluster().createTopic('orders').start(all('orders'));
  assert.deepEqual([cluster.names, cluster.commands], [thrice('default-1'), []]);
});
