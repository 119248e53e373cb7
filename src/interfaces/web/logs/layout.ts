// Whether the chart and the sidebar are folded, and whether rows wrap. Each choice is a class of the Logs view.
import { signal } from '@preact/signals';
import { mediaSignal } from '../parts/hooks.ts';
import { Choices } from '../storage.ts';

export const layout = new Choices('dlog-layout');
/** As in logs.css. There the sidebar pushes the rows down, so each visit begins without it. */
const isNarrow = mediaSignal('(max-width: 860px)');
const hasNarrowSidebar = signal(false);

export const hasSidebar = (): boolean =>
  isNarrow.value ? hasNarrowSidebar.value : !layout.has('no-sidebar');

export function toggleSidebar(): void {
  if (isNarrow.value) hasNarrowSidebar.value = !hasNarrowSidebar.value;
  else layout.toggle('no-sidebar');
}

export const layoutClasses = (): string =>
  [...['no-chart', 'wrapped'].filter((choice) => layout.has(choice)), hasSidebar() ? '' : 'no-sidebar'].join(
    ' ',
  );
