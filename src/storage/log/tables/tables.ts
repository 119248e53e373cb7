// All state that follows from the batches: producers, topics and consumer groups. It is a function of the batches in
// their order, so it is the same on every replica. The rest of the log applies batches to it and stores its snapshots.

import { contentCrc } from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import { inTurns } from '../../../common/lib/turns.ts';
import { ProducerTable, producersMax } from './producers.ts';
import { encodingOf, type Snapshot } from './snapshot.ts';
import { Topics } from './topics.ts';

export class Tables {
  #producers: ProducerTable;
  /** Holds the groups too. It is the same object for the life of the log, so callers may keep it. */
  readonly topics: Topics;

  /** Without arguments, the tables of an empty log. */
  constructor(producers = new ProducerTable(), topics = new Topics()) {
    this.#producers = producers;
    this.topics = topics;
  }

  static of({ offset, table, topics }: Snapshot): Tables {
    return new Tables(table, new Topics(topics, offset));
  }

  get producers(): ProducerTable {
    return this.#producers;
  }

  /** Adds a batch at the end. Returns the topic offset of its first record. */
  apply(header: BatchHeader, bytes: Buffer): number {
    const topicOffset = this.topics.append(header, bytes);
    if (!header.producer) return topicOffset;
    const place = this.topics.placeOf(header.topic);
    const most = producersMax(this.topics.atEnd.announced);
    this.#producers.apply(header, contentCrc(bytes), topicOffset, place, most);
    return topicOffset;
  }

  /**
   * The tables as they are now. `end` is the log offset after the last batch that was applied. The bytes are made at the first
   * call of the result, over several turns of the event loop if there are many groups.
   */
  snapshot(end: number): () => Promise<Buffer> {
    const steps = encodingOf(this.#producers, end, this.topics.atEnd);
    let bytes: Buffer | Promise<Buffer> | undefined;
    return async () => (bytes ??= inTurns(steps));
  }

  /** Replaces everything with a snapshot, which holds committed batches only. */
  restore({ offset, table, topics }: Snapshot): void {
    this.#producers = table;
    this.topics.restart(topics, offset);
  }

  /**
   * Completes a truncation to `end`. The topics undo their uncommitted changes in memory, but the producer table keeps no
   * history: if a removed batch changed it, it comes from `replay`, which builds the tables as of `end` from the files.
   */
  async rewindProducers(end: number, replay: () => Promise<Tables>): Promise<void> {
    if (this.#producers.touchedFrom(end)) this.#producers = (await replay()).producers;
  }
}
