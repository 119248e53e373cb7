// One full block of each kind of pods' text, as a logger stores it: merged batches, and their index.
import { writeFileSync } from 'node:fs';
import {
  BatchWriter,
  endOffsetOf,
  type LineLabels,
  stampBatch,
  stampTime,
} from '../../../src/common/batch/index.ts';
import { loopShare } from '../../../src/common/lib/loop-share.ts';
import { type Block, readBlock } from '../../../src/pod-logs/search/blocks/block.ts';
import { ROWS_MAX, SIZES } from '../../../src/pod-logs/search/blocks/layout.ts';
import { buildBlock } from '../../../src/pod-logs/search/indexer/build.ts';
import { PartitionReader } from '../../../src/pod-logs/search/records/reader.ts';
import { DEFAULT_SIZES } from '../../../src/storage/cleaner/index.ts';
import { Merging } from '../../../src/storage/cleaner/merging.ts';
import { FORMATS } from '../pods/formats.ts';
import { type Pod, type Poll, Workload } from '../pods/workload.ts';

/** So many topics get copies of each sample. Together they have 10 GB a day. */
export const TOPICS_PER_SAMPLE = 7;
/** Leaves room for the last poll. */
const FILL = 0.97;

export interface Sample {
  readonly batches: readonly Buffer[];
  readonly blocks: readonly Block[];
  readonly lines: number;
  readonly textBytes: number;
}

const FIELDS = Buffer.from(JSON.stringify({ attributes: { 'log.iostream': 'stdout' } }));

const labelsOf = ({ name, namespace, attributes }: Pod): LineLabels => ({
  key: Buffer.from(`${namespace}/${name}/${attributes['k8s.container.name']}`),
  resource: Buffer.from(JSON.stringify({ resource: { attributes } })),
  fields: FIELDS,
});

/** Takes a line and its offset in the sample. */
type Edit = (text: string, offset: number) => string;

class SampleWriter {
  readonly #merging = new Merging(DEFAULT_SIZES.mergedBytes, loopShare, true);
  readonly #batches: Buffer[] = [];
  #lines = 0;
  #textBytes = 0;
  readonly #edit: Edit;

  constructor(edit: Edit) {
    this.#edit = edit;
  }

  get isFull(): boolean {
    return this.#lines > FILL * ROWS_MAX || this.#textBytes > FILL * SIZES.blockBytes;
  }

  async add({ atMs, pods }: Poll): Promise<void> {
    const writer = new BatchWriter(4096);
    const offset = this.#lines;
    for (const { pod, lines } of pods) {
      const labels = labelsOf(pod);
      for (const { nanos, text } of lines) {
        const value = Buffer.from(this.#edit(text, this.#lines));
        writer.addLine({
          labels,
          value,
          timeMs: Number(nanos / 1_000_000n),
          nanos: Number(nanos % 1_000_000n),
        });
        this.#lines += 1;
        this.#textBytes += value.length + 1;
      }
    }
    const batch = writer.finish({ timestampMs: atMs, producer: null });
    stampTime(batch, atMs);
    stampBatch(batch, offset, 1);
    this.#batches.push(...(await this.#merging.add(batch)));
  }

  async finish(path: string): Promise<Sample> {
    const batches = [...this.#batches, ...(await this.#merging.finish())];
    const partition = { topicId: '', index: 0, reading: null };
    const read = async (_id, _index, offset) =>
      new Uint8Array(batches.find((batch) => endOffsetOf(batch) > offset));
    const blocks: Block[] = [];
    for (let from = 0; from < this.#lines; from = blocks.at(-1).to) {
      const plan = { from, to: this.#lines, joined: [], isFinal: true };
      const { bytes } = await buildBlock(partition, new PartitionReader(read, partition), plan, SIZES);
      writeFileSync(`${path}-${from}`, bytes);
      blocks.push(readBlock(`${path}-${from}`));
    }
    return { batches, blocks, lines: this.#lines, textBytes: this.#textBytes };
  }
}

/** The blocks are written into `directory`. */
export async function makeSamples(
  directory: string,
  logs?: string,
  edit: Edit = (text) => text,
): Promise<Sample[]> {
  const text = { megabytes: 10_000, days: TOPICS_PER_SAMPLE, pollMs: 1000 * TOPICS_PER_SAMPLE, logs };
  const writers = FORMATS.map(() => new SampleWriter(edit));
  for (const { atMs, pods } of new Workload(text, FORMATS.length).polls(text.megabytes)) {
    for (const [at, writer] of writers.entries()) {
      const own = pods.filter(({ pod }) => pod.namespace === `team-${at}`);
      if (own.length > 0 && !writer.isFull) await writer.add({ atMs, pods: own });
    }
    if (writers.every(({ isFull }) => isFull)) break;
  }
  const samples: Sample[] = [];
  for (const [at, writer] of writers.entries())
    samples.push(await writer.finish(`${directory}/sample-${at}`));
  return samples;
}
