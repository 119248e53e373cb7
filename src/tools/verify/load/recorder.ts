// Writes each line of a history when its call ends, so a recorder that is killed only loses the calls in flight. Also
// counts the outcomes and keeps the longest time between two acknowledgements of each process.

import { closeSync, openSync, writeSync } from 'node:fs';
import {
  type AppendCall,
  type CallOutcome,
  type Gap,
  type HistoryLine,
  historyNow,
  type ReadCall,
  type SummaryLine,
} from '../history.ts';

/** Writes whole lines. Throws if it cannot. */
export interface Sink {
  write(text: string): void;
  close(): void;
}

/** Overwrites the file. Writes are synchronous, so they survive the end of the process. */
export function fileSink(path: string): Sink {
  const file = openSync(path, 'w');
  return {
    write: (text) => {
      const bytes = Buffer.from(text);
      for (let from = 0; from < bytes.length;) from += writeSync(file, bytes, from);
    },
    close: () => closeSync(file),
  };
}

interface Acks {
  lastMs: number;
  longest: Gap;
}

export class Recorder {
  readonly #sink: Sink;
  readonly #appends: Record<CallOutcome, number> = { ok: 0, refused: 0, unknown: 0 };
  readonly #reads: Record<CallOutcome, number> = { ok: 0, refused: 0, unknown: 0 };
  readonly #acks = new Map<string, Acks>();

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  /** Writes a line that is not a call. */
  line(line: HistoryLine): void {
    this.#sink.write(`${JSON.stringify(line)}\n`);
  }

  append(call: Omit<AppendCall, 'type'>): void {
    this.line({ type: 'append', ...call });
    this.#appends[call.outcome] += 1;
    if (call.outcome === 'ok' && call.end !== null) this.#gapUntil(call.process, call.end);
  }

  read(call: Omit<ReadCall, 'type'>): void {
    this.line({ type: 'read', ...call });
    this.#reads[call.outcome] += 1;
  }

  /** Starts measuring the time without an acknowledgement. */
  begins(process: string, now: number): void {
    this.#acks.set(process, { lastMs: now, longest: { process, from: now, to: now, ms: 0 } });
  }

  /** Stops measuring it. */
  ends(process: string, now: number): void {
    this.#gapUntil(process, now);
  }

  summary(start: number, end: number): SummaryLine {
    const gaps = [...this.#acks.values()].map(({ longest }) => longest);
    return { type: 'summary', start, end, appends: this.#appends, reads: this.#reads, gaps };
  }

  #gapUntil(process: string, now: number): void {
    const acks = this.#acks.get(process);
    if (!acks) return;
    // Acknowledgements of one batch arrive almost together, in any order.
    const ms = now - acks.lastMs;
    if (ms > acks.longest.ms) acks.longest = { process, from: acks.lastMs, to: now, ms };
    acks.lastMs = Math.max(acks.lastMs, now);
  }
}

// Numbers the values of a process. A block of values is announced in the history before the first of them is sent, so
// the checker knows a value that was sent even if its call was never recorded.

const BLOCK = 1000;

export class SentValues {
  readonly #process: string;
  readonly #recorder: Recorder;
  #next = 1;
  #announced = 0;

  constructor(process: string, recorder: Recorder) {
    this.#process = process;
    this.#recorder = recorder;
  }

  take(count: number): string[] {
    return Array.from({ length: count }, () => this.#take());
  }

  #take(): string {
    if (this.#next > this.#announced) {
      const from = this.#announced + 1;
      this.#announced += BLOCK;
      this.#recorder.line({
        type: 'sends',
        process: this.#process,
        start: historyNow(),
        from,
        to: this.#announced,
      });
    }
    this.#next += 1;
    return `${this.#process}:${this.#next - 1}`;
  }
}
