// A wide Fetch names thousands of partitions, as that of a consumer of `pods.*` does. It costs megabytes while it waits.
// idle-partitions.ts saves most of its processor time.

import { PARTITIONS_MAX } from '../../common/limits.ts';
import type { AwaitedAccount } from '../../common/memory/memory-budget.ts';
import { Refusal } from './errors.ts';
import { decodedBytesOf } from './request-sizes.ts';
import type { RequestOf } from './wire/schema.ts';

const WIDE_PARTITIONS = 1_000;
const WAIT_MAX_MS = 30_000;
/** Other wide requests may be waiting for its memory. */
const WIDE_WAIT_MAX_MS = 5_000;
const GATHER_MAX_MS = 250;
/** The objects of one topic or partition in a request, in its handler and in its response. */
const ELEMENT_BYTES = 256;

/** Never longer than the client has asked for, because it chooses its timeouts by that. */
export const waitMsOf = (askedMs: number, partitions: number): number =>
  Math.min(askedMs, partitions > WIDE_PARTITIONS ? WIDE_WAIT_MAX_MS : WAIT_MAX_MS);

/**
 * How long records gather after a response that took the consumer to the end. Each request costs time for its idle partitions too,
 * and the consumer would otherwise send one for each commit.
 */
export function gatherMsOf(askedMs: number, partitions: number, sinceResponseMs: number): number {
  if (partitions <= WIDE_PARTITIONS) return 0;
  const pauseMs = GATHER_MAX_MS * Math.min(1, partitions / PARTITIONS_MAX);
  return Math.max(0, Math.min(askedMs, pauseMs - sinceResponseMs));
}

/** The memory of one large Fetch request. It has its own account, so that long polls take no room from appends. */
export class FetchMemory {
  readonly #account: AwaitedAccount;
  readonly #requestBytes: number;
  #heldBytes = 0;

  constructor(account: AwaitedAccount, requestBytes: number) {
    this.#account = account;
    this.#requestBytes = requestBytes;
  }

  /** Waits for room to decode the request. Rejects with Refusal. */
  async enter(leaving: AbortSignal): Promise<void> {
    const account = this.#account;
    const sizeBytes = decodedBytesOf(this.#requestBytes);
    const attempt = (): number => {
      const missingBytes = account.missingBytes(sizeBytes);
      if (missingBytes > 0) return missingBytes;
      this.#heldBytes = sizeBytes;
      account.add(sizeBytes);
      return 0;
    };
    if (account.arbiter.take(attempt) || (await account.arbiter.wait(attempt, leaving))) return;
    throw new Refusal(
      leaving.aborted ? 'shutdown' : 'overloaded',
      'there was not enough memory for its Fetch',
    );
  }

  /** Returns the room that the decoded request does not need. */
  shrinkTo({ topics, forgottenTopicsData }: RequestOf<'Fetch'>): void {
    let elements = 0;
    for (const { partitions } of [...topics, ...forgottenTopicsData]) elements += 1 + partitions.length;
    // Its names are in memory as bytes and as strings.
    this.#keep(2 * this.#requestBytes + elements * ELEMENT_BYTES);
  }

  leave(): void {
    this.#keep(0);
  }

  #keep(sizeBytes: number): void {
    const spareBytes = Math.max(0, this.#heldBytes - sizeBytes);
    this.#heldBytes -= spareBytes;
    this.#account.leave(spareBytes);
  }
}
