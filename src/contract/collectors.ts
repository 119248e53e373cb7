// What the leader knows of the collectors that it does not hear. The trouble list must not take their missing lines for a recovery.

/** A collector that has sent within this time hides nothing, since a failure ends only after a longer pause. */
export const CURRENT_MS = 40_000;

/** Ends the header Dlog-Sender in a heartbeat of the local pod for Events. A remote one sends its list of nodes instead. */
export const WATCHER_HEARTBEAT = '/events/heartbeat';

/** Begins the header Dlog-Sender in a heartbeat or a list of nodes, while all watches of the watcher work. A watcher of 0.12.0 never sends it. */
export const WATCHING = 'watching:';

export interface Unheard {
  /** The collector of a node, those of all nodes if their names are unknown, or the pod that collects Events. */
  readonly of: { readonly node: string } | 'nodes' | 'events';
  /**
   * - `late`: it may only have had nothing to send since its last heartbeat.
   * - `silent`: it has missed a heartbeat.
   * - `returning`: it was silent, and may still be sending its backlog.
   * - `unknown`: the leader is too new to tell.
   */
  readonly state: 'late' | 'silent' | 'returning' | 'unknown';
  /** Its last request before the pause. 0 if this leader has had none. */
  readonly heardMs: number;
}

export interface UnheardCluster {
  /** The name of a remote cluster, or null for the local one. */
  readonly remote: string | null;
  /** None of its collectors sends. */
  readonly isSilent: boolean;
  readonly collectors: readonly Unheard[];
}
