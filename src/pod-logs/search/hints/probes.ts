// The small searches that test a suspicion. They are bounded, and never read from a bucket.
import { copyOf, newestFirst } from '../aggregate/aggregator.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { nameOf } from '../blocks/indexes.ts';
import { type Entry, namesFor, readerOf } from '../fields/entry.ts';
import { NO } from '../filter/match-mask.ts';
import { compileAll } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { parseQuery, presenceOf, type Syntax } from '../query/syntax.ts';
import type { Witness } from '../scan/block-plan.ts';
import type { Sink, WalkParts } from '../scan/walk.ts';
import type { Survey, Surveys } from './field-memory.ts';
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

/** A walk has seen all its records, has used up its steps, or has stopped for another reason. */
type Ending = 'done' | 'out of steps' | 'stopped';

/** A sink that only notes whether there is a match. */
class Finder implements Sink {
  isFound = false;

  readonly take = (): boolean => {
    this.isFound = true;
    return false;
  };

  readonly takeRows = (_: OpenBlock, mask: Uint8Array): void => {
    this.isFound = true;
    mask.fill(NO);
  };
}

/** Collects the fields of the first blocks and records that a walk tests. */
class NameWitness implements Witness {
  /** Null once the walk may have passed fields that only the records of a block show. */
  names: FieldNames | null;
  #blocks = 0;
  #records = 0;

  constructor(known: Survey | undefined, partitions: readonly WalkParts[]) {
    // A witness does not see a block that has lines which the reader may not see.
    const mayHideBlocks = partitions.some(({ range }) => (range.readableSinceMs ?? 0) > 0);
    this.names = mayHideBlocks || known?.names === null ? null : new FieldNames();
  }

