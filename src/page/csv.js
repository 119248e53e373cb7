// CSV as RFC 4180 has it, for spreadsheets, which must not run a log line as a formula.

const NUMBER = /^[-+]?\d+(?:\.\d+)?(?:e[-+]?\d+)?$/i;
/** Spreadsheets in some languages also take the wide forms of these signs. */
const FORMULA = /^[\t\r\n]|^\s*[-=+@－＝＋＠]/;

/** An apostrophe marks a cell as text. @param {string | number | null | undefined} value */
function cellOf(value) {
  if (typeof value !== 'string') return String(value ?? '');
  const text = FORMULA.test(value) && !NUMBER.test(value) ? `'${value}` : value;
  return `"${text.replaceAll('"', '""')}"`;
}

/** Without this mark, Excel does not read UTF-8. */
export const CSV_START = '\ufeff';

/** @param {readonly (string | number | null | undefined)[]} cells */
export const csvLine = (cells) => `${cells.map(cellOf).join()}\r\n`;
