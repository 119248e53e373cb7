// Asks the loggers what has changed. Above the tabs it names each workload that is in trouble, with the cause. A healthy namespace gets no list.
import { messageOf } from './api.js';
import { byId, element, fill, say } from './dom.js';
import { withTerm } from './filters.js';
import { moment } from './format.js';
import { showMarks } from './histogram.js';
import { inOrder } from './line.js';
import { currentView, typedQuery, viewButton } from './navigation.js';
import { nameOf, showChanges } from './patterns.js';
import { isHeld } from './rows.js';
import { summaryOf } from './search.js';

/** @import { SearchChanges } from '../contract/search.ts' */

/** The answer reads two periods, so it is renewed less often than the chart. */
const RENEWAL_MS = 30_000;
const SOURCE_WORD = /^(?:|AND|OR|NOT|-?(?:namespace|workload|workload_kind|pod|container):.+)$/;
/** A healthy rollout has a few warnings too, such as failed probes. */
const WARNINGS_MIN = 5;

let dueMs = 0;
/** The search that gave the marks. They stay while its query is narrowed, since rollouts do not match a query for lines. */
let marked = { topic: '', q: '' };

/** Does not reject. @param {import('./view.js').View} view @param {boolean} isRenewed @param {AbortSignal} signal */
export async function loadChanges(view, isRenewed, signal) {
  const isOfSources = view.q.split(/[\s()]+/).every((word) => SOURCE_WORD.test(word));
  if (view.topic !== marked.topic || !view.q.startsWith(marked.q)) showMarks([]);
  if (view.since === 'all' || !(isOfSources || view.show === 'patterns')) return showTrouble(null);
  if (isRenewed && (Date.now() < dueMs || isHeld())) return;
  dueMs = Date.now() + RENEWAL_MS;
  try {
    const answer = await summaryOf('changes', view, { limit: 100, timeout: '25s' }, signal);
    showTrouble(answer);
    if (!isOfSources) return;
    marked = view;
    showMarks(answer.events);
  } catch (error) {
    if (!signal.aborted) say(byId('trouble-note'), `Changes and crashes are unknown: ${messageOf(error)}`);
  }
}

/** A row has a workload's most severe changes, or else its crash. Beside the patterns, a rollout gets one too. @param {SearchChanges | null} answer */
export function showTrouble(answer) {
  const { changes = [], events = [], complete = true } = answer ?? {};
  /** @type {Map<string, HTMLElement>} */
  const rows = new Map();
  /** @param {string} name @param {string} level @param {string} text @param {string} query */
  const add = (name, level, text, query, state = '') => {
    const lines = () => ({ q: withTerm(typedQuery(), `(${query})`), show: 'lines' });
    const cells = [element('b', {}, name), element('div'), element('p', {}, state)];
    if (!rows.has(name)) rows.set(name, element('li', { className: `${level}-level` }, ...cells));
    const causes = rows.get(name)?.querySelector('div');
    // Of two new errors, either may be the one that matters.
    if (causes && causes.childElementCount < (level === 'error' ? 2 : 1))
      causes.append(viewButton(text, text, 'name', lines));
  };
  const crashed = events.filter(({ kind }) => kind === 'crash').map(nameOf);
  for (const { change, level = 'line', count, workloads, cause, pattern, query, example } of changes) {
    // An empty line says nothing, and the back-off is only a symptom of the crash.
    if (change === 'stopped' || /^$|^BackOff: Back-off restarting/.test(cause ?? pattern)) continue;
    const isEvent = example.source?.stream === 'event';
    const isOfKubernetes = isEvent && !pattern.startsWith('Unhealthy');
    const isSevere = level === 'warn' ? count >= WARNINGS_MIN || isOfKubernetes : /error|fatal/.test(level);
    // The last words of a program may have no level.
    for (const name of workloads.map((one) => nameOf(one) || (isEvent ? 'cluster' : '')))
      if (isSevere || (/warn|line/.test(level) && crashed.includes(name)))
        add(name, level, inOrder(cause ?? pattern.replaceAll('<_>', '…')), query, `${change} ${level}`);
  }
  for (const event of events) {
    const { kind, message, query, times } = event;
    const [name, text] = [nameOf(event), inOrder(message)];
    if (kind === 'crash' || currentView().show === 'patterns') add(name, kind, text, query);
    const crash = `${times.length}× ${text.replace(/^\w+: Container \S+ /, '')}`;
    const short = kind === 'crash' ? crash : `rollout ${moment(times.at(-1) ?? 0)}`;
    rows.get(name)?.lastChild?.appendChild(element('span', { className: kind, title: text }, short));
  }
  // Crashed workloads come first, since most new errors leave their program running.
  const names = [...rows.keys()].sort((a, b) => Number(crashed.includes(b)) - Number(crashed.includes(a)));
  fill(
    byId('trouble'),
    names.flatMap((name) => rows.get(name) ?? []),
  );
  say(byId('trouble-note'), complete ? '' : 'Changes are unknown: time ran out, or topics are missing.');
  showChanges(answer);
}
