// Time series for the tests of the alerts: those of a healthy cluster of three, and the differences in each
// case. Every series has a sample every 15 s for 140 minutes; the alerts are evaluated after the last one.

export const STEP = '15s';
const STEPS_PER_MINUTE = 4;
export const END_MINUTES = 140;
const STEPS = END_MINUTES * STEPS_PER_MINUTE;

type SeriesSet = Readonly<Record<string, string>>;

export interface AlertCase {
  readonly alert: string;
  readonly what: string;
  readonly series: SeriesSet;
  /** Number of series for which the alert fires. */
  readonly fires: number;
  /** Number of loggers. */
  readonly size: number;
}

const LEADER = 'logger-0';
const FOLLOWERS = ['logger-1', 'logger-2'];
const PODS = [LEADER, ...FOLLOWERS];

const labels = (pod: string, more = ''): string =>
  `job="distributed-logger",namespace="default",logger_cluster="distributed-logger",pod="${pod}",instance="${pod}:8080"${more}`;
const up = (pod: string): string => `up{${labels(pod)}}`;
const name = (metric: string, pod: string, more = ''): string =>
  `distributed_logger_${metric}{${labels(pod, more)}}`;
const follower = (metric: string, id: string): string =>
  name(`follower_${metric}`, LEADER, `,follower="${id}"`);
const appends = (code: string): string => name('append_requests_total', LEADER, `,code="${code}"`);
const groupLag = (topic: string): string =>
  name('group_lag_records', LEADER, `,group="billing",topic="${topic}"`);
/** The configured number of loggers, as reported by kube-state-metrics. */
const wanted =
  'kube_statefulset_replicas{job="kube-state-metrics",namespace="default",statefulset="distributed-logger"}';
const otherWanted = wanted.replace('statefulset="distributed-logger"', 'statefulset="other"');
const criticalNode = (pod: string): string =>
  name('critical_node_pods', LEADER, `,critical_node="a",majority_of="logger",pod_to_delete="${pod}"`);
const stuck = name('leadership_lost_total', LEADER, ',reason="stuck"');

const always = (value: number): string => `${value}+0x${STEPS}`;
/** Increases by `perStep` with each sample. */
const growing = (perStep: number, from = 0): string => `${from}${perStep < 0 ? '' : '+'}${perStep}x${STEPS}`;
/** `before`, and `then` for the last `minutes`. */
function since(minutes: number, then: number, before: number): string {
  const steps = minutes * STEPS_PER_MINUTE;
  return `${before}+0x${STEPS - steps - 1} ${then}+0x${steps}`;
}
/** Absent before the last `minutes`. */
function appeared(minutes: number, value: number): string {
  const steps = minutes * STEPS_PER_MINUTE;
  return `_x${STEPS - steps} ${value}+0x${steps}`;
}
/** No longer scraped for the last `minutes`. */
function gone(minutes: number, before: number): string {
  const steps = minutes * STEPS_PER_MINUTE;
  return `${before}+0x${STEPS - steps - 1} stale _x${steps}`;
}

/** Histogram buckets of fsyncs: `slow` of 1000 take between 0.1 and 0.25 s, the rest less than 2 ms. */
const fsyncs = (pod: string, slow: number): SeriesSet => {
  const bucket = (le: string): string => name('log_fsync_duration_seconds_bucket', pod, `,le="${le}"`);
  const fast = growing(1000 - slow);
  return {
    [bucket('0.002')]: fast,
    [bucket('0.1')]: fast,
    [bucket('0.25')]: growing(1000),
    [bucket('+Inf')]: growing(1000),
  };
};

/** A metric of one of Consul's three servers. */
const server = (metric: string, at: number): string =>
  `${metric}{${labels(`consul-${at}`).replace('job="distributed-logger"', 'job="distributed-logger-consul"')}}`;
const SERVERS = [0, 1, 2];
const leads = (at: number): string => server('consul_server_isLeader', at);
const tolerance = (at: number): string => server('consul_autopilot_failure_tolerance', at);
const consulServers = (servers: readonly number[]): SeriesSet =>
  Object.fromEntries(
    servers.flatMap((at) => [
      [server('up', at), always(1)],
      [leads(at), always(at === 0 ? 1 : 0)],
      [tolerance(at), always(Math.floor((servers.length - 1) / 2))],
    ]),
  );

