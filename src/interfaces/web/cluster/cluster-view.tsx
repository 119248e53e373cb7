// The Cluster view: the facts at the top, the members, who led when, and the charts.
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { LeadershipEpoch, MemberStatus, Status } from '../../../common/contract/index.ts';
import { screen } from '../address.ts';
import { loggerNow } from '../api.ts';
import { count, counted, milliseconds, moment, rate, shortMoment, zone } from '../format.ts';
import { Fact, Head, Scroll } from '../parts/tables.tsx';
import { Charts } from './charts.tsx';
import { MemberLink } from './header.tsx';
import { reasonOf } from './leadership.ts';
import { connectedAmong, quorum, sorted } from './members.ts';
import { cluster } from './state.ts';
import { TransferButton, transferHint } from './transfer.tsx';

const isRedacted = (): boolean => cluster.status.value?.redacted === true;
const positionText = (position: number | null): string => (isRedacted() ? '–' : count(position));

export function ClusterView() {
  const status = cluster.status.value;
  const isShown = screen.value === 'cluster';
  return (
    <div id="cluster" hidden={!isShown}>
      <section aria-labelledby="now-title" class="now">
        <div class="title">
          <h2 id="now-title">{`Cluster ${status?.cluster ?? ''}`}</h2>
        </div>
        <dl id="facts" class="facts">
          {status && <Facts status={status} />}
        </dl>
      </section>
      <div class="columns">
        <Members status={status} />
        <History present={status?.leader ? status.epoch : null} />
      </div>
      {isShown && !status?.redacted && <Charts />}
      {status?.redacted && (
        <p id="redacted" class="quiet small">
          Log positions and charts require permission to read all namespaces.
        </p>
      )}
      <p id="footer" class="quiet small">
        {status &&
          `This is the view of ${status.id}, version ${status.version}; other loggers may be slightly ahead.`}
      </p>
    </div>
  );
}

function Facts({ status }: { status: Status }) {
  const { leader, epoch, offsets, members, toleratedLosses, criticalNodes = [], damage } = status;
  const connected = connectedAmong(members);
  return (
    <>
      <Fact name="Leader" value={leader?.id ?? '⚠ none'} class={leader === null ? 'bad' : ''} />
      <Fact name="Epoch" value={String(epoch)} />
      {(!status.redacted || offsets.commit > 0) && (
        <Fact name="Committed" value={count(offsets.commit)} more={commitText(status)} />
      )}
      {damage !== null && <Fact name="Log" value="⚠ damaged" class="word bad" more={damage} />}
      <Fact
        name="Connected members"
        value={`${connected} of ${members.length}`}
        {...quorum(connected, members.length, toleratedLosses)}
      />
      {criticalNodes.map(({ node, component, podToDelete }) => (
        <Fact
          name={component === 'logger' ? 'Writes depend on node' : 'Failovers depend on node'}
          value={node}
          class={podToDelete === null ? 'word' : 'word warn'}
        />
      ))}
      <Fact name="Consul" {...consulFact(status.consul)} />
      <Fact name="Pod label" {...labelFact(status.label)} />
    </>
  );
}

/** With a leader, records wait only for a moment. The members' log positions count more than these offsets. */
function commitText({ offsets: { first, commit, end }, leader }: Status): string {
  if (leader === null && end > commit)
    return `in the default topic, ${counted(end - commit, 'record')} waiting`;
  return `in the default topic${first > 0 ? `, kept from offset ${count(first)}` : ''}`;
}

type Looks = Omit<Parameters<typeof Fact>[0], 'name'>;

function consulFact({ reachable, address, error }: Status['consul']): Looks {
  if (!reachable) return { value: '⚠ unreachable', class: 'word bad', more: error ?? 'writes continue' };
  if (error !== null) return { value: '⚠ reachable', class: 'word bad', more: error };
  return { value: '✓ reachable', class: 'word good', more: address ?? '' };
}

function labelFact({ enabled, wanted, observed, inSync, error }: Status['label']): Looks {
  if (!enabled) return { value: 'off', class: 'word quiet', more: 'not on Kubernetes' };
  if (inSync) return { value: `✓ ${observed ?? wanted}`, class: 'word good' };
  return { value: `⚠ ${observed ?? 'missing'}`, class: 'word bad', more: error ?? `should be ${wanted}` };
}

