// The sentences below the header: the most important problem, the warnings of all loggers, and what is open to whom.
import type { Status, Warning } from '../../../common/contract/index.ts';
import { Refused, token } from '../api.ts';
import { clock } from '../format.ts';

export interface Notice {
  readonly text: string;
  readonly kind: 'good' | 'warn' | 'bad';
  readonly more?: string;
}

/** Appends fail in these states. In the others they soon may. */
const URGENT = ['disk-full', 'log-damaged'];

/** A proxy responds with a 5xx for a logger that is away. */
export const isDenial = (error: unknown): boolean =>
  error instanceof Refused && (error.status < 500 || error.code === 'access-unavailable');

/** `shownAtMs` is the time of the values that are still shown. */
export function failureNotice(error: unknown, shownAtMs: number | undefined): Notice {
  const since = shownAtMs === undefined ? '' : ` The values below are from ${clock(shownAtMs)}.`;
  const bad = (text: string): Notice => ({ text, kind: 'bad' });
  if (!(error instanceof Refused))
    return bad(`This logger is not responding.${since} The web UI keeps trying.`);
  if (error.status !== 401) return bad(`This logger refuses to show its status: ${error.message}.${since}`);
  return bad(`The API ${token() === null ? 'needs a' : 'rejects this'} token: press Token.${since}`);
}

export function statusNotice({
  leader,
  members,
  consul,
  label,
  id,
  role,
  epoch,
  obstacle,
  damage,
}: Status): Notice {
  const warn = (text: string): Notice => ({ text, kind: 'warn' });
  const gone = members.filter(({ connected }) => !connected).map((member) => member.id);
  if (leader === null)
    return {
      text: 'There is no leader: nothing can be appended until one is elected. Reads continue.',
      kind: 'bad',
      more: obstacle === null ? '' : `Reason: ${obstacle}.`,
    };
  if (damage !== null)
    return {
      text: `The log of ${id} is damaged: ${damage}.`,
      kind: 'bad',
      more: 'See docs/how-to/runbooks/log-damaged.md.',
    };
  if (!consul.reachable)
    return warn(
      'Consul is not responding. Reads and writes continue, but no other leader can be elected until it is back.',
    );
  if (consul.error !== null)
    return warn(`Consul reports an error: ${consul.error}. No other leader can be elected.`);
  if (gone.length > 0)
    return warn(
      `${gone.join(' and ')} ${gone.length > 1 ? 'are' : 'is'} not connected to ${role === 'leader' ? 'the leader' : id}.`,
    );
  if (label.enabled && !label.inSync)
    return warn('The pod’s role label is wrong, so the leader Service may route to the wrong pod.');
  const where = role === 'leader' ? `${id} leads` : `${id} follows ${leader.id}`;
  return { text: `${where} in epoch ${epoch}.`, kind: 'good' };
}

export function warningNotices({ id, warnings, open = [] }: Status): Notice[] {
  // `statusNotice` tells these, and sooner.
  const isTold = ({ code, logger }: Warning): boolean =>
    code === 'no-leader' || (logger === id && ['log-damaged', 'consul-unreachable'].includes(code));
  const notices = warnings
    .filter((warning) => !isTold(warning))
    .map(
      ({ code, message, runbook }): Notice => ({
        text: `${message}.`,
        kind: URGENT.includes(code) ? 'bad' : 'warn',
        more: `See ${runbook}.`,
      }),
    );
  const more = `${open.map(({ what, to, allows }) => `${what}: ${to} can ${allows}`).join('; ')}.`;
  return open.length === 0
    ? notices
    : [...notices, { text: 'Pod logs are not protected.', kind: 'warn', more }];
}