/** A metric of a node's collector. */
const collector = (metric: string, more = ''): string =>
  `${metric}{${labels('collector-a', more).replace('job="distributed-logger"', 'job="distributed-logger-collector"')}}`;
const reading = collector('otelcol_fileconsumer_reading_files');
const losses = (reason: string): string =>
  collector('distributed_logger_collector_losses_total', `,reason="${reason}"`);
const queue = (what: string): string =>
  collector(`otelcol_exporter_queue_${what}`, ',exporter="otlp_http/pods"');

/** A metric of the alert sender. */
const sender = (metric: string, more = ''): string =>
  `${metric}{${labels('alerts-a', more).replace('job="distributed-logger"', 'job="distributed-logger-alerts"')}}`;
const searching = sender('distributed_logger_alerts_searching');
const delivering = (to: string): string =>
  sender('distributed_logger_alerts_delivering', `,alertmanager="${to}"`);

const GIGABYTE = 1e9;

const expiry = (pod: string, use: string): string =>
  name('tls_certificate_expiry_timestamp_seconds', pod, `,use="${use}"`);
/**
 * The expiry time of a certificate that is valid for `days` days after the last sample. The clock of these
 * tests starts at 0.
 */
const inDays = (days: number): number => days * 86_400 + END_MINUTES * 60;

function logger(pod: string, members: number): SeriesSet {
  return {
    [up(pod)]: always(1),
    [name('is_leader', pod)]: always(pod === LEADER ? 1 : 0),
    [name('is_member', pod)]: always(1),
    [name('members', pod)]: always(members),
    [name('label_in_sync', pod)]: always(1),
    [name('label_wanted_leader', pod)]: always(pod === LEADER ? 1 : 0),
    [name('label_observed_leader', pod)]: always(pod === LEADER ? 1 : 0),
    [name('leader_changes_total', pod)]: always(1),
    [name('log_commit_stalled_seconds', pod)]: always(0),
    [name('clock_offset_seconds', pod)]: always(0.001),
    [name('log_time_ahead_seconds', pod)]: always(0),
    [name('consul_reachable', pod)]: always(1),
    [name('register_readable', pod)]: always(1),
    [name('log_disk_free_bytes', pod)]: always(4 * GIGABYTE),
    [name('log_disk_size_bytes', pod)]: always(8 * GIGABYTE),
    [name('log_disk_full', pod)]: always(0),
    [name('kept_bytes', pod)]: always(pod === LEADER ? GIGABYTE : 0),
    ...(pod === LEADER && { [name('kept_limit_bytes', pod)]: always(3 * GIGABYTE) }),
    [name('log_damaged', pod)]: always(0),
    [name('log_quarantined_logs', pod)]: always(0),
    [expiry(pod, 'api')]: always(inDays(60)),
    [expiry(pod, 'peer')]: always(inDays(30)),
    ...fsyncs(pod, 0),
  };
}

/**
 * A cluster of `size` loggers and its Consul, with the first logger leading. `different` replaces or adds
 * series.
 */
export function healthy(different: SeriesSet = {}, size = 3): SeriesSet {
  const pods = Array.from({ length: size }, (_, at) => `logger-${at}`);
  const all = Object.assign({}, ...pods.map((pod) => logger(pod, size))) as Record<string, string>;
  for (const pod of pods.slice(1)) {
    all[follower('matched', pod)] = always(1);
    all[follower('lag_records', pod)] = always(3);
  }
  return {
    ...all,
    [appends('ok')]: growing(1000),
    [appends('no-leader')]: always(0),
    [stuck]: always(0),
    ...consulServers(size === 1 ? [0] : SERVERS),
    [collector('up')]: always(1),
    [sender('up')]: always(1),
    [searching]: always(1),
    [delivering('a')]: always(1),
    [delivering('b')]: always(1),
    [reading]: always(0),
    [losses('deleted')]: always(0),
    [queue('size')]: always(10),
    [queue('capacity')]: always(1000),
    ...different,
  };
}

/**
 * Replaces the pods of `series` after the last sample by pods with the same names and new addresses.
 * Prometheus marks the old series as ended half a minute later. If it was restarted meanwhile, it keeps using
 * their last values for 5 minutes instead.
 */
export function replaced(series: SeriesSet, successors: SeriesSet, restarted = false): SeriesSet {
  const ended = restarted ? '' : ' _ stale';
  return Object.fromEntries([
    ...Object.entries(series).map(([one, values]) => [one, `${values}${ended}`]),
    ...Object.entries(successors).map(([one, values]) => [
      one.replace('instance="', 'instance="new-'),
      `_x${STEPS + 1} ${values}`,
    ]),
  ]);
}

