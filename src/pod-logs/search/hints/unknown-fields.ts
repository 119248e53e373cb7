// The hint about a field that no record has.
import { SOURCE_NAMES } from '../../../common/contract/search.ts';
import { type FieldTerm, type Mention, mentionsOf, writtenSyntaxOf } from '../aggregate/named-fields.ts';
import { CAUSE_FIELD } from '../filter/causes.ts';
import { PATTERN_FIELD } from '../filter/patterns.ts';
import { nearestOf } from '../query/nearest.ts';
import type { Diagnosis } from './diagnosis.ts';
import type { Found, Steps } from './probes.ts';

/** With more words without a field, the query is rather a pasted message, in which `db:5432` names no field. */
const PROSE_WORDS_MIN = 3;
const PLAIN_WORDS = /(?<!\S)(?!(?:AND|OR|NOT|TO)\s)\(?\p{L}+[:,.)]?(?!\S)/gu;
export const ALWAYS_KNOWN = ['level', 'service', 'message', PATTERN_FIELD, CAUSE_FIELD];

/** The names of the recognized fields and of the source cannot be misspellings. */
export const isRecognized = (field: string): boolean => [...ALWAYS_KNOWN, ...SOURCE_NAMES].includes(field);

export function mentionsIn(text: string): Mention[] {
  const syntax = writtenSyntaxOf(text);
  return syntax === null ? [] : mentionsOf(syntax);
}

export class FieldCheck {
  readonly #diagnosis: Diagnosis;
  /** The fields that were looked for, or need not be. */
  readonly checked = new Set<string>();

  constructor(diagnosis: Diagnosis) {
    this.#diagnosis = diagnosis;
  }

  #mustCheck(field: string): boolean {
    return !isRecognized(field) && !this.checked.has(field) && !this.#diagnosis.isFull;
  }

  /** For a field of which the result has no value. */
  async *checkCounted(field: string): Steps<void> {
    if (!this.#mustCheck(field)) return;
    const found = yield* this.findField(field);
    if (found !== 'some')
      this.#addUnknown(field, found, nearestOf(field, yield* this.#diagnosis.probes.fieldNames()));
  }

  async *checkMention({ term, isInExclusion }: Mention, text: string, isUnseen = false): Steps<void> {
    if (!this.#mustCheck(term.field)) return;
    // Programs add exclusions for lines that may never occur, as the alert sender does. So only a likely misspelling counts there.
    if (isInExclusion) {
      const names = yield* this.#diagnosis.probes.fieldNames();
      if (names.has(term.field) || nearestOf(term.field, names) === null) return;
    }
    const found = yield* this.findField(term.field);
    if (found !== 'some') yield* this.explainField(term, found, text, isUnseen);
  }

  findField(field: string): Steps<Found> {
    this.checked.add(field);
    return this.#diagnosis.probes.findField(field);
  }

  /** `text` is the query that has the term. With `isUnseen`, the result itself lacks the field. */
  async *explainField(term: FieldTerm, found: Found, text: string, isUnseen = false): Steps<void> {
    const { field } = term;
    const isProse = (text.replace(/"[^"]*"/g, '""').match(PLAIN_WORDS) ?? []).length >= PROSE_WORDS_MIN;
    const before = String.raw`(?<=^|[\s(+!-])${RegExp.escape(field)}`;
    // `Error: no stock` is the start of a message, and `user=bob` may be a part of one.
    const asField = new RegExp(String.raw`${before}(?=:\S|\s+:|\s*[<>]|\s*[!=]=)`, 'g');
    const asPair = new RegExp(String.raw`${before}(?=\s*=)`, 'g');
    const written = [asField, asPair].find((pattern) => text.search(pattern) >= 0);
    if (written === undefined) return;
    const names = yield* this.#diagnosis.probes.fieldNames();
    const nearest = nearestOf(field, names);
    const isAddress = term.kind === 'text' && /^\d+$/.test(term.text) && /\.|^localhost$/.test(field);
    const isSure =
      (found === 'none' || isUnseen) && written === asField && !isProse && !isAddress && names.size > 0;
    if (nearest === null && !isSure) return;
    // The `query` of a hint replaces only the first query.
    const query = nearest === null ? undefined : this.#diagnosis.text.replace(written, () => nearest);
    this.#addUnknown(field, found, nearest, query);
  }

  #addUnknown(field: string, found: Found, nearest: string | null, query?: string): void {
    const fact = `${found === 'none' ? 'No record' : 'None of the newest records'} has the field ${field}.`;
    this.#diagnosis.add({
      code: 'unknown-field',
      detail: nearest === null ? fact : `${fact} Did you mean ${nearest}?`,
      query,
    });
  }
}
