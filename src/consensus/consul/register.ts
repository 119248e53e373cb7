// The register: the key that holds epoch, leader and members (rule 1 of the protocol). It is written only by transactions that
// check the index that was read, so Consul refuses a late or repeated write.

import type { CallOptions, ConsulClient, ConsulOperation, KvOperation, TxnOutcome } from './client.ts';
import { ConsulError, RegisterMalformed, rolledBackFor } from './errors.ts';
import { encodeRegister, parseRegister } from './register-value.ts';
import { watchRegister } from './register-watch.ts';
import type { Register, RegisterSnapshot, RegisterValue, WatchHandlers, WriteOutcome } from './types.ts';

type RolledBack = Extract<TxnOutcome, { kind: 'rolled-back' }>;
type Refusal = Extract<WriteOutcome, { kind: 'refused' }>['reason'];

export const registerKeyOf = (cluster: string): string => `distributed-logger/${cluster}/leader`;

export class ConsulRegister implements Register {
  readonly key: string;
  readonly #client: ConsulClient;
  readonly #timeoutMs: number;
  #problem: RegisterMalformed | null = null;

  /** `timeoutMs` is the deadline at each server. */
  constructor(client: ConsulClient, cluster: string, timeoutMs: number) {
    this.#client = client;
    this.key = registerKeyOf(cluster);
    this.#timeoutMs = timeoutMs;
  }

  /** Why the key cannot be read as a register; null if it can, or if the key is missing. */
  get problem(): RegisterMalformed | null {
    return this.#problem;
  }

  async read(): Promise<RegisterSnapshot> {
    return this.#parsed(await this.#client.key(this.key, this.#call('register_read')));
  }

  #parsed(answer: Awaited<ReturnType<ConsulClient['key']>>): RegisterSnapshot {
    try {
      const snapshot = snapshotOf(this.key, answer);
      this.#problem = null;
      return snapshot;
    } catch (error) {
      if (error instanceof RegisterMalformed) this.#problem = error;
      throw error;
    }
  }

  async take(seen: RegisterSnapshot, value: RegisterValue, session: string): Promise<WriteOutcome> {
    const unlock = seen.session === null ? [] : [this.#op('unlock', value, seen.session)];
    const operations = [this.#unchanged(seen), ...unlock, this.#op('lock', value, session)];
    return this.#write(operations, { value, session }, 'register_take');
  }

  /** Uses `lock`, which writes the value and keeps LockIndex if we hold the lock. `set` would reset LockIndex to 0. */
  async update(seen: RegisterSnapshot, value: RegisterValue, session: string): Promise<WriteOutcome> {
    const held: KvOperation = { Verb: 'check-session', Key: this.key, Session: session };
    const operations = [this.#unchanged(seen), held, this.#op('lock', value, session)];
    return this.#write(operations, { value, session }, 'register_update');
  }

  watch(handlers: WatchHandlers, signal: AbortSignal): void {
    void watchRegister(this.#client, this.key, (answer) => this.#parsed(answer), handlers, signal);
  }

  async #write(
    operations: readonly KvOperation[],
    wanted: Omit<RegisterSnapshot, 'index'>,
    name: ConsulOperation,
  ): Promise<WriteOutcome> {
    try {
      const outcome = await this.#client.transact(
        operations.map((KV) => ({ KV })),
        this.#call(name),
      );
      // An index of 0 would mean that there is no register.
      if (outcome.kind === 'committed' && outcome.modifyIndex === 0)
        throw new ConsulError('malformed', 'the transaction was answered without an index', {
          maybeDone: true,
        });
      if (outcome.kind === 'committed')
        return { kind: 'done', snapshot: { ...wanted, index: outcome.modifyIndex } };
      return await this.#rolledBack(outcome, operations, wanted);
    } catch (error) {
      return { kind: 'unknown', cause: error as Error };
    }
  }

  /**
   * Consul rolled the transaction back. If an earlier attempt may have succeeded, this may be the answer to its repetition. Then
   * the register decides: if it has our value under our session, the write succeeded.
   */
  async #rolledBack(
    { errors, doubt }: RolledBack,
    operations: readonly KvOperation[],
    wanted: Omit<RegisterSnapshot, 'index'>,
  ): Promise<WriteOutcome> {
    const reason = refusalOf(errors, operations);
    if (reason === null) return { kind: 'unknown', cause: rolledBackFor(errors) };
    const now = await this.read();
    if (doubt === null || reason !== 'index-moved') return { kind: 'refused', reason, now };
    if (standsAs(wanted, now)) return { kind: 'done', snapshot: now };
    return { kind: 'unknown', cause: doubt };
  }

  #call(operation: ConsulOperation): CallOptions {
    return { operation, timeoutMs: this.#timeoutMs };
  }

  #unchanged(seen: RegisterSnapshot): KvOperation {
    if (seen.index === 0) return { Verb: 'check-not-exists', Key: this.key };
    return { Verb: 'check-index', Key: this.key, Index: seen.index };
  }

  #op(verb: 'lock' | 'unlock', value: RegisterValue, session: string): KvOperation {
    return { Verb: verb, Key: this.key, Value: encodeRegister(value), Session: session };
  }
}

/** Throws RegisterMalformed if the key does not hold a register. */
export function snapshotOf(
  key: string,
  { pair }: Awaited<ReturnType<ConsulClient['key']>>,
): RegisterSnapshot {
  if (pair === null) return { value: null, index: 0, session: null };
  const { value, modifyIndex, session } = pair;
  return { value: parseRegister(value, key, modifyIndex), index: modifyIndex, session };
}

/**
 * The check that failed. Consul runs all operations and reports every failure, so a changed index, which it reports first,
 * explains the others. Null if no check failed, for example because the token may not write.
 */
function refusalOf(errors: RolledBack['errors'], operations: readonly KvOperation[]): Refusal | null {
  const failed = (...verbs: KvOperation['Verb'][]) =>
    errors.find(({ operation }) => verbs.includes(operations[operation]?.Verb as KvOperation['Verb']))
      ?.what ?? '';
  if (/index check|check index|exists/.test(failed('check-index', 'check-not-exists'))) return 'index-moved';
  if (/invalid session|session lookup/.test(failed('lock'))) return 'session-invalid';
  if (/failed session check/.test(failed('check-session'))) return 'lock-held';
  if (/lock is already held|lock isn't held/.test(failed('lock', 'unlock'))) return 'lock-held';
  return null;
}

/** This identifies our write: a leadership never reuses a revision, and no other process has this incarnation. */
const standsAs = (wanted: Omit<RegisterSnapshot, 'index'>, now: RegisterSnapshot): boolean =>
  now.session === wanted.session &&
  now.value?.epoch === wanted.value?.epoch &&
  now.value?.revision === wanted.value?.revision &&
  now.value?.leader.incarnation === wanted.value?.leader.incarnation;
