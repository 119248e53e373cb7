// The assignors of KIP-848, for any members, subscriptions and former assignments.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../../../src/common/lib/turns.ts';
import { ASSIGNORS as IN_STEPS, type Subscriber } from '../../../../src/storage/groups/assignor.ts';
import { partitionKeys, partitionsByTopic } from '../../../../src/storage/groups/partitions.ts';
import type { GroupTopic } from '../../../../src/storage/groups/types.ts';

const ASSIGNORS = {
  uniform: (members: Subscriber[], topics: GroupTopic[]) => atOnce(IN_STEPS.uniform(members, topics)),
  range: (members: Subscriber[], topics: GroupTopic[]) => atOnce(IN_STEPS.range(members, topics)),
};
const IDS = ['a', 'b', 'c'];
const topicsOf = (counts: readonly number[]): GroupTopic[] =>
  counts.map((partitions, at) => ({ id: IDS[at] as string, name: '', partitions }));
const keysOf = (topics: readonly GroupTopic[]) =>
  topics.flatMap(({ id, partitions }) => partitionKeys(id, partitions));

/** Former owners are random, and so may be members that have left or no longer subscribe. */
const groups = (wanted: fc.Arbitrary<string[]>) =>
  fc
    .tuple(
      fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 1, maxLength: 3 }),
      fc.array(wanted, { minLength: 1, maxLength: 6 }),
      fc.array(fc.nat(6), { minLength: 36, maxLength: 36 }),
    )
    .map(([counts, subscriptions, owners]) => {
      const topics = topicsOf(counts);
      const members = subscriptions.map(
        (ids, index): Subscriber => ({
          id: `member-${index}`,
          instanceId: null,
          wanted: new Set(ids),
          target: keysOf(topics).filter((_, at) => owners[at] === index),
        }),
      );
      return { topics, members };
    });
const ANY = groups(fc.subarray(IDS));
const ALIKE = groups(fc.constant(IDS));

for (const [name, assign] of Object.entries(ASSIGNORS)) {
  test(`${name} gives each wanted partition to exactly one of its subscribers`, () =>
    fc.assert(
      fc.property(ANY, ({ topics, members }) => {
        const assigned = assign(members, topics);
        const wanted = topics.filter(({ id }) => members.some((member) => member.wanted.has(id)));
        assert.deepEqual([...assigned.values()].flat().sort(), keysOf(wanted).sort());
        for (const member of members)
          for (const id of partitionsByTopic(assigned.get(member.id) ?? []).keys())
            assert.ok(member.wanted.has(id));
      }),
    ));

  test(`${name} changes nothing in its own result`, () =>
    fc.assert(
      fc.property(ANY, ({ topics, members }) => {
        const assigned = assign(members, topics);
        const again = members.map((member) => ({ ...member, target: assigned.get(member.id) ?? [] }));
        assert.deepEqual(assign(again.reverse(), topics), assigned);
      }),
    ));

  test(`${name} gives 510 partitions to 510 of 1,000 members`, () => {
    const topics = topicsOf([510]);
    const wanted = new Set(IDS);
    const members = Array.from({ length: 1000 }, (_, index) => ({
      ...{ id: `member-${index}`, instanceId: null, wanted },
      target: index === 0 ? keysOf(topics) : [],
    }));
    assert.equal([...assign(members, topics).values()].filter(({ length }) => length === 1).length, 510);
  });
}

test('uniform leaves nobody a partition that a subscriber with two fewer could take', () =>
  fc.assert(
    fc.property(ANY, ({ topics, members }) => {
      const assigned = ASSIGNORS.uniform(members, topics);
      for (const keys of assigned.values())
        for (const topic of partitionsByTopic(keys).keys())
          for (const { id, wanted } of members)
            assert.ok(!wanted.has(topic) || (assigned.get(id)?.length ?? 0) >= keys.length - 1);
    }),
  ));

test('uniform moves no more partitions than an even distribution needs', () =>
  fc.assert(
    fc.property(ALIKE, ({ topics, members }) => {
      const assigned = ASSIGNORS.uniform(members, topics);
      const kept = members.flatMap(({ id, target }) =>
        target.filter((key) => assigned.get(id)?.includes(key)),
      );
      const { length: total } = keysOf(topics);
      const most = members
        .map(({ target }) => target.length)
        .sort((one, other) => other - one)
        .reduce((sum, had, rank) => sum + Math.min(had, Math.ceil((total - rank) / members.length)), 0);
      assert.equal(kept.length, most);
    }),
  ));

test('range gives a member the same consecutive numbers in topics with as many partitions', () => {
  const member = (id: string): Subscriber => ({ id, instanceId: null, wanted: new Set(IDS), target: [] });
  const assigned = ASSIGNORS.range(['z', 'x', 'y'].map(member), topicsOf([7, 7, 2]));
  assert.deepEqual(
    ['x', 'y', 'z'].map((id) => Object.fromEntries(partitionsByTopic(assigned.get(id) ?? []))),
    [
      { a: [0, 1, 2], b: [0, 1, 2], c: [0] },
      { a: [3, 4], b: [3, 4], c: [1] },
      { a: [5, 6], b: [5, 6] },
    ],
  );
});

test('with range, a static member keeps its partitions under a new id', () => {
  const other = { id: 'm', instanceId: 'second', wanted: new Set(IDS), target: [] };
  for (const id of ['a', 'z'])
    assert.deepEqual(ASSIGNORS.range([other, { ...other, id, instanceId: 'first' }], topicsOf([2])).get(id), [
      'a',
    ]);
});
