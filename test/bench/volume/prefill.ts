// Fills the volumes of stopped loggers with copies of the samples, up to the present. It takes a minute, where ingest takes hours.
// Ids repeat in each copy.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import {
  baseOffsetOf,
  encodeBatch,
  endOffsetOf,
  readHeader,
  stampBatch,
  writeHeader,
} from '../../../src/common/batch/index.ts';
import { INDEX_VERSION } from '../../../src/pod-logs/search/blocks/block.ts';
import { sizeOf } from '../../../src/storage/cleaner/merging.ts';
import { encodePack, NodeDisk, openLog } from '../../../src/storage/log/index.ts';
import { eventually } from '../../support/eventually.ts';
import { createPodsTopic, metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import type { Rig } from '../rig.ts';
import { sum, textAt } from '../search/work.ts';
import { type Sample, TOPICS_PER_SAMPLE } from './samples.ts';
import { shiftedBatch, shiftedBlock, slotWidthMs } from './shifted.ts';

/** Of the merged batches: what a full log still has of the batches that they have replaced. */
const REPLACED_SHARE = 0.12;

interface Copy {
  readonly topic: string;
  readonly sample: Sample;
  readonly shiftMs: number;
}

const topicsFor = (samples: readonly Sample[]): string[] =>
  Array.from({ length: TOPICS_PER_SAMPLE * samples.length }, (_, at) => `pods.team-${at}`);

const endMsOf = ({ sample, shiftMs }: Copy): number => sample.blocks.at(-1).lastLogMs + shiftMs;

/** As many as fit into the budget, the oldest first. */
function planCopies(samples: readonly Sample[], budgetBytes: number): Copy[] {
  const endingBy = (topic: string, sample: Sample, timeMs: number): Copy => {
    const widthMs = Math.max(...sample.blocks.map(slotWidthMs));
    return {
      topic,
      sample,
      shiftMs: widthMs * Math.floor((timeMs - sample.blocks.at(-1).lastLogMs) / widthMs),
    };
  };
  const next = topicsFor(samples).map((topic, at) =>
    endingBy(topic, samples[at % samples.length], Date.now() - 10_000),
  );
  const copies: Copy[] = [];
  for (let leftBytes = budgetBytes; ;) {
    const copy = next.sort((one, other) => endMsOf(one) - endMsOf(other)).pop();
    const { topic, sample, shiftMs } = copy;
    leftBytes -= sizeOf(sample.batches);
    if (leftBytes < 0) return copies.reverse();
    copies.push(copy);
    next.push(endingBy(topic, sample, sample.blocks[0].minMs + shiftMs));
  }
}

/** A pack needs the offsets of its records. This batch claims them, and is never read. */
function stubFor({ batches, lines }: Sample, topic: number, timestampMs: number): Buffer {
  const options = { timestampMs, producer: null, topic };
  const stub = encodeBatch([{ value: Buffer.alloc(Math.round(REPLACED_SHARE * sizeOf(batches))) }], options);
  writeHeader(stub, lines, options);
  return stub;
}

async function writeCopy({ topic, sample, shiftMs }: Copy, logs, directories: readonly string[]) {
  const [log] = logs;
  const append = (batch: Buffer): void => {
    stampBatch(batch, log.end, log.epochs.at(-1).epoch);
    for (const one of logs) one.append([batch], 'proposed');
  };
  const { committed } = log.tables;
  const { id } = committed.named(topic);
  const { number, createdAt } = [...committed.places()].find(
    (one) => committed.numbered(one.number)?.id === id,
  );
  const shift = { offsets: log.tables.commitOf(number), ms: shiftMs };
  append(stubFor(sample, number, log.lastTimestampMs));
  for (const batch of sample.batches.map((one) => shiftedBatch(one, shift))) {
    const { maxTimestampMs, sizeBytes } = readHeader(batch, 0);
    const span = { from: baseOffsetOf(batch), to: endOffsetOf(batch) };
    const pack = { number, createdAt, asOf: log.end, ...span, sizeBytes, maxTimestampMs, isMerged: true };
    append(encodePack(pack, batch, log.lastTimestampMs));
  }
  for (const block of sample.blocks) {
    const bytes = shiftedBlock(block, shift);
    const name = `${String(block.from + shift.offsets).padStart(16, '0')}-${block.to + shift.offsets}.block`;
    for (const directory of directories) {
      const folder = `${directory}/search/${INDEX_VERSION}/${encodeURIComponent(id)}.0`;
      mkdirSync(folder, { recursive: true });
      writeFileSync(`${folder}/${name}`, bytes);
    }
  }
  await Promise.all(logs.map((one) => one.sync()));
  for (const one of logs) one.noteCommit(one.end);
}

/** Takes loggers with an empty log, and leaves them stopped. */
export async function prefill(
  rig: Rig,
  samples: readonly Sample[],
  volumeBytes: number,
  { filledBytes = volumeBytes / 2, budgetBytes = filledBytes } = {},
) {
  const { api } = await rig.leader();
  await createPodsTopic(api, budgetBytes);
  for (const topic of topicsFor(samples))
    await textAt(`${api}/api/v1/topics/${topic}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ settings: { 'otlp.format': 'line', 'budget.topic': 'pods' } }),
    });
  await eventually('all logs have the same end', async () => {
    const metrics = await Promise.all(rig.loggers.apis.map(metricsAt));
    return new Set(metrics.map((one) => one.log_end_offset)).size === 1;
  });
  // All at once, so that no election makes their logs differ.
  await Promise.all(rig.loggers.all.map((logger) => logger.kill()));
  const directories = rig.loggers.all.map(({ dataDir }) => dataDir);
  const options = {
    disk: new NodeDisk(),
    segmentSizeBytes: Number(onVolumesOf(volumeBytes).environment.DLOG_SEGMENT_SIZE_BYTES),
    randomUuid: randomUUID,
    onFatal: assert.ifError,
    waitForRoom: () => Promise.reject(new Error('the disk is too small for these volumes')),
  };
  const logs = await Promise.all(
    directories.map(async (directory) => (await openLog({ ...options, directory })).log),
  );
  for (const log of logs) {
    assert.equal(log.end, logs[0].end);
    log.noteCommit(log.end);
  }
  const copies = planCopies(samples, filledBytes);
  for (const copy of copies) await writeCopy(copy, logs, directories);
  for (const log of logs) await log.close();
  return {
    lines: sum(copies.map(({ sample }) => sample.lines)),
    textBytes: sum(copies.map(({ sample }) => sample.textBytes)),
    blocks: sum(copies.map(({ sample }) => sample.blocks.length)),
  };
}
