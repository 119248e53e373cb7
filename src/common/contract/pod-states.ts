// The records in which the watcher states the problems of workloads (docs/reference/trouble.md). They are the only Events with the level debug.

/**
 * Marks such a line, so that searches leave it out. As a label of its pod it is a part of the source, which the index's summaries have.
 * Kubernetes allows no colon in a label, so no pod can hide its own lines with it.
 */
export const POD_STATE_LABEL = 'dlog:state';

/**
 * The field `pod_state`. A new watcher's record is `provisional`: it yields to a more urgent one that still holds. Watchers of 0.12.0
 * record only `down` and `up` for a workload, and loggers of 0.12.0 read only those.
 */
export type RecordedState = 'open' | 'provisional' | 'over' | 'down' | 'up';

/** Much of what happens in a cluster heals by itself within this time, so no problem alerts for lasting less. */
export const PATIENCE_MS = 5 * 60_000;

/** A record holds for this long, and the watcher repeats it after PATIENCE_MS. So a problem that a new watcher does not find ends by itself. */
export const HOLDS_MS = 3 * PATIENCE_MS;