function Members({ status }: { status: Status | null }) {
  return (
    <section aria-labelledby="members-title">
      <div class="title">
        <h2 id="members-title">Members</h2>
        <div class="actions">
          {status?.role === 'follower' && status.leader !== null && (
            <a id="leader-page" href={`${status.leader.api}/#cluster`}>
              Open the leader’s web UI
            </a>
          )}
          <TransferButton status={status} />
        </div>
      </div>
      <p id="transfer-hint" class="quiet small">
        {status && transferHint(status)}
      </p>
      <Scroll titleId="members-title">
        <table id="members">
          <thead>
            <tr>
              <Head>Member</Head>
              <Head>Role</Head>
              <Head>Connection</Head>
              <Head
                class="number wide"
                means="Counts the records of all topics, and the changes to topics and groups"
              >
                Log position
              </Head>
              <Head class="number" means="Log positions behind the leader">
                Behind
              </Head>
              <Head class="number wide" means="Log positions per second">
                Rate
              </Head>
            </tr>
          </thead>
          <tbody id="members-rows">
            {sorted(status?.members ?? []).map((member) => (
              <Member key={member.uid} member={member} isSelf={member.id === status?.id} />
            ))}
          </tbody>
        </table>
      </Scroll>
    </section>
  );
}

function Member({ member, isSelf }: { member: MemberStatus; isSelf: boolean }) {
  const { id, api, role, connected, end, lag, peer } = member;
  const perSecond = isRedacted() ? null : (cluster.growth.value.get(id) ?? null);
  return (
    <tr>
      <th scope="row">
        {isSelf || api === null ? id : <MemberLink {...member} />}
        {isSelf && <span class="quiet small self"> (this one)</span>}
      </th>
      <td class={role === 'leader' ? 'leads' : ''}>
        {role === 'leader' ? '★ leader' : connected ? 'follower' : '–'}
      </td>
      <td class={connected ? 'good' : 'bad'} title={peer}>
        {connected ? '✓ connected' : '✕ offline'}
      </td>
      <td class="number wide">{positionText(end)}</td>
      <td class={`number ${(lag ?? 0) > 10_000 ? 'warn' : ''}`}>{count(lag)}</td>
      <td class="number wide">{perSecond === null ? '–' : rate(perSecond)}</td>
    </tr>
  );
}

/** `present` is the epoch of the present leader; null if there is none. */
function History({ present }: { present: number | null }) {
  const epochs = cluster.history.value?.epochs ?? [];
  const box = useRef<HTMLDivElement>(null);
  const scrolls = useSignal(false);
  const isShown = screen.value === 'cluster';
  useLayoutEffect(() => {
    if (isShown && box.current) scrolls.value = box.current.scrollHeight > box.current.clientHeight;
  });
  return (
    <section aria-labelledby="history-title" class="history">
      <div class="title">
        <h2 id="history-title">Leadership</h2>
        <p
          id="history-hint"
          class="quiet small"
        >{`Times in ${zone(loggerNow())}${scrolls.value ? '; scroll for older epochs' : ''}`}</p>
      </div>
      <Scroll id="history-scroll" class="rows" titleId="history-title" boxRef={box}>
        <table id="history">
          <thead>
            <tr>
              <Head>Epoch</Head>
              <Head>Leader</Head>
              <Head>Since</Head>
              <Head>Reason</Head>
              <Head class="number widest">No leader</Head>
              <Head class="number" means="Time until appends were accepted again">
                No writes
              </Head>
              <Head
                class="number widest"
                means="Where the epoch begins in the whole log; not an offset of a topic"
              >
                Log position
              </Head>
            </tr>
          </thead>
          <tbody id="history-rows">
            {epochs.map((one) => (
              <Epoch key={one.epoch} one={one} isPresent={one.epoch === present} />
            ))}
            {epochs.some(({ time, seen }) => time !== null && !seen) && (
              <tr>
                <td colSpan={7} class="quiet small">
                  * The time of the first record in the epoch
                </td>
              </tr>
            )}
          </tbody>
        </table>
      </Scroll>
    </section>
  );
}

function Epoch({ one, isPresent }: { one: LeadershipEpoch; isPresent: boolean }) {
  const { epoch, leader, start, time, seen, withoutLeaderMs, withoutWritesMs } = one;
  const pause = (ms: number | null, width = '') => (
    <td class={`number ${width} ${ms === null ? 'unknown' : ''}`}>{ms === null ? '–' : milliseconds(ms)}</td>
  );
  return (
    <tr>
      <th scope="row">{epoch}</th>
      <td class={isPresent ? 'leads' : ''}>{leader ?? 'not seen'}</td>
      {time === null ? (
        <td>unknown</td>
      ) : (
        <td
          title={`${moment(time)}${seen ? '' : ', the time of its first record'}`}
        >{`${shortMoment(time)}${seen ? '' : ' *'}`}</td>
      )}
      <td>{reasonOf(one) ?? '–'}</td>
      {pause(withoutLeaderMs, 'widest')}
      {pause(withoutWritesMs)}
      <td class="number widest">{positionText(start)}</td>
    </tr>
  );
}
