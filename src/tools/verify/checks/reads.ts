// Checks a single read: it starts at the requested offset, has no gap, and returns only records below the commit offset
// it reports. This runs while the history is read, because the rows are not kept.

import type { FinalRead, ReadCall } from '../history.ts';
import type { Place, Recorded } from '../record.ts';
import type { Evidence } from '../report.ts';

/** `at` is the number of the read in `recorded`. */
export function checkRead(
  { offset: asked, group, records, commit, outcome }: ReadCall,
  at: number,
  recorded: Recorded,
): void {
  const { findings } = recorded;
  const evidence = () => [recorded.readEvidence(at)];
  // groups.ts checks where the reads of a group begin.
  const offset = group === undefined ? asked : null;
  let expected = typeof offset === 'number' ? offset : records[0]?.[0];
  for (const [found] of records) {
    if (found !== expected)
      findings.add('hole', `a read got offset ${found} where ${expected} should be`, evidence);
    expected = found + 1;
  }
  if (commit === null) return;
  const last = records.at(-1);
  if (last && last[0] >= commit)
    findings.add('beyond-commit', `a read got offset ${last[0]} and says commit ${commit}`, evidence);
  if (outcome === 'ok' && !last && typeof offset === 'number' && offset < commit)
    findings.add('hole', `a read from ${offset} got no record, and says commit ${commit}`, evidence);
}

// The final reads: complete reads of each log after the workload has ended. Only they can show that a record is
// missing, so their own reads must not have gaps.

export class Finals {
  readonly clockSkewMs: number;
  readonly complete: readonly (FinalRead & Place)[];
  readonly incomplete: readonly (FinalRead & Place)[];
  readonly #recorded: Recorded;

  constructor(recorded: Recorded, clockSkewMs: number) {
    this.#recorded = recorded;
    this.clockSkewMs = clockSkewMs;
    this.complete = recorded.finals.filter(({ complete }) => complete);
    this.incomplete = recorded.finals.filter(({ complete }) => !complete);
    for (const final of recorded.finals) this.#checkCover(final);
  }

  get any(): boolean {
    return this.complete.length > 0;
  }

  get highestEnd(): number {
    return Math.max(...this.complete.map(({ to }) => to));
  }

  get evidence(): Evidence[] {
    return this.complete.map((final) => this.evidenceOf(final));
  }

  /** Whether a complete final read would include the offset. */
  covers(offset: number): boolean {
    return this.complete.some(({ from }) => offset >= from);
  }

  /**
   * Whether retention has deleted it: a log begins above it, although the final read started at the base of the
   * recording.
   */
  expired(offset: number): boolean {
    const { headers } = this.#recorded;
    return this.complete.some(({ from, file }) => {
      const base = headers.find((header) => header.file === file)?.base ?? 0;
      return offset >= base && offset < from;
    });
  }

  /** Whether a complete log ends below it. */
  lacks(offset: number): boolean {
    return this.complete.some(({ to }) => offset >= to);
  }

  evidenceOf(final: FinalRead & Place): Evidence {
    const { process, logger, from, to, complete, reason } = final;
    const how = complete ? '' : `, not to its end${reason === undefined ? '' : `: ${reason}`}`;
    return this.#recorded.placeEvidence(
      final,
      `${process} reads all of ${logger}: offsets ${from} to ${to - 1}${how}`,
    );
  }

  #checkCover(final: FinalRead & Place): void {
    const { covers, names, findings } = this.#recorded;
    const { process, from, to, logger } = final;
    if (from === to) return;
    const cover = covers.get(names.number(process));
    const { brokenBy = null } = cover ?? {};
    if (cover && cover.from === from && cover.next === to && brokenBy === null) return;
    const got = cover ? `from ${cover.from} to ${cover.next - 1}` : 'nothing';
    const how = brokenBy === null ? '' : ', with a hole';
    findings.add(
      'hole',
      `the final read of ${logger} says that it got ${from} to ${to - 1}; its reads got ${got}${how}`,
      () => [...(brokenBy === null ? [] : [this.#recorded.readEvidence(brokenBy)]), this.evidenceOf(final)],
    );
  }
}
