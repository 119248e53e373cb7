// The replicated state of groups depends on the commands and their times alone.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Gatherer } from '../../../../src/storage/groups/gatherer.ts';
import { inPartition } from '../../../../src/storage/groups/offsets.ts';
import {
  type CommittedOffset,
  type GroupCommand,
  GroupTable,
  type StoredMembership,
} from '../../../../src/storage/groups/table.ts';
import { WEEK_MS } from '../../../support/groups.ts';

const offsetOf = (topic: string, offset = 1, metadata = ''): CommittedOffset => ({
  topic,
  offset,
  leaderEpoch: 1,
  metadata,
});
const commit = (group: string, ...offsets: CommittedOffset[]): GroupCommand => ({
  commitOffsets: { group, offsets },
});
const withMembers = (group: string, ...ids: string[]): GroupCommand => {
  const member = { instanceId: null, clientId: 'client', clientHost: '', metadata: '', assignment: '' };
  const members = ids.map((id) => ({ ...member, id, sessionTimeoutMs: 1, rebalanceTimeoutMs: 1 }));
  const protocol = { protocolType: 'consumer', protocol: 'range', leader: ids[0] ?? null };
  const membership: StoredMembership = { kind: 'classic', generation: 1, ...protocol, members };
  return { setMembers: { group, membership } };
};

test('a group stays, with the time when it lost its last member or committed without members', () => {
  const table = new GroupTable();
  table.apply(withMembers('left', 'a'), 0);
  table.apply(commit('left', offsetOf('topic')), 0);
  table.apply(commit('alone', offsetOf('topic')), 10);
  assert.equal(table.idleSinceMs('left'), null);
  table.apply(withMembers('left'), 20);
  table.apply(commit('other', offsetOf('topic')), 100 * WEEK_MS);
  assert.deepEqual([table.idleSinceMs('left'), table.idleSinceMs('alone')], [20, 10]);
  assert.deepEqual(table.offsets('alone'), [offsetOf('topic')]);
});

test('a deleted topic takes its offsets along, and groups that have nothing else', () => {
  const table = new GroupTable();
  table.apply(commit('one', offsetOf('topic')), 0);
  table.apply(commit('two', offsetOf('topic'), offsetOf('other')), 0);
  table.apply(withMembers('three', 'a'), 0);
  table.apply(commit('three', offsetOf('topic')), 0);
  table.deleteTopic('topic');
  assert.deepEqual([...table.ids()], ['two', 'three']);
  assert.deepEqual([...table.offsets('two')], [offsetOf('other')]);
});

test('a command that cannot be read changes nothing', () => {
  const table = new GroupTable();
  for (const command of [
    { later: 'version' },
    { commitOffsets: 5 },
    { setMembers: { group: 'a', membership: {} } },
  ])
    table.apply(command as unknown as GroupCommand, 0);
  assert.deepEqual([...table.ids()], []);
});

test('a table restored from a snapshot continues like the original', async () => {
  const name = fc.constantFrom('a', 'b', '__proto__');
  const anyCommand: fc.Arbitrary<GroupCommand> = fc.oneof(
    fc
      .tuple(name, fc.array(fc.tuple(name, fc.nat(), fc.string()), { maxLength: 3 }))
      .map(([group, offsets]) => commit(group, ...offsets.map((one) => offsetOf(...one)))),
    fc.tuple(name, fc.array(name)).map(([group, ids]) => withMembers(group, ...ids)),
    fc.tuple(name, fc.array(name)).map(([group, topics]) => ({ deleteOffsets: { group, topics } })),
    name.map((deleteGroup) => ({ deleteGroup })),
  );
  const steps = fc.array(fc.tuple(anyCommand, fc.integer({ min: 0, max: WEEK_MS }), fc.boolean()));
  await fc.assert(
    fc.property(steps, (all) => {
      const original = new GroupTable();
      let restored = new GroupTable();
      let nowMs = 0;
      for (const [command, ms, isRestored] of all) {
        nowMs += ms;
        if (isRestored) restored = GroupTable.fromJSON(JSON.parse(JSON.stringify(restored)));
        original.apply(command, nowMs);
        restored.apply(command, nowMs);
      }
      assert.deepEqual(restored.toJSON(), original.toJSON());
      assert.equal(GroupTable.fromJSON(original.toJSON()).sizeBytes, original.sizeBytes);
    }),
  );
});

test('a copy and its original do not see each other’s changes', () => {
  const original = new GroupTable();
  original.apply(commit('group', offsetOf('a'), offsetOf('b')), 0);
  const copy = original.copy();
  original.apply(commit('group', offsetOf('a', 2)), 1);
  copy.deleteTopic('b');
  const saved = (idleSinceMs: number, ...offsets: CommittedOffset[]) => [
    { id: 'group', membership: null, offsets, idleSinceMs },
  ];
  assert.deepEqual(original.toJSON(), saved(1, offsetOf('a', 2), offsetOf('b')));
  assert.deepEqual(copy.toJSON(), saved(0, offsetOf('a')));
});

