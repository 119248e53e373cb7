// The tables of docs/reference/performance.md that are measured row by row.
import { readFile, writeFile } from 'node:fs/promises';
import { PAGE, VERSION_LINE } from '../../bench/page.ts';

/** Prints a row; with `write`, it replaces the page's last row that has the same first cell, and that table's version. */
export async function report(cells: readonly (string | number)[], write: boolean): Promise<void> {
  const row = `| ${cells.join(' | ')} |`;
  console.log(row);
  if (!write) return;
  const lines = (await readFile(PAGE, 'utf8')).split('\n');
  const at = lines.findLastIndex((line) => line.startsWith(`| ${cells[0]} |`));
  if (at === -1) throw new Error(`the page has no row "${cells[0]}"`);
  const versionAt = lines.findIndex((line, index) => index > at && line.startsWith('Version '));
  await writeFile(PAGE, lines.with(at, row).with(versionAt, VERSION_LINE).join('\n'));
}
