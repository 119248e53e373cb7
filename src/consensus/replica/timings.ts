// All waits of the core. Safety depends on none of them. They decide how fast a lost leader is replaced, and how long a slow
// one is tolerated.

export interface Timings {
  /** How often a leader sends heartbeats. Waking up for them is a large part of an idle logger's cost. */
  readonly heartbeatMs: number;
  /** A leader that was silent for this long is lost. */
  readonly suspectMs: number;
  /** A leader steps down if no majority has answered for this long. Also limits each sync that a new leader waits for. */
  readonly leaderQuietMs: number;
  /** A leader steps down if records wait and its commit has not moved for this long. */
  readonly leaderStuckMs: number;
  /** For this long after the leader was lost, a voter with a higher position refuses a candidate. */
  readonly preferMs: number;
  /** Candidates of one cluster start this far apart, by the order of their uids. */
  readonly rankStepMs: number;
  /** A pre-vote without a majority is repeated after this; so is a read of the register that returned nothing new. */
  readonly preVoteRetryMs: number;
  /** After a yes, a voter waits this long before it runs for leader itself. */
  readonly yieldMs: number;
  /** A candidate gives up if the outcome of its write is still unknown after this. */
  readonly electionMs: number;
  /** How long a transfer may take before the leader gives up and continues. */
  readonly transferMs: number;
  /** In a transfer: how long the old leader still accepts records while it stores its successor's claim. */
  readonly storeMs: number;
  /** In a transfer: how long the new leader waits for the old one to commit its remaining records. */
  readonly drainMs: number;
  /** A change of members is dropped if the new member has not caught up after this. */
  readonly changeMs: number;
  /** A first start waits this long for all configured loggers before it settles for a majority. */
  readonly bootstrapMs: number;
  /** How long an operator's permission to rebuild the register lasts. */
  readonly rebuildMs: number;
  /** Delay before a failed register read, session or stream is retried. */
  readonly retryMs: number;
  /** The session of a past leadership is destroyed after this, or when another holder is seen. */
  readonly lingerMs: number;
  /** For this long after a leadership, this replica makes no calls that would delay its successor's calls to Consul. */
  readonly calmMs: number;
  /** After this long without an event, this process itself was paused, and failure detection starts over. */
  readonly pauseMs: number;
  /** How long a confirmation of leadership may take. */
  readonly confirmMs: number;
  /** A follower may be this many records behind when it becomes a member or the target of a transfer. */
  readonly caughtUpRecords: number;
}

export const DEFAULT_TIMINGS: Timings = {
  heartbeatMs: 100,
  suspectMs: 400,
  leaderQuietMs: 1000,
  leaderStuckMs: 5000,
  preferMs: 1000,
  rankStepMs: 4,
  preVoteRetryMs: 20,
  yieldMs: 50,
  electionMs: 3000,
  transferMs: 3000,
  storeMs: 50,
  drainMs: 300,
  changeMs: 10_000,
  bootstrapMs: 1000,
  rebuildMs: 3000,
  retryMs: 200,
  lingerMs: 5000,
  calmMs: 300,
  pauseMs: 250,
  confirmMs: 2000,
  caughtUpRecords: 4096,
};

/** The default timings leave enough time for a record of this size. */
const COVERED_BYTES = 16 * 1024 * 1024;

/**
 * When a main thread and a commit count as stuck. A record is parsed in one step and committed as a whole, so both limits grow with the
 * largest body. Otherwise a legal append would end the leadership at each attempt.
 */
export function stuckLimits(bodyLimitBytes: number): { threadMs: number; commitMs: number } {
  const factor = Math.max(1, bodyLimitBytes / COVERED_BYTES);
  return { threadMs: factor * DEFAULT_TIMINGS.suspectMs, commitMs: factor * DEFAULT_TIMINGS.leaderStuckMs };
}
