// Measures a recorded history: the longest time without an acknowledgement, and the calls that the client
// gave up on. Both count only exactly-once producers. Appenders without a producer id never retry; they are
// measured separately, to show what a simple client of the Service experiences.
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import type { AppendCall, HistoryLine } from '../../src/tools/verify/index.ts';

export interface Measured {
  /**
   * The longest time between two successive acknowledgements of one producer that overlaps the span from the
   * fault to full recovery.
   */
  readonly gapMs: number;
  /** When that gap began, in milliseconds since 1970. */
  readonly gapFromMs: number;
  /** Calls that failed despite the client's retries, by error code. */
  readonly failed: Readonly<Record<string, number>>;
  readonly acknowledged: number;
  /**
   * The same gap for an appender, which uses the Service for each call and never retries; null without one.
   */
  readonly plainGapMs: number | null;
  /** Appends of such a client whose connection broke before the response. */
  readonly plainUnknown: number;
  /** Appends of such a client that were refused. */
  readonly plainRefused: number;
}

const isOver = (line: HistoryLine): line is AppendCall => line.type === 'append' && line.end !== null;

/** From the fault to full recovery, in milliseconds since 1970 by the history's clock. */
export interface Span {
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** The appends of a history that have ended. */
export async function appendsIn(lines: AsyncIterable<string>): Promise<AppendCall[]> {
  const appends: AppendCall[] = [];
  for await (const text of lines) {
    // A killed recorder leaves an incomplete last line, which the checker reports.
    const line = parsed(text);
    if (line !== null && isOver(line)) appends.push(line);
  }
  return appends;
}

export function measure(appends: readonly AppendCall[], span: Span): Measured {
  const isWithin = ({ end }: AppendCall): boolean =>
    (end as number) >= span.sinceMs && (end as number) < span.untilMs;
  const acks = new Map<string, number[]>();
  const plain: number[] = [];
  const failed: Record<string, number> = {};
  let acknowledged = 0;
  let plainUnknown = 0;
  let plainRefused = 0;
  for (const line of appends) {
    if (line.producer === undefined) {
      if (line.outcome === 'ok') plain.push(line.end as number);
      else if (line.outcome === 'unknown' && isWithin(line)) plainUnknown += 1;
      else if (isWithin(line)) plainRefused += 1;
    } else if (line.outcome === 'ok') {
      acknowledged += 1;
      const times = acks.get(line.process) ?? [];
      times.push(line.end as number);
      acks.set(line.process, times);
    } else if (isWithin(line)) {
      const code = line.code ?? line.outcome;
      failed[code] = (failed[code] ?? 0) + 1;
    }
  }
  const gaps = [...acks.values()].map((times) => longestGap(times, span));
  const longest = gaps.reduce((most, gap) => (gap.ms > most.ms ? gap : most), {
    ms: 0,
    fromMs: span.sinceMs,
  });
  const plainGapMs = plain.length === 0 ? null : longestGap(plain, span).ms;
  return {
    gapMs: longest.ms,
    gapFromMs: longest.fromMs,
    failed,
    acknowledged,
    plainGapMs,
    plainUnknown,
    plainRefused,
  };
}

/** Takes the times of acknowledgements in any order. */
export function longestGap(
  times: readonly number[],
  { sinceMs, untilMs }: Span,
): { ms: number; fromMs: number } {
  const sorted = times.toSorted((a, b) => a - b);
  let longest = { ms: 0, fromMs: sinceMs };
  for (const [index, time] of sorted.entries()) {
    const before = sorted[index - 1];
    if (before === undefined || time < sinceMs || before >= untilMs) continue;
    if (time - before > longest.ms) longest = { ms: time - before, fromMs: before };
  }
  return longest;
}

export const linesOfFile = (path: string): AsyncIterable<string> =>
  createInterface({ input: createReadStream(path), crlfDelay: Number.POSITIVE_INFINITY });

function parsed(text: string): HistoryLine | null {
  try {
    return JSON.parse(text) as HistoryLine;
  } catch {
    return null;
  }
}
