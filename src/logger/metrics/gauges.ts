// The gauges of a logger. Each is read from the parts of the program at a scrape, so no second copy of a value can be stale.
import { statfs } from 'node:fs/promises';
import type { CriticalNode } from '../../common/contract/index.ts';
import type { Kubernetes } from '../../common/kubernetes/index.ts';
import { bit, type Instruments } from '../../common/lib/metrics.ts';
import type { Election } from '../../consensus/consul/index.ts';
import type { Api } from '../../interfaces/http/index.ts';
import {
  type LabelKeeper,
  type LeadershipHistory,
  leadershipGauges,
  type Routing,
} from '../../leadership/index.ts';
import { type DurableLog, PARTITIONS_MAX } from '../../storage/log/index.ts';
import type { Admission, Groups } from '../../storage/operations/index.ts';
import {
  commitStalledMs,
  type FollowerState,
  followerStates,
  type ReplicationDriver,
} from '../driver/index.ts';
import type { NodesCheck, RemoteNodesCheck } from '../health/nodes.ts';

/** More than one, because the leader can change several times between two scrapes. */
const LEADERSHIPS_SHOWN = 5;

export interface GaugedParts {
  readonly log: Pick<
    DurableLog,
    | 'uid'
    | 'first'
    | 'end'
    | 'syncedEnd'
    | 'sizeBytes'
    | 'segmentCount'
    | 'full'
    | 'damage'
    | 'bytesFrom'
    | 'tables'
  >;
  readonly replicated: Pick<ReplicationDriver, 'role' | 'commit' | 'members' | 'state' | 'session' | 'time'>;
  readonly admission: Pick<Admission, 'pending'>;
  readonly kubernetes: Pick<Kubernetes, 'reachable'>;
  readonly label: Pick<LabelKeeper, 'state'>;
  readonly routing: Pick<Routing, 'isJudged' | 'obstacle'>;
  readonly election: Pick<Election, 'reachable' | 'registerReadable'>;
  readonly api: Pick<Api, 'connections'>;
  readonly groups: Pick<Groups, 'highestLags'>;
  readonly history: Pick<LeadershipHistory, 'known'>;
  readonly nodes: Pick<NodesCheck, 'silences'>;
  readonly remoteNodes: Pick<RemoteNodesCheck, 'silences'>;
  /** Each with the time of its last request that this logger has stored, or 0. */
  readonly remoteClusters: () => readonly (readonly [name: string, heardMs: number])[];
  readonly criticalNodes: () => readonly CriticalNode[];
  readonly disk: () => Promise<FileSystem>;
  /** The clock of `replicated`. */
  readonly nowMs: () => number;
}

