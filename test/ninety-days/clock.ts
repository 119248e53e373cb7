// The fast clock. Time passes while all loggers are paused, and both their time of day and their monotonic clocks jump.
// The time of day alone would not do: log time follows it by only an hour a minute, and leases and idle times ignore it.
import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Child } from '../../src/tools/local-cluster/child.ts';

export const MINUTE_MS = 60_000;
export const DAY_MS = 24 * 60 * MINUTE_MS;
/** Longer than LOOK_MS of shifted-clocks.js. */
const PAUSE_MS = 120;

export class Clock {
  /** Node's arguments and the variables for a program that runs on this clock. */
  readonly nodeArguments = ['--import', import.meta.resolve('./shifted-clocks.js')];
  readonly environment: Readonly<Record<string, string>>;
  readonly #file: string;
  #shiftMs = 0;

  constructor(file: string) {
    this.#file = file;
    this.environment = { TEST_CLOCK: file };
    writeFileSync(file, '0');
  }

  now(): number {
    return Date.now() + this.#shiftMs;
  }

  /** Call it only within `whilePaused`. */
  advance(ms: number): void {
    this.#shiftMs += ms;
  }

  async whilePaused(programs: readonly Child[], work: () => void): Promise<void> {
    for (const program of programs) program.pause();
    work();
    writeFileSync(`${this.#file}.next`, String(this.#shiftMs));
    renameSync(`${this.#file}.next`, this.#file);
    await sleep(PAUSE_MS);
    for (const program of programs) program.resume();
  }
}
