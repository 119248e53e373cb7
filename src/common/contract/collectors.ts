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

/** A cluster whose watcher has sent no heartbeat with `WATCHING` lately. */
export interface Unwatched {
  /** The name of a remote cluster. */
  readonly cluster?: string;
  /** False while the leader is too new to tell. */
  readonly blind: boolean;
  /** The last such heartbeat, or else the start of the leadership. */
  readonly since: number;
}

/** Kubernetes needs about six minutes to replace a watcher whose node is lost. That must raise no warning. */
const BLIND_WARNING_MS = 10 * 60_000;

export const deservesWarning = ({ blind, since }: Unwatched, nowMs: number): boolean =>
  blind && nowMs - since >= BLIND_WARNING_MS;

const NAMES_SHOWN = 10;

/** Says why these clusters are blind, and what to do. */
export function blindnessText(clusters: readonly Unwatched[]): string {
  const names = clusters.map(({ cluster }) => (cluster ? `the cluster ${cluster}` : 'the local cluster'));
  const hidden = names.splice(NAMES_SHOWN);
  if (hidden.length > 0) names.push(`${hidden.length} more`);
  return `Crashes, stuck pods and failed Jobs may be missing for ${names.join(' and ')}, because the watcher (the pod that collects Events) is down, lacks permissions, or is older than the loggers. An administrator should check the log of that pod, or upgrade its Helm release`;
}
