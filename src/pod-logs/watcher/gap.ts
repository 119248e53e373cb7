// Decides whether a watch of Events that could not continue has missed something.
import type { CoreV1Event } from '@kubernetes/client-node';

/** Kubernetes keeps this much history. If a watch expires sooner, the cluster was quiet, and the list has the few Events since then. */
const HISTORY_MS = 5 * 60_000;
/** The default of the API server's --event-ttl. A list has each Event that was written within this time. */
const EVENT_TTL_MS = 60 * 60_000;
/** For the clock of the API server, and for the request that was waiting when it came back. */
const OUTAGE_MARGIN_MS = 2 * 60_000;

export interface Gap {
  /** The watch has yielded every change up to this time. */
  readonly sinceMs: number;
  /** From this time on, the watch failed. It is `endMs` if the watch only expired. */
  readonly failedMs: number;
  readonly endMs: number;
}

/** The API server sets these times. An Event's own time may be in an outage, because its sender retries. */
const writesOf = ({ metadata }: CoreV1Event): number[] =>
  [metadata.creationTimestamp, ...(metadata.managedFields ?? []).map(({ time }) => time)].map((time) =>
    Date.parse(String(time)),
  );

/** Takes a page of the list after the gap. An API server that is down stores nothing, so an outage counts only if it may have been up. */
export function isLoss({ sinceMs, failedMs, endMs }: Gap, listed: readonly CoreV1Event[]): boolean {
  if (endMs - sinceMs <= HISTORY_MS) return false;
  if (failedMs - sinceMs > HISTORY_MS || endMs - sinceMs > EVENT_TTL_MS) return true;
  return listed
    .flatMap(writesOf)
    .some((ms) => ms > failedMs + OUTAGE_MARGIN_MS && ms < endMs - OUTAGE_MARGIN_MS);
}