const each = (metric: (pod: string) => string, values: string, pods = PODS): SeriesSet =>
  Object.fromEntries(pods.map((pod) => [metric(pod), values]));
const [first = '', second = ''] = FOLLOWERS;

const about =
  (alert: string) =>
  (fires: number, what: string, different: SeriesSet, size = 3): AlertCase => ({
    alert: `DistributedLogger${alert}`,
    what,
    series: healthy(different, size),
    fires,
    size,
  });

const noLeader = about('NoLeader');
const twoLeaders = about('MoreThanOneLeader');
const unrouted = about('LeaderNotRouted');
const unlabelled = about('LeaderNotLabelled');
const label = about('LabelMismatch');
const flapping = about('LeadershipFlapping');
const quorum = about('QuorumAtRisk');
const lagging = about('FollowerLagging');
const groupLagging = about('GroupLagging');
const stalled = about('CommitStalled');
const slow = about('SlowFsync');
const consul = about('ConsulUnreachable');
const consulLeader = about('ConsulNoLeader');
const oneNode = about('MajorityOnOneNode');
const consulQuorum = about('ConsulQuorumAtRisk');
const clock = about('ClockWrong');
const timeAhead = about('LogTimeAhead');
const unreadable = about('RegisterUnreadable');
const expiring = about('CertificateExpiring');
const almostExpired = about('CertificateAlmostExpired');
const filling = about('DiskFilling');
const fullSoon = about('DiskFullSoon');
const full = about('DiskFull');
const nearLimit = about('KeptNearLimit');
const overLimit = about('KeptOverLimit');
const tooMany = about('TooManyTopics');
const flooded = about('TopicFlooded');
const damaged = about('LogDamaged');
const bucketUnusable = about('BucketUnusable');
const backupOld = about('BackupOld');
const bucketDamaged = about('BucketDamaged');
const errors = about('AppendErrors');
const behind = about('CollectorBehind');
const lostLines = about('CollectorLostLines');
const senderDown = about('AlertSenderDown');
const cannotSearch = about('AlertSenderCannotSearch');
const cannotDeliver = about('AlertSenderCannotDeliver');
const remoteSilent = about('RemoteClusterSilent');
const remoteNodeSilent = about('RemoteNodeSilent');
const missing = about('ScrapeMissing');

const isLeader = (pod: string): string => name('is_leader', pod);
const heard = (pod: string): string =>
  name('remote_cluster_heard_timestamp_seconds', pod, ',remote_cluster="prod"');
const nodeHeard = (pod: string, cluster = 'prod'): string =>
  name('remote_node_heard_timestamp_seconds', pod, `,remote_cluster="${cluster}",collected_node="a"`);
/** A timestamp that follows the clock until the last `minutes`, and then continues with these samples. */
const currentUntil = (minutes: number, rest: string): string =>
  `0+15x${STEPS - minutes * STEPS_PER_MINUTE} ${rest}`;
const shopRate = (pod = LEADER): string => name('topic_records_per_second', pod, ',topic="pods.shop"');
const room = (pod: string): string => name('log_disk_free_bytes', pod);
const backupAge = (seconds: number): SeriesSet => ({
  ...each((pod) => name('bucket_backup_age_seconds', pod), always(seconds), PODS),
  ...each((pod) => name('bucket_backup_interval_seconds', pod), always(300), PODS),
});
const withoutLeader = {
  ...each((pod) => follower('matched', pod), gone(3, 1), FOLLOWERS),
  [isLeader(LEADER)]: gone(3, 1),
};

