// Keeps the state of the cluster current. It never gives up.
import { batch, computed, effect, untracked } from '@preact/signals';
import type {
  CallerPermissions,
  GroupInfo,
  LeadershipEpoch,
  Stats,
  Status,
  TopicInfo,
} from '../../../common/contract/index.ts';
import { type Screen, screen, signOut } from '../address.ts';
import { getJson, isForbidden, loggerNow, Refused, sleep, token } from '../api.ts';
import { TOPICS_SHOWN_MAX } from '../topics.ts';
import { changeText, isTransferOver } from './leadership.ts';
import { growth } from './members.ts';
import { cluster } from './state.ts';

const STATUS_MS = 1000;
const OTHERS_MS = 2000;
const HISTORY_MS = 15_000;
const GROUPS_MAX = 100;
/** One rejection may come from a failed token review, or from a logger behind the same address that does not know a new token yet. */
const REJECTIONS_MAX = 5;

/** Of the token, since the last status. */
let rejections = 0;

export function pollCluster(): void {
  const isOn = (name: Screen) => computed(() => screen.value === name);
  const [showsCluster, showsTopics] = [isOn('cluster'), isOn('topics')];
  // The usage costs the logger reads, so it is only asked for while it is shown.
  effect(() => {
    const withUsage = showsTopics.value;
    return every(OTHERS_MS, (ended) => askTopics(withUsage, ended));
  });
  every(STATUS_MS, askStatus);
  effect(() => (showsCluster.value ? every(OTHERS_MS, askStats) : undefined));
  effect(() => (showsTopics.value ? every(OTHERS_MS, askGroups) : undefined));
}

/** Runs `work` each time `ms` after its previous run has ended, and rarely while the page is hidden. Returns what ends that. */
function every(ms: number, work: (ended: AbortSignal) => Promise<void>): () => void {
  const ending = new AbortController();
  void untracked(async () => {
    while (!ending.signal.aborted) {
      await work(ending.signal);
      await sleep(document.hidden ? ms * 5 : ms);
    }
  });
  return () => ending.abort();
}

async function askStatus(): Promise<void> {
  let status: Status;
  try {
    status = await getJson('api/v1/status');
  } catch (error) {
    return batch(() => seeFailure(error));
  }
  rejections = 0;
  batch(() => {
    cluster.status.value = { ...status, atMs: Date.now() };
    cluster.failure.value = null;
    cluster.growth.value = new Map(
      status.members.map(({ id, end }) => [id, growth(id, end, performance.now())]),
    );
    const transfer = cluster.transfer.peek();
    if (transfer !== null && isTransferOver(transfer, status)) cluster.transfer.value = null;
  });
  await askHistory(status);
}

function seeFailure(error: unknown): void {
  cluster.failure.value = { error };
  // Only this logger's status decides, because a forwarded request may reach a logger that does not know a new token yet.
  if (error instanceof Refused && error.code === 'unauthorized') rejections += 1;
  if (cluster.status.peek() === null || (rejections < REJECTIONS_MAX && !isForbidden(error))) return;
  cluster.status.value = null;
  cluster.samples.value = [];
  cluster.history.value = null;
  cluster.groups.value = null;
  if (isForbidden(error)) return;
  cluster.seeTopics([]);
  // Without a token, the session of a proxy has ended, and the link must survive the next login.
  if (token() !== null) signOut('The API no longer accepts your token, so you were signed out.');
}

async function askHistory({ epoch }: Status): Promise<void> {
  const { epochs: known = [], atMs = 0 } = cluster.history.peek() ?? {};
  // The epoch's first record, which dates it, and the length of the pause may follow a moment later.
  const isSettled =
    known[0]?.epoch === epoch && known[0].time !== null && changeText(known, loggerNow()) === null;
  if (isSettled && Date.now() - atMs < HISTORY_MS) return;
  try {
    const { epochs } = await getJson<{ epochs: LeadershipEpoch[] }>('api/v1/history');
    cluster.history.value = { epochs, atMs: Date.now() };
  } catch (error) {
    // It is tried again with the next status.
    if (isForbidden(error)) cluster.history.value = null;
  }
}

async function askStats(ended: AbortSignal): Promise<void> {
  const known = cluster.samples.peek();
  try {
    const { samples, maxSamples } = await getJson<Stats>(`api/v1/stats?since=${known.at(-1)?.time ?? 0}`);
    if (!ended.aborted && known === cluster.samples.peek())
      cluster.samples.value = [...known, ...samples].slice(-maxSamples);
  } catch (error) {
    // A new array moves the charts on, so that they show the gap.
    cluster.samples.value = isForbidden(error) ? [] : [...cluster.samples.peek()];
  }
}

async function askTopics(withUsage: boolean, ended: AbortSignal): Promise<void> {
  try {
    const path = withUsage ? 'api/v1/topics?usage=true' : 'api/v1/topics';
    const { topics, partial } = await getJson<{ topics: TopicInfo[]; partial?: true }>(path);
    if (ended.aborted) return;
    // A topic about which Kubernetes has not decided is not lost.
    const listed = new Set(topics.map(({ name }) => name));
    const undecided = partial ? (cluster.topics.peek()?.filter(({ name }) => !listed.has(name)) ?? []) : [];
    cluster.seeTopics([...topics, ...undecided]);
  } catch (error) {
    // Otherwise the status shows that the logger does not respond.
    if (!isForbidden(error)) return;
    cluster.seeTopics([]);
  }
  await askPermissions();
  // Thousands of topics are megabytes.
  const { length } = cluster.topics.peek() ?? [];
  if (length > TOPICS_SHOWN_MAX) await sleep(length * 3);
}

/** The list of topics also has those to which the user may only write. */
async function askPermissions(): Promise<void> {
  const names = cluster.topics.peek()?.map(({ name }) => name) ?? [];
  const none: CallerPermissions = { read: [], operate: false };
  const answer = await getJson<CallerPermissions>('api/v1/permissions').catch((error) =>
    isForbidden(error) ? none : null,
  );
  if (answer === null) return;
  cluster.mayOperate.value = answer.operate;
  const read = new Set(answer.read);
  if (!answer.partial)
    cluster.seeTopics(cluster.topics.peek() ?? [], new Set(names.filter((name) => !read.has(name))));
}

async function askGroups(): Promise<void> {
  try {
    const path = `api/v1/groups?limit=${GROUPS_MAX}&forward=true`;
    const { groups, total = groups.length } = await getJson<{ groups: GroupInfo[]; total?: number }>(path);
    cluster.groups.value = { groups, total, atMs: Date.now() };
    cluster.groupsFailure.value = null;
  } catch (error) {
    if (isForbidden(error)) cluster.groups.value = null;
    cluster.groupsFailure.value = { error };
  }
}
