// What the blocks of a full bucket add to a count of the last hour. It needs only their names, so the engine runs here on a listing.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ARCHIVED_BLOCKS_MAX } from '../../../src/common/limits.ts';
import { keyOf } from '../../../src/pod-logs/search/blocks/archive.ts';
import type { Block } from '../../../src/pod-logs/search/blocks/block.ts';
import { nameOf } from '../../../src/pod-logs/search/blocks/indexes.ts';
import { timed } from '../search/work.ts';

const HOUR_MS = 3_600_000;
const TOPICS = 40;
const BLOCKS_PER_TOPIC = ARCHIVED_BLOCKS_MAX / TOPICS;

/** `Engine` is the class of some version. Each topic has a block like `sample` for each hour before the last. */
export async function secondsBesideArchive(Engine, sample: Block): Promise<number> {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-archive-`);
  const sinceMs = Date.now() - HOUR_MS;
  const high = BLOCKS_PER_TOPIC * sample.rows;
  const ranges = Array.from({ length: TOPICS }, (_, at) => {
    const offsets = { first: 0, localFirst: high, commit: high, gapsBelow: 0 };
    return {
      partition: { topicId: `topic-${at}`, index: 0, reading: null, ...offsets },
      topicTag: at + 1,
      low: 0,
      high,
    };
  });
  const heads = Array.from({ length: BLOCKS_PER_TOPIC }, (_, at) => {
    const minMs = sinceMs - (BLOCKS_PER_TOPIC - at) * HOUR_MS;
    const maxMs = minMs + HOUR_MS - 1;
    return {
      ...sample,
      from: at * sample.rows,
      to: (at + 1) * sample.rows,
      minMs,
      maxMs,
      firstLogMs: minMs,
      lastLogMs: maxMs,
    };
  });
  const keys = ranges.flatMap(({ partition }) => heads.map((head) => keyOf(nameOf(partition), head)));
  const archive = {
    listArchive: async () => [{ folder: 'own', untilMs: Date.now(), keys, isComplete: true }],
  };
  const read = () => Promise.reject(new Error('the count must read no record'));
  const engine = new Engine(read, { directory: directory.path, archive });
  const count = async (): Promise<number> => {
    const output = { kind: 'counts', buckets: 90, span: [] };
    await engine.open(1, { query: '', output, isBackward: true, sinceMs, untilMs: Infinity, ranges });
    while (!(await engine.next(1)).isDone);
    return (await engine.aggregation(1)).matches;
  };
  return (await timed(count, process.pid)).processorMs / 1000;
}
