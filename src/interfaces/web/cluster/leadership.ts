// Why the leader has changed, and how a transfer has ended, in words.
import type { LeadershipEpoch, Status } from '../../../common/contract/index.ts';
import { milliseconds } from '../format.ts';
import type { Transfer } from './state.ts';

const BANNER_MS = 60_000;
/** A leader gives a transfer up after about 3 s, and its status does not say so. */
const TRANSFER_MS = 8000;
/** Other codes explain themselves. */
const REASONS: Readonly<Record<string, string>> = {
  start: 'after a start',
  shutdown: 'planned shutdown',
  silent: 'no heartbeats',
  unfit: 'unhealthy leader',
};

/** The API only says that a transfer has begun, so the status tells how it ends. A success has the banner. */
export const isTransferOver = ({ to, epoch, atMs }: Transfer, status: Status): boolean =>
  (status.leader?.id === to && status.epoch >= epoch) || Date.now() - atMs > TRANSFER_MS + BANNER_MS;

/** Null while the transfer may still succeed. */
export function transferFailureOf(transfer: Transfer, { leader, epoch }: Status): string | null {
  const isDecided = leader !== null && epoch >= transfer.epoch;
  if (!isDecided && Date.now() - transfer.atMs <= TRANSFER_MS) return null;
  const now = leader === null ? 'there is no leader' : `${leader.id} leads in epoch ${epoch}`;
  return `The transfer to ${transfer.to} did not complete: ${now}.`;
}

export function reasonOf({ reason, fault }: LeadershipEpoch): string | null {
  const code = fault ?? reason;
  return code ? (REASONS[code] ?? code.replaceAll('-', ' ')) : null;
}

/** The latest change in a sentence; null if there was none in the last minute. */
export function changeText([latest, earlier]: readonly LeadershipEpoch[], nowMs: number): string | null {
  if (latest === undefined || earlier === undefined) return null;
  const agoMs = nowMs - (latest.time ?? Number.NEGATIVE_INFINITY);
  if (agoMs > BANNER_MS || latest.leader === null) return null;
  const seconds = Math.max(0, Math.floor(agoMs / 1000));
  const from = earlier.leader === null ? '' : `${earlier.leader} → `;
  const reason = reasonOf(latest);
  const { withoutLeaderMs, withoutWritesMs } = latest;
  const pauses = [
    ...(withoutLeaderMs === null ? [] : [`no leader for ${milliseconds(withoutLeaderMs)}`]),
    ...(withoutWritesMs === null ? [] : [`writes resumed after ${milliseconds(withoutWritesMs)}`]),
  ].join(', ');
  const change = `Leader changed ${seconds} s ago: ${from}${latest.leader}${reason === null ? '' : ` (${reason})`}.`;
  return pauses === '' ? change : `${change} ${pauses.charAt(0).toUpperCase()}${pauses.slice(1)}.`;
}
