// Divides the search thread's heap among the open aggregations. Those that go on for minutes have a part of their own, so that they
// take nothing from the others.
import { RESOURCES } from '../../../common/memory/queues.ts';
import type { Collector } from '../protocol/types.ts';
import type { Job } from './scheduler.ts';

const MiB = 1024 * 1024;
/** What one aggregation may fill, what all with a time limit share, and what all patient ones share. */
const BYTES_MAX = { one: 12 * MiB, limited: 32 * MiB, patient: 24 * MiB } as const;
/** A patient scan that has found less than this takes no share. It is counted again after each slice. */
const UNCOUNTED_BYTES = MiB / 4;

interface Aggregating {
  readonly job: Pick<Job, 'isPatient'>;
  readonly collector: Pick<Collector, 'sizeBytes'>;
  readonly output: { readonly kind: string };
}

const isLarge = ({ collector }: Aggregating): boolean =>
  (collector.sizeBytes?.() ?? UNCOUNTED_BYTES) >= UNCOUNTED_BYTES;

/** `own` is undefined while it opens. */
export function heapShareOf(own: Aggregating | undefined, others: readonly Aggregating[]): number {
  if (own?.job.isPatient) {
    const large = others.filter((one) => one.job.isPatient && isLarge(one));
    return Math.min(BYTES_MAX.one, BYTES_MAX.patient / (large.length + 1));
  }
  const limited = [own, ...others].filter((one) => !one?.job.isPatient);
  const logql = limited.filter((one) => one?.output.kind === 'logql').length;
  // Searches in spare places come on top, or they would make a query fail that fits beside all usual ones.
  const counted = limited.length - Math.max(0, logql - RESOURCES.lokiQueries.places);
  return Math.min(BYTES_MAX.one, BYTES_MAX.limited / Math.min(counted, RESOURCES.searches.places));
}
