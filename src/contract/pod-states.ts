// The lines in which the watcher records the states of pods (docs/reference/trouble.md). They are the only Events with the level debug.

/**
 * Marks such a line, so that searches leave it out. As a label of its pod it is a part of the source, which the index's summaries have.
 * Kubernetes allows no colon in a label, so no pod can hide its own lines with it.
 */
export const POD_STATE_LABEL = 'dlog:state';

/** On the Events of a pod without an owner. Its value is empty, because a search for words would find any other. */
export const OWNERLESS_LABEL = 'dlog:ownerless';

export const STUCK_STATES = ['unscheduled', 'waiting', 'restarting', 'unready'] as const;
export type StuckState = (typeof STUCK_STATES)[number];
/** The field `pod_state` of a pod's line. That of a workload's line is `down` or `up`. */
export type PodState = StuckState | 'ready' | 'finished' | 'deleted';

export const isStuck = (state: string | undefined): state is StuckState =>
  STUCK_STATES.includes(state as StuckState);

/** Much of what happens in a cluster heals by itself within this time, so no problem alerts for lasting less. */
export const PATIENCE_MS = 5 * 60_000;

/** The line of a stuck pod, and that of a workload that is down, is repeated. It thus outlives any retention, and loses its force if no watcher is left to end it. */
export const STUCK_REPEAT_MS = 30 * 60_000;
