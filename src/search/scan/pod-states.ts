// Hides the states of pods from all searches but the list of trouble. They are stored among the lines of their namespace, so they have
// the same rights, retention and erasure. A walk gives a sink records, rows of a block and streams of a summary: each has its test here.
import { POD_STATE_LABEL } from '../../contract/pod-states.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING } from '../blocks/layout.ts';
import type { Entry } from '../fields/entry.ts';
import { NO, UNSURE } from '../filter/match-mask.ts';
import type { Summary } from '../summaries/summary.ts';

const FIELD = `k8s.pod.label.${POD_STATE_LABEL}`;

export const isPodState = ({ source }: Entry): boolean => source?.podLabels.has(POD_STATE_LABEL) === true;

function restrict(mask: Uint8Array, codes: Uint16Array, verdict: number): void {
  for (let at = 0, { length } = codes; at < length; at += 1)
    if (codes[at] !== MISSING) (mask[at] as number) &= verdict;
}

/** Only a column of the sources proves that a row is a state. For another column, the record decides. Throws DamagedBlock. */
export function dropStateRows(block: OpenBlock, mask: Uint8Array): void {
  for (const { layout, codes } of block.columnsOf(FIELD))
    restrict(mask, codes, layout.role === 'recognized' ? NO : UNSURE);
}

/** False if the summary cannot tell which streams are states. Throws DamagedBlock. */
export function dropStateStreams(summary: Summary, mask: Uint8Array): boolean {
  const marks = summary.coded(FIELD);
  if (marks?.codes) restrict(mask, marks.codes, NO);
  return marks !== null;
}
