// The committed batches in order, as the first replica that committed them had them, and the model's state after each one.
import { binarySearch } from '../../src/common/lib/binary-search.ts';
import { type Batch, show, Violation } from './checker.ts';
import { after, EMPTY, numberedIn, type Placed, producerKey, type State } from './model.ts';

export class Ledger {
  readonly #batches: Batch[] = [];
  /** One more than batches: each is the state before the batch with its index. */
  readonly #states: State[] = [EMPTY];
  /** Indexes by log offset. */
  readonly #at = new Map<number, number>([[0, 0]]);
  /** The batches of each topic that ever existed, by its id. */
  readonly #topics = new Map<string, Placed[]>();
  /** Each `producerKey` that ever had a batch. */
  readonly #producers = new Set<string>();

  get end(): number {
    return this.last.at;
  }
  get length(): number {
    return this.#batches.length;
  }
  get last(): State {
    return this.#states.at(-1)!;
  }

  add(batch: Batch): void {
    const state = this.last;
    const next = after(state, batch);
    const topic = numberedIn(state, batch.topic);
    if (topic) {
      this.#checkSequence(batch, topic.id);
      if (!this.#topics.has(topic.id)) this.#topics.set(topic.id, []);
      this.#topics.get(topic.id)!.push({ ...batch, offset: topic.end });
    }
    this.#batches.push(batch);
    this.#at.set(batch.end, this.#states.push(next) - 1);
  }

  /**
   * Rule 9: each batch of a producer is committed once, without gaps, and none of an older epoch after a newer one. Each topic has its own
   * sequences. Nothing is promised to a producer that has expired.
   */
  #checkSequence(batch: Batch, topicId: string): void {
    if (!batch.producer) return;
    const { id, epoch, sequence } = batch.producer;
    const key = producerKey(id, topicId);
    if (this.#producers.has(key) && !this.last.producers.has(key)) return;
    this.#producers.add(key);
    const known = this.last.producers.get(key) ?? { epoch: 0, next: 0 };
    if (epoch < known.epoch || sequence !== (epoch > known.epoch ? 0 : known.next))
      throw new Violation(
        `producer ${id} committed ${epoch}/${sequence} as ${show(batch)} where ${known.epoch}/${known.next} was next`,
      );
  }

  /** The batch that begins at a log offset. */
  batchAt(offset: number): Batch | undefined {
    return this.#batches[this.#at.get(offset) ?? -1];
  }

  #indexOf(offset: number): number {
    const index = this.#at.get(offset);
    if (index === undefined) throw new Violation(`no committed batch begins or ends at ${offset}`);
    return index;
  }

  stateAt(offset: number): State {
    return this.#states[this.#indexOf(offset)]!;
  }

  /** The state at a log offset, and all later ones. */
  statesFrom(offset: number): readonly State[] {
    return this.#states.slice(this.#indexOf(offset));
  }

  batchesFrom(offset: number): readonly Batch[] {
    return this.#batches.slice(this.#indexOf(offset));
  }

  batchesOf(topicId: string): readonly Placed[] {
    return this.#topics.get(topicId) ?? [];
  }

  /** The batch that holds an offset of a topic. */
  holding(topicId: string, offset: number): Placed | undefined {
    const batches = this.batchesOf(topicId);
    const batch = batches[binarySearch(batches.length, (at) => batches[at]!.offset > offset) - 1];
    return batch && offset < batch.offset + batch.end - batch.base ? batch : undefined;
  }
}
