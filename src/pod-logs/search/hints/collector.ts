// Explains an empty answer: a foreign syntax, an unknown field or source, a field that the source hides, a range that no value can be compared with,
// pasted text that was read as a query, or a word that is only a part of longer ones. Unknown fields and values that were not
// compared are also reported beside matches.
//
// Each suspicion is tested by a small search for a record that would refute it, without the period and the other terms. So a correct
// query gets no hint just because nothing has happened.
import type { FieldTerm } from '../aggregate/named-fields.ts';
import { isSourceField } from '../fields/source.ts';
import { groupNamesOf } from '../filter/named-groups.ts';
import { hasMetOtherUnit, type RangeTerm } from '../filter/other-units.ts';
import { queryOf } from '../filter/query.ts';
import type { Collector, OutputOf, Period } from '../protocol/types.ts';
import { foreignHintOf } from '../query/foreign.ts';
import { wantedTermsOf } from '../query/syntax.ts';
import type { WalkParts } from '../scan/walk.ts';
import { Diagnosis, HINTS_MAX, TERMS_MAX } from './diagnosis.ts';
import type { Surveys } from './field-memory.ts';
import { Probes, type Steps } from './probes.ts';
import { explainHidden, explainName, isOnName } from './sources.ts';
import { countNotCompared, explainRange } from './units.ts';
import { ALWAYS_KNOWN, FieldCheck, mentionsIn } from './unknown-fields.ts';
import { explainFatal, explainText, explainValue, explainWords } from './wording.ts';

const FIELDS_MAX = 32;

async function* explainEmpty(diagnosis: Diagnosis, fields: FieldCheck, period: Period): Steps<void> {
  const { syntax } = diagnosis;
  const groups = groupNamesOf(syntax);
  const terms = wantedTermsOf(syntax).filter(({ field }) => !groups.includes(field ?? ''));
  yield* explainHidden(
    diagnosis,
    terms.filter((term): term is FieldTerm => isSourceField(term.field ?? '')),
  );
  for (const term of terms.filter(isOnName).slice(0, TERMS_MAX))
    if (!diagnosis.isFull) yield* explainName(diagnosis, term);
  const named = terms.filter((term): term is FieldTerm => !ALWAYS_KNOWN.includes(term.field ?? 'message'));
  const unknown = new Set<string>();
  for (const term of named.slice(0, TERMS_MAX)) {
    if (unknown.has(term.field) || diagnosis.isFull) continue;
    const found = yield* fields.findField(term.field);
    if (found !== 'some') {
      unknown.add(term.field);
      yield* fields.explainField(term, found, diagnosis.text);
    } else if (term.kind === 'range') yield* explainRange(diagnosis, term);
    else if (term.kind === 'text' && !term.origin) yield* explainValue(diagnosis, term, term.text);
  }
  if (!diagnosis.isFull) yield* explainText(diagnosis, period);
  if (diagnosis.hints.length === 0) yield* explainWords(diagnosis, period, true);
}

async function* diagnose(
  diagnosis: Diagnosis,
  { isEmpty, hasDoubts = true, unseen = [], share, lacksTopics: _, ...period }: OutputOf<'hints'>,
): Steps<void> {
  const fields = new FieldCheck(diagnosis);
  yield* explainFatal(diagnosis, period);
  const foreign = isEmpty ? foreignHintOf(diagnosis.text) : null;
  if (foreign !== null) return diagnosis.add(foreign);
  yield* isEmpty ? explainEmpty(diagnosis, fields, period) : explainWords(diagnosis, period, false);
  const { syntax } = diagnosis;
  const own = mentionsIn(diagnosis.text);
  const ofShare = share ? mentionsIn(share.query) : [];
  const groups = (share ? [syntax, queryOf(share.query).syntax] : [syntax]).flatMap(groupNamesOf);
  const proven = isEmpty ? [] : own.filter(({ isRequired }) => isRequired).map(({ term }) => term.field);
  for (const field of [...groups, ...proven]) fields.checked.add(field);
  for (const field of unseen) yield* fields.checkCounted(field);
  for (const mention of ofShare.slice(0, FIELDS_MAX))
    yield* fields.checkMention(mention, share?.query ?? '', share?.isUnseen);
  const open = own.filter((one) => !fields.checked.has(one.term.field) && (hasDoubts || !one.isInExclusion));
  for (const mention of open.slice(0, FIELDS_MAX)) yield* fields.checkMention(mention, diagnosis.text);
  if (diagnosis.hints.some(({ code }) => code === 'incomparable-unit')) return;
  const inMatches = ofShare.map((one) => ({ ...one, conditions: [...one.conditions, syntax] }));
  const ranges = [...own, ...inMatches].filter(({ term }) => term.kind === 'range' && hasMetOtherUnit(term));
  for (const { term, conditions } of ranges.slice(0, HINTS_MAX))
    yield* countNotCompared(diagnosis, term as FieldTerm & RangeTerm, conditions, period);
}

/** `parts` must be walked backward, and without a period. */
export function hintsCollector(
  parts: readonly WalkParts[],
  query: string,
  output: OutputOf<'hints'>,
  surveys: Surveys,
): Collector {
  const diagnosis = new Diagnosis(query, new Probes(parts, query, output.lacksTopics === true, surveys));
  const steps = diagnose(diagnosis, output);
  return {
    async next(isOver) {
      let isDone: boolean;
      do isDone = (await steps.next()).done === true;
      while (!isDone && !isOver());
      return { hits: [], isDone };
    },
    aggregation: () => ({ hints: diagnosis.hints }),
  };
}
