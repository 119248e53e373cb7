// The table ignores every command that would lose a record, whatever a leader sends.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, FORMAT, levelOfCommands } from '../../../../../src/storage/log/index.ts';
import { TopicTable } from '../../../../../src/storage/log/tables/topic-table.ts';

const AUDIT = { number: 1, createdAt: 0 };
const create = (id: string, settings: [string, string][] = []): Command => ({
  create: { name: 'audit', id, numbers: [1], settings },
});

/** A topic with ten records, at the log offsets 1 to 10. */
function tableOfTen() {
  const table = new TopicTable();
  let end = 0;
  const apply = (topic: number, count: number, commands: Command[]): void => {
    table.apply({ topic, base: end, end: end + count, timestampMs: 0, commands });
    end += count;
  };
  const run = (command: Command): void => apply(511, 1, [command]);
  const pack = (from: number, to: number, asOf = end): void =>
    run({ pack: { ...AUDIT, asOf, from, to, sizeBytes: 1, maxTimestampMs: 0 } });
  run(create('first', [['retention.ms', '-1']]));
  apply(1, 10, []);
  const ranges = (): number[][] => table.packs.of(AUDIT).packs.map(({ from, to }) => [from, to]);
  return { table, apply, run, pack, ranges };
}

const BELOW_11: Command = { deleteBelow: { offset: 11, ends: [0, 10] } };

test('a deletion waits until every record below it is packed or expired', () => {
  const { table, run, pack } = tableOfTen();
  run({ startAt: { ...AUDIT, offset: 3 } });
  pack(3, 9);
  run(BELOW_11);
  assert.equal(table.packs.floor.offset, 0);
  pack(9, 10);
  run(BELOW_11);
  assert.deepEqual(table.packs.floor, { offset: 11, allowedAt: 16 });
});

test('a deletion waits until the packs below it have moved', () => {
  const { table, run, pack } = tableOfTen();
  pack(0, 10);
  const below12 = { deleteBelow: { offset: 12, ends: [0, 10] } };
  run(below12);
  assert.equal(table.packs.floor.offset, 0);
  pack(0, 10);
  run(below12);
  assert.equal(table.packs.floor.offset, 12);
});

test('a deletion that leaves a partition out is ignored', () => {
  const { table, run } = tableOfTen();
  run({ deleteBelow: { offset: 11, ends: [0] } });
  assert.equal(table.packs.floor.offset, 0);
});

test('a pack must continue the others, replace whole ones, and end within the partition', () => {
  const { pack, ranges } = tableOfTen();
  pack(0, 4);
  pack(4, 6);
  for (const [from, to] of [
    [7, 9],
    [2, 6],
    [0, 5],
    [6, 11],
    [4, 4],
  ] as const)
    pack(from, to);
  assert.deepEqual(ranges(), [
    [0, 4],
    [4, 6],
  ]);
  pack(0, 8);
  assert.deepEqual(ranges(), [[0, 8]]);
});

test('a pack that was made before the last one is ignored', () => {
  const { pack, ranges } = tableOfTen();
  pack(0, 4, 11);
  pack(0, 8, 11);
  assert.deepEqual(ranges(), [[0, 4]]);
});

test('a start never falls, and never passes the end', () => {
  const { table, run } = tableOfTen();
  for (const offset of [5, 3, 11]) run({ startAt: { ...AUDIT, offset } });
  assert.equal(table.packs.of(AUDIT).start, 5);
});

test('a command for a deleted partition leaves the next one with its number alone', () => {
  const { table, apply, run } = tableOfTen();
  run({ delete: 'first' });
  run(create('second'));
  apply(1, 10, []);
  const second = { number: 1, createdAt: 12 };
  run({ startAt: { ...second, offset: 2 } });
  run({ startAt: { ...AUDIT, offset: 5 } });
  assert.equal(table.packs.of(second).start, 2);
});

test('a snapshot restores the table', () => {
  const { table, run, pack } = tableOfTen();
  pack(0, 10);
  run(BELOW_11);
  const restored = TopicTable.fromJSON(JSON.stringify(table), FORMAT.packs);
  assert.deepEqual(restored.packs.of(AUDIT), table.packs.of(AUDIT));
  assert.deepEqual([restored.packs.floor, restored.packs.isUsed], [table.packs.floor, true]);
});

