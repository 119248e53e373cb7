// Saves the records of one backup. It reads the log between the last cut and this one, once and in order, and takes each batch and
// each pack that the tables at the cut still name. So the bucket holds exactly what the log held at the cut, however compaction
// continues meanwhile.
import { batchSizeAt, topicOf } from '../../common/batch/batch.ts';
import { baseAt, spanAt } from '../../common/batch/ranges.ts';
import { free, isReleasable, release } from '../../common/lib/buffers.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { eachInSteps, inTurns, mapInTurns } from '../../common/lib/turns.ts';
import { type Cut, type CutPartition, decodePack, type Log } from '../log/index.ts';
import type { Backup, SavedPartition } from './backup.ts';
import { Blocks } from './blocks.ts';
import { type Extent, firstHole, withExtent, within } from './extents.ts';
import { runsOf, SMALL_BYTES } from './tidy.ts';
import { type IsErased, type PlanParts, type SmallBlock, saveShared, tidyAll } from './tidy-plan.ts';
import type { Uploads } from './uploads.ts';

const READ_BYTES = 1024 * 1024;
const OBJECT_BYTES = 8 * 1024 * 1024;
/** Gathered batches keep the buffers that they were read into. After this much, all are uploaded. */
const GATHERED_MAX_BYTES = 32 * 1024 * 1024;

/** The partitions, as far as the log holds them below `offset`. */
export interface Progress {
  readonly offset: number;
  readonly partitions: readonly Pick<SavedPartition, 'id' | 'end' | 'extents'>[];
}

/** The progress from which a backup uploads all that the volume holds. The given extents stay for the rest. */
export function fromTheVolume(cut: Cut, saved: readonly Pick<SavedPartition, 'id' | 'extents'>[]): Progress {
  const extents = new Map(saved.map((one) => [one.id, one.extents]));
  const partitions = cut.partitions.map(({ id, offsetAtFirst }) => ({
    id,
    end: offsetAtFirst,
    extents: extents.get(id) ?? [],
  }));
  return { offset: cut.first, partitions };
}

export interface SaveParts extends PlanParts {
  readonly log: Pick<Log, 'read'>;
  readonly cut: Cut;
  /** The last backup, or the last step since. It may be of an earlier cut: what a later one names there, that one named too. */
  readonly parent: Progress;
  /** The step ends after about this much of the log. */
  readonly stepBytes: number;
  /** Set for an erasure. The backup then names no object with erased records. */
  readonly isErased?: IsErased | undefined;
}

interface Saving {
  readonly partition: CutPartition;
  /** The partition offset of its next batch in the log. */
  next: number;
  gathered: Blocks;
  extents: readonly Extent[];
}

/** One step towards the cut, which must be committed. Some uploads may still run when this resolves. */
export async function savePartitions(parts: SaveParts): Promise<Pick<Backup, 'offset' | 'partitions'>> {
  const { log, cut, parent, stepBytes, uploads, assertWanted } = parts;
  const before = new Map(parent.partitions.map((saved) => [saved.id, saved]));
  const all = await mapInTurns(cut.partitions, (partition): Saving => {
    const { end: next = partition.firstOffset, extents = [] } = before.get(partition.id) ?? {};
    return { partition, next, gathered: new Blocks(), extents: within(extents, partition.start, Infinity) };
  });
  const gather = await gatherer(all);
  // These wait too long for the young generation.
  const held: Buffer[] = [];
  const freeIfUploaded = (): void => {
    if (all.some(({ gathered }) => gathered.list.length > 0)) return;
    for (const buffer of held.splice(0)) (isReleasable(buffer) ? release : free)(buffer);
  };
  let gatheredBytes = 0;
  let offset = parent.offset;
  for (let leftBytes = stepBytes; offset < cut.offset && leftBytes > 0;) {
    if (loopShare.spent()) await loopShare.turn();
    assertWanted();
    const maxBytes = Math.min(READ_BYTES, Math.ceil(leftBytes));
    const buffer = unshared(await log.read(offset, { maxBytes, below: cut.offset }));
    held.push(buffer);
    offset = gather(buffer, offset);
    gatheredBytes += buffer.length;
    leftBytes -= buffer.length;
    for (const saving of all) if (saving.gathered.size >= OBJECT_BYTES) await upload([saving], uploads);
    freeIfUploaded();
    if (gatheredBytes < GATHERED_MAX_BYTES) continue;
    gatheredBytes = 0;
    await upload(all, uploads);
    freeIfUploaded();
    await tidyAll(all, parts);
  }
  await upload(all, uploads);
  freeIfUploaded();
  await tidyAll(all, parts, offset < cut.offset ? undefined : parts.isErased);
  return { offset, partitions: await mapInTurns(all, offset < cut.offset ? soFar : savedOf) };
}

