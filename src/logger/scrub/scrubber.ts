// Finds and repairs damage in the log. One job reads all segments slowly, again and again. The other repairs the segments in which that job
// or a client's read has met damage, so a repair that must wait for a member holds up no check.

import { backoffMs } from '../../common/lib/backoff.ts';
import type { Clock } from '../../common/lib/clock.ts';
import type { Job } from '../../common/lib/runner.ts';
import type { Copies, DurableLog, LogOffset, SegmentCheck } from '../../storage/log/index.ts';
import type { ProgressStore } from './progress.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
const DAY_MS = 86_400_000;

/** From the end of one check of the whole log to the start of the next. */
const PAUSE_MS = DAY_MS;
const CHECK_BYTES_PER_MS = (2 * MiB) / 1000;
/** A log that would take longer is read faster. With the pause, each segment is then read about twice a week. */
const CHECK_MAX_MS = 3 * DAY_MS;
/** Readers wait for a repair, so it goes faster. */
const REPAIR_BYTES_PER_MS = (32 * MiB) / 1000;
/** A step checks its batches in one turn of the event loop, and they may be tiny. */
const STEP_BYTES = 64 * KiB;
const RETRY = { firstMs: 1000, maxMs: 10_000 };

export interface ScrubberParts {
  readonly log: Pick<DurableLog, 'integrity' | 'first' | 'sizeBytes' | 'layout' | 'damage'>;
  readonly copies: Copies;
  readonly progress: ProgressStore;
  readonly clock: Pick<Clock, 'now' | 'wall' | 'after'>;
  readonly onRepaired: (problem: string) => void;
}

interface Repair {
  readonly check: SegmentCheck;
  /** In a row. */
  failures: number;
  retryAtMs: number;
}

export class Scrubber {
  readonly #parts: ScrubberParts;
  readonly #ending: AbortSignal;
  /** By the base of the segment. */
  readonly #repairs = new Map<LogOffset, Repair>();
  /** Set while a read has failed in an unknown segment, and no repair has explained that. */
  #isUnexplained = false;
  /** Since the process began. */
  repaired = 0;

  constructor(parts: ScrubberParts, ending: AbortSignal) {
    this.#parts = parts;
    this.#ending = ending;
    for (const base of parts.progress.value.damaged) this.#suspect(base);
  }

  /** When the last check of the whole log ended, in milliseconds since 1970. */
  get completedMs(): number | null {
    return this.#parts.progress.value.completedMs;
  }

  get jobs(): Job[] {
    return [
      { name: 'Checking the log', everyMs: 60_000, work: () => this.check() },
      { name: 'Repairing the log', everyMs: 1000, work: () => this.repair() },
    ];
  }

  /** Checks the whole log if that is due, or the rest of it. */
  async check(): Promise<void> {
    const { log, progress, clock } = this.#parts;
    // A time in the future comes from a wrong clock.
    const sinceMs = clock.wall() - (this.completedMs ?? -Infinity);
    if (progress.value.remaining === null && sinceMs >= 0 && sinceMs < PAUSE_MS) return;
    const { settledBelow } = log.integrity;
    let { from, until } = progress.value.remaining ?? { from: 0, until: settledBelow };
    until = Math.min(until, settledBelow);
    while (Math.max(from, log.first) < until) {
      const check = log.integrity.check(from, until);
      from = check.end;
      await this.#advance(check, Math.max(CHECK_BYTES_PER_MS, log.sizeBytes / CHECK_MAX_MS));
      if (this.#ending.aborted) return;
      if (!check.isDone) this.#add(check);
      await progress.save({ remaining: { from, until }, damaged: [...this.#repairs.keys()] });
    }
    await progress.save({ remaining: null, completedMs: clock.wall() });
  }

  /** Repairs what can be repaired now. The log counts as damaged while anything is left. */
  async repair(): Promise<void> {
    const { log, progress, clock } = this.#parts;
    this.#takeSuspects();
    for (const [base, repair] of this.#repairs) {
      if (clock.now() >= repair.retryAtMs) await this.#work(repair);
      if (this.#ending.aborted) return;
      if (repair.check.isDone) this.#repairs.delete(base);
      else if (repair.check.problem !== null) log.integrity.noteDamage(repair.check.problem);
    }
    if (this.#repairs.size === 0 && !this.#isUnexplained) log.integrity.noteIntact();
    const damaged = [...this.#repairs.keys()];
    if (damaged.join() !== progress.value.damaged.join()) await progress.save({ damaged });
  }

  #takeSuspects(): void {
    const { log } = this.#parts;
    // A reset has replaced the log.
    if (log.damage === null) this.#isUnexplained = false;
    const suspects = log.integrity.takeSuspects();
    for (const base of suspects) if (base !== null) this.#suspect(base);
    // Damage that is known already is the likely cause.
    if (!suspects.includes(null) || this.#repairs.size > 0 || this.#isUnexplained) return;
    this.#isUnexplained = true;
    for (const { base } of log.layout.segments) this.#suspect(base);
  }

  #suspect(base: LogOffset): void {
    const { log } = this.#parts;
    if (base >= log.first) this.#add(log.integrity.check(base));
  }

  #add(check: SegmentCheck): void {
    if (!this.#repairs.has(check.base))
      this.#repairs.set(check.base, { check, failures: 0, retryAtMs: -Infinity });
  }

  async #work(repair: Repair): Promise<void> {
    const { copies, clock, onRepaired } = this.#parts;
    const { check } = repair;
    for (;;) {
      // After a failure it reads the place again: the disk may have recovered, or an operator may have put the file back.
      await this.#advance(check, REPAIR_BYTES_PER_MS);
      const { problem } = check;
      if (problem === null || check.isDone || this.#ending.aborted) return;
      if (!(await check.repair(copies))) break;
      repair.failures = 0;
      this.#isUnexplained = false;
      this.repaired += 1;
      onRepaired(problem);
    }
    repair.failures += 1;
    repair.retryAtMs = clock.now() + backoffMs(repair.failures, RETRY, () => 1);
  }

  /** Reads up to the end of the segment, its next damage, or its first batch that is not committed. */
  async #advance(check: SegmentCheck, bytesPerMs: number): Promise<void> {
    while (!check.isDone && !check.isWaiting && !this.#ending.aborted) {
      const restMs = (await check.step(STEP_BYTES)) / bytesPerMs;
      await new Promise<void>((resume) => this.#parts.clock.after(restMs, resume));
      if (check.problem !== null) return;
    }
  }
}
