// What the user is doing with the results, which only the browser knows. Rows must not move away under somebody who reads them.

const find = (selector: string): Element | null => document.querySelector(selector);

function hasSelection(): boolean {
  const selection = getSelection();
  return selection?.isCollapsed === false && find('#log')?.contains(selection.anchorNode) === true;
}

/** On a narrow screen the whole view scrolls, and the user must scroll to see even the first row. */
function isPastFirstRow(): boolean {
  const [first, main] = [find('#log .line'), find('#main')].map((one) => one?.getBoundingClientRect());
  return first !== undefined && main !== undefined && first.height > 0 && first.bottom <= main.top;
}

export const isListRead = (): boolean =>
  find('#log:active, #log .opened, #log .row :focus-visible') !== null ||
  hasSelection() ||
  Boolean(find('#log-scroll')?.scrollTop) ||
  isPastFirstRow();

/** Undoes all that `isListRead` looks at, except for the opened rows. */
export function stopReading(): void {
  const box = document.querySelector<HTMLElement>('#log-scroll');
  if (find('#log')?.contains(document.activeElement)) box?.focus({ preventScroll: true });
  if (hasSelection()) getSelection()?.removeAllRanges();
  box?.scrollTo({ top: 0 });
  if (isPastFirstRow()) box?.scrollIntoView();
}

export const isChoosingPattern = (): boolean => find('#patterns .choice:hover') !== null;
