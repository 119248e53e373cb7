// A consumer of `pods.*` names thousands of partitions in each Fetch, and few of them have records. A partition is *idle* if the last
// Fetch found the consumer at its end. The connection keeps that empty answer, encoded, and watches the partition. While requests repeat
// the same bytes for it, in any order, it is neither decoded nor looked up.
//
// A commit or a deletion ends that, and the handler gets the partition like any other. So records always pass the check of access.
// Fetch sessions (KIP-227) would do the same for Java's client, but librdkafka and kafkajs open none.

import { ITEMS_PER_STEP, type Steps } from '../../common/lib/turns.ts';
import { PARTITIONS_MAX } from '../../common/limits.ts';
import type { Account } from '../../common/memory/memory-budget.ts';
import { Permissions } from '../../common/security/index.ts';
import type { LoggerService, PartitionLog } from '../../storage/operations/index.ts';
import { findPartition } from './handlers/partition.ts';
import type { IdleInFetch } from './types.ts';
import { AnswerTable, type Entry } from './wire/answer-table.ts';
import type { EncodedArray } from './wire/bytes.ts';
import type { FetchAnswer, FetchPartition, FetchParts, FetchTopic } from './wire/fetch-parts.ts';
import type { RequestOf, ResponseOf } from './wire/schema.ts';

/**
 * Nothing reports that retention has moved a partition's first offset, and the audit must see the topics again. So all answers are
 * renewed after a time that grows with their cost: four minutes at most.
 */
export const keptMsOf = (partitions: number): number => 15 * Math.min(partitions, PARTITIONS_MAX);
/** The objects that watch an idle partition. */
const IDLE_BYTES = 448;

interface Idle {
  readonly entry: Entry;
  readonly cancelWatch: () => void;
}

/** The request in progress. */
interface Current {
  readonly parts: FetchParts;
  /** By place. */
  readonly answers: (FetchAnswer | Entry)[];
  /** The places that the handler has yet to take. */
  readonly due: number[];
  /** What the handler has taken, in the order of its answers. */
  readonly taken: { readonly places: readonly number[]; readonly topics: readonly FetchTopic[] }[];
  /** Entries that are no longer idle. The response needs those that the handler has not taken. */
  readonly hidden: Entry[];
  onDue?: () => void;
}

/** Of one connection, which has one Fetch at a time. */
export class IdlePartitions implements IdleInFetch {
  readonly #service: LoggerService;
  readonly #account: Account;
  #table = new AnswerTable();
  readonly #byLog = new Map<PartitionLog | null, Idle>();
  /** All that the kept answers depend on, besides their partitions. */
  #conditions = '';
  #permissions = Permissions.NONE;
  #requests = 0;
  #current: Current | null = null;
  #heldBytes = 0;
  #expiry: NodeJS.Timeout | undefined;
  /** All is to be forgotten at the end of the request. */
  #isExpired = false;
  #isClosed = false;
  caughtUpMs = Number.NEGATIVE_INFINITY;

  constructor(service: LoggerService, account: Account) {
    this.#service = service;
    this.#account = account;
  }

  get namedCount(): number {
    return this.#current?.parts.count ?? 0;
  }

  /** Returns the request without its idle partitions. Call `end` afterwards, also if it throws MalformedMessage. */
  *begin(parts: FetchParts, version: number, permissions: Permissions): Steps<RequestOf<'Fetch'>> {
    const request = yield* parts.locate();
    this.#forgetIfChanged(version, request.rackId !== '', permissions);
    const current: Current = { parts, answers: new Array(parts.count), due: [], taken: [], hidden: [] };
    this.#current = current;
    this.#requests += 1;
    for (let place = 0; place < parts.count; place += 1) {
      this.#recognize(current, place);
      if (place % ITEMS_PER_STEP === 0) yield;
    }
    return { ...request, topics: yield* this.takeDue() };
  }

  #forgetIfChanged(version: number, hasRack: boolean, permissions: Permissions): void {
    const { cluster, topics } = this.#service;
    const role = [cluster.epoch, cluster.leadership().leading, cluster.isFarBehind];
    const conditions = [version, hasRack, ...role, topics.default.name, topics.default.topicId].join();
    if (conditions !== this.#conditions || !permissions.includes(this.#permissions)) this.#forgetAll();
    this.#conditions = conditions;
  }