export interface FileSystem {
  /** For users other than root. */
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

export function createGauges(instruments: Instruments, parts: GaugedParts): void {
  leadershipGauges(instruments, parts);
  historyGauges(instruments, parts);
  nodeGauges(instruments, parts);
  timeGauges(instruments, parts);
  dependencyGauges(instruments, parts);
  logGauges(instruments, parts);
  followerGauges(instruments, parts);
  groupGauges(instruments, parts);
}

/** One series for each change. A counter would miss an election before a pod's first scrape, and a histogram has no exact pause. */
function historyGauges({ readEach }: Instruments, { replicated, history }: GaugedParts): void {
  const labelNames = ['epoch', 'leader', 'reason'];
  const shown = (): LeadershipHistory['known'] => {
    const known = replicated.role.kind === 'leader' ? history.known : [];
    return known.toSorted((one, other) => one.epoch - other.epoch).slice(-LEADERSHIPS_SHOWN);
  };
  const secondsOf = (field: 'time' | 'withoutWritesMs') =>
    shown().flatMap(({ epoch, leader, reason, [field]: ms }) =>
      reason === null || ms === null ? [] : [[String(epoch), leader, reason, ms / 1000] as const],
    );
  const scope = `On the leader, for the last ${LEADERSHIPS_SHOWN} leaderships`;
  readEach('leadership_start_timestamp_seconds', `${scope}: when it began`, labelNames, () =>
    secondsOf('time'),
  );
  readEach(
    'leadership_write_pause_seconds',
    `${scope}: how long no append could be committed before it; absent after a start`,
    labelNames,
    () => secondsOf('withoutWritesMs'),
  );
  readEach(
    'leadership_fault_info',
    `${scope}: 1, with the fault for which the earlier leader handed over; only if the reason is unfit`,
    ['epoch', 'fault'],
    () => shown().flatMap(({ epoch, fault }) => (fault ? [[String(epoch), fault, 1] as const] : [])),
  );
}

function nodeGauges(
  { readEach }: Instruments,
  { nodes, remoteNodes, remoteClusters, replicated, criticalNodes }: GaugedParts,
): void {
  const heardSeconds = (silentMs: number | null): number =>
    silentMs === null ? 0 : (Date.now() - silentMs) / 1000;
  // Not `node`, which many configurations of Prometheus set to the node of the scraped pod.
  readEach(
    'node_heard_timestamp_seconds',
    'On the leader, for each node that should have a collector: when its last line or heartbeat arrived; 0 if none has in this leadership',
    ['collected_node'],
    () => nodes.silences().map(([node, ms]) => [node, heardSeconds(ms)] as const),
  );
  // Not `cluster`, which many configurations of Prometheus set to the cluster of the scraped pod.
  readEach(
    'remote_cluster_heard_timestamp_seconds',
    'On the leader, for each remote cluster that has a token file: when its last line or heartbeat arrived; 0 if none has reached this logger since its start',
    ['remote_cluster'],
    () =>
      (replicated.role.kind === 'leader' ? remoteClusters() : []).map(
        ([name, ms]) => [name, ms / 1000] as const,
      ),
  );
  readEach(
    'remote_node_heard_timestamp_seconds',
    'On the leader, for each node with a collector pod that a remote cluster lists: when its last line or heartbeat arrived; 0 if none has since this leader got the list',
    ['remote_cluster', 'collected_node'],
    () => remoteNodes.silences().map(([cluster, node, ms]) => [cluster, node, heardSeconds(ms)] as const),
  );
  readEach(
    'critical_node_pods',
    'On the leader, for each node whose loss leaves the loggers or Consul without a majority: their pods on it. No pod_to_delete if there are too few nodes to spread them',
    ['critical_node', 'majority_of', 'pod_to_delete'],
    () =>
      (replicated.role.kind === 'leader' ? criticalNodes() : []).map(
        ({ node, component, pods, podToDelete }) =>
          [node, component, podToDelete ?? '', pods.length] as const,
      ),
  );
}

function timeGauges({ read }: Instruments, { replicated }: GaugedParts): void {
  read(
    'clock_offset_seconds',
    "How far this machine's clock is ahead of the time that a majority of the members agrees on; negative if it is behind",
    () => (replicated.time.clockAheadMs === null ? null : replicated.time.clockAheadMs / 1000),
  );
  read(
    'log_time_ahead_seconds',
    'How far the timestamp of the last record is ahead of that time; new records get the same timestamp until the time has caught up',
    () => replicated.time.logAheadMs / 1000,
  );
}

function dependencyGauges(
  { read }: Instruments,
  { kubernetes, election, replicated, admission, api }: GaugedParts,
): void {
  read('kubernetes_reachable', '1 if the API server answered the last call', () =>
    kubernetes.reachable === null ? null : bit(kubernetes.reachable),
  );
  read('consul_reachable', '1 if the last call to Consul succeeded', () =>
    bit(election.reachable().reachable),
  );
  read(
    'register_readable',
    '0 while the register in Consul is malformed, so that no leader can be elected',
    () => bit(election.registerReadable),
  );
  read('consul_session_valid', '1 while this logger holds a Consul session', () =>
    bit(replicated.session !== null),
  );
  read('append_pending_requests', 'Appends that wait for their commit', () => admission.pending.requests);
  read(
    'append_pending_bytes',
    'Bytes of the appends that wait for their commit',
    () => admission.pending.bytes,
  );
  read('http_connections', 'Open connections to the HTTP API', () => api.connections);
}

/** More series would cost Prometheus too much. */
const TOPICS_MAX = 100;
const LAGS_MAX = 100;

function groupGauges({ readEach }: Instruments, { groups }: GaugedParts): void {
  // Both gauges of a scrape share one pass over all groups.
  let pass: ReturnType<Groups['highestLags']> | null = null;
  const highestLags = () => {
    pass ??= groups.highestLags(LAGS_MAX).finally(() => {
      pass = null;
    });
    return pass;
  };
  readEach(
    'group_lag_records',
    `Records of a topic that a consumer group has not read yet; only on the leader, only the ${LAGS_MAX} highest, and not for abandoned groups`,
    ['group', 'topic'],
    async () => (await highestLags()).map(({ group, topic, lag }) => [group, topic, lag] as const),
  );
  readEach(
    'group_partition_lag_records',
    `Consumer group lag per partition, for topics with several; only the ${LAGS_MAX} highest`,
    ['group', 'topic', 'partition'],
    async () =>
      (await highestLags())
        .flatMap(({ group, topic, partitions = [] }) =>
          partitions.map(({ partition, lag }) => [group, topic, String(partition), lag] as const),
        )
        .sort((one, other) => other[3] - one[3])
        .slice(0, LAGS_MAX),
  );
}

function logGauges({ read, readEach }: Instruments, { log, replicated, disk, nowMs }: GaugedParts): void {
  read('log_first_offset', 'Log position of the oldest retained record', () => log.first);
  read('log_commit_offset', 'Records below this log position are committed', () => replicated.commit);
  read('log_end_offset', 'Log position after the last record', () => log.end);
  read('log_synced_offset', 'Records below this log position are on disk', () => log.syncedEnd);
  read(
    'log_commit_stalled_seconds',
    'On the leader: how long records have waited without any commit; 0 if none waits',
    () => commitStalledMs(replicated.state, nowMs()) / 1000,
  );
  readEach(
    'topic_commit_offset',
    `Committed records of each topic besides the default one, in all its partitions; only the first ${TOPICS_MAX} topics`,
    ['topic'],
    () =>
      log.tables.committed
        .list()
        .slice(0, TOPICS_MAX)
        .map(({ name, partitions }): [string, number] => [
          name,
          partitions.reduce((sum, { number }) => sum + log.tables.commitOf(number), 0),
        ]),
  );
  read(
    'partitions',
    `Partitions of all topics besides the default one; ${PARTITIONS_MAX} are possible`,
    () => log.tables.committed.partitionCount,
  );
  read('log_size_bytes', 'Size of all segments', () => log.sizeBytes);
  read('log_segments', 'Number of segments', () => log.segmentCount);
  read('log_disk_full', '1 while appends fail because the disk is full', () => bit(log.full));
  read('log_damaged', '1 while the log has known damage that is not repaired', () =>
    bit(log.damage !== null),
  );
  read('log_disk_free_bytes', "Free space on the log's file system", async () => (await disk()).freeBytes);
  read('log_disk_size_bytes', "Size of the log's file system", async () => (await disk()).sizeBytes);
}

function followerGauges({ readEach }: Instruments, { log, replicated, nowMs }: GaugedParts): void {
  /** Leaves out followers whose value is null. */
  const each = (name: string, help: string, value: (follower: FollowerState) => number | null): void => {
    readEach(name, `${help}; only on the leader`, ['follower'], () => {
      const followers = replicated.role.kind === 'leader' ? followerStates(replicated.state) : [];
      return followers.flatMap((follower): [string, number][] => {
        const now = value(follower);
        return now === null ? [] : [[follower.id, now]];
      });
    });
  };
  each('follower_connected', '1 while the follower is connected', ({ connected }) => bit(connected));
  each(
    'follower_matched',
    "1 while the follower's log is a prefix of the leader's, so that its acknowledgements count",
    ({ matched }) => bit(matched),
  );
  each('follower_lag_records', 'Records that the follower does not have yet', ({ end }) =>
    end === null ? null : Math.max(0, log.end - end),
  );
  each(
    'follower_lag_bytes',
    'Bytes that the follower does not have yet, to within 4 KiB in the last segment',
    ({ end }) => (end === null ? null : log.bytesFrom(end)),
  );
  each(
    'follower_silent_seconds',
    'Time since the follower last answered in this epoch; absent if it never has',
    ({ heardMs }) => (heardMs === null ? null : Math.max(0, nowMs() - heardMs) / 1000),
  );
}

/** NaN if the file system does not report its size. A scrape then leaves the values out instead of failing. */
export async function fileSystemOf(directory: string): Promise<FileSystem> {
  try {
    const { bavail, blocks, bsize } = await statfs(directory);
    return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
  } catch {
    return { freeBytes: Number.NaN, sizeBytes: Number.NaN };
  }
}
