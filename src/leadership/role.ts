// A logger's role, as the parts above the replication core see it.
import type { LeaderAddress, LeaderFault, LeadershipReason, MemberStatus } from '../common/contract/index.ts';
import type { State } from '../consensus/replica/index.ts';

/** A logger leads in one epoch or follows. A follower may know the established leader. */
export type Role =
  | { readonly kind: 'leader'; readonly epoch: number }
  | {
      readonly kind: 'follower';
      readonly epoch: number;
      readonly leader: LeaderAddress | null;
      /** While there is no leader: another logger that has won the election, and is about to lead. */
      readonly winner?: LeaderAddress;
    };

/** Why a leader hands over. Only for the history of leaderships. */
export type TransferReason = Extract<LeadershipReason, 'transfer' | 'shutdown' | 'unfit'>;

/** What this folder needs of the driver of replication. */
export interface Replicated {
  readonly role: Role;
  readonly members: readonly MemberStatus[];
  readonly state: Readonly<State>;
  /** Why no leader can be elected; null if there is one, or if no obstacle is known. */
  readonly obstacle: string | null;
  onRole(handler: (role: Role, reason: string) => void): void;
  transfer(to: string | null, reason: TransferReason, fault?: LeaderFault): Promise<unknown>;
}