test('only a retention or compaction of a topic raises the level and enters the snapshots', () => {
  const cases = [
    ['cleanup.policy', 'delete', FORMAT.partitions],
    ['segment.bytes', '1000', FORMAT.partitions],
    ['cleanup.policy', 'delete,compact', FORMAT.packs],
    ['retention.ms', '-1', FORMAT.packs],
    ['retention.bytes', '5', FORMAT.packs],
  ] as const;
  for (const [name, value, level] of cases) {
    const command = create('id', [[name, value]]);
    const table = new TopicTable();
    table.apply({ topic: 511, base: 0, end: 1, timestampMs: 0, commands: [command] });
    assert.equal(levelOfCommands([command]), level, name);
    assert.equal('packs' in JSON.parse(JSON.stringify(table)), level === FORMAT.packs, name);
  }
});
const KEEP_LESS: Command = { configure: { id: 'first', settings: [['retention.ms', '1']], replace: true } };
const SAVED = { url: 's3://logs', folder: 'f', owners: [], backup: 'f/b', timeMs: 0 };

for (const [name, fields, changed] of [
  ['startAt', { offset: 5 }, 'start'],
  ['pack', { from: 0, to: 5, sizeBytes: 1, maxTimestampMs: 0 }, 'packedBelow'],
  ['compacted', { below: 5 }, 'compactedBelow'],
] as const) {
  test(`${name} is ignored unless the leader knew the present settings`, () => {
    const { table, run } = tableOfTen();
    run(KEEP_LESS);
    run({ [name]: { ...AUDIT, asOf: 11, ...fields } });
    assert.equal(table.packs.of(AUDIT)[changed], 0);
    run({ [name]: { ...AUDIT, asOf: 12, ...fields } });
    assert.equal(table.packs.of(AUDIT)[changed], 5);
  });

  test(`${name} for a deleted partition does not replace what the table has of the next one`, () => {
    const { table, apply, run } = tableOfTen();
    run({ delete: 'first' });
    run(create('second'));
    apply(1, 10, []);
    const second = { number: 1, createdAt: 12 };
    run({ startAt: { ...second, offset: 2 } });
    const before = table.packs.of(second);
    run({ [name]: { ...AUDIT, asOf: 24, ...fields } });
    assert.equal(table.packs.of(second), before);
    assert.equal(table.packs.of(AUDIT).start, 0);
  });
}

test("a client's deletion of records holds whatever the settings are", () => {
  const { table, run } = tableOfTen();
  run(KEEP_LESS);
  run({ startAt: { ...AUDIT, offset: 10 } });
  assert.equal(table.packs.of(AUDIT).start, 10);
});

test('a start drops the packs that end at or below it, and keeps the others', () => {
  const { table, run, pack, ranges } = tableOfTen();
  for (const from of [0, 3, 6]) pack(from, from + 3);
  run({ startAt: { ...AUDIT, offset: 3 } });
  assert.deepEqual(ranges().flat(), [3, 6, 6, 9]);
  assert.equal(table.packs.of(AUDIT).packedBelow, 9);
});

test('a pack leaves its neighbours alone, may begin at a start within a pack, and must end above the start', () => {
  const { table, run, pack, ranges } = tableOfTen();
  for (const from of [0, 3, 6]) pack(from, from + 3);
  run({ startAt: { ...AUDIT, offset: 1 } });
  pack(0, 1);
  pack(3, 6);
  assert.deepEqual(ranges().flat(), [0, 3, 3, 6, 6, 9]);
  pack(1, 3);
  assert.deepEqual(ranges().flat(), [1, 3, 3, 6, 6, 9]);
  assert.equal(table.packs.of(AUDIT).packedBelow, 9);
});

test('gaps reach as far as the highest thinned pack', () => {
  const { table, run, pack } = tableOfTen();
  const thin = (from: number, to: number): void =>
    run({ pack: { ...AUDIT, asOf: 100, from, to, sizeBytes: 1, maxTimestampMs: 0, isThinned: true } });
  pack(0, 3);
  assert.equal(table.packs.of(AUDIT).gapsBelow, 0);
  thin(3, 6);
  thin(0, 3);
  pack(6, 9);
  assert.equal(table.packs.of(AUDIT).gapsBelow, 6);
});

test('the floor never falls, and never passes the command that raises it', () => {
  const { table, run } = tableOfTen();
  run({ startAt: { ...AUDIT, offset: 10 } });
  for (const offset of [13, 13, 13, 11]) run({ deleteBelow: { offset, ends: [0, 10] } });
  assert.deepEqual(table.packs.floor, { offset: 13, allowedAt: 14 });
});

