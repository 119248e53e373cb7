/**
 * The lowest index from 0 to `length` for which `isAfter` is true. It must be true for all higher ones
 * too.
 */
export function binarySearch(length: number, isAfter: (at: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAfter(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
