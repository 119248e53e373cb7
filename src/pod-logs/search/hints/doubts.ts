// Watches a search for the fields that its queries name. Mostly its first block or record has them all, and then its matches need no
// second search for hints.
import type { Mention } from '../aggregate/named-fields.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, namesFor } from '../fields/entry.ts';
import { hasMetOtherUnit } from '../filter/other-units.ts';
import type { SearchRequest } from '../protocol/types.ts';
import { nearestOf } from '../query/nearest.ts';
import type { Witness } from '../scan/block-plan.ts';
import { FieldNames } from './field-names.ts';
import { isRecognized, mentionsIn } from './unknown-fields.ts';

/** The blocks and records to look at. The fields of an exclusion mostly never occur, so each run of an alert takes its whole sample. */
const SAMPLE_MAX = { usual: 200, forExclusions: 20 };

export class Doubts implements Witness {
  readonly #mentions: readonly Mention[];
  readonly #names = new FieldNames();
  #sampled = 0;
  /** The terms whose fields have not been seen, and that a match does not prove. */
  #unseen: readonly Mention[];

  constructor({ query, output }: SearchRequest) {
    const own = mentionsIn(query);
    const ofShare = output.kind === 'stats' ? mentionsIn(output.share ?? '') : [];
    this.#mentions = [...own, ...ofShare];
    const unproven = [...own.filter(({ isRequired }) => !isRequired), ...ofShare];
    this.#unseen = unproven.filter(({ term }) => !isRecognized(term.field));
  }

  get #wantsMore(): boolean {
    if (this.#unseen.length === 0 || this.#sampled >= SAMPLE_MAX.usual) return false;
    return this.#sampled < SAMPLE_MAX.forExclusions || this.#unseen.some((one) => !one.isInExclusion);
  }

  seeBlock(block: OpenBlock): void {
    if (!this.#wantsMore) return;
    this.#names.addBlock(block);
    this.#afterSample();
  }

  seeEntry(entry: Entry): void {
    if (!this.#wantsMore) return;
    this.#names.addEntry(entry);
    this.#afterSample();
  }

  #afterSample(): void {
    this.#sampled += 1;
    const { all } = this.#names;
    this.#unseen = this.#unseen.filter(({ term }) => !namesFor(term.field).some((name) => all.has(name)));
  }

  /** Whether a field may be unknown, or a range may have left out values. For exclusions, see `FieldCheck`. */
  get remain(): boolean {
    const { all } = this.#names;
    const mayBeUnknown = ({ term, isInExclusion }: Mention): boolean =>
      !isInExclusion || all.size === 0 || nearestOf(term.field, all) !== null;
    return (
      this.#unseen.some(mayBeUnknown) ||
      this.#mentions.some(({ term }) => term.kind === 'range' && hasMetOtherUnit(term))
    );
  }
}