test('a pack right at the floor, and a partition that was created there, do not hold up a deletion', () => {
  const { table, apply, run, pack } = tableOfTen();
  pack(0, 10);
  run(BELOW_11);
  assert.equal(table.packs.floor.offset, 11);
  run({ create: { name: 'late', id: 'late', numbers: [2] } });
  apply(2, 5, []);
  pack(0, 10);
  run({ deleteBelow: { offset: 13, ends: [0, 10] } });
  assert.equal(table.packs.floor.offset, 13);
});

test('a deletion with a bucket forgets the packs below it, and must say where each partition ends', () => {
  const { table, run, pack, ranges } = tableOfTen();
  pack(0, 4);
  pack(4, 10);
  run({ bucket: { ...SAVED, savedBelow: 12 } });
  for (const ends of [[0], [0, 11]]) run({ deleteBelow: { offset: 12, ends } });
  run({ deleteBelow: { offset: 13, ends: [0, 10] } });
  assert.equal(table.packs.floor.offset, 0);
  run({ deleteBelow: { offset: 12, ends: [0, 10] } });
  assert.deepEqual([table.packs.floor.offset, table.packs.of(AUDIT).start, ranges()], [12, 0, [[4, 10]]]);
});

test('a copy and a snapshot have all that the table knows, and a copy changes on its own', () => {
  const { table, run, pack } = tableOfTen();
  pack(0, 10);
  run(BELOW_11);
  run({ bucket: { ...SAVED, savedBelow: 12 } });
  const stateOf = ({ packs }) => [packs.isUsed, packs.floor, packs.bucket, packs.of(AUDIT)];
  const [before, copy] = [stateOf(table), table.copy()];
  assert.deepEqual(stateOf(TopicTable.fromJSON(JSON.stringify(table), 6)), before);
  run({ startAt: { ...AUDIT, offset: 5 } });
  assert.deepEqual(stateOf(copy), before);
});

test("after a reset, packs are missing up to the sender's last deletion, also if the sender still waits itself", () => {
  const sender = tableOfTen();
  sender.pack(0, 10);
  sender.run(BELOW_11);
  const [waiting, next, late] = [tableOfTen(), tableOfTen(), tableOfTen()];
  waiting.table.packs.awaitPacksOf(sender.table.packs, 11);
  next.table.packs.awaitPacksOf(waiting.table.copy().packs, 11);
  late.table.packs.awaitPacksOf(sender.table.packs, 13);
  assert.equal(late.table.packs.isIncomplete, false);
  next.pack(0, 10);
  assert.equal(next.table.packs.isIncomplete, true);
  next.run(BELOW_11);
  assert.equal(next.table.packs.isIncomplete, false);
});

test('at level 8, the deletion of a parent without a budget voids a start, as in 0.5.0', () => {
  const table = new TopicTable();
  const commands = [
    { format: 8, create: { name: 'pods', id: 'parent', numbers: [1] } },
    { create: { name: 'pods.a', id: 'child', numbers: [2], settings: [['budget.topic', 'pods']] } },
    null,
    { delete: 'parent' },
    { startAt: { number: 2, createdAt: 1, asOf: 3, offset: 1 } },
  ];
  for (const [base, command] of commands.entries())
    table.apply({
      topic: command ? 511 : 2,
      base,
      end: base + 1,
      timestampMs: 0,
      commands: command ? [command] : [],
    });
  const { start, configuredAt } = table.packs.of({ number: 2, createdAt: 1 });
  assert.deepEqual([start, configuredAt], [0, 3]);
});

test('the count of later packs follows every change, a copy and a snapshot', () => {
  const { table, run, pack } = tableOfTen();
  const counts: number[] = [];
  for (const change of [
    () => pack(0, 2),
    () => pack(2, 4),
    () => pack(4, 6),
    () => pack(6, 8),
    () => pack(4, 8),
    () => run({ startAt: { ...AUDIT, offset: 2 } }),
    () => run({ delete: 'first' }),
  ]) {
    change();
    counts.push(table.packs.laterPacks);
    for (const other of [table.copy(), TopicTable.fromJSON(JSON.stringify(table))])
      assert.equal(other.packs.laterPacks, counts.at(-1));
  }
  assert.deepEqual(counts, [0, 1, 2, 3, 2, 1, 0]);
});
