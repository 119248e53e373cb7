// Observes the core's state to report which members were added or removed.
import type { Member, State } from '../consensus/replica/index.ts';

export interface MembersChange {
  readonly epoch: number;
  /** The revision of the register that contains the change. */
  readonly revision: number;
  readonly added: readonly Member[];
  readonly removed: readonly Member[];
}

type Seen = Pick<NonNullable<State['leading']>, 'claim' | 'members'>;

/**
 * Reports changes of the members while this logger leads. The members at the start of a leadership are not a change. A logger that comes
 * back with an empty disk has a new uid and so replaces the old member.
 */
export class MemberWatch {
  readonly #state: Readonly<Pick<State, 'leading'>>;
  readonly #tell: (change: MembersChange) => void;
  #seen: Seen | null = null;

  constructor(
    state: Readonly<Pick<State, 'leading'>>,
    tell: (change: MembersChange) => void = () => undefined,
  ) {
    this.#state = state;
    this.#tell = tell;
  }

  /** After every event; costs two comparisons when nothing has changed. */
  look(): void {
    const { leading } = this.#state;
    const seen = this.#seen;
    if (seen === null ? leading === null : seen.members === leading?.members) return;
    this.#seen = leading && { claim: leading.claim, members: leading.members };
    if (!seen || !leading || seen.claim !== leading.claim) return;
    const added = missing(leading.members, seen.members);
    const removed = missing(seen.members, leading.members);
    if (added.length + removed.length === 0) return;
    this.#tell({ epoch: leading.claim.epoch, revision: leading.settledRevision, added, removed });
  }
}

const missing = (members: Seen['members'], among: Seen['members']): Seen['members'] =>
  members.filter(({ uid }) => !among.some((other) => other.uid === uid));