/** As one buffer that may be freed. */
function unshared(read: readonly Buffer[]): Buffer {
  const [first] = read;
  return first && read.length === 1 && isReleasable(first) ? first : Buffer.concat(read);
}

/** The function takes whole batches of the log from an offset on, and returns the log offset after them. */
async function gatherer(all: readonly Saving[]): Promise<(buffer: Buffer, offset: number) => number> {
  const byNumber = new Map<number, Saving>();
  const packs = new Map<number, Saving>();
  const note = (saving: Saving): void => {
    byNumber.set(saving.partition.number, saving);
    for (const { logOffset } of saving.partition.packs) packs.set(logOffset, saving);
  };
  await inTurns(eachInSteps(all, note));
  return (buffer, offset) => {
    let end = offset;
    for (let at = 0; at < buffer.length; at += batchSizeAt(buffer, at)) {
      const base = baseAt(buffer, at);
      const span = spanAt(buffer, at);
      end = base + span;
      const saving = byNumber.get(topicOf(buffer, at));
      const named = packs.get(base);
      const pack = named && decodePack(buffer.subarray(at, at + batchSizeAt(buffer, at)));
      if (pack) named.gathered.addRange(pack.batches, Math.max(pack.from, named.partition.start), pack.to);
      if (saving === undefined) continue;
      const { partition, next } = saving;
      // An earlier partition may have had the same number.
      if (base < partition.createdAt) continue;
      if (next + span > Math.max(partition.start, partition.packedBelow))
        saving.gathered.addBatch(buffer, at, next);
      saving.next += span;
    }
    return end;
  };
}

async function upload(savings: readonly Saving[], uploads: Uploads): Promise<void> {
  const small: SmallBlock[] = [];
  for (const saving of savings) {
    if (saving.gathered.list.length === 0) continue;
    if (loopShare.spent()) await loopShare.turn();
    // Packs come in any order.
    const runs = runsOf(saving.gathered.list.toSorted((a, b) => a.from - b.from));
    saving.gathered = new Blocks();
    for (const run of runs) {
      if (run.reduce((sum, { size }) => sum + size, 0) < SMALL_BYTES)
        small.push(...run.map((block) => ({ owner: saving, block })));
      else saving.extents = withExtent(saving.extents, await uploads.own(saving.partition.id, run));
    }
  }
  await saveShared(small, uploads);
}

function soFar({ partition, next, extents }: Saving): SavedPartition {
  const { id, topic, index, isDefault, start } = partition;
  return { id, topic, partition: index, isDefault, start, end: next, extents };
}

/** The volumes may drop what a backup names, so one with a hole must never be committed. */
function savedOf(saving: Saving): SavedPartition {
  const { partition, next, extents } = saving;
  const { topic, index, start, end } = partition;
  const hole = firstHole(extents, start, end);
  if (next !== end || hole !== null)
    throw new Error(`the backup would lack offset ${hole ?? next} of topic ${topic}, partition ${index}`);
  return { ...soFar(saving), extents: within(extents, start, end) };
}
