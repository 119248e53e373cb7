// The Topics view: the storage, the topics with their usage and settings, and the consumer groups.
import type { GroupInfo, TopicInfo } from '../../../common/contract/index.ts';
import { withUnit } from '../../../common/lib/units.ts';
import { isFinal, Refused } from '../api.ts';
import { clock, count, rate, size } from '../format.ts';
import { Head, Scroll } from '../parts/tables.tsx';
import { TOPICS_SHOWN_MAX } from '../topics.ts';
import { cluster } from './state.ts';
import { bySize, HistoryCell, Storage, TopicLink } from './storage.tsx';

const PARTITIONS_MAX = 4;
const GROUP_TOPICS_MAX = 3;
const GROUP_PARTITIONS_MAX = 8;

export const TopicsView = () => (
  <div id="topics">
    <Storage />
    <Topics />
    <Groups />
  </div>
);

function Topics() {
  const topics = cluster.topics.value ?? [];
  // The topics of a budget may be thousands. They come last, the largest first.
  const own = topics.filter(({ settings }) => !settings['budget.topic']);
  const sharing = topics.filter(({ settings }) => settings['budget.topic']).sort(bySize);
  const shown = [...own, ...sharing].slice(0, TOPICS_SHOWN_MAX);
  return (
    <section aria-labelledby="topics-title">
      <div class="title">
        <h2 id="topics-title">Topics</h2>
      </div>
      <Scroll titleId="topics-title">
        <table id="topics-table">
          <thead>
            <tr>
              <Head>Name</Head>
              <Head class="number" means="Size on the volume">
                Size
              </Head>
              <Head class="number" means="Records per second, in the last minute">
                Rate
              </Head>
              <Head class="number" means="The age of the oldest record">
                History
              </Head>
              <Head class="number wide">Partitions</Head>
              <Head
                class="number wide"
                means="The number of retained offsets. A compacted topic has fewer records than offsets"
              >
                Records
              </Head>
              <Head class="wide">Offsets</Head>
              <Head class="wide">Settings</Head>
            </tr>
          </thead>
          <tbody id="topics-rows">
            {shown.map((topic) => (
              <Topic key={topic.name} {...topic} />
            ))}
            {shown.length < topics.length && (
              <tr>
                <td colSpan={8}>{`${count(topics.length - shown.length)} more: dlog topics lists all`}</td>
              </tr>
            )}
          </tbody>
        </table>
      </Scroll>
    </section>
  );
}

function Topic({ name, partitions, settings, usage }: TopicInfo) {
  const kept = partitions.reduce((sum, { first, commit }) => sum + commit - first, 0);
  const offsets = partitions.slice(0, PARTITIONS_MAX).map(({ partition, first, commit }) => {
    const range = first === commit ? `empty at ${count(commit)}` : `${count(first)}–${count(commit - 1)}`;
    return partitions.length === 1 ? range : `${partition}: ${range}`;
  });
  if (offsets.length < partitions.length) offsets.push(`${count(partitions.length - offsets.length)} more`);
  const set = Object.entries(settings).map(([setting, value]) => [
    <span class="setting" title={`${setting}=${value}`}>{`${setting}=${withUnit(setting, value)}`}</span>,
    ' ',
  ]);
  return (
    <tr>
      <th scope="row">
        <TopicLink name={name} text={name} />
      </th>
      <td class="number">{usage ? size(usage.storedBytes) : '–'}</td>
      <td class="number">{usage ? rate(usage.recordsPerSecond) : '–'}</td>
      <HistoryCell usage={usage} />
      <td class="number wide">{count(partitions.length)}</td>
      <td class="number wide">{count(kept)}</td>
      <td class="wide offsets">{offsets.join(' · ')}</td>
      <td class="wide">{set.length === 0 ? '–' : set}</td>
    </tr>
  );
}

/** Only the leader knows the groups. Without one, the last values stay and are marked as old. */
function Groups() {
  const { groups = [], total = 0, atMs = 0 } = cluster.groups.value ?? {};
  const failure = cluster.groupsFailure.value;
  // A user who may not see groups misses nothing.
  if (groups.length === 0 && (failure === null || isFinal(failure.error))) return null;
  const refusal = failure?.error instanceof Refused ? failure.error : null;
  const reason =
    refusal?.code === 'no-leader' ? 'there is no leader' : (refusal?.message ?? 'the logger did not respond');
  const since = groups.length > 0 ? ` The values below are from ${clock(atMs)}.` : '';
  const cut = total > groups.length ? `${groups.length} of ${count(total)}; dlog groups lists all` : '';
  return (
    <section id="groups-section" class={failure === null ? '' : 'unknown'} aria-labelledby="groups-title">
      <div class="title">
        <h2 id="groups-title">Consumer groups</h2>
        <p id="groups-hint" class="quiet small">
          {failure === null ? cut : `The consumer groups cannot be read: ${reason}.${since}`}
        </p>
      </div>
      {groups.length > 0 && (
        <Scroll titleId="groups-title">
          <table id="groups">
            <thead>
              <tr>
                <Head>Group</Head>
                <Head class="number" means="Records that the group has not committed yet">
                  Lag
                </Head>
                <Head class="number">Members</Head>
                <Head class="wide">State</Head>
                <Head>Lag by topic</Head>
              </tr>
            </thead>
            <tbody id="groups-rows">
              {groups.map((group) => (
                <Group key={group.id} {...group} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </section>
  );
}

const byLag = (one: { lag: number }, other: { lag: number }): number => other.lag - one.lag;

function lagIn({ topic, lag, partitions = [] }: GroupInfo['topics'][number]): string {
  const each = partitions.toSorted(byLag).map((one) => `partition ${one.partition}: ${count(one.lag)}`);
  const shown = each.length > GROUP_PARTITIONS_MAX ? [...each.slice(0, GROUP_PARTITIONS_MAX), '…'] : each;
  return `${topic}: ${count(lag)}${each.length === 0 ? '' : ` (${shown.join(', ')})`}`;
}

function Group({ id, state, members, topics }: GroupInfo) {
  const shown = topics.toSorted(byLag).slice(0, GROUP_TOPICS_MAX);
  const more = topics.length > shown.length ? ` and ${topics.length - shown.length} more` : '';
  return (
    <tr>
      <th scope="row">{id}</th>
      <td class="number">
        {count(topics.length === 0 ? null : topics.reduce((sum, { lag }) => sum + lag, 0))}
      </td>
      <td class="number">{count(members.length)}</td>
      <td class="wide">{state === 'Empty' ? 'No members' : state}</td>
      <td class="lags">{shown.map(lagIn).join(', ') + more}</td>
    </tr>
  );
}
