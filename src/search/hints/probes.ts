// The small searches that test a suspicion. They are bounded, and never read from a bucket.
import { copyOf, newestFirst } from '../aggregate/aggregator.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, namesFor, readerOf } from '../fields/entry.ts';
import { NO } from '../filter/match-mask.ts';
import { compileAll } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { parseQuery, presenceOf, type Syntax } from '../query/syntax.ts';
import type { Sink, WalkParts } from '../scan/walk.ts';
import { FieldNames } from './field-names.ts';

/** For one small search. A step covers a block of the index or one read, and `records` are those that have to be parsed. */
export const BUDGETS = { proof: { steps: 300, records: 2000 }, names: { steps: 20, records: 1000 } } as const;
/** Wildcards are slow even with the index, and correct queries wait for them too. Their search ends when it has passed both limits. */
export const WILDCARD_LIMITS = { offsets: 20_000, ms: 20 };
const READ_BYTES_MAX = 1024 * 1024;
const SAMPLE_CHARS_MAX = 40;

/** Yields between two steps. */
export type Steps<Result> = AsyncGenerator<void, Result>;
type Budget = (typeof BUDGETS)[keyof typeof BUDGETS] & {
  readonly period?: Period | undefined;
  readonly limits?: typeof WILDCARD_LIMITS | undefined;
};
export type Found = 'some' | 'none' | 'none so far';

export class Probes {
  readonly #partitions: readonly WalkParts[];
  readonly #text: string;
  readonly #lacksTopics: boolean;
  #names: Set<string> | null = null;

  constructor(partitions: readonly WalkParts[], text: string, lacksTopics: boolean) {
    this.#partitions = partitions;
    this.#text = text;
    this.#lacksTopics = lacksTopics;
  }

  /** Gives the newest matches to `sink` until `isFull`. Returns whether it has seen all records. */
  async *walk(syntax: Syntax, sink: Sink, isFull: () => boolean, budget: Budget): Steps<boolean> {
    const compiled = compileAll(syntax, this.#text);
    let records = 0;
    const matches = (entry: Entry): boolean => {
      records += 1;
      return compiled.matches(entry);
    };
    const query = { ...compiled, matches };
    const parts = this.#partitions.map(({ range, request, ...others }) => ({
      ...others,
      request: { ...request, ...budget.period },
      query,
      range: { ...range, low: Math.max(range.low, range.partition.localFirst) },
    }));
    const aggregator = { ...sink, sizeBytes: 0, shrink: () => {}, result: () => ({ hints: [] }) };
    const collector = newestFirst(parts, aggregator, () => 0);
    const readBytes = (): number => parts.reduce((sum, { reader }) => sum + reader.readBytes, 0);
    const maxBytes = readBytes() + READ_BYTES_MAX;
    const mayGoOn = (): boolean => records < budget.records && readBytes() < maxBytes && !isFull();
    const { limits } = budget;
    const startMs = performance.now();
    for (let steps = 0; steps < budget.steps && mayGoOn(); steps += 1) {
      const { isDone, positions = [] } = await collector.next(() => true, false);
      if (isDone)
        return (
          !this.#lacksTopics &&
          parts.every(({ range: { partition } }) => partition.localFirst <= partition.first)
        );
      const offsets = parts.reduce(
        (sum, { range }, at) => sum + range.high - (positions[at] ?? range.high),
        0,
      );
      if (limits && offsets > limits.offsets && performance.now() - startMs > limits.ms) break;
      yield;
    }
    return false;
  }

  async *find(syntax: Syntax, period?: Period, limits?: Budget['limits']): Steps<Found> {
    let isFound = false;
    const take = (): boolean => {
      isFound = true;
      return false;
    };
    const takeRows = (_: OpenBlock, mask: Uint8Array): void => {
      isFound = true;
      mask.fill(NO);
    };
    const isComplete = yield* this.walk(syntax, { take, takeRows }, () => isFound, {
      ...BUDGETS.proof,
      period,
      limits,
    });
    return isFound ? 'some' : isComplete ? 'none' : 'none so far';
  }

  /** Outdated blocks leave a field to their records, of which only few are read. Their columns still show that it exists. */
  async *findField(field: string): Steps<Found> {
    const found = yield* this.find(presenceOf(field));
    if (found !== 'none so far') return found;
    const names = new FieldNames();
    const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
      names.addBlock(block);
      mask.fill(NO);
    };
    const isNamed = (): boolean => namesFor(field).some((name) => names.all.has(name));
    yield* this.walk(parseQuery(''), { take: () => true, takeRows }, isNamed, BUDGETS.proof);
    return isNamed() ? 'some' : found;
  }

  async *newestValueOf(field: string): Steps<string | undefined> {
    let value: string | undefined;
    const take = (entry: Entry): boolean => {
      value ??= readerOf(field)(entry).find((one) => !['', '-', 'null'].includes(one));
      return value === undefined;
    };
    yield* this.walk(presenceOf(field), { take }, () => value !== undefined, BUDGETS.proof);
    return value && copyOf(value.slice(0, SAMPLE_CHARS_MAX));
  }

  /** Those of the newest records. Empty if there are no records. */
  async *fieldNames(): Steps<Set<string>> {
    if (this.#names !== null) return this.#names;
    const names = new FieldNames();
    const take = (entry: Entry): boolean => {
      names.addEntry(entry);
      return true;
    };
    const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
      if (names.addBlock(block)) mask.fill(NO);
    };
    yield* this.walk(parseQuery(''), { take, takeRows }, () => false, BUDGETS.names);
    this.#names = names.all;
    return names.all;
  }
}
