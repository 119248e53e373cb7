// Waits for a logger's index, and measures the latency of its appends with and without concurrent searches.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { LoadGenerator } from '../../../src/tools/load/index.ts';
import { quantiles } from '../numbers.ts';
import { WARMUP_SECONDS } from '../usage.ts';
import { type Ask, foundBy, textAt } from './work.ts';

const SEARCHES = 4;
/** The lines that do not fill a block stay without one. */
const TAIL_RECORDS = 20_000;
/** The gauge is this old at most. */
const GAUGE_MS = 2500;
const INDEXING_MAX_MS = 600_000;

export const gaugeOf = (metrics: string, name: string): number =>
  Number(new RegExp(`^\\w+_${name} (\\d+)`, 'm').exec(metrics)?.[1]);

export async function untilIndexed(api: string): Promise<void> {
  for (const endMs = performance.now() + INDEXING_MAX_MS; performance.now() < endMs;) {
    await sleep(GAUGE_MS);
    const metrics = await textAt(`${api}/metrics`);
    const unindexed = gaugeOf(metrics, 'search_unindexed_records');
    if (gaugeOf(metrics, 'search_index_bytes') > 0 && unindexed < TAIL_RECORDS) return;
  }
  throw new Error('the lines were not indexed');
}

export async function appendsBeside(
  target: string,
  questions: readonly Ask[],
  seconds: number,
): Promise<{ alone: number; beside: number }> {
  await using producer = new Producer({ target });
  const tookMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes: 1024,
    onAcknowledged: (_, fromMs) => tookMs.push(performance.now() - fromMs),
  });
  const p99 = async (forSeconds: number): Promise<number> => {
    tookMs.length = 0;
    await generator.send({ ratePerSecond: 1000, seconds: forSeconds });
    return quantiles(tookMs).p99Ms;
  };
  await p99(WARMUP_SECONDS);
  const alone = await p99(seconds);
  let isOver = false;
  // The searches take the questions in turn, so that the load has all kinds of them.
  let asked = 0;
  const searching = Array.from({ length: SEARCHES }, async () => {
    while (!isOver) await foundBy(questions[asked++ % questions.length] as Ask);
  });
  const measuring = p99(seconds).finally(() => {
    isOver = true;
  });
  const [beside] = await Promise.all([measuring, ...searching]);
  return { alone, beside };
}
