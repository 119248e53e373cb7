// Decides when a search begins: when the address or the readable topics change.
import { batch } from '@preact/signals';
import type { TopicInfo } from '../../../common/contract/index.ts';
import { address, go, landOn, view } from '../address.ts';
import { cluster } from '../cluster/state.ts';
import { chosenAmong, firstChoiceAmong, isAllPods } from '../topics.ts';
import type { View } from '../view.ts';
import { chosenTopics, search, topicChoice } from './current.ts';
import { loadRows } from './list.ts';
import { PAGE_ROWS, SearchState } from './state.ts';
import { summarize } from './summaries.ts';
import { watchTrouble } from './trouble.ts';

/** A change of only these properties of the view keeps the rows. */
const PRESENTATION = ['columns', 'show', 'stat', 'field', 'share', 'among', 'by', 'zone'];

const namedView = (): View => ({ ...view.peek(), topic: topicChoice.peek() });

export function runSearches(): void {
  address.subscribe(({ changed }) => {
    const former = search.peek();
    if (changed.some((name) => !PRESENTATION.includes(name)))
      // A hidden list may be held at an earlier moment than the counts on the screen.
      begin(former, changed.join() === 'live' && former.view.live && view.peek().show === 'lines');
    else if (changed.length > 0) summarize(former, namedView());
  });
  let known: readonly TopicInfo[] = [];
  cluster.readable.subscribe((topics) => {
    const former = known;
    known = topics ?? [];
    seeTopics(former, known);
  });
}

/** The results of `former` stay until they are replaced. */
function begin(former?: SearchState, freezes = false): void {
  batch(() => {
    search.peek().end();
    const next = new SearchState(namedView(), former, freezes);
    search.value = next;
    // After the caller, which may want more rows.
    if (cluster.readable.peek()?.length) queueMicrotask(() => void loadRows(next));
  });
}

function seeTopics(former: readonly TopicInfo[], present: readonly TopicInfo[]): void {
  if (former.length + present.length === 0) return;
  const firstChoice = former.length === 0 ? firstChoiceAmong(present) : null;
  if (firstChoice !== null) landOn(firstChoice);
  if (former.length === 0 || present.length === 0) return void begin();
  const state = search.peek();
  const searched = chosenAmong(former, state.view.topic);
  const ids = new Set(chosenTopics.peek().map(({ id }) => id));
  const gone = searched.filter(({ id }) => !ids.has(id));
  if (gone.length === 0 && searched.length === ids.size) return;
  // Namespaces come and go all the time, which must not replace the rows that somebody reads, or restart a long search.
  // A live search finds new topics itself.
  const isInUse = state.listed.peek().rows.length > 0 || (state.isCounting && state.finder.hasMore);
  if (!isAllPods(state.view.topic) || !isInUse || ids.size === 0)
    return void begin(gone.length === 0 ? state : undefined);
  if (!gone.some(({ partitions }) => partitions.some(({ first, commit }) => first < commit))) return;
  // `rows` leaves out the lost topics by itself. All else must be counted again.
  state.completions.clear();
  state.marks.value = null;
  summarize(state, namedView(), { keepsFormer: false });
  watchTrouble(state);
}

/** Adds the next page to the list. */
export function loadFurther(): void {
  const state = search.peek();
  if (!state.isFollowing) {
    state.finder.left ||= PAGE_ROWS;
    return void loadRows(state);
  }
  // The live list has dropped its oldest rows, so its cursor no longer continues it.
  go({ live: false });
  search.peek().finder.left = 2 * PAGE_ROWS;
}
