// What every view shows of the cluster: who serves the page, who leads, and the notices.
import { useEffect } from 'preact/hooks';
import type { MemberStatus } from '../../../common/contract/index.ts';
import { type Screen, screen } from '../address.ts';
import { loggerNow } from '../api.ts';
import { changeText, transferFailureOf } from './leadership.ts';
import { connectedAmong, sorted } from './members.ts';
import { failureNotice, isDenial, type Notice, statusNotice, warningNotices } from './notices.ts';
import { cluster } from './state.ts';

const SCREEN_NAMES: Record<Screen, string> = {
  logs: 'Logs',
  trouble: 'Trouble',
  cluster: 'Cluster',
  topics: 'Topics',
};

export const MemberLink = ({ id, api }: MemberStatus) => <a href={`${api}/#cluster`}>{id}</a>;

export function Header({ onToken }: { onToken: () => void }) {
  return (
    <header>
      <h1>distributed-logger</h1>
      <nav id="views" aria-label="Views">
        {Object.entries(SCREEN_NAMES).map(([name, text]) => (
          <a key={name} href={`#${name}`} aria-current={screen.value === name ? 'page' : undefined}>
            {text}
          </a>
        ))}
      </nav>
      <ServedBy />
      <Leader />
      <nav id="elsewhere" aria-label="Elsewhere on this logger">
        <a href="docs/">API</a>
        <a href="metrics">Metrics</a>
        <button type="button" id="token-open" class="action" onClick={onToken}>
          Token…
        </button>
      </nav>
    </header>
  );
}

function ServedBy() {
  const [status, failure] = [cluster.status.value, cluster.failure.value];
  const state = failure === null ? status?.role : isDenial(failure.error) ? 'no access' : 'offline';
  const title = status === null ? 'distributed-logger' : `${status.id}: ${state} · ${status.cluster}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  const looks = failure !== null ? 'bad' : state === 'leader' ? 'leads' : 'quiet';
  return (
    <p id="served-by" title="The logger that serves this page">
      <span id="self">{status?.id}</span>{' '}
      <span id="role" class={`badge ${looks}`} hidden={status === null}>
        {failure === null ? state : `⚠ ${state}`}
      </span>
    </p>
  );
}

function Leader() {
  const status = cluster.status.value;
  if (status === null)
    return (
      <a id="leader" href="#cluster">
        <b>Cluster</b>
      </a>
    );
  const { leader, epoch, members } = status;
  const connected = connectedAmong(members);
  return (
    <a id="leader" href="#cluster" class={leader === null ? 'bad' : 'leads'}>
      <b>{leader === null ? '⚠ No leader' : `★ ${leader.id} leads`}</b>
      <span class="quiet">{`epoch ${epoch}`}</span>
      <span
        class={connected < members.length ? 'warn' : 'quiet'}
      >{`${connected} of ${members.length} connected`}</span>
    </a>
  );
}

const NoticeText = ({ text, more }: Notice) => (
  <>
    <span>{text}</span>
    {more && <span class="more">{more}</span>}
  </>
);

export function Notices() {
  const [status, failure, transfer] = [cluster.status.value, cluster.failure.value, cluster.transfer.value];
  const notice =
    failure === null ? status && statusNotice(status) : failureNotice(failure.error, status?.atMs);
  // If this logger does not respond at all, the others may know more.
  const isAway = failure !== null && !isDenial(failure.error);
  const others = sorted(status?.members ?? []).filter(
    ({ id, api }) => isAway && id !== status?.id && api !== null,
  );
  const current = failure === null ? status : null;
  const failed = current && transfer && transferFailureOf(transfer, current);
  const change = current && changeText(cluster.history.value?.epochs ?? [], loggerNow());
  return (
    <section id="notices" aria-label="Notices">
      <p id="notice" class={`notice ${notice?.kind ?? 'good'}`} role="status">
        {notice && <NoticeText {...notice} />}
      </p>
      <div id="warnings" role="alert">
        {status &&
          warningNotices(status).map((one) => (
            <p class={`notice ${one.kind}`}>
              <NoticeText {...one} />
            </p>
          ))}
      </div>
      {others.length > 0 && (
        <p id="others" class="notice others">
          <span>Open the web UI of another logger:</span>
          {others.map((member) => (
            <MemberLink key={member.id} {...member} />
          ))}
        </p>
      )}
      <p
        id="transfer-state"
        class={`notice ${failed ? 'bad' : 'quiet'}`}
        role="status"
        hidden={!current || !transfer}
      >
        {failed ?? (transfer && `Transferring leadership to ${transfer.to}…`)}
      </p>
      {change && (
        <p id="change" class="notice leads">
          {change}
        </p>
      )}
    </section>
  );
}
