// The names of the fields in a sample of records and blocks.
import { copyOf } from '../aggregate/aggregator.ts';
import { isField, type OpenBlock } from '../blocks/block.ts';
import { ADDED_REST } from '../blocks/layout.ts';
import { isOutdated } from '../blocks/revision.ts';
import { addedNamesOf, type Entry } from '../fields/entry.ts';
import { fieldsOfSource } from '../fields/source.ts';

const NAMES_MAX = 5000;

export class FieldNames {
  readonly all = new Set<string>();

  /** Null if they may not all fit. Remembered names would then displace others that a new sample has. */
  withOlder(names: ReadonlySet<string> | null | undefined): ReadonlySet<string> | null {
    const all = names ? this.all.union(names) : this.all;
    return all.size < NAMES_MAX ? all : null;
  }

  #add(name: string): void {
    if (this.all.size < NAMES_MAX && !this.all.has(name)) this.all.add(copyOf(name));
  }

  addEntry(entry: Entry): void {
    for (const name of [...entry.names, ...addedNamesOf(entry)]) this.#add(name);
    for (const [name] of entry.source === null ? [] : fieldsOfSource(entry.source)) this.#add(name);
    for (const name of ['level', 'service'] as const) if (entry[name] !== null) this.#add(name);
  }

  /** False if its records may have more. Throws DamagedBlock. */
  addBlock(block: OpenBlock): boolean {
    for (const { layout } of block.columns)
      if (isField(layout) || ['level', 'service'].includes(layout.name)) this.#add(layout.name);
    for (const { layout } of block.sourceColumns) this.#add(layout.name);
    for (const { layout } of block.embeddedColumns) if (layout.name !== ADDED_REST) this.#add(layout.name);
    return !isOutdated(block.head);
  }
}
