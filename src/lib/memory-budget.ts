// One budget for the records that a logger holds on behalf of others. Each kind of holder has an account with a share of it. The shares add
// up to more than the whole, so a kind gets all of its share only while the others leave room.
//
// No kind can block another: each can always use a quarter of its share, and an empty account takes anything. Replication and elections
// have no account. So the budget cannot deadlock, provided that a holder leaves its account before it enters the same one again.
import { USUAL_BUDGET_BYTES } from '../limits.ts';

const SHARES = {
  /** Never wait here: DLOG_MAX_PENDING_BYTES limits them, and the others make room. */
  appends: 1,
  /** To Kafka's clients. With the usual budget, two of the largest batches fit. */
  responses: 1 / 2,
  /** Rows that HTTP clients have not taken yet. */
  chunks: 1 / 6,
  /** Batches that are kept for the next chunk of their rows. */
  spans: 1 / 4,
  /** The cache of the bucket. */
  blocks: 1 / 3,
  uploads: 1 / 4,
} as const;
const RESERVED_PART = 1 / 4;

export class MemoryBudget {
  readonly #accounts = new Map<keyof typeof SHARES, Account>();
  readonly #pool: Pool;

  constructor(maxBytes = USUAL_BUDGET_BYTES) {
    this.#pool = { maxBytes, heldBytes: 0, trims: [], waiting: new Set() };
  }

  of(kind: keyof typeof SHARES): Account {
    const account = this.#accounts.get(kind) ?? new Account(this.#pool, SHARES[kind] * this.#pool.maxBytes);
    this.#accounts.set(kind, account);
    return account;
  }
}

/** What the accounts of a budget have in common. */
interface Pool {
  readonly maxBytes: number;
  /** The sum over all accounts. */
  heldBytes: number;
  /** Of the caches. */
  readonly trims: (() => void)[];
  /** The accounts in which somebody waits. */
  readonly waiting: Set<Account>;
}

interface Waiting {
  readonly sizeBytes: number;
  readonly enter: () => void;
}

export class Account {
  readonly #pool: Pool;
  readonly #shareBytes: number;
  #heldBytes = 0;
  readonly #waiting = new Set<Waiting>();

  constructor(pool: Pool, shareBytes: number) {
    this.#pool = pool;
    this.#shareBytes = shareBytes;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether this much more fits. With 0, whether what it holds does. */
  hasRoom(sizeBytes = 0): boolean {
    if (this.#heldBytes === 0) return true;
    if (this.#heldBytes + sizeBytes > this.#shareBytes) return false;
    const isReserved = this.#heldBytes < RESERVED_PART * this.#shareBytes;
    return isReserved || this.#pool.heldBytes + sizeBytes <= this.#pool.maxBytes;
  }

  /** For a cache: `trim` drops entries until `hasRoom()`. It is called whenever the budget is exceeded. */
  onExceeded(trim: () => void): void {
    this.#pool.trims.push(trim);
  }

  /** Counts bytes that cannot wait, with or without room. */
  add(sizeBytes: number): void {
    const pool = this.#pool;
    this.#heldBytes += sizeBytes;
    pool.heldBytes += sizeBytes;
    if (pool.heldBytes > pool.maxBytes) for (const trim of pool.trims) trim();
  }

  /** Waits for room, in the order of the calls, and counts the bytes. False if `signal` aborts first. */
  enter(sizeBytes: number, signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted) return Promise.resolve(false);
    if (!this.isAwaited && this.hasRoom(sizeBytes)) {
      this.add(sizeBytes);
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      const settle = (hasEntered: boolean): void => {
        this.#waiting.delete(waiting);
        if (!this.isAwaited) this.#pool.waiting.delete(this);
        signal?.removeEventListener('abort', giveUp);
        resolve(hasEntered);
      };
      const giveUp = (): void => {
        settle(false);
        this.#admit();
      };
      const waiting = { sizeBytes, enter: () => settle(true) };
      this.#waiting.add(waiting);
      this.#pool.waiting.add(this);
      signal?.addEventListener('abort', giveUp);
    });
  }

  /** Returns bytes that `add` or `enter` has counted. */
  leave(sizeBytes: number): void {
    this.#heldBytes -= sizeBytes;
    this.#pool.heldBytes -= sizeBytes;
    if (this.#pool.waiting.size > 0) for (const account of this.#pool.waiting) account.#admit();
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (!this.hasRoom(next.sizeBytes)) return;
      // In this order, because `add` may trim a cache, which calls this again.
      next.enter();
      this.add(next.sizeBytes);
    }
  }
}
