// Operators' requests: to change the members outside Kubernetes, and to rebuild a lost register.
//
// The wanted members are forgotten when the leadership ends. A logger that leads again much later must not carry out an old request.
// Operators repeat it at the next leader.
import { LoggerError } from '../../common/errors.ts';
import type { ReplicatedLog } from './replicated-log.ts';

export interface Operated extends Pick<ReplicatedLog, 'role' | 'members' | 'onRole' | 'rebuildRegister'> {
  setWantedMembers(ids: readonly string[] | null): void;
}

export class Operator {
  readonly #replicated: Operated;
  /** The replicas of the StatefulSet are the members. */
  readonly #managed: boolean;
  readonly #consulProblem: () => string | null;
  #wanted: readonly string[] | null = null;

  constructor(replicated: Operated, managed: boolean, consulProblem: () => string | null) {
    this.#replicated = replicated;
    this.#managed = managed;
    this.#consulProblem = consulProblem;
    replicated.onRole(({ kind }) => {
      if (kind !== 'leader' && this.#wanted !== null) this.#want(null);
    });
  }

  get wanted(): readonly string[] | null {
    return this.#wanted;
  }

  setWantedMembers(ids: readonly string[] | null): void {
    if (this.#managed) throw new LoggerError('members-managed');
    const { role, members } = this.#replicated;
    if (role.kind !== 'leader') throw new LoggerError('not-leader');
    // A change waits for wanted members that are missing, but removes unwanted ones at once. Without this
    // check, a typing error could leave the leader alone.
    if (ids !== null && !members.some(({ id }) => ids.includes(id)))
      throw new LoggerError('invalid-request', 'none of the ids is a current member');
    this.#want(ids);
  }

  async rebuildRegister(empty: boolean): Promise<void> {
    const { role } = this.#replicated;
    if (role.kind === 'leader' || role.leader !== null) throw new LoggerError('leader-present');
    const problem = this.#consulProblem();
    if (problem !== null) throw new LoggerError('rebuild-impossible', problem);
    await this.#replicated.rebuildRegister(empty);
  }

  #want(ids: readonly string[] | null): void {
    this.#wanted = ids;
    this.#replicated.setWantedMembers(ids);
  }
}
