// The workloads that a search has seen, each with its counts over time, within the memory of one aggregation.

import { quoted } from '../../../common/contract/search-terms.ts';
import type { TroubleRow } from '../../../common/contract/trouble.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { PartitionState } from '../protocol/types.ts';
import type { AddCell } from '../summaries/tally.ts';
import { type Identity, NAME_FIELDS } from './counter.ts';
import type { Series, Timeline } from './timeline.ts';

/** A kind of line that is counted. */
export type Signal =
  /** All that a program wrote, and of those the errors. */
  | 'lines'
  | 'errors'
  /** Warnings and lines without a level, and of those the ones with a word such as "refused". */
  | 'unclear'
  | 'complaints'
  /** Lines with a status of HTTP, and of those the 5xx. */
  | 'requests'
  | 'failedRequests'
  /** Events of failed containers, the watcher's records, and of those the ones of problems that stay listed after their end. */
  | 'crashes'
  | 'states'
  | 'problems';

export interface Workload extends Identity {
  /** The partitions that have its lines. */
  readonly partitions: Set<PartitionState>;
  readonly series: Partial<Record<Signal, Series>>;
  /** The fields in which it writes a 5xx. */
  readonly statusFields: Set<string>;
  kind: string | null;
}

/** What each takes of the memory, roughly. */
const BYTES = { workload: 500, character: 4, series: 150 } as const;
/** Of the memory, for workloads that have shown no sign of trouble yet. */
const HEALTHY_SHARE = 0.8;
/** A longer name is no name of Kubernetes, and would not fit into a query. */
const NAME_CHARS_MAX = 253;

export const isJob = ({ kind }: Workload): boolean => kind === 'Job' || kind === 'CronJob';
export const termOf = (field: string, value: string): string => `${field}:=${quoted(value)}`;
const keyOf = remembered(({ cluster, namespace, field, name }: Identity): string =>
  JSON.stringify([cluster, namespace, field, name]),
);

/** The conditions for a workload's lines and Events. */
export function termsOf({ cluster, namespace, field, name }: Identity): string[] {
  const terms: string[] = [];
  if (cluster !== null) terms.push(termOf('cluster', cluster));
  terms.push(namespace === null ? 'NOT namespace:*' : termOf('namespace', namespace));
  if (field === null || name === null) terms.push(...NAME_FIELDS.map((one) => `NOT ${one}:*`));
  else terms.push(termOf(field, name));
  return terms;
}

export const selectorOf = (identity: Identity): string => termsOf(identity).join(' AND ');

export const namesOf = (one: Identity): Pick<TroubleRow, 'cluster' | 'namespace' | 'workload'> => ({
  ...(one.cluster !== null && { cluster: one.cluster }),
  ...(one.namespace !== null && { namespace: one.namespace }),
  ...(one.name !== null && { workload: one.name }),
});

export class Workloads {
  readonly #timeline: Timeline;
  readonly #roomBytes: () => number;
  readonly #byKey = new Map<string, Workload>();
  readonly #clusters = new Set<string | null>();
  readonly #namesCluster: boolean;
  #sizeBytes = 0;
  /** Some lines were not counted. */
  hasOverflowed = false;

  /** `namesCluster` is for a search that has left other clusters out, whose lines a row's query must not find either. */
  constructor(timeline: Timeline, roomBytes: () => number, namesCluster = false) {
    this.#namesCluster = namesCluster;
    this.#timeline = timeline;
    this.#roomBytes = roomBytes;
  }

  get all(): Workload[] {
    return [...this.#byKey.values()];
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** False if there is no room. */
  reserve(bytes: number, share = 1): boolean {
    const fits = this.#sizeBytes + bytes <= share * this.#roomBytes();
    if (fits) this.#sizeBytes += bytes;
    else this.hasOverflowed = true;
    return fits;
  }

  find(identity: Identity): Workload | undefined {
    return this.#byKey.get(keyOf(identity));
  }

  /** Undefined if there is no room. */
  add(identity: Identity, isSuspect: boolean): Workload | undefined {
    const key = keyOf(identity);
    if (Object.values(identity).some((name) => name?.length > NAME_CHARS_MAX)) return undefined;
    if (!this.reserve(BYTES.workload + BYTES.character * key.length, isSuspect ? 1 : HEALTHY_SHARE))
      return undefined;
    // A copy, since a slice keeps its whole line in memory.
    const workload: Workload = {
      ...structuredClone(identity),
      partitions: new Set(),
      series: {},
      statusFields: new Set(),
      kind: null,
    };
    this.#byKey.set(key, workload);
    this.#clusters.add(workload.cluster);
    return workload;
  }

  adderOf(workload: Workload | undefined, signals: readonly Signal[]): AddCell {
    const all = workload ? signals.flatMap((signal) => this.#seriesOf(workload, signal) ?? []) : [];
    return (timeMs, count) => {
      const bucket = this.#timeline.bucketOf(timeMs);
      for (const series of all) (series[bucket] as number) += count;
    };
  }

  #seriesOf({ series }: Workload, signal: Signal): Series | undefined {
    const { length } = this.#timeline;
    if (!series[signal] && this.reserve(BYTES.series + Uint32Array.BYTES_PER_ELEMENT * length))
      series[signal] = new Uint32Array(length);
    return series[signal];
  }

  /** As an answer names it: without the cluster if there is only one. */
  shown(identity: Identity): Identity {
    return this.#namesCluster || this.#clusters.size > 1 ? identity : { ...identity, cluster: null };
  }
}
