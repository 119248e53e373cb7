// Where the records of one request go: to one partition, or to that of each namespace.
import type { ProducerStamp } from '../../../common/batch/index.ts';
import { inTurns, type Steps } from '../../../common/lib/turns.ts';
import type { OfferedBatch, PartitionLog, ServedTopic, Topics } from '../../../storage/operations/index.ts';
import { Batches, type Filling, type LineSink, recordRoom } from './batches.ts';
import type { Attempt, RepeatFilter } from './repeats/attempt.ts';

export interface Destination {
  readonly sink: LineSink;
  /** The size of the largest record. */
  readonly recordBytes: number;
  /** Whether OpenTelemetry's log records are stored as compact lines. */
  readonly takesLines: boolean;
  /** Only for a format whose retries are recognized. */
  readonly repeats?: RepeatFilter | undefined;
}

export interface Router {
  /** That of the topic which the request names. */
  readonly main: Destination;
  /** Only the latest result may get records. */
  of(namespace: string): Steps<Destination>;
  /** What is set here is awaited at the end of the step. */
  waiting?: (() => Promise<void>) | null;
}

export interface RoutedBatch extends OfferedBatch {
  readonly log: PartitionLog;
}

/** Leads to the partition of a namespace. */
export interface Route {
  existing(namespace: string): PartitionLog | undefined;
  /** Creates its topic if that is needed and allowed. */
  create(namespace: string): Promise<PartitionLog>;
}

interface Options {
  readonly producer: ProducerStamp | null;
  readonly attempt?: Attempt | undefined;
  readonly bodyBytes: number;
  readonly recordBytes: number;
  /** Null if all records go to the main partition. */
  readonly route: Route | null;
}

interface Opened extends Destination {
  readonly sink: Batches;
  readonly log: PartitionLog;
}

/** That are open at a time. Each has a buffer. */
const NAMESPACES_MAX = 1024;
/** For the open batches of all namespaces together. */
const OPEN_BYTES_MAX = 4 * 1024 * 1024;
/** Most namespaces have a few lines in a request. */
const ROUTED_EXPECTED_BYTES = 3000;
const CREATED_AT_ONCE = 100;
/** No record fits, so none is decoded. */
const NOWHERE: Destination = { sink: new Batches(null, 0), recordBytes: 0, takesLines: false };

/**
 * Finds or creates the topic of each namespace of one request. Each creation waits for a commit, while other requests wait to be
 * encoded. So the first new namespace makes it `read` the body ahead, and create the other topics together.
 */
export function topicFinder(
  topics: Pick<Topics, 'find' | 'route'>,
  parent: ServedTopic,
  read: (of: Router['of']) => Steps<unknown>,
): (namespace: string) => Promise<ServedTopic> {
  const all = new Set<string>();
  function* note(namespace: string): Steps<Destination> {
    if (all.size < NAMESPACES_MAX) all.add(namespace);
    yield;
    return NOWHERE;
  }
  return async (namespace) => {
    const isKnown = all.size > 0 || topics.find({ name: `${parent.name}.${namespace}` }) !== undefined;
    const topic = await topics.route(parent, namespace);
    if (isKnown || topic === parent) return topic;
    await inTurns(read(note));
    for (const left = [...all]; left.length > 0;)
      await Promise.all(left.splice(0, CREATED_AT_ONCE).map((one) => topics.route(parent, one)));
    return topic;
  };
}

export class Destinations implements Router, Filling<RoutedBatch> {
  readonly main: Opened;
  waiting: (() => Promise<void>) | null = null;
  readonly #options: Options;
  readonly #byNamespace = new Map<string, Opened>();
  readonly #byTopic = new Map<PartitionLog['topicId'], Opened>();
  readonly #full: RoutedBatch[] = [];
  #current: Opened;
  /** The size of the open batches, without that of `#current`. */
  #otherBytes = 0;

  constructor(log: PartitionLog, options: Options) {
    this.#options = options;
    this.main = this.#current = this.#open(log);
  }

  *of(namespace: string): Steps<Destination> {
    const { route } = this.#options;
    if (route === null) return this.main;
    if (!this.#byNamespace.has(namespace)) {
      if (this.#byNamespace.size === NAMESPACES_MAX) this.#forget();
      const log = route.existing(namespace);
      if (log !== undefined) this.#assign(namespace, log);
      else {
        this.waiting = async () => this.#assign(namespace, await route.create(namespace));
        yield;
      }
    }
    const next = this.#byNamespace.get(namespace) ?? this.main;
    this.#collect(this.#current);
    this.#otherBytes += this.#current.sink.sizeBytes - next.sink.sizeBytes;
    this.#current = next;
    if (this.#otherBytes > OPEN_BYTES_MAX) this.close();
    return next;
  }

  get hasFull(): boolean {
    return this.#full.length > 0 || this.#current.sink.hasFull;
  }

  takeFull(): RoutedBatch[] {
    this.#collect(this.#current);
    return this.#full.splice(0);
  }

  close(): void {
    for (const opened of this.#byTopic.values()) {
      opened.sink.close();
      this.#collect(opened);
    }
    this.#otherBytes = 0;
  }

  #assign(namespace: string, log: PartitionLog): void {
    this.#byNamespace.set(namespace, this.#byTopic.get(log.topicId) ?? this.#open(log));
  }

  #forget(): void {
    this.close();
    this.#byNamespace.clear();
    this.#byTopic.clear();
    this.#byTopic.set(this.main.log.topicId, this.main);
  }

  #collect({ sink, log }: Opened): void {
    if (!sink.hasFull) return;
    for (const { bytes, count, producer } of sink.takeFull())
      this.#full.push({ bytes, count, producer, log });
  }

  #open(log: PartitionLog): Opened {
    const { producer, attempt, bodyBytes, recordBytes, route } = this.#options;
    const { maxMessageBytes, otlpFormat, compacts } = log.settings;
    const batchBytes = maxMessageBytes ?? Number.POSITIVE_INFINITY;
    const opened = {
      log,
      sink: new Batches(producer, route === null ? bodyBytes : ROUTED_EXPECTED_BYTES, batchBytes),
      recordBytes: Math.min(recordBytes, recordRoom(batchBytes)),
      // Compaction would keep one line of each container. The JSON form has no keys, so such a topic refuses it.
      takesLines: otlpFormat === 'line' && !compacts,
      repeats: attempt?.filterOf(log),
    };
    this.#byTopic.set(log.topicId, opened);
    return opened;
  }
}
