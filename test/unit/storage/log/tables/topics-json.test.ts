// Many groups are encoded and decoded in steps, with the bytes and the meaning of plain JSON.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../../../../src/common/lib/turns.ts';
import { INTERNAL_TOPIC } from '../../../../../src/storage/log/format/commands.ts';
import { ProducerTable } from '../../../../../src/storage/log/tables/producers.ts';
import { decodeSnapshot, decodingOf, encodingOf } from '../../../../../src/storage/log/tables/snapshot.ts';
import { TopicTable } from '../../../../../src/storage/log/tables/topic-table.ts';
import { decodeTopics, encodeTopics } from '../../../../../src/storage/log/tables/topics-json.ts';
import { randomTopicId } from '../../../../../src/storage/operations/topics.ts';

function commit(table: TopicTable, group: string, metadata: string): void {
  const offsets = [{ topic: 'groups', offset: 1, leaderEpoch: 1, metadata }];
  const commands = [{ commitOffsets: { group, offsets } }];
  table.apply({ topic: INTERNAL_TOPIC, base: 0, end: 1, timestampMs: 1, commands });
}

function tableOf(notes: readonly string[]): TopicTable {
  const table = new TopicTable();
  for (const [at, note] of notes.entries()) commit(table, `group-${at}`, note);
  return table;
}

test('no text can be taken for the end of a group', async () => {
  const piece = fc.constantFrom(',"idleSinceMs":1}', ',"groups":[', ']}', '\\', '"', ',', 'é😀', '\ud800');
  const note = fc
    .tuple(fc.array(piece), fc.nat(3_000))
    .map(([pieces, times]) => pieces.join('').repeat(times));
  await fc.assert(
    fc.property(fc.array(note), (notes) => {
      const table = tableOf(notes);
      const json = Buffer.concat(atOnce(encodeTopics(table)));
      assert.ok(json.equals(Buffer.from(JSON.stringify(table))));
      assert.ok(JSON.stringify(atOnce(decodeTopics(json, 2))) === JSON.stringify(table));
    }),
  );
});

test('a long text that is cut off is invalid', () => {
  const json = Buffer.from(JSON.stringify(tableOf(Array(5_000).fill(''))));
  for (let length = json.length - 120; length < json.length; length += 7)
    assert.equal(atOnce(decodeTopics(json.subarray(0, length), 2)), null);
});

test('10,000 groups take many steps in both directions', () => {
  const encoding = () => encodingOf(new ProducerTable(), 1, tableOf(Array(10_000).fill('')));
  assert.ok([...encoding()].length >= 8);
  assert.ok([...decodingOf(atOnce(encoding()))].length >= 8);
});

test('a snapshot has nothing that was applied after it began', () => {
  const table = tableOf(['before']);
  const steps = encodingOf(new ProducerTable(), 1, table);
  commit(table, 'group-0', 'after');
  commit(table, 'later', '');
  assert.equal(JSON.stringify(decodeSnapshot(atOnce(steps))?.topics), JSON.stringify(tableOf(['before'])));
});

test('thousands of topics take little room in a snapshot, and share their settings', () => {
  const table = new TopicTable();
  const settings = [
    ['budget.topic', 'pods'],
    ['otlp.format', 'line'],
  ] as const;
  const commands = Array.from({ length: 2000 }, (_, at) => ({
    format: 9,
    create: { name: `pods.preview-${at}`, id: randomTopicId(), numbers: [512 + at], settings },
  }));
  table.apply({ topic: INTERNAL_TOPIC, base: 0, end: 1, timestampMs: 1, commands });
  const bytes = Buffer.concat(atOnce(encodeTopics(table)));
  assert.ok(bytes.length < 50 * commands.length, `${bytes.length} bytes`);
  const decoded = atOnce(decodeTopics(bytes, 9));
  assert.equal(JSON.stringify(decoded), JSON.stringify(table));
  assert.equal(new Set(decoded.list().map((topic) => topic.settings)).size, 1);
  assert.equal(atOnce(decodeTopics(bytes.subarray(0, -1), 9)), null);
});

test('thousands of topics are encoded in steps, as they were when the snapshot began', () => {
  const table = new TopicTable();
  const settings = [['retention.ms', '1000']] as const;
  const commands = Array.from({ length: 4000 }, (_, at) => ({
    format: 9,
    create: { name: `pods.${at}`, id: `id-${at}`, numbers: [512 + at], settings },
  }));
  table.apply({ topic: INTERNAL_TOPIC, base: 0, end: 1, timestampMs: 1, commands });
  const before = JSON.stringify(table);
  const steps = encodeTopics(table);
  assert.equal(steps.next().done, false);
  table.apply({ topic: 4500, base: 1, end: 2, timestampMs: 2, commands: [] });
  const later = [{ delete: 'id-3999' }, { configure: { id: 'id-3998', settings, replace: true } }];
  table.apply({ topic: INTERNAL_TOPIC, base: 2, end: 3, timestampMs: 3, commands: later });
  assert.ok(JSON.stringify(atOnce(decodeTopics(Buffer.concat(atOnce(steps)), 9))) === before);
});
