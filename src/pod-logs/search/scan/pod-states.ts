// Hides the states of pods from searches that do not ask for them. They are stored among the lines of their namespace, so they have
// the same rights, retention and erasure. A walk gives a sink records, rows of a block and streams of a summary: each has its test here.
//
// A compact line has the mark in a header, which its text cannot reach. In any other record, a member of the program's JSON can imitate
// the mark. Such a record is hidden only if it holds nothing but a state, and the index cannot tell that.
import { ERASED_TEXT } from '../../../common/contract/erasure.ts';
import { POD_STATE_LABEL } from '../../../common/contract/pod-states.ts';
import { compactField, type OpenBlock, sourceField } from '../blocks/block.ts';
import { MISSING } from '../blocks/layout.ts';
import type { Entry } from '../fields/entry.ts';
import { RESOURCE } from '../fields/shipped.ts';
import { NO, UNSURE } from '../filter/match-mask.ts';
import type { Records } from '../records/records.ts';
import type { Summary } from '../summaries/summary.ts';

const LABEL = `k8s.pod.label.${POD_STATE_LABEL}`;
const MARK = sourceField(LABEL);
const COMPACT_MARK = compactField(RESOURCE + LABEL);

/** The fields of a state in OTLP's JSON form: those around its line, and those in it. */
const WRAPPING_FIELD = /^(?:time|observedTime|severityNumber|service)$|^(?:attributes|resource|scope)\./;
const LINE_FIELD = /^(?:level|msg|pod_state|since|problem|problem_kind|urgency|count|run_end)$/;

function isOnlyState(entry: Entry): boolean {
  const { text, line, wrapping, syntax, source, level, names, lineFrom, lineTo } = entry;
  const own = names.slice(lineFrom, lineTo);
  if (line === ERASED_TEXT && wrapping === 'otlp' && source?.names.stream === 'event')
    return text.startsWith('{') && names.every((name) => name === 'message' || WRAPPING_FIELD.test(name));
  return (
    text.startsWith('{') &&
    wrapping === 'otlp' &&
    syntax === 'json' &&
    source?.names.stream === 'event' &&
    level === 'debug' &&
    names.slice(0, lineFrom).every((name) => WRAPPING_FIELD.test(name)) &&
    own.every((name) => LINE_FIELD.test(name)) &&
    own.includes('pod_state')
  );
}

export const isPodState = (entry: Entry, records: Records, recordIndex: number): boolean =>
  entry.source?.podLabels.has(POD_STATE_LABEL) === true &&
  (records.originAt(recordIndex) !== null || isOnlyState(entry));

function restrict(mask: Uint8Array, codes: Uint16Array, verdict: number): void {
  for (let at = 0, { length } = codes; at < length; at += 1)
    if (codes[at] !== MISSING) (mask[at] as number) &= verdict;
}

/** Throws DamagedBlock. */
export function dropStateRows(block: OpenBlock, mask: Uint8Array): void {
  for (const { codes } of block.columnsOf(MARK)) restrict(mask, codes, UNSURE);
  for (const { codes } of block.columnsOf(COMPACT_MARK)) restrict(mask, codes, NO);
}

/** False if the summary cannot tell which streams have the mark. Throws DamagedBlock. */
export function dropStateStreams(summary: Summary, mask: Uint8Array): boolean {
  const marks = summary.coded(MARK);
  if (!marks?.codes) return marks !== null;
  restrict(mask, marks.codes, UNSURE);
  const compact = summary.coded(COMPACT_MARK);
  if (compact?.codes) restrict(mask, compact.codes, NO);
  return true;
}
