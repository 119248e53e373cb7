// The address of the page, as one signal. Everything that the user chooses goes through it, so that links and the Back button work.
import { batch, computed, signal } from '@preact/signals';
import { keepToken, token } from './api.ts';
import { shortHash } from './hash.ts';
import { forgetQueries } from './storage.ts';
import { placeIn, searchOf, type View, viewIn } from './view.ts';

export type Screen = 'logs' | 'trouble' | 'cluster' | 'topics';

interface Address {
  readonly view: View;
  /** The properties of the view that this step has set. Setting one to its former value repeats the search. */
  readonly changed: readonly string[];
  readonly search: string;
  readonly hash: string;
  readonly screen: Screen;
  /** The steps of the history since the last address without a dialog. 0 if there is no such address to return to. */
  readonly dialogSteps: number;
}

/** What an entry of the browser's history keeps beside its address. */
interface Entry extends Partial<Pick<Address, 'screen' | 'dialogSteps'>> {
  /** Stands for the token with which it was made. */
  readonly owner?: string | undefined;
  /** Why the user was signed out. */
  readonly notice?: string;
}

/** A link may name a view, or one of its tables. */
const SCREENS: ReadonlyMap<string, Screen> = new Map([
  ['#trouble', 'trouble'],
  ...['#cluster', '#members', '#history', '#charts'].map((hash) => [hash, 'cluster'] as const),
  ...['#topics', '#groups'].map((hash) => [hash, 'topics'] as const),
]);
/** Browsers keep 50 entries. */
const DIALOG_STEPS_MAX = 40;

export const address = signal<Address>({
  view: viewIn(''),
  changed: [],
  search: '',
  hash: '',
  screen: 'logs',
  dialogSteps: 0,
});
export const view = computed(() => address.value.view);
export const screen = computed(() => address.value.screen);
export const hash = computed(() => address.value.hash);
export const isUtc = computed(() => view.value.zone === 'utc');
/** The query in its box, which may not have been sent yet. */
export const draft = signal('');

/** True while the browser goes back from a dialog, which must not be asked for twice. */
let isLeavingDialog = false;

const ownerNow = (): string | undefined => (token() === null ? undefined : shortHash(token() ?? ''));
const hashOf = (shown: Screen): string => (shown === 'logs' ? '' : `#${shown}`);

/** Makes the browser's present address the page's, with this view. */
function enter(next: Omit<Address, 'search' | 'hash'>): void {
  const entry: Entry = { owner: ownerNow(), screen: next.screen, dialogSteps: next.dialogSteps };
  history.replaceState(entry, '');
  batch(() => {
    if (next.changed.length > 0) draft.value = next.view.q;
    address.value = { ...next, search: location.search, hash: location.hash };
  });
}

/** Reads an address that the browser has gone to. */
function arrive(isFirst: boolean): void {
  isLeavingDialog = false;
  // No page can delete the history, so an entry from before a sign-out is emptied when the user returns to it.
  const { owner = ownerNow() }: Entry = history.state ?? {};
  if (owner !== ownerNow()) history.replaceState(null, '', location.pathname);
  const entry: Entry = history.state ?? {};
  const former = address.peek();
  const place = placeIn(location.hash);
  const isSame = !isFirst && location.search === former.search;
  const given = isSame ? former.view : viewIn(location.search);
  // A link to a record shows its topic behind it.
  if (isFirst) given.topic ||= place?.topic ?? '';
  const canReturn = isSame && (placeIn(former.hash) === null || former.dialogSteps > 0);
  const steps = canReturn && former.dialogSteps < DIALOG_STEPS_MAX ? former.dialogSteps + 1 : 0;
  enter({
    view: given,
    changed: isSame ? [] : Object.keys(given),
    screen: place === null ? (SCREENS.get(location.hash) ?? 'logs') : (entry.screen ?? former.screen),
    dialogSteps: place === null ? 0 : (entry.dialogSteps ?? steps),
  });
}

/** Returns why the user was signed out before this page was loaded, or an empty text. */
export function followAddress(): string {
  const { notice = '' }: Entry = history.state ?? {};
  arrive(true);
  addEventListener('popstate', () => arrive(false));
  // The Back button may restore a page that an earlier token has filled.
  const loadedWith = token();
  addEventListener('pageshow', () => token() === loadedWith || location.reload());
  return notice;
}

/** A query that was typed but not yet sent is part of every change. */
export function go(change: Partial<View>, shown: Screen = 'logs'): void {
  const former = address.peek();
  const all = draft.peek() === former.view.q ? change : { q: draft.peek(), ...change };
  const next = viewIn(searchOf({ ...former.view, ...all }));
  if (searchOf(next) !== location.search || shown !== former.screen || placeIn(location.hash) !== null)
    history.pushState(null, '', location.pathname + searchOf(next) + hashOf(shown));
  enter({ view: next, changed: Object.keys(all), screen: shown, dialogSteps: 0 });
}

/** As `go`, for the controls that the views Logs and Trouble share. */
export const refine = (change: Partial<View>): void => go(change, screen.peek());

/** Chooses this topic if the address names no search and no record. It adds no step to the history. */
export function landOn(topic: string): void {
  if (location.search !== '' || placeIn(location.hash) !== null) return;
  const next = { ...view.peek(), topic };
  history.replaceState(null, '', location.pathname + searchOf(next) + location.hash);
  enter({ ...address.peek(), view: next, changed: [] });
}

/** Takes back the steps that have opened the dialog of a record, so that the Back button then leaves the search. */
export function leaveDialog(): void {
  const former = address.peek();
  if (isLeavingDialog || placeIn(former.hash) === null) return;
  isLeavingDialog = former.dialogSteps > 0;
  if (isLeavingDialog) return void history.go(-former.dialogSteps);
  history.replaceState(null, '', location.pathname + location.search + hashOf(former.screen));
  enter({ ...former, changed: [] });
}

/** Each change of the token loads the page again, so that no part of it keeps what the former token showed. */
export function signIn(text: string): void {
  keepToken(text);
  history.replaceState({ ...history.state, owner: ownerNow() } satisfies Entry, '');
  location.reload();
}

/** `notice` tells the user why, once the page has loaded again. */
export function signOut(notice = ''): void {
  // The address and the earlier queries name topics and values too.
  forgetQueries();
  history.replaceState({ notice } satisfies Entry, '', location.pathname);
  signIn('');
}
