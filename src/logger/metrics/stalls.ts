// Tells the operator about stalled clients and a silent bucket: common/memory/arbiter.ts and storage/bucket/silence.ts keep them from harming others.
import type { Logger } from 'pino';
import { beginAtZero, type Instruments } from '../../common/lib/metrics.ts';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import type { Arbiter, Arbiters } from '../../common/memory/arbiter.ts';
import { RESOURCES } from '../../common/memory/queues.ts';

export function watchStalls(instruments: Instruments, arbiters: Arbiters, out: Pick<Logger, 'warn'>): void {
  const { counter, readEach } = instruments;
  const log = new RateLimitedLog(out);
  const resources = Object.keys(RESOURCES);
  const sums = (count: (arbiter: Arbiter) => number) => (): [string, number][] =>
    resources.map((resource) => [
      resource,
      arbiters.all.reduce((sum, one) => sum + (one.resource === resource ? count(one) : 0), 0),
    ]);
  readEach(
    'stalled_clients',
    'Clients that hold memory or a request slot, and have stopped sending or reading',
    ['resource'],
    sums(({ stalledCount }) => stalledCount),
  );
  readEach(
    'waiting_requests',
    'Requests that wait for memory or a request slot',
    ['resource'],
    sums(({ waitingCount }) => waitingCount),
  );
  const evictions = beginAtZero(
    counter(
      'stalled_clients_evicted_total',
      'Stalled clients that were disconnected to free memory or a request slot',
      ['resource'],
    ),
    resources,
  );
  const silences = counter(
    'bucket_silences_total',
    'Times that the bucket stopped answering reads, so that most readers of old records were refused',
  );
  arbiters.onEviction = (eviction) => {
    evictions.labels(eviction.resource).inc();
    const fields = { event: 'stalled-client', ...eviction };
    log.warn(
      eviction.resource,
      fields,
      'A stalled client was disconnected, because other clients needed its memory or request slot',
    );
  };
  arbiters.onSilentBucket = () => {
    silences.inc();
    log.warn(
      'bucket',
      { event: 'bucket-silent' },
      'The bucket has stopped answering. Until it does again, most reads of old records are refused',
    );
  };
}
