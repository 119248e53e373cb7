// The output of the alert sender. It is collected like that of any pod, so it must never look like trouble: the trouble list counts
// repeated warnings and errors, and notices when steady output stops. Therefore only changes are printed, rarely, and at the level info.
// The metrics report failures.
import { jsonLine } from '../../common/lib/text.ts';

/** The trouble list calls output steady if half of the last 15 minutes have a line. */
const PRINTS = { max: 6, windowMs: 16 * 60_000 } as const;
/** Lines within this time count as one print, as those of one round do. */
const BURST_MS = 1000;

/** The field `logger` of each line, by which searches for alerts leave it out. */
export const JOURNAL_LOGGER = 'dlog-alerts';

export class Journal {
  readonly #write: (text: string) => void;
  readonly #printed = new Map<string, string>();
  #printsMs: number[] = [];

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Prints the state of a subject if it has changed. Each round notes it again, so a line that is held back appears later. */
  note(subject: string, msg: string, nowMs = Date.now()): void {
    if (this.#printed.get(subject) === msg) return;
    this.#printsMs = this.#printsMs.filter((ms) => nowMs - ms < PRINTS.windowMs);
    if (nowMs - (this.#printsMs.at(-1) ?? 0) >= BURST_MS) {
      if (this.#printsMs.length >= PRINTS.max) return;
      this.#printsMs.push(nowMs);
    }
    this.#printed.set(subject, msg);
    this.#write(
      jsonLine({ level: 'info', time: new Date(nowMs).toISOString(), logger: JOURNAL_LOGGER, msg }),
    );
  }
}
