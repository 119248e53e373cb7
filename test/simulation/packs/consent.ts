// What the loggers' variables allow at most. It shares no code with src/storage/cleaner/policy.ts. A logger may go by variables that another one
// had earlier, so whatever was once allowed stays so.
import type { KeepSettings } from '../../../src/storage/cleaner/index.ts';

export class Consent {
  /** All that each logger has had, by its id. */
  readonly #variables = new Map<string, KeepSettings[]>();
  /** Infinity until more than half of some members have had a limit. */
  readonly lowest = { maxBytes: Infinity, maxAgeMs: Infinity, bucketAgeMs: Infinity, historyMs: Infinity };
  mayLeaveBucket = false;

  had(id: string, variables: KeepSettings): void {
    this.#variables.set(id, [...(this.#variables.get(id) ?? []), variables]);
  }

  /** A logger decides by these members. It may finish that work after it has been deposed. */
  decides(ids: readonly string[]): void {
    const members = ids.map((id) => this.#variables.get(id) ?? []);
    const limits = {
      // The log's retention costs records only without a bucket, and those who have one do not mean that.
      maxBytes: (one: KeepSettings) => (one.bucket !== 'set' && one.maxBytes) || Infinity,
      maxAgeMs: (one: KeepSettings) => (one.bucket !== 'set' && one.maxAgeMs) || Infinity,
      bucketAgeMs: (one: KeepSettings) => one.bucketAgeMs || Infinity,
      historyMs: (one: KeepSettings) => one.historyMs,
    };
    for (const name of Object.keys(limits) as (keyof typeof limits)[]) {
      const wishes = members.map((all) => Math.min(...all.map(limits[name])));
      const backed = wishes.filter((wish) => wishes.filter((other) => other <= wish).length > ids.length / 2);
      this.lowest[name] = Math.min(this.lowest[name], ...backed);
    }
    this.mayLeaveBucket ||= members.every((all) => all.some(({ bucket }) => bucket === 'off'));
  }
}
