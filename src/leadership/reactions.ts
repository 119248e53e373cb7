// Reactions to what replication reports (roles, members, elections, Consul): pod label, catalog entry, Kubernetes events, log lines and
// metrics. None of them delays leadership.
import type { Logger as PinoLogger } from 'pino';
import type { LeadershipReason } from '../common/contract/index.ts';
import { messageOf } from '../common/errors.ts';
import type { MemberChange } from '../common/kubernetes/index.ts';
import { START_GRACE_MS, type StartGrace } from '../common/lib/start-grace.ts';
import { ConsulError, RegisterMalformed, type WatchHandlers } from '../consensus/consul/index.ts';
import type { LabelHooks } from './label-keeper.ts';
import type { MembersChange } from './member-watch.ts';
import type { LeadershipMetrics } from './metrics.ts';
import type { Role } from './role.ts';
import type { ElectionTimes, LeadershipBegun } from './stopwatch.ts';

/** The catalog is for people and can wait: a takeover should not share Consul's disk with it. */
const CATALOG_AFTER_MS = 500;

export interface RoleParts {
  readonly label: { lead(epoch: number): void; follow(knowsLeader: boolean): void };
  readonly catalog: { set(role: 'leader' | 'follower'): void };
  readonly metrics: {
    readonly leaderChanges: { inc(): void };
    readonly leadershipLost: { labels(reason: string): { inc(): void } };
  };
  readonly out: PinoLogger;
  /** Calls `run` once after `ms`. */
  readonly after: (ms: number, run: () => void) => void;
}

/** Returns the handler for the driver's `onRole`. */
export function reactToRole({
  label,
  catalog,
  metrics,
  out,
  after,
}: RoleParts): (role: Role, reason: string) => void {
  let last: Role = { kind: 'follower', epoch: 0, leader: null };
  let lastLeader: string | null = null;
  let listed: Role['kind'] | null = null;
  return (role, reason) => {
    if (last.kind === 'leader' && role.kind !== 'leader') {
      metrics.leadershipLost.labels(reason).inc();
      // A transfer is planned, as in every update.
      out[reason === 'transferred' ? 'info' : 'warn'](
        { event: 'leadership-lost', epoch: last.epoch, reason },
        `No longer leading epoch ${last.epoch}: ${reason}`,
      );
    }
    last = role;
    if (listed === null) catalog.set(role.kind);
    else if (listed !== role.kind) after(CATALOG_AFTER_MS, () => catalog.set(last.kind));
    listed = role.kind;
    if (role.kind === 'leader') {
      label.lead(role.epoch);
      out.info({ event: 'leading', epoch: role.epoch }, `Leading in epoch ${role.epoch}`);
    } else {
      label.follow(role.leader !== null);
      if (role.leader)
        out.info(
          { event: 'following', epoch: role.epoch, leader: role.leader.id },
          `Following ${role.leader.id} in epoch ${role.epoch}`,
        );
    }
    const leader = leaderOf(role);
    if (leader === null || leader === lastLeader) return;
    lastLeader = leader;
    metrics.leaderChanges.inc();
  };
}

/** A leader and its epoch as one text; null while none is known. */
function leaderOf(role: Role): string | null {
  if (role.kind === 'leader') return `self in ${role.epoch}`;
  return role.leader && `${role.leader.id} in ${role.epoch}`;
}

export interface MemberChangeParts {
  readonly label: { record(change: MemberChange): void };
  readonly metrics: { readonly memberChanges: { labels(change: string): { inc(): void } } };
  readonly out: PinoLogger;
}

/** Returns the driver's `onMembers`, which reports changes under this logger's leadership. */
export function reportMembers({ label, metrics, out }: MemberChangeParts): (change: MembersChange) => void {
  return ({ epoch, revision, added, removed }) => {
    for (const { id, uid } of removed) {
      metrics.memberChanges.labels('removed').inc();
      label.record({ reason: 'MemberRemoved', epoch, revision, member: id });
      out.info({ event: 'member-removed', epoch, member: id, uid }, `${id} was removed from the members`);
    }
    for (const { id, uid } of added) {
      metrics.memberChanges.labels('added').inc();
      label.record({ reason: 'MemberAdded', epoch, revision, member: id });
      out.info({ event: 'member-added', epoch, member: id, uid }, `${id} was added to the members`);
    }
  };
}

