// What the leader remembers of collectors and of senders without a name, to store each of their lines once (docs/internals/pod-lines.md).
// Only committed records cancel a line, and whatever is forgotten can only make a line appear twice.
import { hash } from 'node:crypto';
import { SEQUENCE_MODULUS } from '../../../../common/batch/index.ts';
import type { PartitionLog } from '../../../../storage/operations/index.ts';
import { Attempt } from './attempt.ts';
import { InheritedLines } from './inherited.ts';
import { InheritedReceipts, lastReceipt, type Receipt, type RequestId } from './receipts.ts';
import { Recent } from './recent.ts';
import { Turns } from './turns.ts';

const MiB = 1024 * 1024;
/** Estimates of memory. */
const REQUEST_BYTES = 200;
const SENDER_BYTES = 330;
const UNNAMED_BYTES = 280;
const RECEIPT_BYTES = 120;
/** An exporter that sends each record alone makes equal requests within one tick of its clock. They arrive sooner than its retry would. */
const RETRY_PAUSE_MIN_MS = 500;
/**
 * Receipts are read for this many requests of a sender after a takeover or a failure. Reading them always would, in billions of batches,
 * mistake a new request for the one before.
 */
const DOUBTFUL_REQUESTS = 4;

interface Sender {
  readonly name: string;
  readonly id: bigint;
  /** A short form of the name. */
  readonly key: string;
  doubtfulRequests: number;
  /** Of its latest stored request. `requests` forgets that if the retry comes after a long pause. */
  lastDigest: string;
}

/** A sender without a name. */
export interface Unnamed {
  readonly format: 'loki' | 'otlp';
  /** Stands in for its name in receipts. Many senders share it, so that they take one entry of the producer table for each partition. */
  readonly name: string;
  /** Whatever else must be equal in a retry, besides the body. */
  readonly context?: string;
  /** True if the client never retries at once. */
  readonly pausesBeforeRetry?: boolean;
}

/** Without an attempt, it stores all records. */
type Store<Result> = (attempt?: Attempt) => Promise<Result>;

/** By the id of the topic. */
type Receipts = ReadonlyMap<string, Receipt>;

const sendersOf = (maxBytes: number) =>
  new Recent<Sender>(maxBytes, ({ name }) => SENDER_BYTES + name.length);

const tailsOf = (epoch: number) => ({
  inherited: new InheritedLines(epoch),
  receipts: new InheritedReceipts(epoch),
});

const unnamedMemoryOf = (epoch: number) => ({
  senders: sendersOf(MiB),
  /** By request. In the producer table, the next request for the partition replaces a receipt. */
  receipts: new Recent<Receipts>(8 * MiB, ({ size }) => UNNAMED_BYTES + size * RECEIPT_BYTES),
  /** By request, when it last came. Infinity once it has succeeded with a single record: any delay may separate its equals. */
  arrivalsMs: new Recent<number>(4 * MiB, () => REQUEST_BYTES),
  tails: tailsOf(epoch),
});

/** Valid within one epoch, because another leader stores lines unseen. */
const memoryOf = (epoch: number) => ({
  epoch,
  turns: new Turns(),
  senders: sendersOf(4 * MiB),
  /** A logger that was frozen passes an old request on when later ones have replaced its receipts. */
  requests: new Recent<true>(4 * MiB, () => REQUEST_BYTES),
  tails: tailsOf(epoch),
  /** Each format has its own bounds. A flood, or one request with an old time, can use them up. */
  unnamed: { loki: unnamedMemoryOf(epoch), otlp: unnamedMemoryOf(epoch) },
});

export class Senders {
  #memory = memoryOf(-1);

