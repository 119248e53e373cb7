import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { type Operated, Operator } from '../../../../src/storage/operations/operator.ts';
import type { Role } from '../../../../src/storage/operations/replicated-log.ts';

class Replicated implements Operated {
  role: Role = { kind: 'leader', epoch: 1 };
  readonly told: (readonly string[] | null)[] = [];
  readonly rebuilds: { readonly empty: boolean }[] = [];
  readonly members = ['logger-0', 'logger-1'].map((id) => ({
    id,
    uid: id,
    peer: `${id}:9090`,
    api: null,
    role: 'follower' as const,
    connected: true,
    end: null,
    lag: null,
  }));
  #onRole: (role: Role, reason: string) => void = () => {};

  onRole(handler: (role: Role, reason: string) => void): void {
    this.#onRole = handler;
    handler(this.role, 'started');
  }
  become(role: Role): void {
    this.role = role;
    this.#onRole(role, 'test');
  }
  setWantedMembers(ids: readonly string[] | null): void {
    this.told.push(ids);
  }
  async rebuildRegister(empty: boolean): Promise<void> {
    this.rebuilds.push({ empty });
  }
}

const follower = (leader: { id: string; api: string } | null): Role => ({
  kind: 'follower',
  epoch: 2,
  leader,
});
const refused = (code: string) => (error: unknown) => error instanceof LoggerError && error.code === code;

test('the wanted members are forgotten when the leadership ends', () => {
  const replicated = new Replicated();
  const operator = new Operator(replicated, false, () => null);
  operator.setWantedMembers(['logger-1', 'logger-2']);
  assert.deepEqual(operator.wanted, ['logger-1', 'logger-2']);
  replicated.become(follower(null));
  replicated.become({ kind: 'leader', epoch: 3 });
  assert.equal(operator.wanted, null);
  assert.deepEqual(replicated.told, [['logger-1', 'logger-2'], null]);
});

test('only a leader outside Kubernetes accepts wanted members, at least one of them present', () => {
  const replicated = new Replicated();
  assert.throws(
    () => new Operator(replicated, true, () => null).setWantedMembers(null),
    refused('members-managed'),
  );
  const operator = new Operator(replicated, false, () => null);
  assert.throws(() => operator.setWantedMembers(['loger-0', 'loger-1']), refused('invalid-request'));
  replicated.become(follower(null));
  assert.throws(() => operator.setWantedMembers(['logger-0']), refused('not-leader'));
  assert.deepEqual(replicated.told, []);
});

test('a register is rebuilt on request only while there is no leader, and Consul shows the register', async () => {
  const replicated = new Replicated();
  let problem: string | null = 'the register is not JSON';
  const operator = new Operator(replicated, false, () => problem);
  await assert.rejects(operator.rebuildRegister(false), refused('leader-present'));
  replicated.become(follower({ id: 'logger-1', api: 'http://logger-1:8080' }));
  await assert.rejects(operator.rebuildRegister(false), refused('leader-present'));
  replicated.become(follower(null));
  await assert.rejects(
    operator.rebuildRegister(false),
    (error) => refused('rebuild-impossible')(error) && (error as LoggerError).message === problem,
  );
  assert.deepEqual(replicated.rebuilds, []);
  problem = null;
  await operator.rebuildRegister(true);
  assert.deepEqual(replicated.rebuilds, [{ empty: true }]);
});
