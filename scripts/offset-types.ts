// A test that the type checker runs: `npm run check` fails as soon as one of the marked lines compiles.
import type { PartitionPlace, SharedLog } from '../src/storage/log/index.ts';
import type { PartitionLog } from '../src/storage/operations/index.ts';
import type { ReplicatedLog } from '../src/storage/operations/replicated-log.ts';

declare const log: SharedLog;
declare const replicated: ReplicatedLog;
declare const topic: PartitionLog;
declare const place: PartitionPlace;
const limits = { maxBytes: 1, below: replicated.commit };

await log.partition(place).read(topic.offsets.commit, limits);
await topic.readBatches(await log.partition(place).offsetAt(log.end), 1);

// @ts-expect-error: a log offset as a topic offset
await log.partition(place).read(log.first, limits);
// @ts-expect-error: a log offset as a topic offset
await topic.readBatches(await log.offsetAt(0), 1);
// @ts-expect-error: a log offset as a topic offset
await topic.waitForCommit(replicated.commit, AbortSignal.abort());
// @ts-expect-error: a topic offset as a log offset
await log.partition(place).read(0, { maxBytes: 1, below: log.tables.commitOf(place.number) });
// @ts-expect-error: a topic offset as a log offset
await log.read(topic.offsets.first, limits);
// @ts-expect-error: a topic offset as a log offset
await log.partition(place).offsetAt(log.partition(place).first);