test('the table equals one that looks at every group after every command', async () => {
  const name = fc.constantFrom('a', 'b', 'c', 'd');
  const step = fc.record({
    group: name,
    topics: fc.uniqueArray(name, { maxLength: 2 }),
    kind: fc.constantFrom('commit', 'commit', 'commit', 'delete topics', 'copy'),
    halfDays: fc.integer({ min: 0, max: 8 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      let table = new GroupTable();
      const plain = new Map<string, { topics: Set<string> }>();
      let nowMs = 0;
      for (const { group, topics, kind, halfDays } of steps) {
        nowMs += (halfDays * WEEK_MS) / 14;
        if (kind === 'copy') table = table.copy();
        else if (kind === 'commit') {
          table.apply(commit(group, ...topics.map((topic) => offsetOf(topic))), nowMs);
          plain.set(group, {
            topics: new Set([...(plain.get(group)?.topics ?? []), ...topics]),
          });
        } else
          for (const topic of topics) {
            table.deleteTopic(topic);
            for (const [id, one] of plain)
              if (one.topics.delete(topic) && one.topics.size === 0) plain.delete(id);
          }
        assert.deepEqual(
          table.toJSON().map(({ id, offsets }) => [id, offsets.map(({ topic }) => topic)]),
          Array.from(plain, ([id, one]) => [id, [...one.topics]]),
        );
        assert.equal(table.sizeBytes, GroupTable.fromJSON(table.toJSON()).sizeBytes);
      }
    }),
  );
});

test('a batch has only the last members of a group', async () => {
  const batches: (readonly GroupCommand[])[] = [];
  const gatherer = new Gatherer(async (commands) => void batches.push(commands));
  const commands = [withMembers('one', 'a'), withMembers('two', 'a'), withMembers('one', 'a', 'b')];
  await Promise.all(commands.map((command) => gatherer.store([command])));
  assert.deepEqual(batches, [commands.slice(1)]);
});

test('large commands go into the log in their order, one batch in each turn', async () => {
  const batches: (readonly GroupCommand[])[] = [];
  const turns: (() => void)[] = [];
  const gatherer = new Gatherer(
    async (commands) => void batches.push(commands),
    (run) => turns.push(run),
  );
  const commands = ['a', 'b', 'c'].map((group) => commit(group, offsetOf('topic', 1, 'x'.repeat(100_000))));
  const stored = commands.map((command) => gatherer.store([command]));
  for (const run of turns.splice(0)) run();
  assert.deepEqual(batches, [commands.slice(0, 2)]);
  for (const run of turns.splice(0)) run();
  await Promise.all(stored);
  assert.deepEqual(batches.flat(), commands);
});

test('the commands of one turn are one batch, and a later request waits for it', async () => {
  const batches: { size: number; commit: () => void }[] = [];
  const append = (commands: readonly GroupCommand[]) =>
    new Promise<void>((resolve) => batches.push({ size: commands.length, commit: resolve }));
  const gatherer = new Gatherer(append);
  const turn = () => new Promise<void>((resolve) => setImmediate(() => setImmediate(resolve)));
  await gatherer.store([]);
  const first = [1, 2].map((offset) => gatherer.store([commit('group', offsetOf('topic', offset))]));
  await turn();
  const second = gatherer.store([commit('group', offsetOf('topic', 3))]);
  await turn();
  assert.deepEqual(
    batches.map(({ size }) => size),
    [2, 1],
  );
  let isDone = false;
  const barrier = gatherer.store([]).then(() => {
    isDone = true;
  });
  batches[0]?.commit();
  await Promise.all(first);
  assert.equal(isDone, false);
  batches[1]?.commit();
  await Promise.all([second, barrier]);
});

test('offsets are kept and deleted by partition, also across snapshots and copies', async () => {
  const place = fc.record({ topic: fc.constantFrom('a', 'b'), partition: fc.nat(2) });
  const step = fc.tuple(
    fc.constantFrom('commit', 'commit', 'partition', 'topic', 'deleted', 'snapshot', 'copy'),
    place,
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      let table = new GroupTable();
      let model: CommittedOffset[] = [];
      for (const [offset, [action, { topic, partition }]] of steps.entries()) {
        const others = model.filter((one) => one.topic !== topic || (one.partition ?? 0) !== partition);
        if (action === 'commit') {
          const committed = { ...offsetOf(topic, offset), ...inPartition(topic, partition) };
          table.apply(commit('g', committed), 0);
          model = [...others, committed];
        } else if (action === 'partition') {
          table.apply({ deleteOffsets: { group: 'g', topics: [], partitions: [{ topic, partition }] } }, 0);
          model = others;
        } else if (action === 'snapshot') table = GroupTable.fromJSON(JSON.parse(JSON.stringify(table)));
        else if (action === 'copy') table.copy().deleteTopic(topic);
        else {
          if (action === 'deleted') table.deleteTopic(topic);
          else table.apply({ deleteOffsets: { group: 'g', topics: [topic] } }, 0);
          model = model.filter((one) => one.topic !== topic);
        }
        assert.deepEqual(
          table.offsets('g').toSorted((one, other) => one.offset - other.offset),
          model,
        );
        assert.equal(table.has('g'), model.length > 0);
        assert.equal(table.sizeBytes, GroupTable.fromJSON(table.toJSON()).sizeBytes);
      }
    }),
  );
});