  seeBlock(block: OpenBlock): void {
    this.#blocks += 1;
    if (this.#blocks <= BUDGETS.names.steps && !this.names?.addBlock(block)) this.names = null;
  }

  seeEntry(entry: Entry): void {
    this.#records += 1;
    if (this.#records <= BUDGETS.names.records) this.names?.addEntry(entry);
  }
}

export class Probes {
  readonly #partitions: readonly WalkParts[];
  readonly #text: string;
  readonly #lacksTopics: boolean;
  readonly #surveys: Surveys;
  #names: ReadonlySet<string> | null = null;

  constructor(partitions: readonly WalkParts[], text: string, lacksTopics: boolean, surveys: Surveys) {
    this.#partitions = partitions.map(({ range, witness: _, ...others }) => ({
      ...others,
      range: { ...range, low: Math.max(range.low, range.partition.localFirst) },
    }));
    this.#text = text;
    this.#lacksTopics = lacksTopics;
    this.#surveys = surveys;
  }

  /** Whether the partitions on the volume have all records. */
  get #hasAll(): boolean {
    const isLocal = ({ range: { partition } }: WalkParts): boolean => partition.localFirst <= partition.first;
    return !this.#lacksTopics && this.#partitions.every(isLocal);
  }

  /** Gives the newest matches to `sink` until `isFull`. Returns whether it has seen all records. */
  async *walk(syntax: Syntax, sink: Sink, isFull: () => boolean, budget: Budget): Steps<boolean> {
    return (yield* this.#walk(this.#partitions, syntax, sink, isFull, budget)) === 'done' && this.#hasAll;
  }

  async *#walk(
    partitions: readonly WalkParts[],
    syntax: Syntax,
    sink: Sink,
    isFull: () => boolean,
    budget: Budget,
  ): Steps<Ending> {
    if (partitions.every(({ range }) => range.low >= range.high)) return 'done';
    const compiled = compileAll(syntax, this.#text);
    let records = 0;
    const matches = (entry: Entry): boolean => {
      records += 1;
      return compiled.matches(entry);
    };
    const query = { ...compiled, matches };
    const parts = partitions.map((one) => ({ ...one, request: { ...one.request, ...budget.period }, query }));
    const aggregator = { ...sink, sizeBytes: 0, shrink: () => {}, result: () => ({ hints: [] }) };
    const collector = newestFirst(parts, aggregator, () => 0);
    const readBytes = (): number => parts.reduce((sum, { reader }) => sum + reader.readBytes, 0);
    const maxBytes = readBytes() + READ_BYTES_MAX;
    const mayGoOn = (): boolean => records < budget.records && readBytes() < maxBytes && !isFull();
    const { limits } = budget;
    const startMs = performance.now();
    for (let steps = 0; mayGoOn(); steps += 1) {
      if (steps === budget.steps) return 'out of steps';
      const { isDone, positions = [] } = await collector.next(() => true, false);
      if (isDone) return 'done';
      const offsets = parts.reduce(
        (sum, { range }, at) => sum + range.high - (positions[at] ?? range.high),
        0,
      );
      if (limits && offsets > limits.offsets && performance.now() - startMs > limits.ms) break;
      yield;
    }
    return 'stopped';
  }

  async *find(syntax: Syntax, period?: Period, limits?: Budget['limits']): Steps<Found> {
    const finder = new Finder();
    const budget = { ...BUDGETS.proof, period, limits };
    const isComplete = yield* this.walk(syntax, finder, () => finder.isFound, budget);
    return finder.isFound ? 'some' : isComplete ? 'none' : 'none so far';
  }

  /** The records that came after those of `survey`. */
  #partitionsAfter(survey: Survey | undefined): WalkParts[] {
    return this.#partitions.map((one) => {
      const low = Math.max(one.range.low, survey?.ends.get(nameOf(one.range.partition)) ?? 0);
      return { ...one, range: { ...one.range, low: Math.min(low, one.range.high) } };
    });
  }

  get #ends(): Survey['ends'] {
    return new Map(this.#partitions.map(({ range }) => [nameOf(range.partition), range.high]));
  }

  /** The search for a missing field tests every record anyway, so it also collects the names for `fieldNames`. */
  async *findField(field: string): Steps<Found> {
    const known = this.#surveys.get(field);
    if (known?.isFound) return 'some';
    const partitions = this.#partitionsAfter(known);
    const witness = new NameWitness(known, partitions);
    const watched = partitions.map((one) => ({ ...one, witness }));
    const finder = new Finder();
    const ending = yield* this.#walk(watched, presenceOf(field), finder, () => finder.isFound, BUDGETS.proof);
    if (finder.isFound || (ending !== 'done' && (yield* this.#hasColumn(partitions, field)))) {
      this.#surveys.set(field, { isFound: true, isWhole: false, names: null, ends: new Map() });
      return 'some';
    }
    const names = witness.names?.withOlder(known?.names) ?? null;
    const isWhole = ending === 'done' && (known?.isWhole ?? true);
    // A walk that has stopped among unindexed records gets further once they are indexed.
    if (ending !== 'stopped') this.#surveys.set(field, { isFound: false, isWhole, names, ends: this.#ends });
    this.#names ??= names;
    return isWhole && this.#hasAll ? 'none' : 'none so far';
  }

  /** Outdated blocks leave a field to their records, of which only few are read. Their columns still show that it exists. */
  async *#hasColumn(partitions: readonly WalkParts[], field: string): Steps<boolean> {
    const names = new FieldNames();
    const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
      names.addBlock(block);
      mask.fill(NO);
    };
    const isNamed = (): boolean => namesFor(field).some((name) => names.all.has(name));
    yield* this.#walk(partitions, parseQuery(''), { take: () => true, takeRows }, isNamed, BUDGETS.proof);
    return isNamed();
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
  async *fieldNames(): Steps<ReadonlySet<string>> {
    if (this.#names !== null) return this.#names;
    const last = this.#surveys.get(null);
    const known = last?.names ? last : undefined;
    const sample = yield* this.#sampleNames(this.#partitionsAfter(known));
    const names = sample.withOlder(known?.names);
    this.#surveys.set(null, { isFound: false, isWhole: false, names, ends: this.#ends });
    this.#names = names ?? (known ? yield* this.#sampleNames(this.#partitions) : sample).all;
    return this.#names;
  }

  async *#sampleNames(partitions: readonly WalkParts[]): Steps<FieldNames> {
    const names = new FieldNames();
    const take = (entry: Entry): boolean => {
      names.addEntry(entry);
      return true;
    };
    const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
      if (names.addBlock(block)) mask.fill(NO);
    };
    yield* this.#walk(partitions, parseQuery(''), { take, takeRows }, () => false, BUDGETS.names);
    return names;
  }
}