  #recognize({ parts, answers, due }: Current, place: number): void {
    const key = parts.keyOf(place);
    const entry = key && this.#table.find(key);
    if (entry === null || this.#placeOf(entry) !== null) {
      due.push(place);
      return;
    }
    this.#table.setPlace(entry, this.#requests, place);
    answers[place] = entry;
  }

  #placeOf(entry: Entry): number | null {
    return this.#table.placeIn(this.#requests, entry);
  }

  has(log: PartitionLog | null): boolean {
    const idle = this.#byLog.get(log);
    return idle !== undefined && this.#placeOf(idle.entry) !== null;
  }

  get hasDue(): boolean {
    return this.#current !== null && this.#current.due.length > 0;
  }

  onDue(listener: () => void): void {
    const current = this.#current as Current;
    current.onDue = listener;
    if (this.hasDue) listener();
  }

  *takeDue(): Steps<FetchTopic[]> {
    const { parts, due, taken } = this.#current as Current;
    const places = due.splice(0);
    const topics = yield* parts.decode(places);
    taken.push({ places, topics });
    return topics;
  }

  /** Joins the handler's answers with the kept ones, and keeps those that are empty. */
  *complete({ responses }: ResponseOf<'Fetch'>, permissions: Permissions): Steps<EncodedArray> {
    // The request may have gained or lost rights while it waited for their review.
    if (!permissions.includes(this.#permissions)) this.#expire();
    this.#permissions = permissions;
    const { parts, answers, taken } = this.#current as Current;
    const given = responses.flatMap(({ partitions }) => partitions).values();
    for (const { places, topics } of taken) {
      let index = 0;
      for (const topic of topics)
        for (const partition of topic.partitions) {
          const place = places[index] as number;
          const answer = given.next().value as FetchAnswer;
          const kept = isAtEnd(partition, answer) ? this.#keep(parts, place, topic, answer) : null;
          answers[place] = kept ?? answer;
          index += 1;
          if (index % ITEMS_PER_STEP === 0) yield;
        }
    }
    return yield* parts.encode(answers, this.#table);
  }

  /** Null if the answer is not kept. */
  #keep(parts: FetchParts, place: number, { topic, topicId }: FetchTopic, answer: FetchAnswer): Entry | null {
    const key = parts.keyOf(place);
    if (key === null || this.#isClosed || !this.#account.hasRoom(IDLE_BYTES)) return null;
    const asked = { name: topic, topicId, partition: answer.partitionIndex };
    const log = findPartition(asked, { service: this.#service });
    if (log?.offsets.commit !== answer.highWatermark) return null;
    this.#forget(log);
    const entry = this.#table.add(key, parts.encodeAnswer(answer));
    if (entry === null) return null;
    const cancelWatch = log.watchCommit(answer.highWatermark, () => this.#forget(log));
    this.#byLog.set(log, { entry, cancelWatch });
    this.#countMemory();
    this.#expiry ??= setTimeout(this.#expire, keptMsOf(parts.count)).unref();
    return entry;
  }

  end(): void {
    for (const entry of this.#current?.hidden ?? []) this.#table.free(entry);
    this.#current = null;
    if (this.#isExpired) this.#forgetAll();
    this.#countMemory();
  }

  close(): void {
    this.#isClosed = true;
    this.#expire();
  }

  #forget(log: PartitionLog): void {
    const idle = this.#byLog.get(log);
    if (idle === undefined) return;
    idle.cancelWatch();
    this.#byLog.delete(log);
    this.#table.hide(idle.entry);
    const current = this.#current;
    if (current === null) {
      this.#table.free(idle.entry);
      return;
    }
    current.hidden.push(idle.entry);
    const place = this.#placeOf(idle.entry);
    if (place === null) return;
    current.due.push(place);
    current.onDue?.();
  }

  readonly #expire = (): void => {
    if (this.#current === null) this.#forgetAll();
    else this.#isExpired = true;
  };

  /** Only between requests. */
  #forgetAll(): void {
    clearTimeout(this.#expiry);
    this.#expiry = undefined;
    this.#isExpired = false;
    for (const { cancelWatch } of this.#byLog.values()) cancelWatch();
    this.#byLog.clear();
    this.#table = new AnswerTable();
    this.#requests = 0;
    this.#permissions = Permissions.NONE;
    this.#countMemory();
  }

  /** Not during the wait: the room of a partition that is no longer idle then goes to the handler's objects. */
  #countMemory(): void {
    const growthBytes = this.#table.sizeBytes + IDLE_BYTES * this.#byLog.size - this.#heldBytes;
    this.#heldBytes += growthBytes;
    if (growthBytes > 0) this.#account.add(growthBytes);
    if (growthBytes < 0) this.#account.leave(-growthBytes);
  }
}

const isAtEnd = ({ fetchOffset }: FetchPartition, answer: FetchAnswer): boolean =>
  answer.errorCode === 0 && answer.preferredReadReplica === -1 && answer.highWatermark === fetchOffset;
