// Checks consumer groups: each gets every record at least once, and gets a record again only if its commit failed or was never sent.
// The histories must include all members of a group.
import { NONE } from '../columns.ts';
import type { CommitCall, ReadCall } from '../history.ts';
import { type Place, type Recorded, span } from '../record.ts';

type Commit = CommitCall & Place;

interface Group {
  /** The offset for its first read; null if the reads name none. */
  readonly base: number | null;
  /** The numbers of its reads that returned records. */
  readonly reads: number[];
}

export class GroupCalls {
  readonly #recorded: Recorded;
  readonly #groups = new Map<string, Group>();
  readonly #commits: Commit[] = [];

  constructor(recorded: Recorded) {
    this.#recorded = recorded;
  }

  /** `at` is the number of the read in `Recorded`. */
  addRead({ group: name, offset, records }: ReadCall, at: number): void {
    if (name === undefined || records.length === 0) return;
    const group = this.#groups.getOrInsert(name, {
      base: typeof offset === 'number' ? offset : null,
      reads: [],
    });
    group.reads.push(at);
  }

  addCommit(commit: Commit): void {
    this.#commits.push(commit);
  }

  check(clockSkewMs: number): void {
    const commits = Map.groupBy(this.#commits, ({ group }) => group);
    for (const [name, group] of this.#groups) {
      this.#checkSkips(name, group);
      this.#checkRewinds(group, commits.get(name) ?? [], clockSkewMs);
    }
  }

  #checkSkips(name: string, group: Group): void {
    const { reads, findings } = this.#recorded;
    let next = group.base;
    for (const at of group.reads.toSorted((a, b) => reads.first.at(a) - reads.first.at(b))) {
      const first = reads.first.at(at);
      if (next !== null && first > next)
        findings.add('group-skip', `group ${name} never got the offsets ${next} to ${first - 1}`, () => [
          this.#recorded.readEvidence(at),
        ]);
      next = Math.max(next ?? 0, reads.next.at(at));
    }
  }

  /** One pass over reads and acknowledged commits, in the order of time. */
  #checkRewinds(group: Group, commits: readonly Commit[], clockSkewMs: number): void {
    const { reads } = this.#recorded;
    const endOf = ({ end }: Commit): number => end ?? Number.POSITIVE_INFINITY;
    const acknowledged = commits
      .filter(({ outcome }) => outcome === 'ok')
      .sort((a, b) => endOf(a) - endOf(b));
    // A commit with an unknown outcome may take effect at any later time, and so set the group back.
    const late = new Set(commits.filter(({ outcome }) => outcome === 'unknown').map(({ offset }) => offset));
    let ended = 0;
    for (const at of group.reads.toSorted((a, b) => reads.start.at(a) - reads.start.at(b))) {
      while (
        ended < acknowledged.length &&
        endOf(acknowledged[ended] as Commit) + clockSkewMs < reads.start.at(at)
      )
        ended += 1;
      const last = acknowledged[ended - 1];
      const first = reads.first.at(at);
      if (last !== undefined && first < last.offset && !late.has(first)) this.#reportRewind(last, at);
    }
  }

  #reportRewind(commit: Commit, read: number): void {
    const recorded = this.#recorded;
    const { process, group, offset, start, end } = commit;
    const message = `group ${group} got offset ${recorded.reads.first.at(read)} after it had committed ${offset}`;
    recorded.findings.add('group-rewind', message, () => [
      recorded.placeEvidence(
        commit,
        `${process} commits ${offset}, ${span(start, end ?? NONE)}: acknowledged`,
      ),
      recorded.readEvidence(read),
    ]);
  }
}
