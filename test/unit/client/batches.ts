// Helpers for tests that send batches to scripted loggers.
import assert from 'node:assert/strict';
import { ClientError, Producer, type ProducerOptions, type Retry } from '../../../src/client/index.ts';
import {
  answer,
  type Owner,
  problem,
  type Received,
  reset,
  type Step,
  stampIn,
  valuesIn,
} from './scripted-logger.ts';

/** Larger than half a batch, so two such records never share one. */
const LARGE = 300 * 1024;

export function producerFor(
  owner: Owner,
  target: string | readonly string[],
  options: Partial<ProducerOptions> = {},
) {
  const retries: Retry[] = [];
  const producer = new Producer({
    target,
    retryMaxMs: 20,
    requestTimeoutMs: 60_000,
    onRetry: (retry) => retries.push(retry),
    id: 7n,
    ...options,
  });
  owner.after(() => producer.close({ signal: AbortSignal.abort(new Error('the test is over')) }));
  return { producer, retries };
}

/** A producer with short deadlines and waits, so that silence is noticed soon. */
export const hastyProducer = (
  owner: Owner,
  target: string | readonly string[],
  options: Partial<ProducerOptions> = {},
) =>
  producerFor(owner, target, {
    connectTimeoutMs: 5_000,
    requestTimeoutMs: 5_000,
    retryMaxMs: 50,
    ...options,
  });

export const large = (text: string): string => text.padEnd(LARGE, '.');
export const nameIn = (received: Received): string =>
  valuesIn(received)
    .map((value) => value.replace(/\.+$/, ''))
    .join();

/** Applies a logger's rules to one producer: stores the next sequence, acknowledges a known one again, refuses any other. */
export class Rules {
  readonly stored: string[] = [];
  gaps = 0;
  #epoch = 0;
  #next = 0;
  /** Batches of the current epoch by their first sequence. */
  readonly #known = new Map<number, { readonly name: string; readonly offset: number }>();

  readonly step: Step = (received) => {
    const { epoch, sequence } = stampIn(received);
    const count = valuesIn(received).length;
    const name = nameIn(received);
    if (epoch < this.#epoch) return problem('producer-fenced')(received);
    if (epoch > this.#epoch) {
      if (sequence !== 0) return problem('sequence-gap')(received);
      this.#epoch = epoch;
      this.#next = 0;
      this.#known.clear();
    }
    const known = this.#known.get(sequence);
    if (known?.name === name) return answer(200, { offset: known.offset, count, epoch: 1 })(received);
    if (sequence < this.#next) return problem('sequence-conflict')(received);
    if (sequence > this.#next) {
      this.gaps += 1;
      return problem('sequence-gap')(received);
    }
    const offset = this.stored.length;
    this.stored.push(...name.split(','));
    this.#next += count;
    this.#known.set(sequence, { name, offset });
    return answer(200, { offset, count, epoch: 1 })(received);
  };
}

export const settled = async (sent: readonly Promise<{ offset: number }>[]): Promise<(number | string)[]> =>
  (await Promise.allSettled(sent)).map((result) => {
    if (result.status === 'fulfilled') return result.value.offset;
    assert.ok(result.reason instanceof ClientError);
    return `${result.reason.code} ${result.reason.outcome}`;
  });

export const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

/** Random numbers from 0 to 1, repeatable by seed. */
export function chances(first: number): () => number {
  let seed = first;
  return () => {
    seed = (seed * 1_103_515_245 + 12_345) % 2 ** 31;
    return seed / 2 ** 31;
  };
}

/** Executes a step without sending its response. */
export const unanswered =
  (step: Step): Step =>
  (received) => {
    const mute = { ...received, response: { writeHead: () => mute.response, end: () => {} } as never };
    return step(mute);
  };

/** Breaks connections with the probability `resets`, refuses with each of two errors with `refusals`, otherwise follows the rules. */
export const troubled =
  (rules: Rules, chance: () => number, resets: number, refusals: number): Step =>
  (received) => {
    const luck = chance();
    if (luck < resets) return reset(received);
    if (luck < resets + refusals) return problem('overloaded', { retryAfterMs: 1 })(received);
    if (luck < resets + 2 * refusals) return problem('outcome-unknown', { retryAfterMs: 1 })(received);
    return rules.step(received);
  };
