// Lays out rows of figures: aligned for a terminal, or as Markdown or a chart for the page.

/** Numbers are rounded, so give an exact count as a string. A cell without a value is empty. */
export type Cell = string | number | undefined;
/** Cells by the headings of their columns, which name the unit. */
export type Row = Readonly<Record<string, Cell>>;

const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const TWO_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const IS_FIGURE = /^([\d.,]+( \S+)?)?$/;

export const shown = (cell: Cell): string =>
  typeof cell === 'number' ? THREE_DIGITS.format(cell) : (cell ?? '');

/** For the page. A third digit of a measurement would not survive a second run. */
export const published = (cell: Cell): string =>
  typeof cell === 'number' ? TWO_DIGITS.format(cell) : (cell ?? '');

/** Formats text as inline code. The text may contain single backticks. */
export const code = (text: string): string => (text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``);

/** The headings and the rows, without empty columns. A single row is turned into a list, which fits any screen. */
function gridOf(rows: readonly Row[], format: (cell: Cell) => string): string[][] {
  const headings = [...new Set(rows.flatMap(Object.keys))].filter((heading) =>
    rows.some((row) => row[heading] !== undefined),
  );
  if (rows.length === 1)
    return [['figure', 'value'], ...headings.map((heading) => [heading, format(rows[0]?.[heading])])];
  return [headings, ...rows.map((row) => headings.map((heading) => format(row[heading])))];
}

/** Figures are aligned to the right, and text to the left. */
export function aligned(rows: readonly Row[]): string {
  const grid = gridOf(rows, shown).slice(rows.length === 1 ? 1 : 0);
  const pads = (grid[0] ?? []).map((_, column) => {
    const cells = grid.map((line) => line[column] ?? '');
    const width = Math.max(...cells.map(({ length }) => length));
    const isText = column === 0 || !cells.some((cell) => cell !== '' && IS_FIGURE.test(cell));
    return (cell: string) => (isText ? cell.padEnd(width) : cell.padStart(width));
  });
  const lines = grid.map((line) => line.map((cell, column) => pads[column]?.(cell)).join('  '));
  return lines.map((line) => line.trimEnd()).join('\n');
}

export function markdown(rows: readonly Row[]): string {
  const [head = [], ...body] = gridOf(rows, published);
  // A pipe ends a cell, even inside backticks.
  const escaped = body.map((row) => row.map((cell) => cell.replaceAll('|', '\\|')));
  return tableOf(head, escaped);
}

export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
}

export interface Bars {
  /** One for each row. */
  readonly names: readonly string[];
  /** The figure that gives a bar its length, and one that is only written beside it. */
  readonly column: string;
  readonly aside: string;
}

/** For Mermaid. The figures are in the labels, because a short bar cannot be read from the axis. */
export function barChart(rows: readonly Row[], { names, column, aside }: Bars): string {
  const labels = rows.map(
    (row, at) => `"${names[at]}: ${published(row[column])} (${published(row[aside])})"`,
  );
  const lengths = rows.map((row) => Math.round(Number(row[column])));
  return [
    '```mermaid',
    '---',
    'config:',
    '  xyChart: { height: 260 }',
    '  themeVariables: { xyChart: { plotColorPalette: "#3b7dd8" } }',
    '---',
    'xychart-beta horizontal',
    `  x-axis [${labels.join(', ')}]`,
    `  y-axis "${column} (${aside})" 0 --> ${Math.max(...lengths)}`,
    `  bar [${lengths.join(', ')}]`,
    '```',
  ].join('\n');
}
