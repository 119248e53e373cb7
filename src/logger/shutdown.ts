// An orderly stop. A leader hands over, then redirects clients to its successor until the leader Service has moved, so that
// none finds a closed port. A pod that is removed by scaling down waits until it has been removed from the
// members. With a bucket, a logger also waits for a last backup.
import type { Logger as PinoLogger } from 'pino';
import type { LoggerConfig } from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import type { ApiClient, WantedMembers } from '../common/kubernetes/index.ts';
import { type Clock, sleepOn } from '../common/lib/clock.ts';
import { type LabelKeeper, untilUnrouted } from '../leadership/index.ts';
import type { Appends, Service } from '../storage/operations/index.ts';
import type { Backups } from './backups.ts';
import type { ReplicationDriver } from './driver/index.ts';

/** Fractions of `shutdownTimeoutMs`. The handover comes first, and the other waits run side by side. */
const SUCCESSOR_SHARE = 0.2;
const RETRIED_HANDOVER_SHARE = 0.4;
const REMOVAL_SHARE = 0.4;
const BACKUP_SHARE = 0.4;
/** Counted from the signal. The rest is left for the requests in progress, and for closing the log. */
const REDIRECT_SHARE = 0.8;
const SUCCESSOR_POLL_MS = 5;
const HANDOVER_RETRY_MS = 250;
const REMOVAL_POLL_MS = 500;

interface ShutdownParts {
  readonly config: Pick<LoggerConfig, 'id' | 'podName' | 'shutdownTimeoutMs' | 'lingerMs'>;
  readonly service: { readonly cluster: Pick<Service['cluster'], 'beginShutdown'> };
  readonly appends: Pick<Appends, 'close'>;
  readonly backups: Pick<Backups, 'beforeStop'>;
  readonly replicated: Pick<ReplicationDriver, 'role' | 'members' | 'state' | 'onRole' | 'transfer'>;
  /** Null outside Kubernetes. */
  readonly api: Pick<ApiClient, 'pods' | 'leaderEndpoints'> | null;
  readonly label: Pick<LabelKeeper, 'state'>;
  readonly wantedMembers: Pick<WantedMembers, 'ids' | 'refresh'>;
  readonly clock: Clock;
  readonly out: Pick<PinoLogger, 'info' | 'warn'>;
}

/** Returns the function that stops the logger. */
export function prepareShutdown(parts: ShutdownParts): () => Promise<void> {
  const { config, service, appends, backups, replicated, clock } = parts;
  let leads = replicated.role.kind === 'leader';
  let ledUntilMs = Number.NEGATIVE_INFINITY;
  replicated.onRole(({ kind }) => {
    if (leads) ledUntilMs = clock.now();
    leads = kind === 'leader';
  });
  return async () => {
    const redirectUntilMs = clock.now() + config.shutdownTimeoutMs * REDIRECT_SHARE;
    service.cluster.beginShutdown();
    // First, because clients wait for a leader, and a leader that is scaled away is removed by its successor.
    if (leads) await handOver(parts);
    const redirecting = redirectClients(parts, ledUntilMs, redirectUntilMs);
    // Until then, an append that has already been admitted must get a redirect, not a refusal.
    const refuseAppends = (): void => void redirecting.then(() => appends.close());
    await Promise.all([
      redirecting,
      backups.beforeStop(config.shutdownTimeoutMs * BACKUP_SHARE, refuseAppends),
      untilRemoved(parts),
    ]);
  };
}

const follows = ({ role }: ShutdownParts['replicated']): boolean =>
  role.kind === 'follower' && role.leader !== null;

const hasPeers = ({ config, replicated }: ShutdownParts): boolean =>
  replicated.members.some(({ id, connected }) => id !== config.id && connected);

/** On Kubernetes a failed transfer is repeated: a drain may have evicted Consul's own leader at the same moment. */
async function handOver(parts: ShutdownParts): Promise<void> {
  const { config, replicated, api, out, clock } = parts;
  const share = api === null ? SUCCESSOR_SHARE : RETRIED_HANDOVER_SHARE;
  const deadlineMs = clock.now() + config.shutdownTimeoutMs * share;
  for (;;) {
    try {
      return await transferOnce(parts, deadlineMs);
    } catch (error) {
      if (api === null || !hasPeers(parts) || clock.now() >= deadlineMs) {
        out.warn(`Cannot hand over leadership: ${messageOf(error)}`);
        return;
      }
    }
    await sleepOn(clock, HANDOVER_RETRY_MS);
    if (follows(replicated)) return;
  }
}

/** Resolves when this logger knows its successor. */
async function transferOnce(parts: ShutdownParts, deadlineMs: number): Promise<void> {
  const { replicated, out, clock } = parts;
  if (!replicated.state.leading?.transfer) {
    const { to, epoch } = await replicated.transfer(null, 'shutdown');
    out.info({ event: 'handing-over', to, epoch }, `Handing over to ${to}`);
  }
  while (!follows(replicated)) {
    const wasGivenUp = replicated.state.leading?.transfer === null;
    if (wasGivenUp || !hasPeers(parts) || clock.now() >= deadlineMs)
      throw new Error('no successor took over');
    await sleepOn(clock, SUCCESSOR_POLL_MS);
  }
}

/** Also for a logger that handed over before the signal, as a leader does that sees the deletion of its pod. */
async function redirectClients(parts: ShutdownParts, ledUntilMs: number, deadlineMs: number): Promise<void> {
  const { config, replicated, api, label, clock } = parts;
  if (!follows(replicated)) return;
  let routedUntilMs = ledUntilMs;
  const hasLedLately = clock.now() - ledUntilMs < config.shutdownTimeoutMs;
  if (api !== null && (hasLedLately || label.state().observed === 'leader')) {
    const waitMs = Math.max(0, Math.floor(deadlineMs - config.lingerMs - clock.now()));
    const canRedirect = (): boolean => hasPeers(parts);
    await untilUnrouted({ api, clock, podName: config.podName, canRedirect }, waitMs);
    routedUntilMs = clock.now();
  }
  // No API shows when the proxies have applied a change, so this part is a timer.
  await sleepOn(clock, Math.max(0, routedUntilMs + config.lingerMs - clock.now()));
}

/** Returns at once unless this pod is scaled away. */
async function untilRemoved({ config, replicated, wantedMembers, clock }: ShutdownParts): Promise<void> {
  // The last value is seconds old, and the pod may have been scaled away since.
  await wantedMembers.refresh();
  if (wantedMembers.ids === null || wantedMembers.ids.includes(config.id)) return;
  const deadlineMs = clock.now() + config.shutdownTimeoutMs * REMOVAL_SHARE;
  const isMember = (): boolean => replicated.members.some(({ id }) => id === config.id);
  while (isMember() && clock.now() < deadlineMs) await sleepOn(clock, REMOVAL_POLL_MS);
}
