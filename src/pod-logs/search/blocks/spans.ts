// Ranges of offsets, such as the blocks of a partition, in order.
import { binarySearch } from '../../../common/lib/binary-search.ts';

/** The offsets [from, to). */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Its spans may overlap, but none contains another. */
export class SpanList<Item extends Span> {
  items: Item[] = [];

  /** The place of the first span that ends above `offset`. */
  #placeOf(offset: number): number {
    return binarySearch(this.items.length, (at) => (this.items[at] as Item).to > offset);
  }

  at(offset: number): Item | null {
    const item = this.items[this.#placeOf(offset)];
    return item !== undefined && item.from <= offset ? item : null;
  }

  /** The offsets without spans around one that has none. */
  gapAt(offset: number): Span {
    const place = this.#placeOf(offset);
    return { from: this.items[place - 1]?.to ?? 0, to: this.items[place]?.from ?? Number.POSITIVE_INFINITY };
  }

  covers({ from, to }: Span): boolean {
    let offset = from;
    for (let item = this.at(offset); item !== null && offset < to; item = this.at(offset)) offset = item.to;
    return offset >= to;
  }

  /** Returns the spans that it contains, which leave the list; or itself, if another contains it. */
  add(item: Item): Item[] {
    const end = this.#placeOf(item.to);
    const holder = this.items[this.#placeOf(item.to - 1)];
    if (holder !== undefined && holder.from <= item.from) return [item];
    let start = end;
    while ((this.items[start - 1]?.from ?? -1) >= item.from) start -= 1;
    return this.items.splice(start, end - start, item);
  }

  /** False if the list lacks this very object. It makes a new array, so a loop over `items` may call it. */
  remove(item: Item): boolean {
    const place = this.#placeOf(item.to - 1);
    if (this.items[place] !== item) return false;
    this.items = this.items.toSpliced(place, 1);
    return true;
  }
}
