// Checks the guarantees of replication after every step (docs/internals/testing.md), by comparing everything with the ledger.

import { batchesProblem, type ProducerStamp } from '../../src/common/batch/index.ts';
import type { RegisterValue } from '../../src/consensus/consul/types.ts';
import type { Claim } from '../../src/consensus/replica/index.ts';
import type { Command } from '../../src/storage/log/index.ts';
import { Ledger } from './ledger.ts';
import { DEFAULT, type Placed, type TopicName } from './model.ts';
import { describe, type WatchedLog } from './watched-log.ts';

export class Violation extends Error {
  override readonly name = 'Violation';
}

export interface Batch {
  readonly base: number;
  readonly end: number;
  readonly epoch: number;
  /** CRC of the records, which identifies them. */
  readonly crc: number;
  /** CRC of the header, which also covers the leader's time and the producer. */
  readonly headerCrc: number;
  readonly timestampMs: number;
  readonly producer: ProducerStamp | null;
  /** The number of its topic. */
  readonly topic: number;
  readonly commands: readonly Command[];
}

/** A log as it is known to be on a disk, whether or not its process runs. */
export interface Holder {
  readonly id: string;
  readonly uid: string;
  readonly log: WatchedLog | null;
  /** The batches that would certainly survive a crash at this moment. */
  readonly held: readonly Batch[];
  readonly heldFirst: number;
  readonly heldEnd: number;
}

export class Checker {
  readonly #holders: () => readonly Holder[];
  readonly ledger = new Ledger();
  /** The values of the records that clients have sent, by the CRC of their batch. */
  readonly sent = new Map<number, readonly string[]>();
  /** The CRCs of batches whose clients were told that they are not stored. */
  readonly refused = new Set<number>();
  /** The ids of topics whose clients were told that they created them. */
  readonly claimed = new Set<string>();
  /** The incarnation that committed as the leader of each epoch, and its logger. */
  readonly #committers = new Map<number, { incarnation: string; id: string }>();
  /** The offset up to which each process has been compared. */
  readonly #commits = new Map<object, number>();
  register: RegisterValue | null = null;
  /** If false, majorities are not counted, because more disks were damaged than the cluster can survive. */
  counting = true;
  /**
   * The epoch of a rebuilt register, until its leader commits. It may name members that had only just been added. They must all promise
   * before anything is committed, and only then do they have all records.
   */
  rebuiltEpoch: number | null = null;
  /** Uids whose disk was lost on purpose. Until they are replaced, one copy less is allowed. */
  readonly lost = new Set<string>();
  /** Later than any correct clock. No record may be stamped with a later time, or be deleted because of one. */
  latestMs = (): number => Number.POSITIVE_INFINITY;
  /** Retention may not delete younger records; 0 if it works by size. */
  keptMs = 0;
  /** The true time at which each batch of commands was committed, by its base. */
  readonly commandsMs = new Map<number, number>();
  readonly #trueMs: () => number;
  #ackedEnd = 0;

  constructor(holders: () => readonly Holder[], trueMs: () => number) {
    this.#holders = holders;
    this.#trueMs = trueMs;
  }

  get end(): number {
    return this.ledger.end;
  }
  get batches(): number {
    return this.ledger.length;
  }
  /** End of all acknowledged records. */
  get ackedEnd(): number {
    return this.#ackedEnd;
  }

  /** For a log that is restored from a backup of `original`, which ends at `offset`. */
  restore(original: Checker, offset: number): void {
    for (const batch of original.ledger.batchesFrom(0)) if (batch.end <= offset) this.ledger.add(batch);
    for (const [base, atMs] of original.commandsMs) if (base < offset) this.commandsMs.set(base, atMs);
    for (const [crc, values] of original.sent) this.sent.set(crc, values);
    // No member has these batches until the first leader commits.
    this.rebuiltEpoch = 0;
  }

