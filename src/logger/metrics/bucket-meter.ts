// Counts what a store bills: requests, and the bytes of objects.

import { beginAtZero, type Instruments } from '../../common/lib/metrics.ts';
import type { Meter } from '../../storage/bucket/index.ts';

export function bucketMeter({ counter }: Instruments): Meter {
  const requests = beginAtZero(
    counter('bucket_requests_total', 'Requests to the bucket, with retries: put, get, list or delete', [
      'operation',
    ]),
    ['put', 'get', 'list', 'delete'],
  );
  const bytes = beginAtZero(
    counter(
      'bucket_bytes_total',
      'Bytes of objects sent to the bucket and received from it: upload or download',
      ['direction'],
    ),
    ['upload', 'download'],
  );
  return {
    request: (operation) => requests.labels(operation).inc(),
    bytes: (direction, count) => bytes.labels(direction).inc(count),
  };
}
