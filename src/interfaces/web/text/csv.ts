// CSV as RFC 4180 has it, for spreadsheets, which must not run a log line as a formula.

type Cell = string | number | null | undefined;
/** The names of the columns come first. */
export type Table = readonly (readonly Cell[])[];

const NUMBER = /^[-+]?\d+(?:\.\d+)?(?:e[-+]?\d+)?$/i;
/** Spreadsheets in some languages also take the wide forms of these signs. */
const FORMULA = /^[\t\r\n]|^\s*[-=+@－＝＋＠]/;

/** An apostrophe marks a cell as text. */
function cellOf(value: Cell) {
  if (typeof value !== 'string') return String(value ?? '');
  const text = FORMULA.test(value) && !NUMBER.test(value) ? `'${value}` : value;
  return `"${text.replaceAll('"', '""')}"`;
}

/** Without this mark, Excel does not read UTF-8. */
export const CSV_START = '\ufeff';

export const csvLine = (cells: readonly Cell[]) => `${cells.map(cellOf).join()}\r\n`;
