// The states in which appends fail or soon will. Each check describes its state, or returns null. watch.ts reports them.
import type { CriticalNode, Status, WarningCode } from '../../common/contract/index.ts';
import { grouped } from '../../common/lib/text.ts';
import { RESERVE_BYTES } from '../../common/limits.ts';
import { OLDEST_RELEASE, type WireTransport } from '../../consensus/peers/index.ts';
import type { State } from '../../consensus/replica/index.ts';
import { type LabelKeeper, ROUTE_OBSTACLES, type Routing } from '../../leadership/index.ts';
import type { Topics } from '../../storage/operations/index.ts';

export interface Check {
  readonly code: WarningCode;
  /** A page of docs/how-to/runbooks. */
  readonly runbook: string;
  /** How long the state must last to be reported. By default it is reported at once. */
  readonly afterMs?: number;
  /** The message names a cause, so a new message is logged without waiting for the next reminder. */
  readonly namesCause?: true;
  find(): string | null | Promise<string | null>;
}

const MiB = 1024 * 1024;
/** Longer than any election. */
const LEADERLESS_MS = 5000;
/** Longer than a pod needs to restart in a rollout. */
const RESTART_MS = 60_000;
/** As in the chart's alert. */
const FILLING_FREE_SHARE = 0.15;
/** With less than this, the volume is filling even if other files use most of it. */
const FILLING_FREE_BYTES = 256 * MiB;

export interface ClusterFacts {
  readonly status: () => Status;
  /** True while a new cluster waits for its pods and for Consul. */
  readonly isAssembling: () => boolean;
}

/** False once Consul shows a register, or has lost the one that this logger knew. Waiting may then remove no obstacle. */
export const mayBeNew = ({ seen, membersSeen }: Pick<State, 'seen' | 'membersSeen'>): boolean =>
  seen === null || (seen.value === null && membersSeen.length === 0);

export const clusterChecks = ({ status, isAssembling }: ClusterFacts): Check[] => [
  {
    code: 'no-leader',
    runbook: 'no-leader.md',
    afterMs: LEADERLESS_MS,
    namesCause: true,
    find() {
      const { leader, obstacle, consul } = status();
      if (leader !== null || isAssembling()) return null;
      const reason = obstacle ?? (consul.error && `Consul: ${consul.error}`);
      return reason ? `No leader can be elected: ${reason}` : 'No leader is known';
    },
  },
  {
    code: 'quorum-at-risk',
    runbook: 'quorum-at-risk.md',
    afterMs: RESTART_MS,
    find() {
      const { role, members, toleratedLosses } = status();
      const absent = members.filter(({ end }) => end === null).map(({ id }) => id);
      if (role !== 'leader' || toleratedLosses !== 0 || absent.length === 0) return null;
      return `Writes will stop if one more logger fails. These members are not replicating: ${absent.sort().join(', ')}`;
    },
  },
  {
    code: 'consul-unreachable',
    runbook: 'consul-unreachable.md',
    afterMs: RESTART_MS,
    find() {
      const { id, consul } = status();
      if (consul.reachable || isAssembling()) return null;
      return `${id} cannot reach Consul, so it cannot become the leader: ${consul.error ?? 'no response'}`;
    },
  },
];

export const releaseCheck = (id: string, transport: Pick<WireTransport, 'tooOld'>): Check => ({
  code: 'member-too-old',
  runbook: 'member-too-old.md',
  namesCause: true,
  find() {
    const names = transport.tooOld.map((logger) => `${logger.id} (${logger.release})`);
    if (names.length === 0) return null;
    return `${id} refuses to work with ${names.join(' and ')}, because it needs version ${OLDEST_RELEASE} or later. Upgrade all loggers to ${OLDEST_RELEASE} first, or stop all loggers and then start them with this version`;
  },
});

export const routeCheck = (
  id: string,
  routing: Pick<Routing, 'obstacle'>,
  label: Pick<LabelKeeper, 'state'>,
): Check => ({
  code: 'leader-not-routed',
  runbook: 'leader-not-routed.md',
  afterMs: LEADERLESS_MS,
  namesCause: true,
  find() {
    const { obstacle } = routing;
    // A start that takes too long becomes `unready`.
    if (obstacle === null || obstacle === 'starting') return null;
    const { error } = label.state();
    const detail = error === null ? '' : ` (${error})`;
    return `The leader Service does not route to the leader, ${id}: ${ROUTE_OBSTACLES[obstacle]}${detail}`;
  },
});

export const placementCheck = (criticalNodes: () => readonly CriticalNode[]): Check => ({
  code: 'majority-on-one-node',
  runbook: 'majority-on-one-node.md',
  namesCause: true,
  find: () => crowdingText(criticalNodes()),
});

/** Null if no pod should move. */
export function crowdingText(criticalNodes: readonly CriticalNode[]): string | null {
  const avoidable = criticalNodes.filter(({ podToDelete }) => podToDelete !== null);
  const sentences = avoidable.map(({ node, component, pods, podToDelete }) => {
    const risk =
      component === 'logger'
        ? 'loggers, so writes stop if it fails'
        : 'Consul servers, so no new leader can be elected if it fails';
    return `Node ${node} holds ${pods.length} ${risk}. Once another node is schedulable, delete the pod ${podToDelete}`;
  });
  return sentences.length === 0 ? null : sentences.join('. ');
}

