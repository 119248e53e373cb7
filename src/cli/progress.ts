// The progress of sent records, in a line on the terminal that is redrawn in place. It counts acknowledged records. The
// rate covers the last seconds, so that a failover is visible.
import { grouped, printableLines } from '../common/lib/text.ts';

const DRAW_EVERY_MS = 100;
const BAR_COLUMNS = 24;
/** Most searches are over sooner, and a bar would only flicker. */
const SEARCH_BAR_AFTER_MS = 200;
export const ERASE_LINE = '\r\u001b[2K';

export interface ProgressTerminal {
  write(text: string): void;
  readonly columns: number;
}

/** For a fraction from 0 to 1. */
function bar(part: number): string {
  const within = Math.min(1, Math.max(0, part));
  const filled = Math.floor(within * BAR_COLUMNS);
  const percent = String(Math.floor(within * 100)).padStart(3);
  return `[${'#'.repeat(filled)}${'.'.repeat(BAR_COLUMNS - filled)}] ${percent} %`;
}

const clock = (ms: number): string => {
  const seconds = Math.floor(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
};

const RATE_OVER_MS = 3000;

export interface Advance {
  readonly records: number;
  readonly bytes: number;
}

export interface ProgressOptions {
  /** The completed fraction, from 0 to 1; null if the total is unknown. */
  readonly part: (bytes: number, elapsedMs: number) => number | null;
  /** Further text in the line. */
  readonly more?: () => string;
  readonly now?: () => number;
}

export class Progress {
  readonly #terminal: ProgressTerminal;
  readonly #options: ProgressOptions;
  readonly #now: () => number;
  readonly #startMs: number;
  readonly #timer: NodeJS.Timeout;
  /** Acknowledged records by time. The rate is measured from the oldest mark. */
  #marks: { readonly atMs: number; readonly records: number }[];
  #records = 0;
  #bytes = 0;

  constructor(terminal: ProgressTerminal, options: ProgressOptions) {
    this.#terminal = terminal;
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#startMs = this.#now();
    this.#marks = [{ atMs: this.#startMs, records: 0 }];
    this.#timer = setInterval(() => {
      terminal.write(ERASE_LINE + this.line().slice(0, Math.max(1, terminal.columns - 1)));
    }, DRAW_EVERY_MS);
    this.#timer.unref();
  }

  advance({ records, bytes }: Advance): void {
    this.#records += records;
    this.#bytes += bytes;
  }

  /** Erases the line. */
  end(): void {
    clearInterval(this.#timer);
    this.#terminal.write(ERASE_LINE);
  }

  /** The current text. */
  line(): string {
    const { part, more } = this.#options;
    const nowMs = this.#now();
    this.#marks.push({ atMs: nowMs, records: this.#records });
    while ((this.#marks[1]?.atMs ?? nowMs) < nowMs - RATE_OVER_MS) this.#marks.shift();
    const [begin] = this.#marks as [{ atMs: number; records: number }];
    const seconds = (nowMs - begin.atMs) / 1000;
    const perSecond = seconds > 0 ? Math.round((this.#records - begin.records) / seconds) : 0;
    const elapsedMs = nowMs - this.#startMs;
    const done = part(this.#bytes, elapsedMs);
    return [
      ...(done === null ? [] : [bar(done)]),
      `${grouped(this.#records)} records`,
      `${grouped(perSecond)}/s`,
      ...(more ? [more()] : []),
      clock(elapsedMs),
    ].join('  ');
  }
}

/** The progress of a search. Without a terminal it draws nothing. */
export class SearchBar {
  readonly #terminal: ProgressTerminal | null;
  readonly #startMs = performance.now();
  #isDrawn = false;

  constructor(terminal: ProgressTerminal | null) {
    this.#terminal = terminal;
  }

  draw({ searched, total }: { readonly searched: number; readonly total: number }): void {
    const terminal = this.#terminal;
    if (terminal === null || total === 0 || performance.now() - this.#startMs < SEARCH_BAR_AFTER_MS) return;
    const text = `${bar(searched / total)}  ${grouped(searched)} of ${grouped(total)} records searched`;
    terminal.write(ERASE_LINE + text.slice(0, terminal.columns - 1));
    this.#isDrawn = true;
  }

  erase(): void {
    if (this.#isDrawn) this.#terminal?.write(ERASE_LINE);
    this.#isDrawn = false;
  }
}

/** Text of several lines that is redrawn in place. */
export class Screen {
  readonly #terminal: ProgressTerminal;
  #lines = 0;

  constructor(terminal: ProgressTerminal) {
    this.#terminal = terminal;
  }

  /** `text` ends with a newline. Lines are cut at the width of the terminal, because a wrapped one would not be erased. */
  draw(text: string): void {
    const { columns } = this.#terminal;
    const lines = printableLines(text).split('\n');
    const up = this.#lines === 0 ? '' : `\u001b[${this.#lines}A`;
    this.#terminal.write(`${up}\r\u001b[J${lines.map((line) => line.slice(0, columns - 1)).join('\n')}`);
    this.#lines = lines.length - 1;
  }
}

/** Checks in one timeout. */
const STALL_CHECKS = 20;

/**
 * Calls `onStalled` once if no record was settled for `timeoutMs` although some waited. A timer for each record would cost more than the
 * record. Returns a function that ends the checks.
 */
export function onStall(
  timeoutMs: number,
  records: { readonly sent: number; readonly settled: number },
  onStalled: () => void,
): () => void {
  let settled = 0;
  let checks = 0;
  const check = (): void => {
    checks = records.settled === settled && records.sent > settled ? checks + 1 : 0;
    settled = records.settled;
    if (checks <= STALL_CHECKS) return;
    clearInterval(timer);
    onStalled();
  };
  const timer = setInterval(check, Math.max(1, timeoutMs / STALL_CHECKS));
  return () => clearInterval(timer);
}
