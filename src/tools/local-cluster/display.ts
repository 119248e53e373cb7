// What a terminal shows: the events as lines, and below them a status line that is redrawn in place. At high rates most records are only
// counted, so that a failover stays on the screen.
import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import type { StackEvent } from './events.ts';
import type { Render } from './render.ts';

/** More records than this in a second are counted. From then on there is one line a second, until the rate drops. */
const RECORD_LINES = 3;
const COUNT_EVERY_MS = 1_000;
const DEFAULT_COLUMNS = 80;

export type DisplayTerminal = Pick<WriteStream, 'write' | 'columns' | 'on'>;

type RecordEvent = Extract<StackEvent, { event: 'record' }>;

export class Display {
  readonly #terminal: DisplayTerminal;
  readonly #render: Render;
  readonly #colour: boolean;
  readonly #timer: NodeJS.Timeout;
  #status = '';
  /** Length of the status line on the screen. */
  #drawn = 0;
  /** Records of this second. */
  #records = 0;
  #busy = false;
  /** The latest record, until it is shown. */
  #waiting: RecordEvent | null = null;
  /** By topic and partition, because each counts its own offsets: the last one that was shown or counted, and the latest one since. */
  readonly #shownOffsets = new Map<string, number>();
  readonly #waitingOffsets = new Map<string, number>();

  constructor(terminal: DisplayTerminal, render: Render, colour: boolean) {
    this.#terminal = terminal;
    this.#render = render;
    this.#colour = colour;
    this.#timer = setInterval(() => this.#endSecond(), COUNT_EVERY_MS);
    this.#timer.unref();
    terminal.on('resize', () => this.#draw(''));
  }

  show(event: StackEvent): void {
    if (event.event === 'record') {
      this.#records += 1;
      this.#waiting = event;
      const place = `${event.topic ?? ''}/${event.partition ?? 0}`;
      this.#waitingOffsets.set(place, event.offset);
      if (!this.#shownOffsets.has(place)) this.#shownOffsets.set(place, event.offset - 1);
      if (!this.#busy && this.#records <= RECORD_LINES) this.write(this.#takeWaiting());
    } else {
      const text = this.#render(event);
      if (text !== '') this.write(this.#takeWaiting() + text);
    }
  }

  /** Writes lines above the status line. */
  write(lines: string): void {
    if (lines !== '') this.#draw(lines);
  }

  /** Sets the status line; '' removes it. */
  setStatus(text: string): void {
    if (text === this.#status) return;
    this.#status = text;
    this.#draw('');
  }

  /** Removes the status line. */
  end(): void {
    clearInterval(this.#timer);
    this.setStatus('');
  }

  #draw(lines: string): void {
    const columns = this.#terminal.columns || DEFAULT_COLUMNS;
    // A terminal that has become narrower has wrapped the status line.
    const rows = Math.max(1, Math.ceil(this.#drawn / columns));
    const up = rows > 1 ? `\u001b[${rows - 1}A` : '';
    const erase = this.#drawn > 0 ? `\r${up}\u001b[J` : '';
    const isWide = this.#status.length >= columns;
    const status = isWide ? `${this.#status.slice(0, columns - 2)}…` : this.#status;
    this.#drawn = status.length;
    const drawn = status && this.#colour ? styleText('inverse', status, { validateStream: false }) : status;
    // One call, so that the terminal never shows a state in between.
    this.#terminal.write(erase + lines + drawn);
  }

  #takeWaiting(): string {
    const last = this.#waiting;
    if (!last) return '';
    let records = 0;
    for (const [place, offset] of this.#waitingOffsets) {
      // The leader does not print all records either, and prints some again after a failover.
      records += Math.max(1, offset - (this.#shownOffsets.get(place) ?? offset));
      this.#shownOffsets.set(place, offset);
    }
    this.#waiting = null;
    this.#waitingOffsets.clear();
    return this.#render(last, records);
  }

  #endSecond(): void {
    this.#busy = this.#records > RECORD_LINES;
    this.#records = 0;
    this.write(this.#takeWaiting());
  }
}
