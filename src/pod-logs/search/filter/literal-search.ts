// Looks for a fixed text in the pages of one column. Every entry of an access log has the shape of an address, so it spares the entries
// whose kept numbers cannot fit.
import type { Column, DictionaryPage } from '../blocks/column.ts';
import { KeptVerdicts } from './kept-verdicts.ts';
import type { Literal, Occurrence } from './literal.ts';
import { YES } from './match-mask.ts';

/** All its reads throw DamagedBlock. */
export class LiteralSearch {
  readonly #column: Column;
  readonly #literal: Literal;
  readonly #mayBeReplaced: (fragment: string) => boolean;
  readonly #pattern: RegExp;
  /** By code: 1 if one of its rows has the literal's key number. */
  #withKey: Uint8Array | null = null;
  /** Null until an entry needs the kept numbers. */
  kept: KeptVerdicts | null = null;

  constructor(column: Column, literal: Literal, mayBeReplaced: (fragment: string) => boolean) {
    this.#column = column;
    this.#literal = literal;
    this.#mayBeReplaced = mayBeReplaced;
    this.#pattern = literal.patternFor(mayBeReplaced);
  }

  /** Fills in `table` by entry: YES, or `unsure` where only the record tells. `firstCode` is that of the page's first entry. */
  filterPage(page: DictionaryPage, firstCode: number, table: Uint8Array, unsure: number): void {
    const literal = this.#literal;
    const { hasPlaceholders, numbers } = this.#column.layout;
    if (hasPlaceholders && literal.needsNumbers && (numbers === undefined || !literal.mayBeKept)) {
      literal.findRoughly(this.#pattern, page, (entry) => {
        table[entry] = unsure;
      });
      return;
    }
    const take = (entry: number, occurrences: readonly Occurrence[]): void => {
      const [first] = occurrences as [Occurrence];
      if (first.verdict === YES && first.numbers.length === 0) table[entry] = YES;
      else if (numbers !== undefined && occurrences.some((one) => one.numbers.length > 0)) {
        this.kept ??= new KeptVerdicts(this.#column);
        for (const occurrence of occurrences) this.kept.add(firstCode + entry, occurrence);
      } else table[entry] = unsure;
    };
    literal.find(this.#pattern, page, take, this.#wantedIn(page, firstCode, table.length));
  }

  /** By entry: 1 if a row has the key number, or the entry may have the text without it. Undefined while no numbers were needed. */
  #wantedIn(page: DictionaryPage, firstCode: number, entries: number): Uint8Array | undefined {
    const literal = this.#literal;
    if (this.kept === null || literal.keyNumber === null) return undefined;
    this.#withKey ??= this.kept.codesWith(literal.keyNumber);
    const wanted = this.#withKey.slice(firstCode, firstCode + entries);
    literal.findRoughly(literal.patternFor(this.#mayBeReplaced, true), page, (entry) => {
      wanted[entry] = 1;
    });
    return wanted;
  }
}
