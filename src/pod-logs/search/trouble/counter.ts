// Counts lines by workload, by some more fields and by bucket of time: from the summaries if it can, else from the columns or the records.
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING } from '../blocks/layout.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { labelField } from '../fields/source.ts';
import { NO } from '../filter/match-mask.ts';
import type { Period, Range } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import type { Sink } from '../scan/walk.ts';
import { areKnown, type Coded, type Keys, keysOf, valueAt } from '../summaries/coded.ts';
import { Selection } from '../summaries/selection.ts';
import type { Summary } from '../summaries/summary.ts';
import type { AddCell, BucketOf } from '../summaries/tally.ts';
import { ruleFieldOf } from './fields.ts';

export type Values = readonly (string | null)[];

/** Who wrote a line. `field` is the first of NAME_FIELDS that the line has, and `name` is its value. */
export interface Identity {
  readonly cluster: string | null;
  readonly namespace: string | null;
  readonly field: string | null;
  readonly name: string | null;
}

export const NAME_FIELDS = ['workload', 'pod', 'service'];
/** The field `cluster` would also find what a program writes under that name. */
const PLACE_FIELDS = [labelField('cluster'), 'namespace'];
const ABSENT: Coded = { codes: null, values: [null], isComplete: true };
const NOBODY = [...PLACE_FIELDS, ...NAME_FIELDS].map(() => ABSENT);

const IDENTITY_READERS = [...PLACE_FIELDS, ...NAME_FIELDS].map(readerOf);

/** Takes the values of PLACE_FIELDS and NAME_FIELDS. */
function identityOf([cluster = null, namespace = null, ...names]: Values): Identity {
  const at = names.findIndex(Boolean);
  return { cluster, namespace: namespace || null, field: NAME_FIELDS[at] ?? null, name: names[at] ?? null };
}

export const identityIn = (entry: Entry): Identity =>
  identityOf(IDENTITY_READERS.map((read) => read(entry)[0] ?? null));

export interface CountPlan {
  readonly fields: readonly string[];
  /** Lines with none of `fields` do not matter, so blocks without these are skipped. */
  readonly needsField?: boolean;
  /** `adderOf` does not use the identity, so its columns are not read. */
  readonly isAnonymous?: boolean;
  readonly bucketOf: BucketOf;
  /** Takes the lines of one workload that have these values of `fields`. */
  adderOf(identity: Identity, values: Values, range: Range): AddCell;
}

export class Counter implements Sink {
  readonly #plan: CountPlan;
  readonly #readers: readonly ((entry: Entry) => readonly string[])[];

  constructor(plan: CountPlan) {
    this.#plan = { ...plan, fields: plan.fields.map(ruleFieldOf) };
    this.#readers = this.#plan.fields.map(readerOf);
  }

  /** The keys of these rows or streams, and the adder for one of each key. A workload may have thousands of keys, but gets one identity. */
  #groupsOf(mask: Uint8Array, columns: readonly Coded[], range: Range): [Keys, (place: number) => AddCell] {
    const [names, fields] = [columns.slice(0, NOBODY.length), columns.slice(NOBODY.length)];
    const ofNames = keysOf(mask, names);
    const identities = new Map<number, Identity>();
    const adderOf = (place: number): AddCell => {
      const key = ofNames.keys[place] as number;
      const identity = identities.getOrInsertComputed(key, () => identityOf(valuesAt(names, place)));
      return this.#plan.adderOf(identity, valuesAt(fields, place), range);
    };
    return [keysOf(mask, fields, ofNames), adderOf];
  }

  /** Reads no further name once every line has one. */
  #columnsOf<Found extends Coded | null>(read: (field: string) => Found): (Found | Coded)[] {
    if (this.#plan.isAnonymous) return [...NOBODY, ...this.#plan.fields.map(read)];
    const names: (Found | Coded)[] = [];
    for (const field of NAME_FIELDS)
      names.push(names.some((one) => one?.codes?.includes(MISSING) === false) ? ABSENT : read(field));
    return [...PLACE_FIELDS.map(read), ...names, ...this.#plan.fields.map(read)];
  }

  take(entry: Entry, _records: Records, _place: number, range: Range): boolean {
    const values = this.#readers.map((read) => read(entry)[0] ?? null);
    this.#plan.adderOf(identityIn(entry), values, range)(entry.timeMs, 1, 0);
    return true;
  }

  takeStreams(summary: Summary, mask: Uint8Array, period: Period, range: Range): boolean {
    const columns = this.#columnsOf((field) => summary.coded(field));
    if (!areKnown(columns)) return false;
    // A summary knows a field of the lines only if the block lacks it.
    if (this.#plan.needsField) return true;
    const [keys, adderOf] = this.#groupsOf(mask, columns, range);
    const tally = summary.tally(mask, keys, period, this.#plan.bucketOf);
    tally?.handOver(adderOf);
    return tally !== null;
  }

  takeRows(block: OpenBlock, mask: Uint8Array, range: Range): void {
    const { fields, needsField, bucketOf } = this.#plan;
    if (needsField && fields.every((field) => block.columnsOf(field).length === 0)) {
      mask.fill(NO);
      return;
    }
    const selection = new Selection(block, mask);
    const columns = this.#columnsOf((field) => selection.field(field));
    selection.count(...this.#groupsOf(selection.mask, columns, range), bucketOf);
  }
}

const valuesAt = (columns: readonly Coded[], row: number): Values => columns.map((one) => valueAt(one, row));
