// How shares and estimates of statistics are shown.

/** A share from 0 to 1 in percent, with three digits. Only an exact 0 or 1 is shown as such. */
export function shareText(share: number) {
  const percent = Number((100 * share).toPrecision(3));
  if (percent === 100 && share < 1) return '>99.9%';
  return percent > 0 && percent < 0.001 ? '<0.001%' : `${percent}%`;
}

/** The largest relative error of the distinct counts, or 0 if all are exact. */
export const distinctErrorOf = (groups: import('../contract/search.ts').SearchStats['groups']) =>
  groups
    .flatMap((group) => [group, ...(group.buckets ?? [])])
    .reduce((most, { distinctError = 0 }) => Math.max(most, distinctError), 0);

/** The numbers that a sample or a memory limit makes inexact. */
export const amountsIn = (rows: readonly { readonly bytes?: number }[]): string =>
  rows[0]?.bytes === undefined ? 'counts' : 'counts and bytes';

/** What it means that statistics are not `exact`. A group that was dropped and came back lacks its other records, which moves its share either way. */
export const inexactText = (groups: import('../contract/search.ts').SearchStats['groups']) =>
  `${amountsIn(groups)} may be too low${groups.some(({ share }) => share !== undefined) ? ', and shares too high or too low' : ''}`;
