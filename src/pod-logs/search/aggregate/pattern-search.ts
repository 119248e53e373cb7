// The search behind /search/patterns. It paces the sample, and reads examples only for the patterns of its answer: there may be thousands
// of others, with an example in every batch.
import type { SearchPattern, SearchPatterns } from '../../../common/contract/search.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { Span } from '../blocks/spans.ts';
import type { Aggregation, Collector, OutputOf } from '../protocol/types.ts';
import { isOutside } from '../scan/candidates.ts';
import { Scanner } from '../scan/scanner.ts';
import type { WalkParts } from '../scan/walk.ts';
import { compareTexts, newestFirst } from './aggregator.ts';
import { exampleOf, Patterns, UNREAD_LINE } from './patterns.ts';
import { Sample } from './sample.ts';

const UNREADABLE: readonly string[] = ['log-damaged', 'bucket-damaged', 'bucket-unavailable'];

/** The offsets from the first to the last block or gap that may have records of the period. */
function spanInPeriod({ index, range, request }: WalkParts): Span {
  const pieces = [...index.piecesOf({ from: range.low, to: range.high })].filter(
    ({ block }) => block === null || !isOutside(block, request),
  );
  return { from: pieces.at(-1)?.from ?? 0, to: pieces[0]?.to ?? 0 };
}

/** An example stays without its line if retention or compaction has just removed the record, or if it cannot be read. */
async function readExamples(
  partitions: readonly WalkParts[],
  patterns: readonly SearchPattern[],
): Promise<void> {
  const unread = patterns.map(({ example }) => example).filter(({ line }) => line === UNREAD_LINE);
  // Neighbours share their batch.
  unread.sort(
    (a, b) => compareTexts(a.topic ?? '', b.topic ?? '') || a.partition - b.partition || a.offset - b.offset,
  );
  for (const example of unread) {
    const { reader, range } = partitions.find(
      ({ range: { topic, partition } }) => topic === example.topic && partition.index === example.partition,
    ) as WalkParts;
    const span = { from: example.offset, to: example.offset + 1 };
    try {
      await new Scanner(reader, range.partition, false, span).step(span, null, (records, recordIndexes) => {
        for (const recordIndex of recordIndexes)
          Object.assign(example, exampleOf(records.lazyEntryAt(recordIndex), records, recordIndex, range));
        return true;
      });
    } catch (error) {
      if (!(error instanceof LoggerError) || !UNREADABLE.includes(error.code)) throw error;
    }
  }
}

export function patternsCollector(
  partitions: readonly WalkParts[],
  output: OutputOf<'patterns'>,
  roomBytes: () => number,
): Collector {
  const startMs = performance.now();
  const spans = partitions.map(spanInPeriod);
  const recordsBelow = (positions: readonly number[] = []): number =>
    spans.reduce((sum, { from, to }, at) => sum + Math.max(0, Math.min(to, positions[at] ?? to) - from), 0);
  // A comparison takes no sample: a pattern that it had missed in the earlier period would pass for new.
  const { timeoutMs, compared } = output;
  const sample =
    timeoutMs !== undefined && compared === null ? new Sample(timeoutMs, recordsBelow()) : undefined;
  const patterns = new Patterns({ ...output, sample, defersExamples: true });
  const walks = newestFirst(partitions, patterns, roomBytes);
  const answerOf = async (isComplete: boolean): Promise<Aggregation> => {
    const answer = patterns.result(isComplete);
    await readExamples(partitions, (answer as SearchPatterns).patterns);
    return answer;
  };
  let finished: Aggregation | undefined;
  return {
    async next(isOver, isLate) {
      const slice = await walks.next(isOver, isLate);
      sample?.adapt(performance.now() - startMs, recordsBelow(slice.positions));
      // Within the last slice, so that its `readBytes` includes the examples.
      if (slice.isDone) finished = await answerOf(true);
      return slice;
    },
    aggregation: () => finished ?? answerOf(false),
  };
}