export interface ElectionParts {
  readonly metrics: { readonly electionDuration: { observe(seconds: number): void } };
  readonly out: PinoLogger;
}

/** Returns the driver's `onElected`. */
export const reportElection =
  ({ metrics, out }: ElectionParts) =>
  ({ epoch, ...steps }: ElectionTimes): void => {
    metrics.electionDuration.observe(steps.totalMs / 1000);
    const voteMs = Math.round(steps.voteMs);
    const registerMs = Math.round(steps.registerMs);
    const promiseMs = Math.round(steps.promiseMs);
    out.info(
      { event: 'elected', epoch, voteMs, registerMs, promiseMs },
      `Elected in epoch ${epoch}: ${voteMs} ms for the vote, ${registerMs} ms for Consul, ${promiseMs} ms for the promises`,
    );
  };

export interface LeadershipParts {
  readonly metrics: {
    readonly elections: { labels(reason: string): { inc(): void } };
    readonly writeInterruption: { observe(seconds: number): void };
  };
  readonly out: PinoLogger;
}

const REASON_TEXTS: Readonly<Record<LeadershipReason, string>> = {
  start: 'this logger has just started',
  transfer: 'an operator transferred the leadership',
  shutdown: 'the earlier leader shut down',
  unfit: 'the earlier leader has a fault or a full volume, and handed over',
  'connection-lost': 'the connection to the earlier leader was lost',
  silent: 'the earlier leader sent no heartbeats',
  'stepped-down': 'the earlier leader stepped down',
};

/** Called when this logger leads and, if there was a leader before, again once appends can be committed. */
export function reportLeadership(
  { metrics, out }: LeadershipParts,
  { epoch, reason, withoutLeaderMs, withoutWritesMs }: LeadershipBegun,
): void {
  if (withoutWritesMs === null) {
    metrics.elections.labels(reason).inc();
    return;
  }
  metrics.writeInterruption.observe(withoutWritesMs / 1000);
  out.info(
    { event: 'writes-resumed', epoch, reason, withoutLeaderMs, withoutWritesMs },
    `Writes resumed in epoch ${epoch} after ${withoutWritesMs} ms: ${REASON_TEXTS[reason]}`,
  );
}

/** Returns the label keeper's hooks. */
export const reportLabel = (
  metrics: Pick<LeadershipMetrics, 'labelPatches' | 'labelPatchDuration'>,
  out: PinoLogger,
): LabelHooks => ({
  onPatch({ result, seconds }) {
    metrics.labelPatches.labels(result).inc();
    metrics.labelPatchDuration.observe(seconds);
  },
  onSync(inSync) {
    if (inSync) out.info('The pod label is up to date');
  },
  onError(error) {
    if (error === null) out.info('Pod labels can be changed again');
    else out.warn(`Cannot update the pod label: ${error}`);
  },
});

/** Returns the driver's `onReachable`. */
export function reportConsul(out: PinoLogger, grace: StartGrace): WatchHandlers['onReachable'] {
  let lasting: NodeJS.Timeout | undefined;
  return (reachable, cause) => {
    clearTimeout(lasting);
    const isDenied = cause instanceof ConsulError && cause.failure === 'denied';
    if (reachable) out.info('Consul answers');
    else if (cause instanceof RegisterMalformed)
      out.error({ event: 'register-unreadable' }, unreadableLine(cause));
    else if (!isDenied) grace.warn({}, `Consul does not answer: ${messageOf(cause)}`);
    else if (!grace.isRunning) out.error(deniedLine(cause));
    else {
      // A new installation's Consul learns the loggers' token only after its first election.
      out.info(deniedLine(cause));
      lasting = setTimeout(() => out.error(deniedLine(cause)), START_GRACE_MS).unref();
    }
  };
}

const unreadableLine = ({ message }: RegisterMalformed): string =>
  `No leader can be elected: ${message}. See docs/how-to/runbooks/register-unreadable.md`;

const deniedLine = ({ message }: ConsulError): string =>
  `Consul refuses this logger: ${message}. Its ACL token (DLOG_CONSUL_TOKEN_FILE or DLOG_CONSUL_TOKEN) is missing, or lacks the policy of docs/how-to/secure.md`;
