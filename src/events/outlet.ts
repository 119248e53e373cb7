// Where the watcher's reports go: to the loggers (outbox.ts), or to the OpenTelemetry Collector in the same pod.
import { pause } from '../lib/backoff.ts';
import type { Report } from './records.ts';

/** Names the cause of some reports: a change in a watch by its resourceVersion, or a pod's state, which has no version. */
export type Mark = readonly [source: 'events' | 'pods' | 'states', version: number];

/** The reports of one change. They have the same namespace. */
export interface Parcel {
  readonly mark: Mark;
  readonly reports: readonly [Report, ...Report[]];
}

export interface Outlet {
  /** Resolves once the outlet can take more. */
  add(parcels: readonly Parcel[]): Promise<void>;
  /** Waits a limited time for the last responses. */
  stop(): Promise<void>;
}

/** Called once the lines are stored, or are known not to be collected. */
export type OnSettled = (mark: Mark) => void;

const REQUEST_PARCELS_MAX = 500;
const RETRY_MS = 2000;
const RETRYABLE_STATUSES = [429, 502, 503, 504];
const STOP_WAIT_MS = 500;
const { signal: NEVER } = new AbortController();

/** The Collector makes the records, and responds when the loggers have them. */
export function collectorOutlet(
  url: string,
  onSettled: OnSettled,
  onError: (error: unknown) => void,
): Outlet {
  async function post(reports: readonly Report[]): Promise<void> {
    const records = reports.map((report) => ({ body: { stringValue: JSON.stringify(report) } }));
    const body = JSON.stringify({
      resourceLogs: records.map((one) => ({ scopeLogs: [{ logRecords: [one] }] })),
    });
    const attempt = () =>
      fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    while (RETRYABLE_STATUSES.includes((await attempt().catch(onError))?.status ?? 503))
      await pause(RETRY_MS, NEVER);
  }

  /** A request has one namespace, and so one topic: otherwise its repeat would store the lines of another topic twice. */
  async function add(parcels: readonly Parcel[]): Promise<void> {
    const batches = Map.groupBy(
      parcels,
      ({ reports }, at) => `${reports[0].namespace} ${Math.floor(at / REQUEST_PARCELS_MAX)}`,
    );
    for (const batch of batches.values()) {
      await post(batch.flatMap(({ reports }) => reports));
      for (const { mark } of batch) onSettled(mark);
    }
  }

  return { add, stop: () => pause(STOP_WAIT_MS, NEVER) };
}
