// Makes the block of a plan from smaller blocks and from the log, between the steps of searches.
import { batchesOf } from '../../../common/batch/index.ts';
import { release } from '../../../common/lib/buffers.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { inTurns, type Steps } from '../../../common/lib/turns.ts';
import { type Block, type Head, OpenBlock } from '../blocks/block.ts';
import type { ColumnLayout, Sizes } from '../blocks/layout.ts';
import { attempt } from '../blocks/partition-index.ts';
import { DamagedBlock } from '../blocks/sections.ts';
import { readingOf } from '../fields/reading.ts';
import type { PartitionState } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import { Records } from '../records/records.ts';
import { type BlockStats, BlockWriter } from './block-writer.ts';
import type { Plan } from './plan.ts';

const READ_BYTES = 128 * 1024;

/** Rejects as the reader does. */
export async function buildBlock(
  partition: PartitionState,
  reader: PartitionReader,
  plan: Plan,
  sizes: Sizes,
): Promise<{ head: Head; bytes: Buffer }> {
  const { writer, known } = await inTurns(begun(plan, sizes));
  await addBatches(partition, reader, plan.to, writer, known);
  return await inTurns(writer.finish(known));
}

/** A writer with the blocks that the plan joins. If one is damaged or outdated, or they have too many columns, it begins with their records instead. */
function* begun(plan: Plan, sizes: Sizes): Steps<{ writer: BlockWriter; known: BlockStats }> {
  const from = plan.joined[0]?.from ?? plan.from;
  const writer = new BlockWriter(from, sizes, plan.to);
  const known = {
    to: from,
    firstLogMs: Number.MAX_SAFE_INTEGER,
    lastLogMs: 0,
    storedBytes: 0,
    batchBytesMax: 0,
    isFinal: Number(plan.isFinal),
  };
  if (plan.previous !== undefined) writer.follow(columnsOf(plan.previous));
  for (const block of plan.joined) {
    if (!(yield* takesIn(writer, block))) return yield* begun({ ...plan, from, joined: [] }, sizes);
    extend(known, block);
  }
  return { writer, known };
}

/** None if the block is damaged. */
function columnsOf(head: Block): readonly ColumnLayout[] {
  using block = new OpenBlock(head);
  return attempt(() => block.contents.columns.concat(block.contents.embedded ?? [])) ?? [];
}

function* takesIn(writer: BlockWriter, head: Block): Steps<boolean> {
  using block = new OpenBlock(head);
  try {
    return yield* writer.addBlock(block);
  } catch (error) {
    if (error instanceof DamagedBlock) return false;
    throw error;
  }
}

function extend(known: BlockStats, next: Omit<BlockStats, 'isFinal'>): void {
  known.to = next.to;
  known.firstLogMs = Math.min(known.firstLogMs, next.firstLogMs);
  known.lastLogMs = next.lastLogMs;
  known.storedBytes += next.storedBytes;
  known.batchBytesMax = Math.max(known.batchBytesMax, next.batchBytesMax);
}

/** Adds the records from `known.to` up to `end`, or until the block is full. */
async function addBatches(
  partition: PartitionState,
  reader: PartitionReader,
  end: number,
  writer: BlockWriter,
  known: BlockStats,
): Promise<void> {
  while (known.to < end) {
    const read = await reader.read(known.to, READ_BYTES);
    using _ = { [Symbol.dispose]: () => release(read) };
    for (const { header, bytes } of batchesOf(read)) {
      using records = await Records.of(bytes, header, readingOf(partition.reading));
      const batchEnd = Math.min(end, header.baseOffset + header.lastOffsetDelta + 1);
      const to = await addRecords(records, known.to, batchEnd, writer);
      const offsets = Math.max(0, to - Math.max(known.to, header.baseOffset));
      if (to > known.to)
        extend(known, {
          to,
          firstLogMs: records.logMsFrom(known.to),
          lastLogMs: records.logMsFrom(to - 1),
          storedBytes: (bytes.length * offsets) / (header.lastOffsetDelta + 1),
          batchBytesMax: bytes.length,
        });
      if (to < batchEnd || to === end) return;
    }
  }
}

/** Records to add between two checks of the clock. */
const RECORDS_IN_A_ROW = 16;

/** Adds the records in [from, to). Returns the offset of the first one that does not fit, or else `to`. */
async function addRecords(records: Records, from: number, to: number, writer: BlockWriter): Promise<number> {
  for (
    let recordIndex = records.recordIndexOf(from), end = records.recordIndexOf(to);
    recordIndex < end;
    recordIndex += 1
  ) {
    if (!writer.hasRoomFor(records.offsetAt(recordIndex))) return records.offsetAt(recordIndex);
    writer.add(records, recordIndex);
    if (recordIndex % RECORDS_IN_A_ROW === 0 && loopShare.spent()) await loopShare.turn();
  }
  return to;
}
