// Why the loggers or Consul lack a member now, and which page has the steps. Pure functions of what an inspection has found.
import type { V1Pod, V1PodCondition } from '@kubernetes/client-node';
import type { Risk } from '../../common/contract/index.ts';
import type { ServerView } from '../../consensus/consul/index.ts';

const LOST_VOLUME = 'docs/how-to/recover.md#a-lost-volume';
const LOST_NODE = 'docs/how-to/recover.md#a-lost-node';
const CONSUL_SERVERS = 'docs/how-to/runbooks/consul-servers.md';
const QUORUM_AT_RISK = 'docs/how-to/runbooks/quorum-at-risk.md';
/** The kubelet gives up a mount after two minutes, and reports that only in an Event, which the loggers may not read. */
const MOUNT_MS = 120_000;
/** Why containers wait until the volumes are mounted. A pod with an init container, such as Consul's, gives the second reason. */
const NOT_STARTED = ['ContainerCreating', 'PodInitializing'];
/** A live kubelet removes a pod within this time after its grace period. */
const REMOVAL_MS = 15_000;
/** The scheduler's wording changes between versions. "nodeinfo not found" means a local volume whose Node was deleted. */
const ABOUT_VOLUME = /volume|pvc|nodeinfo not found/i;
const QUOTED_CHARS_MAX = 300;

export interface Membership {
  /** The pods of the StatefulSet; empty if they are unknown. */
  readonly wanted: readonly string[];
  readonly members: readonly string[];
}

export function loggerRisks(pods: readonly V1Pod[], { wanted, members }: Membership, wallMs: number): Risk[] {
  const missing = wanted.filter((name) => !pods.some((pod) => nameOf(pod) === name));
  const risks = missing.map((name) => ({ message: `${name} has no pod`, runbook: QUORUM_AT_RISK }));
  for (const pod of pods) {
    const name = nameOf(pod);
    const risk = podRisk(pod, QUORUM_AT_RISK, wallMs);
    if (risk !== null) risks.push(risk);
    else if (wanted.includes(name) && !members.includes(name))
      risks.push({ message: `${name} is not a member yet`, runbook: QUORUM_AT_RISK });
  }
  return risks;
}

/**
 * For a Consul whose pods are known. Kubernetes needs most of a minute to notice a lost node, so each server must also answer. The loggers'
 * token cannot read the votes, but a server without a vote is not ready.
 */
export function consulRisks(pods: readonly V1Pod[], views: readonly ServerView[], wallMs: number): Risk[] {
  const causes = pods.flatMap((pod) => podRisk(pod, CONSUL_SERVERS, wallMs) ?? []);
  const lostQuorum = quorumRisks(views);
  if (lostQuorum.length > 0) return [...lostQuorum, ...causes];
  const messages = new Set(views.flatMap((view) => serverProblem(view, pods.length) ?? []));
  return [...[...messages].map((message) => ({ message, runbook: CONSUL_SERVERS })), ...causes];
}

/** Without a leader, Consul holds other requests until they time out, so only these views tell a lost quorum from a broken network. */
export function quorumRisks(views: readonly ServerView[]): Risk[] {
  const answers = views.flatMap(({ raft }) => raft ?? []);
  if (answers.length === 0 || answers.some(({ hasLeader }) => hasLeader)) return [];
  const message = `Consul has no quorum, so no new leader can be elected: ${answers.length} of ${views.length} servers responded, and none has a leader`;
  return [{ message, runbook: CONSUL_SERVERS }];
}

function serverProblem({ url, raft }: ServerView, podCount: number): string | null {
  if (raft === null) return `the Consul server ${url} is not responding`;
  if (!raft.hasLeader) return `the Consul server ${url} has no leader`;
  // A server whose volume was replaced counts towards the quorum until Consul removes it.
  return raft.peers === podCount
    ? null
    : `Consul lists ${raft.peers} servers as Raft peers, but has ${podCount} pods`;
}

/** Null if the pod is up. `runbook` is for causes without a page of their own. */
function podRisk(pod: V1Pod, runbook: string, wallMs: number): Risk | null {
  const risk = (text: string, page = runbook): Risk => ({ message: `${nameOf(pod)} ${text}`, runbook: page });
  const ageMs = (time: Date | undefined): number => wallMs - new Date(time ?? wallMs).getTime();
  const node = pod.spec?.nodeName;
  const deletion = pod.metadata?.deletionTimestamp;
  if (deletion && node && ageMs(deletion) > REMOVAL_MS)
    return risk(`is stuck in Terminating, so its node ${node} may be lost`, LOST_NODE);
  if (deletion) return risk('is stopping');
  const ready = conditionOf(pod, 'Ready');
  if (ready?.status === 'True') return null;
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (!node) {
    const reason = schedulersReason(scheduled);
    // The scheduler says the same of a volume on a cordoned node as of one that is gone.
    return ABOUT_VOLUME.test(reason)
      ? risk(`cannot get its volume (${reason}): bring its node back, or replace a lost volume`, LOST_VOLUME)
      : risk(`is not scheduled on a node (${reason})`);
  }
  // Kubernetes changes only Ready when a kubelet falls silent.
  if (conditionOf(pod, 'ContainersReady')?.status === 'True' && ready?.reason !== 'ReadinessGatesNotReady')
    return risk(`is on the node ${node}, which does not report to Kubernetes`, LOST_NODE);
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const [waiting = ''] = [...initContainerStatuses, ...containerStatuses].flatMap(
    ({ state }) => state?.waiting?.reason ?? [],
  );
  if (NOT_STARTED.includes(waiting) && ageMs(scheduled?.lastTransitionTime) > MOUNT_MS)
    return risk(
      `does not start on ${node}: kubectl describe pod shows whether its volume is lost`,
      LOST_VOLUME,
    );
  return risk(waiting ? `is not running (${waiting})` : 'is not ready');
}

const nameOf = ({ metadata }: V1Pod): string => metadata?.name ?? '';

const conditionOf = ({ status }: V1Pod, wanted: string): V1PodCondition | undefined =>
  status?.conditions?.find(({ type }) => type === wanted);

function schedulersReason(scheduled: V1PodCondition | undefined): string {
  const [reason] = (scheduled?.message ?? '').split(/\.? preemption: /);
  return reason?.slice(0, QUOTED_CHARS_MAX) || 'no reason given yet';
}