export const CASES: readonly AlertCase[] = [
  noLeader(1, 'nobody has led for 30 s', { [isLeader(LEADER)]: since(0.5, 0, 1) }),
  noLeader(1, 'no logger is seen at all', each(isLeader, gone(1, 0))),
  noLeader(1, 'none is seen, though three are wanted', {
    ...each(isLeader, gone(1, 0)),
    [wanted]: always(3),
  }),
  noLeader(1, 'none is seen, and it is another StatefulSet that is switched off', {
    ...each(isLeader, gone(1, 0)),
    [otherWanted]: always(0),
  }),
  noLeader(0, 'none is wanted', { ...each(isLeader, gone(30, 0)), [wanted]: since(30, 0, 3) }),
  noLeader(1, 'none is wanted, but there are some, none of which leads', {
    [isLeader(LEADER)]: since(0.5, 0, 1),
    [wanted]: since(0.5, 0, 3),
  }),
  noLeader(0, 'a takeover of 15 s', { [isLeader(LEADER)]: since(0.25, 0, 1) }),

  twoLeaders(1, 'two have led for 2 minutes', { [isLeader(first)]: since(2, 1, 0) }),
  twoLeaders(0, 'the old one was seen once beside the new one', { [isLeader(first)]: since(0.25, 1, 0) }),

  unrouted(1, 'for 30 s', { [name('leader_routed', LEADER)]: since(0.5, 0, 1) }),
  unrouted(0, 'for one look, as in each takeover', { [name('leader_routed', LEADER)]: since(0.25, 0, 1) }),

  unlabelled(1, 'its pod has been without the label for 30 s', {
    [name('label_observed_leader', LEADER)]: since(0.5, 0, 1),
  }),
  unlabelled(1, 'it may not read its pod', { [name('label_observed_leader', LEADER)]: gone(1, 1) }),
  unlabelled(0, 'for one look, as in each takeover', {
    [name('label_observed_leader', LEADER)]: since(0.25, 0, 1),
  }),
  unlabelled(0, 'an old leader still has the label', {
    [name('label_observed_leader', first)]: since(5, 1, 0),
  }),

  label(1, 'for 30 s', { [name('label_in_sync', first)]: since(0.5, 0, 1) }),
  label(0, 'for one look, as in each takeover', { [name('label_in_sync', first)]: since(0.25, 0, 1) }),

  flapping(1, 'six changes in 12 minutes', {
    [name('leader_changes_total', first)]: `1+0x${STEPS - 49} 2+0x8 3+0x8 4+0x8 5+0x8 6+0x8 7+0x3`,
  }),
  flapping(0, 'a rollout of three loggers', {
    [name('leader_changes_total', first)]: `1+0x${STEPS - 20} 2+0x5 3+0x5 4+0x7`,
  }),

  quorum(1, 'one of three has not followed for 2 minutes', { [follower('matched', first)]: since(2, 0, 1) }),
  quorum(1, 'one of three is gone, and there is no leader to say so', {
    ...withoutLeader,
    [name('is_member', LEADER)]: gone(3, 1),
  }),
  quorum(0, 'one of three was away for a minute', { [follower('matched', first)]: since(1, 0, 1) }),
  quorum(0, 'one of five is gone', { [follower('matched', first)]: since(5, 0, 1) }, 5),
  quorum(
    1,
    'two of five are gone',
    each((pod) => follower('matched', pod), since(5, 0, 1), FOLLOWERS),
    5,
  ),
  quorum(0, 'there is only one logger, by choice', {}, 1),

  oneNode(1, 'two loggers have shared a node for 5 minutes', { [criticalNode(first)]: appeared(5, 2) }),
  oneNode(0, 'they share it during a short drain', { [criticalNode(first)]: appeared(4, 2) }),
  oneNode(0, 'there is only one node, by choice', { [criticalNode('')]: always(3) }),

  lagging(1, '10,001 records behind for 5 minutes', {
    [follower('lag_records', first)]: since(5, 10_001, 3),
  }),
  lagging(1, 'not matched for 5 minutes', { [follower('matched', first)]: since(5, 0, 1) }),
  lagging(0, '10,000 records behind', { [follower('lag_records', first)]: since(20, 10_000, 3) }),
  lagging(0, 'far behind for 4 minutes', { [follower('lag_records', first)]: since(4, 1e6, 3) }),

  groupLagging(1, 'a group is 10,001 records behind in one of its topics for 15 minutes', {
    [groupLag('orders')]: since(15, 10_001, 0),
    [groupLag('payments')]: since(15, 10_000, 0),
  }),
  groupLagging(0, 'far behind for 14 minutes', { [groupLag('orders')]: since(14, 1e6, 0) }),

  stalled(1, 'records wait for 2.5 s', { [name('log_commit_stalled_seconds', LEADER)]: since(0, 2.5, 0) }),
  stalled(1, 'a leader stepped down since its commit stood still', { [stuck]: since(1, 1, 0) }),
  stalled(0, 'records wait for 2 s', { [name('log_commit_stalled_seconds', LEADER)]: since(10, 2, 0) }),

  slow(1, 'two in a hundred take longer than 0.1 s', fsyncs(first, 20)),
  slow(0, 'five in a thousand do', fsyncs(first, 5)),

  consul(
    3,
    'no logger reaches it for a minute',
    each((pod) => name('consul_reachable', pod), since(1, 0, 1)),
  ),
  consul(0, 'one logger misses it for 45 s', { [name('consul_reachable', first)]: since(0.75, 0, 1) }),

  consulLeader(1, 'no server has led for a minute', { [leads(0)]: since(1, 0, 1) }),
  consulLeader(0, 'none did for 45 s', { [leads(0)]: since(0.75, 0, 1) }),

  consulQuorum(1, 'one of three servers has been missing for 5 minutes', {
    ...Object.fromEntries(SERVERS.map((at) => [tolerance(at), since(5, 0, 1)])),
    [tolerance(2)]: gone(5, 1),
  }),
  consulQuorum(0, 'one restarts', Object.fromEntries(SERVERS.map((at) => [tolerance(at), since(4, 0, 1)]))),
  consulQuorum(0, 'there is only one server, by choice', {}, 1),

  clock(2, 'one is an hour ahead, another one 11 s behind', {
    [name('clock_offset_seconds', first)]: since(2, 3600, 0),
    [name('clock_offset_seconds', second)]: since(2, -11, 0),
  }),
  clock(0, 'one is 9 s behind', { [name('clock_offset_seconds', first)]: since(20, -9, 0) }),
  clock(0, 'one is set within a minute', { [name('clock_offset_seconds', first)]: since(1, 3600, 0) }),

  timeAhead(
    1,
    'the log is 61 s ahead for 5 minutes',
    each((pod) => name('log_time_ahead_seconds', pod), since(5, 61, 0)),
  ),
  timeAhead(0, 'it was half a minute ahead', { [name('log_time_ahead_seconds', LEADER)]: since(20, 30, 0) }),
  unreadable(
    3,
    'something else stands in its place for a minute',
    each((pod) => name('register_readable', pod), since(1, 0, 1)),
  ),
  unreadable(0, 'it does for 45 s', { [name('register_readable', first)]: since(0.75, 0, 1) }),

  expiring(1, '13.9 days are left', { [expiry(first, 'peer')]: always(inDays(13.9)) }),
  expiring(0, '14.1 days are left', { [expiry(first, 'api')]: always(inDays(14.1)) }),
  expiring(0, 'there have been less than 14 days for 10 minutes, in which a renewal may be under way', {
    [expiry(first, 'api')]: always(inDays(14) - 600),
  }),
  almostExpired(6, 'all have expired', {
    ...each((pod) => expiry(pod, 'api'), always(0)),
    ...each((pod) => expiry(pod, 'peer'), always(0)),
  }),
  almostExpired(1, 'a day is left', { [expiry(second, 'api')]: always(inDays(1)) }),
  almostExpired(1, 'that of Consul has a day left', { [expiry(second, 'consul')]: always(inDays(1)) }),
  almostExpired(0, '3 days are left', { [expiry(second, 'api')]: always(inDays(3)) }),

  filling(1, 'an eighth is left for 5 minutes', { [room(first)]: since(5, GIGABYTE, 4 * GIGABYTE) }),
  filling(0, 'a quarter is left', { [room(first)]: since(20, 2 * GIGABYTE, 4 * GIGABYTE) }),

  fullSoon(1, '1.2 GB go in an hour, and 4 GB are left', { [room(second)]: growing(-5e6, 6 * GIGABYTE) }),
  fullSoon(0, '0.24 GB go in an hour', { [room(second)]: growing(-1e6, 4 * GIGABYTE) }),

  full(1, 'from the first refused write on', { [name('log_disk_full', second)]: since(0, 1, 0) }),
  full(0, 'no longer', { [name('log_disk_full', second)]: `0+0x${STEPS - 202} 1+0x100 0+0x100` }),

  nearLimit(1, '90 % for 6 minutes', { [name('kept_bytes', LEADER)]: since(6, 2.7 * GIGABYTE, GIGABYTE) }),
  nearLimit(0, '80 %', { [name('kept_bytes', LEADER)]: always(2.4 * GIGABYTE) }),
  overLimit(1, 'from the first refusal on', {
    [name('kept_bytes', LEADER)]: since(0, 3.1 * GIGABYTE, GIGABYTE),
  }),
  overLimit(0, 'at the limit', { [name('kept_bytes', LEADER)]: always(3 * GIGABYTE) }),

  tooMany(1, 'for 6 minutes', { [name('topics_exhausted', LEADER)]: since(6, 1, 0) }),
  tooMany(0, 'for 3 minutes', { [name('topics_exhausted', LEADER)]: since(3, 1, 0) }),

  flooded(1, 'a hundred times the usual for 15 minutes', { [shopRate()]: since(15, 2000, 20) }),
  flooded(1, 'a new topic, through a failover', {
    [shopRate()]: `_x${STEPS - 60} 2000+0x28 stale`,
    [shopRate(second)]: `_x${STEPS - 28} 2000+0x28`,
  }),
  flooded(0, 'for 5 minutes', { [shopRate()]: since(5, 2000, 20) }),
  flooded(0, 'a busy topic doubles', { [shopRate()]: since(15, 4000, 2000) }),
  flooded(0, 'a quiet topic wakes up', { [shopRate()]: since(15, 100, 0) }),

  damaged(1, 'damage has lasted 2 minutes', { [name('log_damaged', first)]: since(2, 1, 0) }),
  damaged(0, 'damage is being repaired', { [name('log_damaged', first)]: since(1, 1, 0) }),
  damaged(1, 'a start has put a log aside', { [name('log_quarantined_logs', second)]: since(2, 1, 0) }),
  damaged(0, 'a log that was put aside is deleted', {
    [name('log_quarantined_logs', second)]: since(10, 0, 1),
  }),

  bucketUnusable(1, 'for three minutes', { [name('bucket_usable', first)]: since(3, 0, 1) }),
  bucketUnusable(0, 'for a minute', { [name('bucket_usable', first)]: since(1, 0, 1) }),
  backupOld(1, 'by three intervals', backupAge(900)),
  backupOld(0, 'by one interval', backupAge(300)),
  bucketDamaged(1, 'a read has found damage', { [name('bucket_damaged', first)]: since(0, 1, 0) }),
  bucketDamaged(0, 'nothing was found', { [name('bucket_damaged', first)]: always(0) }),

  errors(1, 'a tenth of the appends finds no leader', { [appends('no-leader')]: growing(111) }),
  errors(0, 'two in a hundred do', { [appends('no-leader')]: growing(20) }),
  errors(0, 'half of the appends are wrong by the client’s own fault', {
    [appends('sequence-gap')]: growing(1000),
  }),
  errors(0, 'most are sent on to the leader', { [appends('redirected')]: growing(9000) }),

  behind(1, 'it has read without a pause for 5 minutes', { [reading]: since(5, 1, 0) }),
  behind(1, 'its queue has been over half full for 5 minutes', { [queue('size')]: since(5, 600, 10) }),
  behind(1, 'both', { [reading]: since(5, 3, 0), [queue('size')]: since(9, 1000, 10) }),
  behind(1, 'it has not answered for 5 minutes', { [collector('up')]: since(5, 0, 1) }),
  behind(1, 'it fails to send without a queue', {
    [collector('otelcol_exporter_send_failed_log_records')]: `0+1x${STEPS}`,
  }),
  behind(0, 'it failed to send long ago', {
    [collector('otelcol_exporter_send_failed_log_records')]: always(7),
  }),
  behind(0, 'a burst takes 3 minutes', { [reading]: since(3, 1, 0), [queue('size')]: since(3, 900, 10) }),
  behind(0, 'it is busy, but pauses', { [reading]: `${'1 1 1 0 '.repeat(STEPS / 4)}1` }),
  lostLines(1, 'a minute ago', { [losses('deleted')]: since(1, 3, 2) }),
  lostLines(1, 'before its first scrape', { [losses('deleted')]: `_x${STEPS - 4} 1x4` }),
  lostLines(1, 'again after a restart', { [losses('deleted')]: since(1, 1, 5) }),
  lostLines(0, 'half an hour ago', { [losses('deleted')]: since(30, 3, 0) }),
  lostLines(0, 'not since its restart', { [losses('deleted')]: since(1, 0, 5) }),
  senderDown(1, 'it has not answered for 5 minutes', { [sender('up')]: since(5, 0, 1) }),
  senderDown(1, 'its pod is gone', { [sender('up')]: gone(6, 1) }),
  senderDown(0, 'its pod is being replaced', { [sender('up')]: gone(3, 1) }),
  senderDown(0, 'it was disabled over an hour ago', { [sender('up')]: gone(70, 1) }),
  cannotSearch(1, 'for 5 minutes', { [searching]: since(5, 0, 1) }),
  cannotSearch(0, 'for two rounds', { [searching]: since(1, 0, 1) }),
  cannotDeliver(1, 'to one of two replicas for 5 minutes', { [delivering('b')]: since(5, 0, 1) }),
  cannotDeliver(0, 'while a replica restarts', { [delivering('b')]: since(2, 0, 1) }),
  remoteSilent(1, 'a cluster has stopped sending', {
    [heard(LEADER)]: currentUntil(8, `${60 * (END_MINUTES - 8)}+0x32`),
  }),
  remoteSilent(1, 'a cluster has never sent', { [heard(LEADER)]: appeared(6, 0) }),
  remoteSilent(1, 'a silent cluster stays silent across a failover', {
    [heard(LEADER)]: gone(1, 60),
    [heard('logger-1')]: appeared(0.5, 0),
  }),
  remoteSilent(0, 'a new leader has not heard a cluster yet', {
    [heard(LEADER)]: currentUntil(1, 'stale'),
    [heard('logger-1')]: appeared(1, 0),
  }),
  remoteSilent(0, 'a cluster was declared a moment ago', { [heard(LEADER)]: appeared(4, 0) }),
  remoteSilent(0, 'a cluster was removed', { [heard(LEADER)]: currentUntil(8, 'stale') }),

  remoteNodeSilent(1, 'a node has stopped, while its namesake in another cluster sends', {
    [nodeHeard(LEADER)]: currentUntil(8, `${60 * (END_MINUTES - 8)}+0x32`),
    [nodeHeard(LEADER, 'staging')]: currentUntil(0, ''),
  }),
  remoteNodeSilent(1, 'a silent node stays silent while a new leader waits for the list', {
    [nodeHeard(LEADER)]: gone(1.5, 60),
    [nodeHeard('logger-1')]: appeared(0.5, 0),
  }),
  remoteNodeSilent(0, 'a new leader has not heard a node yet', {
    [nodeHeard(LEADER)]: currentUntil(1.5, 'stale'),
    [nodeHeard('logger-1')]: appeared(1, 0),
  }),
  remoteNodeSilent(0, 'a node was added a moment ago', { [nodeHeard(LEADER)]: appeared(4, 0) }),
  remoteNodeSilent(0, 'a silent node was removed', { [nodeHeard(LEADER)]: gone(2, 60) }),
  remoteNodeSilent(0, 'the whole cluster is cut off, so its list has expired', {
    [nodeHeard(LEADER)]: currentUntil(8, `${60 * (END_MINUTES - 8)}+0x12 stale`),
  }),

  missing(1, 'one logger has not answered for 2 minutes', { [up(second)]: since(2, 0, 1) }),
  missing(1, 'a Consul server has not answered for 2 minutes', { [server('up', 2)]: since(2, 0, 1) }),
  missing(1, 'one logger is not among the targets any more', { [up(second)]: gone(3, 1) }),
  missing(1, 'none is', each(up, gone(10, 1))),
  missing(0, 'none is wanted', {
    ...each(up, gone(30, 1)),
    [wanted]: since(30, 0, 3),
    ...each((pod) => name('members', pod), gone(30, 3)),
  }),
  missing(0, 'one logger starts again within a minute', { [up(second)]: since(1, 0, 1) }),
];

/** Normal operations on whole clusters. No alert may fire in the next two hours. */
export const ORDINARY_LIVES: Readonly<Record<string, SeriesSet>> = {
  'all pods are replaced': replaced(healthy(), healthy()),
  'another one leads after that, and Prometheus was replaced too': replaced(
    healthy({ [isLeader(LEADER)]: always(0), [isLeader(first)]: always(1) }),
    healthy(),
    true,
  ),
  'a pod comes back with an empty volume, and copies the log': replaced(
    healthy(),
    healthy({ [room(first)]: `${8 * GIGABYTE}-${GIGABYTE / 40}x160 ${4 * GIGABYTE}+0x${STEPS - 161}` }),
  ),
  'the cluster is new': replaced({}, healthy()),
  'the cluster is switched off': {
    ...replaced(healthy(), {}),
    [wanted]: `3+0x${STEPS} 0+0x${STEPS}`,
  },
};