  /**
   * Calls `store` after the sender's earlier requests have ended. It must resolve only once the attempt's records are committed. Resolves
   * with null instead if this body is known to be stored.
   */
  once<Result>(name: string, body: Buffer, epoch: number, store: Store<Result>): Promise<Result | null> {
    const { turns, senders, requests, tails } = this.#memoryIn(epoch);
    const sender = senderIn(senders, name);
    // A collector repeats a request byte for byte. Two reads of equal lines differ in their observed times.
    const digest = hash('sha256', body);
    const request = sender.key + digest;
    const id = idOf(sender, digest);
    return turns.run(sender.key, async () => {
      if (requests.get(request) || digest === sender.lastDigest) return null;
      const mayBeStored = sender.doubtfulRequests > 0;
      const receiptIn = (log: PartitionLog): Receipt | null => (mayBeStored ? lastReceipt(log, id) : null);
      try {
        const result = await store(new Attempt({ id, epoch, receiptIn, ...tails }));
        requests.set(request, true);
        sender.lastDigest = digest;
        sender.doubtfulRequests = Math.max(0, sender.doubtfulRequests - 1);
        return result;
      } catch (error) {
        sender.doubtfulRequests = DOUBTFUL_REQUESTS;
        throw error;
      }
    });
  }

  /** As `once`, but only equal requests wait for each other, and `store` is called for a repeat too. */
  onceUnnamed<Result extends { readonly count: number }>(
    { format, name, context, pausesBeforeRetry }: Unnamed,
    body: Buffer,
    epoch: number,
    store: Store<Result>,
  ): Promise<Result> {
    const { turns, unnamed } = this.#memoryIn(epoch);
    const { senders, receipts, arrivalsMs, tails } = unnamed[format];
    const sender = senderIn(senders, name);
    const bodyDigest = hash('sha256', body);
    const digest = context === undefined ? bodyDigest : hash('sha256', bodyDigest + context);
    const id = idOf(sender, digest);
    const request = sender.key + digest;
    if (pausesBeforeRetry) {
      const [formerMs, nowMs] = [arrivalsMs.get(request) ?? -Infinity, performance.now()];
      arrivalsMs.set(request, Math.max(formerMs, nowMs));
      if (nowMs - formerMs < RETRY_PAUSE_MIN_MS) return store();
    }
    return turns.run(request, async (endTurn) => {
      if (pausesBeforeRetry && arrivalsMs.get(request) === Infinity) return store();
      const former = receipts.get(request);
      const receiptIn = (log: PartitionLog): Receipt | null => {
        const receipt = former?.get(log.topicId);
        // Whoever has deleted the records may send them again on purpose.
        return receipt !== undefined && receipt.lastOffset >= log.offsets.first ? receipt : null;
      };
      const onProposed = (logs: readonly PartitionLog[]): void => {
        const latest = new Map(former);
        for (const log of logs) {
          const receipt = lastReceipt(log, id);
          if (receipt !== null) latest.set(log.topicId, receipt);
        }
        if (latest.size > 0) receipts.set(request, latest);
        // An equal request has nothing to wait for.
        if (attempt.hasUntimed) endTurn();
      };
      const attempt = new Attempt({ id, epoch, receiptIn, onProposed, ...tails });
      const result = await store(attempt);
      if (pausesBeforeRetry && result.count === 1) arrivalsMs.set(request, Infinity);
      return result;
    });
  }

  #memoryIn(epoch: number): ReturnType<typeof memoryOf> {
    if (this.#memory.epoch !== epoch) this.#memory = memoryOf(epoch);
    return this.#memory;
  }
}

function senderIn(senders: Recent<Sender>, name: string): Sender {
  const sender = senders.get(name) ?? newSender(name);
  senders.set(name, sender);
  return sender;
}

const idOf = ({ id }: Sender, digest: string): RequestId => ({
  sender: id,
  hash: Number.parseInt(digest.slice(0, 8), 16) % SEQUENCE_MODULUS,
});

function newSender(name: string): Sender {
  const key = hash('sha256', name).slice(0, 32);
  const id = BigInt(`0x${key.slice(0, 16)}`) >> 1n;
  return { name, id, key, doubtfulRequests: DOUBTFUL_REQUESTS, lastDigest: '' };
}