export interface VolumeFacts {
  readonly id: string;
  readonly log: {
    readonly full: boolean;
    readonly isLimitedByFollowers: boolean;
    readonly damage: string | null;
    readonly sizeBytes: number;
    /** Free space that records must leave for packs. */
    readonly headroomBytes: number;
  };
  /** The size that retention lets the log reach; Infinity without a limit. */
  readonly maxLogBytes: number;
  /** NaN where the file system does not say. */
  readonly disk: () => Promise<{ readonly freeBytes: number; readonly sizeBytes: number }>;
  /** Names of the folders in the data directory that hold a log that was set aside. */
  readonly quarantines: () => Promise<readonly string[]>;
}

export const volumeChecks = (facts: VolumeFacts): Check[] => [
  {
    code: 'disk-full',
    runbook: 'disk-filling.md',
    find() {
      const { id, log } = facts;
      if (!log.full) return null;
      return log.isLimitedByFollowers
        ? `The volumes of the followers are full, so ${id} accepts no more records: delete a topic or records, set a retention, or enlarge the volumes`
        : `The volume of ${id} is full, so it stores no more records: delete a topic or records, set a retention, or enlarge the volume`;
    },
  },
  { code: 'disk-filling', runbook: 'disk-filling.md', find: () => filling(facts) },
  {
    code: 'log-damaged',
    runbook: 'log-damaged.md',
    find: () => facts.log.damage && `The log of ${facts.id} is damaged: ${facts.log.damage}`,
  },
  {
    code: 'log-set-aside',
    runbook: 'log-damaged.md',
    async find() {
      const [first, ...more] = await facts.quarantines();
      if (first === undefined) return null;
      const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
      return `${facts.id} found its stored log damaged, and moved it to ${first}${others}. Delete that folder once all members are in sync, unless it has the only copy of the records`;
    },
  },
];

export const topicsCheck = (obstacles: () => readonly string[]): Check => ({
  code: 'topics-not-applied',
  runbook: 'topics-not-applied.md',
  // An election or a busy leader is an obstacle too, for a moment.
  afterMs: LEADERLESS_MS,
  namesCause: true,
  find: () =>
    obstacles().length === 0 ? null : `Declared topics cannot be applied: ${obstacles().join('; ')}`,
});

/** Why new namespaces get no topic; null if they do, or if no topic has a budget that they could share. */
export function namespaceShortageOf(topics: Pick<Topics, 'shortage' | 'all'>): string | null {
  const { shortage } = topics;
  return shortage !== null && hasBudget(topics) ? shortage : null;
}

const hasBudget = ({ all }: Pick<Topics, 'all'>): boolean =>
  all.some(({ settings }) => settings.budgetBytes !== null);

export const shortageCheck = (topics: Pick<Topics, 'shortage' | 'all'>): Check => ({
  code: 'too-many-topics',
  runbook: 'too-many-topics.md',
  find() {
    const shortage = namespaceShortageOf(topics);
    return shortage && `New namespaces get no topic, so their teams cannot read their logs: ${shortage}`;
  },
});

export const budgetsCheck = (problem: () => string | null): Check => ({
  code: 'budgets-too-large',
  runbook: 'kept-limit.md',
  find() {
    const text = problem();
    return text && `Topics may keep less data than their budgets allow: ${text}`;
  },
});

export const keptCheck = (cleaner: {
  readonly figures: { keptBytes: number; keptLimitBytes: number };
}): Check => ({
  code: 'kept-limit',
  runbook: 'kept-limit.md',
  find() {
    const { keptBytes, keptLimitBytes } = cleaner.figures;
    if (keptBytes <= (1 - FILLING_FREE_SHARE) * keptLimitBytes) return null;
    const effect = keptBytes > keptLimitBytes ? 'are refused' : 'will soon be refused';
    return `Topics with their own retention or compaction keep ${grouped(keptBytes)} bytes, and their limit is ${grouped(Math.floor(keptLimitBytes))}, so appends to them ${effect}`;
  },
});

/** Measured against the space that the log can get, so that a laptop's crowded disk with gigabytes to spare raises no warning. */
async function filling({ id, log, maxLogBytes, disk }: VolumeFacts): Promise<string | null> {
  const { sizeBytes, freeBytes: withReserve } = await disk();
  const freeBytes = Math.max(0, withReserve - RESERVE_BYTES - log.headroomBytes);
  const spaceBytes = log.sizeBytes + freeBytes;
  // A log outgrows its retention while its bucket takes nothing.
  if (log.full || (maxLogBytes <= spaceBytes && log.sizeBytes <= maxLogBytes)) return null;
  const lowBytes = Math.max(
    FILLING_FREE_SHARE * spaceBytes,
    Math.min(FILLING_FREE_SHARE * sizeBytes, FILLING_FREE_BYTES),
  );
  return freeBytes < lowBytes
    ? `The volume of ${id} has only ${grouped(Math.floor(freeBytes / MiB))} MiB free${log.headroomBytes > 0 ? ' for records' : ''}, and appends fail when it is full: delete a topic or records, set a retention, or enlarge the volume`
    : null;
}
