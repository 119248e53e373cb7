// What the README's install keeps on a volume without a bucket. A test of the chart compares these values with the rendered ones.

export const VOLUME_BYTES = 8 * 2 ** 30;
/** The budget of the pods' topics. It counts their records, but not their index. */
export const BUDGET_BYTES = VOLUME_BYTES / 2;
export const AGE_DAYS = 30;

/** `share` is the size of the stored records, as a share of their text. */
export const historyDays = (gigabytesPerDay: number, share: number): number =>
  Math.min(AGE_DAYS, BUDGET_BYTES / (gigabytesPerDay * 1e9 * share));
