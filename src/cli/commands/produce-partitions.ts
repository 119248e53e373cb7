// The producers of dlog produce: one for each partition that its input names. They share one id, so a long copy takes only one entry
// of each partition in the loggers' table of producers.
import { ClientError, Producer } from '../../client/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import type { Part } from './produce-input.ts';

/** Less than the client's default, because dlog also runs within the memory limit of a logger's container. */
const MAX_QUEUED_BYTES = 4 * 1024 * 1024;
/** Each producer has its own queue and keeps its buffers. To bound their sum, several producers are closed after this much input. */
const ROUND_BYTES = 16 * 1024 * 1024;
/** The memory of a record that waits for its acknowledgement, without its content. */
const RECORD_OVERHEAD_BYTES = 256;

export class Producers {
  readonly #context: CommandContext;
  /** By the partition that rows name. */
  readonly #open = new Map<Part['partition'], Producer>();
  #id: bigint | undefined;
  #roundBytes = 0;

  constructor(context: CommandContext) {
    this.#context = context;
  }

  /** The producer for this part; undefined if `open` must be called. */
  take({ partition, bytes }: Part): Producer | undefined {
    if (this.#open.size > 1) this.#roundBytes += bytes + RECORD_OVERHEAD_BYTES;
    return this.#roundBytes > ROUND_BYTES ? undefined : this.#open.get(partition);
  }

  /** Rejects with unknown-partition and others. `signal` gives up the records that were sent before. */
  async open({ partition }: Part, signal: AbortSignal): Promise<Producer> {
    // Rows without a partition go to partition 0, whose order only a single producer can keep.
    const isShared = !partition && (this.#open.has(0) || this.#open.has(undefined));
    if (isShared || this.#roundBytes > ROUND_BYTES) {
      await this.close(signal);
      this.#open.clear();
      this.#roundBytes = 0;
    }
    const id = this.#id;
    const producer = new Producer({
      ...this.#context.options,
      ...(partition !== undefined && { partition }),
      ...(id !== undefined && { id }),
      maxQueuedBytes: MAX_QUEUED_BYTES,
    });
    this.#open.set(partition, producer);
    this.#id = producer.id;
    if (id !== undefined) await producer.resume({ signal: deadlineOf(this.#context) }).catch(unlessNoTopic);
    return producer;
  }

  /** Resolves when all records are settled. */
  async close(signal: AbortSignal): Promise<void> {
    await Promise.all(Array.from(this.#open.values(), (producer) => producer.close({ signal })));
  }
}

/** The first append may still be creating the topic. Otherwise it reports this error itself. */
function unlessNoTopic(error: unknown): void {
  if (!(error instanceof ClientError && error.code === 'unknown-topic')) throw error;
}