  #same(a: Batch, b: Batch): boolean {
    return a.base === b.base && a.end === b.end && a.headerCrc === b.headerCrc && a.epoch === b.epoch;
  }

  /** Called when a replica's commit advances. Compares the new records with the ledger, or adds them to it. */
  committed(
    who: { readonly id: string; readonly process: object },
    log: WatchedLog,
    commit: number,
    leading: Claim | null,
  ): void {
    const from = this.#commits.get(who.process) ?? 0;
    if (commit < from) throw new Violation(`commit of ${who.id} fell from ${from} to ${commit}`);
    this.#commits.set(who.process, commit);
    if (commit > log.shadowEnd)
      throw new Violation(`${who.id} committed ${commit} beyond its end ${log.shadowEnd}`);
    if (leading !== null) this.#leaderCommitted(who.id, leading);
    for (const batch of log.between(from, commit)) this.#compare(who.id, batch);
    if (commit > this.end)
      throw new Violation(`${who.id} committed ${commit}, but has no records from ${this.end}`);
    this.checkMajority(`commit ${commit} of ${who.id}`);
  }

  /** An epoch has only one leader. A logger that restarts counts as another one. */
  #leaderCommitted(id: string, { epoch, incarnation }: Claim): void {
    const former = this.#committers.get(epoch);
    if (former !== undefined && former.incarnation !== incarnation)
      throw new Violation(`two leaders of epoch ${epoch} committed: ${former.id}, and then ${id}`);
    this.#committers.set(epoch, { incarnation, id });
    if (this.rebuiltEpoch !== null && epoch >= this.rebuiltEpoch) this.rebuiltEpoch = null;
  }

  #compare(id: string, batch: Batch): void {
    const known = this.ledger.batchAt(batch.base);
    if (known) {
      if (!this.#same(known, batch))
        throw new Violation(`${id} committed ${show(batch)} where ${show(known)} was committed`);
      return;
    }
    if (batch.base !== this.end)
      throw new Violation(`${id} committed ${show(batch)}, the ledger ends at ${this.end}`);
    if (batch.timestampMs > this.latestMs())
      throw new Violation(`${show(batch)} was stamped ${batch.timestampMs}, by a clock that is ahead`);
    if (this.refused.has(batch.crc)) throw new Violation(`${show(batch)} was refused, and is committed`);
    this.ledger.add(batch);
    if (batch.commands.length > 0) this.commandsMs.set(batch.base, this.#trueMs());
  }

  /** Retention by age must not follow a clock that is ahead. */
  dropped(id: string, batches: readonly Batch[]): void {
    const young = batches.find(({ timestampMs }) => this.latestMs() - timestampMs < this.keptMs);
    if (young) throw new Violation(`${id} deleted ${show(young)}, which is of ${young.timestampMs}`);
  }

  /** Compares the bytes that a logger serves below its commit, from memory or disk. */
  served(id: string, offset: number, buffers: readonly Buffer[]): void {
    for (const buffer of buffers) {
      const problem = batchesProblem(buffer);
      if (problem !== null) throw new Violation(`${id} served damaged bytes at ${offset}: ${problem}`);
      for (const batch of describe(buffer)) {
        const known = this.ledger.batchAt(batch.base);
        if (!known || !this.#same(known, batch))
          throw new Violation(
            `${id} served ${show(batch)} where ${known ? show(known) : 'nothing'} was committed`,
          );
      }
    }
  }

  /** Rule 6: a majority of the register's members has every committed record. */
  checkMajority(when: string): void {
    if (!this.counting || this.rebuiltEpoch !== null || !this.register || this.end === 0) return;
    const holding = this.holdingMembers();
    const { members } = this.register;
    const lost = members.filter(({ uid }) => this.lost.has(uid)).length;
    const needed = Math.floor(members.length / 2) + 1 - lost;
    if (holding.length < needed)
      throw new Violation(
        `${when}: records below ${this.end} are held by ${holding.join(', ') || 'nobody'}, of members ${this.register.members.map(({ id }) => id).join(', ')}`,
      );
  }

  holdingMembers(): string[] {
    const holders = this.#holders();
    return (this.register?.members ?? [])
      .filter(({ uid }) => holders.some((holder) => holder.uid === uid && this.#holds(holder)))
      .map(({ id }) => id);
  }

  #holds(holder: Holder): boolean {
    if (holder.heldEnd < this.end) return false;
    if (holder.heldFirst >= this.end) return true;
    // Logs are compared batch by batch as they grow (see WatchedLog.agreed). This only looks up the result.
    return this.agreedEnd(holder) >= this.end;
  }

  readonly #agreed = new Map<string, { end: number; list: readonly Batch[]; at: number }>();

  /** The offset up to which a log equals the ledger. */
  agreedEnd({ uid, held, heldFirst }: Holder): number {
    let known = this.#agreed.get(uid);
    const stale = !known || known.list !== held || known.at > held.length || known.end < heldFirst;
    if (stale) known = { end: heldFirst, list: held, at: 0 };
    let { end, at } = known as { end: number; at: number };
    for (; at < held.length; at += 1) {
      const committed = this.ledger.batchAt(held[at]!.base);
      if (!committed || !this.#same(committed, held[at]!)) break;
      end = held[at]!.end;
    }
    this.#agreed.set(uid, { end, list: held, at });
    return end;
  }

  /** Compares a truncated log from its start again. */
  truncated(uid: string): void {
    this.#agreed.delete(uid);
  }

  /**
   * Called when a client got an acknowledgement, with an offset in the topic. `floor` is the end of everything acknowledged before it sent
   * the batch. Returns the batch.
   */
  acknowledged(what: {
    offset: number;
    count: number;
    crc: number;
    floor: number;
    name: string;
    topic?: TopicName | undefined;
  }): Placed {
    const batch = this.ledger.holding((what.topic ?? DEFAULT).id, what.offset);
    if (!batch)
      throw new Violation(`${what.name} was acknowledged at ${what.offset}, which is not committed`);
    if (batch.offset !== what.offset || batch.crc !== what.crc || batch.end - batch.base !== what.count)
      throw new Violation(`${what.name} was acknowledged at ${what.offset}, where ${show(batch)} is`);
    if (batch.base < what.floor)
      throw new Violation(`${what.name} at ${what.offset} was sent after ${what.floor - 1} was acknowledged`);
    this.#ackedEnd = Math.max(this.#ackedEnd, batch.end);
    return batch;
  }

  /** Called after a linearizable read. `floor` is the end of everything acknowledged before it began. */
  linearized(id: string, commit: number, floor: number): void {
    if (commit < floor)
      throw new Violation(`${id} confirmed its leadership with commit ${commit}, below ${floor}`);
  }
}

export const show = ({ base, end, epoch, crc }: Batch): string =>
  `[${base},${end}) of epoch ${epoch} crc ${crc}`;
