// One budget for the records that a logger holds on behalf of others. Each kind of holder has an account with a share of it. The shares add
// up to more than the whole, so a kind gets all of its share only while the others leave room.
//
// No kind can block another: each can always use a quarter of its share, and an empty account takes anything. Replication and elections
// have no account. So the budget cannot deadlock, provided that a holder leaves its account before it enters the same one again.
import { USUAL_BUDGET_BYTES } from '../limits.ts';
import { type Arbiter, Arbiters } from './arbiter.ts';
import { RESOURCES, type Resource } from './queues.ts';
import { SocketMemory } from './socket-memory.ts';
import { openKernel } from './socket-table.ts';

const SHARES = {
  /** DLOG_MAX_PENDING_BYTES limits them instead, and the others make room. */
  appends: 1,
  /** To Kafka's clients, with records from the volume. With the usual budget, two of the largest batches fit. */
  responses: 1 / 2,
  /** The same with records from the bucket, and with records that are still in memory. */
  bucketResponses: 1 / 2,
  newResponses: 1 / 4,
  /** Decoded Fetch requests that name thousands of partitions, while they wait for records. */
  wideFetches: 1 / 2,
  /** What Kafka's connections keep to answer a repeated Fetch or OffsetCommit. */
  idlePartitions: 1 / 3,
  /** Rows that HTTP clients have not taken yet. */
  chunks: 1 / 6,
  /** Batches that are kept for the next chunk of their rows. */
  spans: 1 / 4,
  /** The cache of the bucket. */
  blocks: 1 / 3,
  uploads: 1 / 4,
} as const;
const RESERVED_PART = 1 / 4;

type Kind = keyof typeof SHARES;

export class MemoryBudget {
  readonly arbiters = new Arbiters();
  /** Null unless `limitSockets` has taken effect. */
  sockets: SocketMemory | null = null;
  /** How much more the whole process may take before it is close to the container's limit. */
  spareBytes = (): number => Number.POSITIVE_INFINITY;
  readonly #accounts = new Map<Kind, Account>();
  readonly #pool: Pool;

  constructor(maxBytes = USUAL_BUDGET_BYTES) {
    this.#pool = { maxBytes, heldBytes: 0, trims: [], arbiters: [] };
  }

  /** Keeps the kernel's socket buffers within what the process leaves of the container's limit. False if the kernel does not report them. */
  limitSockets(limitBytes: number): boolean {
    const kernel = openKernel();
    if (kernel === null) return false;
    const options = { limitBytes, kernel, arbiters: this.arbiters, residentBytes: process.memoryUsage.rss };
    if (Number.isFinite(limitBytes)) this.sockets = new SocketMemory(options);
    return true;
  }

  /** The sum over all accounts. */
  get heldBytes(): number {
    return this.#pool.heldBytes;
  }

  of(kind: Kind & Resource): AwaitedAccount;
  of(kind: Kind): Account;
  of(kind: Kind): Account {
    return this.#accounts.getOrInsertComputed(kind, () => this.#open(kind));
  }

  #open(kind: Kind): Account {
    const shareBytes = SHARES[kind] * this.#pool.maxBytes;
    if (!isResource(kind)) return new Account(this.#pool, shareBytes);
    // An append that has partly arrived must be able to pass those that wait for its memory.
    return new AwaitedAccount(this.#pool, shareBytes, this.arbiters.add(kind, kind !== 'appends'));
  }
}

const isResource = (kind: string): kind is Resource => kind in RESOURCES;

/** What the accounts of a budget have in common. */
interface Pool {
  readonly maxBytes: number;
  /** The sum over all accounts. */
  heldBytes: number;
  /** Of the caches. */
  readonly trims: (() => void)[];
  readonly arbiters: Arbiter[];
}

export class Account {
  readonly #pool: Pool;
  readonly #shareBytes: number;
  #heldBytes = 0;

  constructor(pool: Pool, shareBytes: number) {
    this.#pool = pool;
    this.#shareBytes = shareBytes;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Whether this much more fits. With 0, whether what it holds does. */
  hasRoom(sizeBytes = 0): boolean {
    return this.missingBytes(sizeBytes) === 0;
  }

  /** How much this account must return before this much more fits. */
  missingBytes(sizeBytes: number): number {
    const [held, pool] = [this.#heldBytes, this.#pool];
    const aboveReserve = Math.floor(held - RESERVED_PART * this.#shareBytes) + 1;
    const inPool = Math.min(aboveReserve, pool.heldBytes + sizeBytes - pool.maxBytes);
    return Math.min(held, Math.max(0, held + sizeBytes - this.#shareBytes, inPool));
  }

  /** For a cache: `trim` drops entries until `hasRoom()`. It is called whenever the budget is exceeded. */
  onExceeded(trim: () => void): void {
    this.#pool.trims.push(trim);
  }

  /** Counts bytes, with or without room. */
  add(sizeBytes: number): void {
    const pool = this.#pool;
    this.#heldBytes += sizeBytes;
    pool.heldBytes += sizeBytes;
    if (pool.heldBytes > pool.maxBytes) for (const trim of pool.trims) trim();
  }

  /** Returns bytes that `add` has counted. */
  leave(sizeBytes: number): void {
    this.#heldBytes -= sizeBytes;
    this.#pool.heldBytes -= sizeBytes;
    for (const arbiter of this.#pool.arbiters) arbiter.wake();
  }
}

/** An account for which requests wait. */
export class AwaitedAccount extends Account {
  readonly arbiter: Arbiter;

  constructor(pool: Pool, shareBytes: number, arbiter: Arbiter) {
    super(pool, shareBytes);
    this.arbiter = arbiter;
    pool.arbiters.push(arbiter);
  }
}
