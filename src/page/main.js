// Polls this logger and updates the parts of the page. It never gives up: while the logger does not answer, the last known values stay,
// marked as old.

import { getJson, Refused, token } from './api.js';
import { makeCharts, showStats } from './charts.js';
import { makeToken, makeTransfer, signOut, transferSees } from './dialogs.js';
import { byId, element, fill, sleep } from './dom.js';
import { clock } from './format.js';
import { GROUPS_MAX, showGroups, showGroupsUnknown } from './groups.js';
import { showChange, showHistory, showTransfer, watchTransfer } from './leadership.js';
import { logsSee, makeLogs } from './logs.js';
import { showOld, showStatus } from './members.js';
import { makeRecord } from './record.js';
import { showTopics } from './topics.js';
import { TOPICS_SHOWN_MAX } from './view.js';
import { makeViews } from './views.js';
import { showWarnings } from './warnings.js';

/** @import { GroupInfo, LeadershipEpoch, Stats, Status, TopicInfo } from '../contract/index.ts' */

const STATUS_MS = 1000;
const STATS_MS = 2000;
const TOPICS_MS = 2000;
const GROUPS_MS = 2000;
const HISTORY_MS = 15_000;
/** One rejection may come from a failed token review, or from a logger behind the same address that does not know a new token yet. */
const REJECTIONS_MAX = 5;

/** @type {Stats['samples']} */
let samples = [];
/** @type {Status | null} */
let status = null;
let historyEpoch = -1;
let changedLately = false;
let historyAtMs = Number.NEGATIVE_INFINITY;
/** @type {number | null} */
let lastAnswerMs = null;
/** Of the token, since the last answer. */
let rejections = 0;

makeViews();
makeCharts();
makeLogs();
makeRecord();
makeTransfer(watchTransfer);
makeToken();
every(STATUS_MS, askStatus);
every(STATS_MS, askStats);
every(TOPICS_MS, askTopics);
addEventListener('hashchange', () => byId('topics').hidden || askTopics());
every(GROUPS_MS, askGroups);

/**
 * Runs `work` until the page is closed, each time `ms` after the previous run ended; rarely while the page is hidden.
 * @param {number} ms @param {() => Promise<void>} work
 */
async function every(ms, work) {
  for (;;) {
    await work();
    await sleep(document.hidden ? ms * 5 : ms);
  }
}

async function askStatus() {
  try {
    status = /** @type {Status} */ (await getJson('api/v1/status'));
  } catch (error) {
    // Only this logger's status decides, because a forwarded request may reach a logger that does not know a new token yet.
    // Without a token, the session of a proxy has ended, and the link must survive the next login.
    if (token() !== null && error instanceof Refused && error.code === 'unauthorized') rejections += 1;
    if (lastAnswerMs !== null && rejections >= REJECTIONS_MAX)
      signOut('The API no longer accepts your token, so you were signed out.');
    notice(away(error), 'bad');
    markOld(error);
    return;
  }
  lastAnswerMs = Date.now();
  rejections = 0;
  document.body.classList.remove('old');
  showStatus(status);
  transferSees(status);
  showTransfer(status);
  tell(status);
  showWarnings(status);
  await askHistory(status);
}

/** The values shown are old, so none of them may look healthy. @param {unknown} error */
function markOld(error) {
  document.body.classList.add('old');
  byId('change').hidden = true;
  byId('transfer-state').hidden = true;
  byId('transfer-open', HTMLButtonElement).disabled = true;
  // A proxy answers with a 5xx for a logger that is away.
  const isRefused = error instanceof Refused && (error.status < 500 || error.code === 'access-unavailable');
  if (status !== null) showOld(status, isRefused);
}

/** @param {unknown} error */
function away(error) {
  const since = lastAnswerMs === null ? '' : ` The values below are from ${clock(lastAnswerMs)}.`;
  if (!(error instanceof Refused)) return `This logger is not responding.${since} The web UI keeps trying.`;
  if (error.status !== 401) return `This logger refuses to show its status: ${error.message}.${since}`;
  return `The API ${token() === null ? 'needs a' : 'rejects this'} token: press Token.${since}`;
}

