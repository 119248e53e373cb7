// Reads the summary of a block (blocks/summary-layout.ts). A search treats its streams as it treats rows: it gives each a verdict, and
// counts them by their fields. The streams of recently used blocks stay in memory, so most searches open no file for them.

import { BoundedCache } from '../../../common/lib/bounded-cache.ts';
import { type Block, isCompactField, isField, type OpenBlock } from '../blocks/block.ts';
import { BlockCache } from '../blocks/block-cache.ts';
import { type SlotsLayout, UNKNOWN_BYTES } from '../blocks/summary-layout.ts';
import { labelOfField } from '../fields/source.ts';
import { YES } from '../filter/match-mask.ts';
import type { Period } from '../protocol/types.ts';
import { type Coded, codedIn, type Keys } from './coded.ts';
import { Slots } from './slots.ts';
import { type BucketOf, Tally } from './tally.ts';

/** What has been read of a summary. It depends on no query. */
interface Streams {
  readonly firstRows: Uint32Array;
  readonly lines: Uint32Array;
  readonly bytes: Uint32Array;
  readonly slots: SlotsLayout | null;
  /** Of the fields in the records. Null if some got no column. */
  readonly names: readonly string[] | null;
  readonly labels: readonly string[];
  readonly fields: Map<string, Coded | null>;
  sizeBytes: number;
}

const kept = new BlockCache<Streams>(10 * 1024 * 1024);

export function keepSummariesUpTo(maxBytes: number): void {
  kept.maxBytes = maxBytes;
}

/** What each takes of the memory, roughly. */
const BYTES = { list: 400, reference: 8, text: 24, character: 2 } as const;
/** The page asks for one after another. To open a block costs more than to decode all of them. */
const SIDEBAR_FIELDS = ['namespace', 'workload', 'pod'];

/** Most blocks have the same names of fields and pods as their neighbours. */
const knownTexts = new BoundedCache<string>(1024 * 1024);

/** The same texts, in the copies that other blocks already hold, and the memory that the list adds. */
function shared<Text extends string | null | undefined>(
  own: readonly Text[],
): { texts: Text[]; sizeBytes: number } {
  let sizeBytes = BYTES.list + BYTES.reference * own.length;
  const texts = own.map((text) => {
    if (typeof text !== 'string') return text;
    const known = knownTexts.get(text);
    if (known !== undefined) return known as Text;
    const textBytes = BYTES.text + BYTES.character * text.length;
    sizeBytes += textBytes;
    // A slice would keep its whole page in memory.
    const copy = structuredClone(text);
    return knownTexts.set(copy, copy, textBytes) as Text;
  });
  return { texts, sizeBytes };
}

function readStreams(block: OpenBlock): Streams | null {
  const { summary } = block.contents;
  if (summary === null) return null;
  const totals = new Uint32Array(new Uint8Array(block.read(summary.streams)).buffer);
  const count = totals.length / 3;
  const layouts = block.columns.map(({ layout }) => layout);
  const names = shared([...new Set(layouts.filter(isField).map(({ name }) => name))]);
  const labels = shared(block.sourceColumns.flatMap(({ layout }) => labelOfField(layout.name) ?? []));
  const streams = {
    firstRows: totals.subarray(0, count),
    lines: totals.subarray(count, 2 * count),
    bytes: totals.subarray(2 * count),
    slots: summary.slots,
    names: layouts.some(({ role }) => role === 'rest') ? null : names.texts,
    labels: labels.texts,
    fields: new Map(),
    sizeBytes: totals.byteLength + names.sizeBytes + labels.sizeBytes,
  };
  return kept.set(block.head, streams, streams.sizeBytes);
}

/** During one step of a search. All reads throw DamagedBlock. */
export class Summary {
  readonly #block: OpenBlock;
  readonly #streams: Streams;

  /** Null if the block has none. */
  static of(block: OpenBlock): Summary | null {
    const streams = kept.get(block.head) ?? readStreams(block);
    return streams && new Summary(block, streams);
  }

  private constructor(block: OpenBlock, streams: Streams) {
    this.#block = block;
    this.#streams = streams;
  }

  get head(): Block {
    return this.#block.head;
  }

  /** The number of streams. */
  get size(): number {
    return this.#streams.lines.length;
  }

  /** The names of LogQL's labels. Null if some may have no column. */
  get labels(): readonly string[] | null {
    return this.#streams.names && this.#streams.labels;
  }

  mayHaveField(isNamed: (name: string) => boolean): boolean {
    return this.#streams.names?.some(isNamed) ?? true;
  }

  /** With a code for each stream. Null unless each stream has one known value, or none. */
  coded(field: string): Coded | null {
    const known = this.#streams.fields.get(field);
    if (known !== undefined) return known;
    // In an archived block, each field may cost a request.
    const isInSidebar = SIDEBAR_FIELDS.includes(field) && this.head.key === undefined;
    for (const one of isInSidebar ? SIDEBAR_FIELDS : [field]) this.#keep(one);
    return this.#streams.fields.get(field) ?? null;
  }

  #keep(field: string): void {
    const streams = this.#streams;
    const coded = this.#read(field);
    const { texts: values, sizeBytes } = shared(coded?.values ?? []);
    streams.fields.set(field, coded && { ...coded, values });
    streams.sizeBytes += sizeBytes + BYTES.character * field.length + (coded?.codes?.byteLength ?? 0);
    kept.set(this.head, streams, streams.sizeBytes);
  }

  #read(field: string): Coded | null {
    const columns = this.#block.columnsOf(field);
    // Only these have one value in all rows of a stream.
    if (!isCompactField(field) && columns.some(({ layout }) => layout.role !== 'recognized')) return null;
    const { codes, values } = codedIn(columns, new Uint16Array(this.#streams.firstRows));
    return codes?.some((code) => values[code] === undefined) ? null : { codes, values, isComplete: true };
  }

  /** Of the streams with YES. Null if only the rows tell, as when the edge of a bucket or of the period cuts a slot with such lines. */
  tally(
    mask: Uint8Array,
    keys: Keys,
    period: Period,
    bucketOf: BucketOf = () => 0,
    withBytes = false,
  ): Tally | null {
    const { minMs, maxMs } = this.head;
    const { lines, bytes, slots } = this.#streams;
    const tally = new Tally(keys);
    if (minMs < period.sinceMs || maxMs >= period.untilMs || bucketOf(minMs) !== bucketOf(maxMs))
      return slots !== null &&
        !withBytes &&
        new Slots(this.#block, slots).addTo(tally, mask, period, bucketOf)
        ? tally
        : null;
    for (let stream = 0, { length } = mask; stream < length; stream += 1) {
      if (mask[stream] !== YES) continue;
      if (withBytes && bytes[stream] === UNKNOWN_BYTES) return null;
      tally.add(stream, 0, minMs, lines[stream] as number, bytes[stream] as number);
    }
    return tally;
  }
}
