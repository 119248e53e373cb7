// The memory of one connection's response, from before its records are read until the client has taken it.

import type { Socket } from 'node:net';
import type { Holder } from '../../common/memory/arbiter.ts';
import type { AwaitedAccount, MemoryBudget } from '../../common/memory/memory-budget.ts';
import { SMALL_BYTES } from '../../common/memory/queues.ts';
import { isPauseConfirmed, takenBytesOf } from '../../common/memory/taken-bytes.ts';
import type { RecordSource } from '../../storage/operations/index.ts';

/** Separate accounts, so that neither a silent bucket nor consumers of old records delay the others. */
const ACCOUNTS = { memory: 'newResponses', volume: 'responses', bucket: 'bucketResponses' } as const;

export class ResponseMemory implements Holder {
  readonly #budget: MemoryBudget;
  readonly #socket: Socket;
  readonly #leaving: AbortSignal;
  /** Must close the connection, and thus call `release`. */
  readonly evict: () => void;
  /** Null while `held` is 0. */
  #account: AwaitedAccount | null = null;
  held = 0;

  constructor(budget: MemoryBudget, socket: Socket, leaving: AbortSignal, evict: () => void) {
    this.#budget = budget;
    this.#socket = socket;
    this.#leaving = leaving;
    this.evict = evict;
  }

  get movedBytes(): number | null {
    return takenBytesOf(this.#socket);
  }

  get isPauseConfirmed(): boolean {
    return isPauseConfirmed(this.#socket);
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  /** Implements `KafkaContext.hold`. */
  async hold(sizeBytes: number, source: RecordSource): Promise<boolean> {
    const account = this.#budget.of(ACCOUNTS[source]);
    if (sizeBytes > 0 && account === this.#account && sizeBytes <= this.held) {
      const spareBytes = this.held - sizeBytes;
      this.held = sizeBytes;
      account.leave(spareBytes);
      return true;
    }
    this.release();
    if (sizeBytes === 0) return true;
    if (this.#leaving.aborted) return false;
    if (sizeBytes <= SMALL_BYTES) {
      this.#add(account, sizeBytes);
      return true;
    }
    // The bytes are noted in the same step in which they are granted, so `release` finds them whenever the client leaves.
    const attempt = (): number => {
      const missingBytes = account.missingBytes(sizeBytes);
      if (missingBytes === 0) this.#add(account, sizeBytes);
      return missingBytes;
    };
    return account.arbiter.take(attempt) || (await account.arbiter.wait(attempt, this.#leaving));
  }

  /** Call it when the client has taken all responses, or has left. */
  release(): void {
    const [account, heldBytes] = [this.#account, this.held];
    this.#account = null;
    this.held = 0;
    account?.arbiter.forget(this);
    account?.leave(heldBytes);
  }

  #add(account: AwaitedAccount, sizeBytes: number): void {
    this.#account = account;
    this.held = sizeBytes;
    account.arbiter.watch(this);
    account.add(sizeBytes);
  }
}