/** One sentence about the most important problem. @param {Status} status */
function tell({ leader, members, consul, label, id, role, epoch, obstacle, damage }) {
  const gone = members.filter(({ connected }) => !connected).map((member) => member.id);
  if (leader === null)
    return notice(
      'There is no leader: nothing can be appended until one is elected. Reads continue.',
      'bad',
      obstacle === null ? '' : `Reason: ${obstacle}.`,
    );
  if (damage !== null)
    return notice(
      `The log of ${id} is damaged: ${damage}.`,
      'bad',
      'See docs/how-to/runbooks/log-damaged.md.',
    );
  if (!consul.reachable)
    return notice(
      'Consul is not responding. Reads and writes continue, but no other leader can be elected until it is back.',
      'warn',
    );
  if (consul.error !== null)
    return notice(`Consul reports an error: ${consul.error}. No other leader can be elected.`, 'warn');
  if (gone.length > 0)
    return notice(
      `${gone.join(' and ')} ${gone.length > 1 ? 'are' : 'is'} not connected to ${role === 'leader' ? 'the leader' : id}.`,
      'warn',
    );
  if (label.enabled && !label.inSync)
    return notice('The pod’s role label is wrong, so the leader Service may route to the wrong pod.', 'warn');
  const where = role === 'leader' ? `${id} leads` : `${id} follows ${leader.id}`;
  notice(`${where} in epoch ${epoch}.`, 'good');
}

/** @param {string} text @param {'good' | 'warn' | 'bad'} kind */
function notice(text, kind, more = '') {
  const node = byId('notice');
  node.className = `notice ${kind}`;
  fill(node, [
    element('span', {}, text),
    ...(more === '' ? [] : [element('span', { className: 'more' }, more)]),
  ]);
}

async function askStats() {
  const since = samples.at(-1)?.time ?? 0;
  try {
    /** @type {Stats} */
    const stats = await getJson(`api/v1/stats?since=${since}`);
    samples = [...samples, ...stats.samples].slice(-stats.maxSamples);
  } catch {
    // The status shows that the logger does not answer; the charts show a gap.
  }
  showStats(samples);
}

async function askTopics() {
  // The usage costs the logger reads, so it is only asked for while it is shown.
  const path = byId('topics').hidden ? 'api/v1/topics' : 'api/v1/topics?usage=true';
  // The status shows that the logger does not answer.
  /** @type {{ topics: TopicInfo[] } | null} */
  const answer = await getJson(path).catch(() => null);
  if (answer === null) return;
  logsSee(answer.topics);
  showTopics(answer.topics);
  // Thousands of topics are megabytes.
  if (answer.topics.length > TOPICS_SHOWN_MAX) await sleep(answer.topics.length * 3);
}

async function askGroups() {
  try {
    /** @type {{ groups: GroupInfo[], total?: number }} */
    const { groups, total } = await getJson(`api/v1/groups?limit=${GROUPS_MAX}&forward=true`);
    showGroups(groups, total);
  } catch (error) {
    showGroupsUnknown(error);
  }
}

/** @param {Status} status */
async function askHistory({ epoch, leader }) {
  if (epoch === historyEpoch && !changedLately && Date.now() - historyAtMs < HISTORY_MS) return;
  try {
    /** @type {{ epochs: LeadershipEpoch[] }} */
    const { epochs } = await getJson('api/v1/history');
    showHistory(epochs, leader === null ? null : epoch);
    changedLately = showChange(epochs);
    // The epoch's first record, which dates it, may follow a moment later.
    if (epochs[0]?.epoch === epoch && epochs[0].start !== null) historyEpoch = epoch;
    historyAtMs = Date.now();
  } catch {
    // Tried again with the next status.
  }
}
