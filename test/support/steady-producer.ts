// A producer that sends numbered messages one at a time and remembers the acknowledged ones. Its check
// asserts that a logger serves every number once, in order, at the acknowledged offset.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ClientOptions, LogClient, Producer, type Retry } from '../../src/client/index.ts';
import { eventually } from './eventually.ts';
import type { Owner } from './loggers.ts';

/**
 * Pause between messages. A few hundred messages a second are enough to hit every moment of a takeover and
 * leave the CPU to the loggers.
 */
const PACE_MS = 4;
/** Tests assert that nothing was retried, so a stall of the machine must not end an attempt. */
const ATTEMPT_MS = 8000;
const READ_DEADLINE_MS = 40_000;

/** Credentials for loggers that use tokens or TLS. */
type Access = Pick<ClientOptions, 'token' | 'ca'>;

export interface Acknowledged {
  readonly number: number;
  readonly offset: number;
  readonly epoch: number;
  readonly atMs: number;
}

export class SteadyProducer {
  readonly acks: Acknowledged[] = [];
  readonly retries: Retry[] = [];
  /** The pause between messages. */
  paceMs = PACE_MS;
  readonly #producer: Producer;
  readonly #access: Access;
  readonly #ending = new AbortController();
  #sending: Promise<void> = Promise.resolve();

  private constructor(apis: readonly string[], access: Access) {
    this.#access = access;
    this.#producer = new Producer({
      ...access,
      target: apis,
      connectTimeoutMs: ATTEMPT_MS,
      requestTimeoutMs: ATTEMPT_MS,
      onRetry: (retry) => this.retries.push(retry),
    });
  }

  static start(owner: Owner, apis: readonly string[], access: Access = {}): SteadyProducer {
    const steady = new SteadyProducer(apis, access);
    steady.#sending = steady.#send();
    // `stop` reports the error. A test that failed earlier never calls it and reports its own error.
    steady.#sending.catch(() => undefined);
    owner.after(async () => {
      steady.#ending.abort();
      await steady.#producer.close({ signal: AbortSignal.timeout(1) });
    });
    return steady;
  }

  /** Resolves when `count` more messages are acknowledged. */
  async more(count: number): Promise<void> {
    const goal = this.acks.length + count;
    await Promise.race([
      eventually(`${count} more messages are acknowledged`, () => this.acks.length >= goal),
      // Sending only ends early because of an error.
      this.#sending.then(() => assert.fail('the producer was stopped')),
    ]);
  }

  /** Stops sending. Resolves when the last message is acknowledged; rejects if any was refused. */
  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#sending;
  }

  /** The longest time without an acknowledgement, from acknowledgement number `from` on. */
  longestGapMs(from: number): number {
    let longest = 0;
    for (let at = Math.max(1, from); at < this.acks.length; at++)
      longest = Math.max(longest, this.acks[at]!.atMs - this.acks[at - 1]!.atMs);
    return Math.round(longest);
  }

  /**
   * Asserts that each of these loggers serves every acknowledged message at its offset, without duplicates
   * and in order.
   */
  async check(apis: readonly string[]): Promise<void> {
    for (const api of apis) await this.#checkOne(api);
  }

  async #checkOne(api: string): Promise<void> {
    const end = (this.acks.at(-1)?.offset ?? -1) + 1;
    const values = await readAll(api, end, this.#access);
    const at = (number: number): number => values.indexOf(textOf(number));
    for (const { number, offset } of this.acks)
      assert.equal(values[offset], textOf(number), `${api}: message ${number} is at ${at(number)}`);
    const numbers = values.flatMap((value) => numberIn(value) ?? []);
    const wanted = Array.from({ length: numbers.length }, (_, index) => index + 1);
    assert.deepEqual(numbers, wanted, `${api}: every number once and in order`);
  }

  async #send(): Promise<void> {
    for (let number = 1; !this.#ending.signal.aborted; number++) {
      const { offset, epoch } = await this.#producer.send(textOf(number));
      this.acks.push({ number, offset, epoch, atMs: performance.now() });
      await sleep(this.paceMs);
    }
  }
}

const textOf = (number: number): string => `Message: ${number}`;

function numberIn(value: string): number | null {
  const digits = /^Message: (\d+)$/.exec(value)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Waits until a logger serves all offsets below `end`, then returns all values that it serves. */
export async function readAll(api: string, end: number, access: Access = {}): Promise<string[]> {
  const client = new LogClient({ ...access, target: api });
  const signal = AbortSignal.timeout(READ_DEADLINE_MS);
  try {
    const values: string[] = [];
    for (;;) {
      const { records, commit } = await client.read({ offset: values.length, waitMs: 1000, signal });
      for (const { offset, value } of records) {
        assert.equal(offset, values.length);
        values.push(String(value));
      }
      if (values.length >= end && values.length >= commit) return values;
    }
  } finally {
    await client.close();
  }
}
