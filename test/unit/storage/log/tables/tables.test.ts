// The tables are the same on every replica, however it came by them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, readHeader, stampBatch } from '../../../../../src/common/batch/index.ts';
import { encodeCommands, FORMAT } from '../../../../../src/storage/log/index.ts';
import { PARTITIONED_PRODUCERS_MAX, PRODUCERS_MAX } from '../../../../../src/storage/log/tables/producers.ts';
import { decodeSnapshot } from '../../../../../src/storage/log/tables/snapshot.ts';
import { Tables } from '../../../../../src/storage/log/tables/tables.ts';

function apply(tables: Tables, batch: Buffer, offset: number): void {
  stampBatch(batch, offset, 1);
  tables.apply(readHeader(batch, 0), batch);
}

test('a replica that awaits packs forgets producers by the format level of its place in the log', async () => {
  const sender = new Tables();
  const commands = [{ format: FORMAT.packs }, { deleteBelow: { offset: 1, ends: [0] } }];
  apply(sender, encodeCommands(commands, 0), 2 * PRODUCERS_MAX);
  sender.topics.advance(Infinity);
  const sent = new Tables();
  sent.topics.awaitPacksOf(sender.topics, 1);
  const reset = Tables.of(decodeSnapshot(await sent.snapshot(1)())!);
  assert.equal(reset.topics.committed.packs.isIncomplete, true);
  for (let id = 0; id <= PRODUCERS_MAX; id += 1) {
    const producer = { id: BigInt(id), epoch: 0, sequence: 0 };
    apply(reset, encodeBatch([{ value: null }], { timestampMs: 0, producer }), 1 + id);
  }
  assert.equal(reset.producers.size, PRODUCERS_MAX);
});

test('from the level of partitions on, 50,000 producers are remembered, also through a snapshot', async () => {
  const tables = new Tables();
  apply(tables, encodeCommands([{ format: FORMAT.partitions }], 0), 0);
  for (let id = 0; id <= PARTITIONED_PRODUCERS_MAX; id += 1) {
    const producer = { id: BigInt(id), epoch: 0, sequence: 0 };
    apply(tables, encodeBatch([{ value: null }], { timestampMs: 0, producer }), 1 + id);
  }
  const restored = Tables.of(decodeSnapshot(await tables.snapshot(PARTITIONED_PRODUCERS_MAX + 2)())!);
  for (const { producers, topics } of [tables, restored]) {
    assert.equal(producers.size, 50_000);
    assert.equal(producers.state(0n, topics.placeOf(0)), null);
    assert.notEqual(producers.state(1n, topics.placeOf(0)), null);
  }
});
