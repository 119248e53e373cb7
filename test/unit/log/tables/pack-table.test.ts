// The table ignores every command that would lose a record, whatever a leader sends.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, FORMAT, levelOfCommands } from '../../../../src/log/index.ts';
import { TopicTable } from '../../../../src/log/tables/topic-table.ts';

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
