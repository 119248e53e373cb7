// Buttons that change the view.
import type { ButtonHTMLAttributes } from 'preact';
import { quoted } from '../../../common/contract/search-terms.ts';
import { inOrder } from '../../../common/display/line.ts';
import { draft, go } from '../address.ts';
import { type Among, type Filter, isFilterable, withFilter } from '../text/filters.ts';
import type { View } from '../view.ts';

type Looks = Pick<ButtonHTMLAttributes, 'id' | 'class' | 'children' | 'aria-pressed' | 'aria-label'>;

export function ViewButton({
  label,
  change,
  ...looks
}: Looks & { label: string; change: () => Partial<View> }) {
  const name = inOrder(label);
  return <button type="button" title={name} aria-label={name} onClick={() => go(change())} {...looks} />;
}

/** Narrows the query. */
export const FilterButton = ({ filter, ...looks }: Looks & { filter: Filter }) => (
  <ViewButton
    label={`${filter.isExcluded ? 'Hide' : 'Only'} ${filter.name}: ${filter.value}`}
    change={() => ({ q: withFilter(draft.peek(), filter) })}
    {...looks}
  />
);

/** The buttons + and −. */
export const FilterSigns = ({ name, value, among = null }: { name: string; value: string; among?: Among }) =>
  isFilterable(name, value) && (
    <>
      <FilterButton filter={{ name, value, isExcluded: false, among }} class="sign">
        +
      </FilterButton>
      <FilterButton filter={{ name, value, isExcluded: true, among }} class="sign">
        −
      </FilterButton>
    </>
  );

/** Searches all topics and all time for a value, under any name. */
export const FindButton = ({ value, ...looks }: Looks & { value: string }) => (
  <ViewButton
    label={`Find ${value} everywhere`}
    change={() => ({ topic: '*', q: quoted(value), since: 'all', until: '', show: 'lines' })}
    {...looks}
  />
);
