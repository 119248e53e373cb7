// Formats shared by commands: aligned columns for people, one JSON object a line for programs.

import type { MemberStatus } from '../common/contract/index.ts';
import { oneLine, type TextOrBytes } from '../common/lib/text.ts';

export { jsonLine } from '../common/lib/text.ts';

/** One line for people, whatever the names in it contain. */
export const line = (text: string): string => `${oneLine(text)}\n`;

const WRITE_BYTES = 64 * 1024;

/** Joins consecutive texts, and consecutive bytes. A write for each line would cost more than the line. */
export function* inFewWrites(parts: readonly TextOrBytes[]): Generator<TextOrBytes> {
  for (let from = 0, to = 0; from < parts.length; from = to) {
    const kind = typeof parts[from];
    for (let size = 0; size < WRITE_BYTES && typeof parts[to] === kind; to += 1)
      size += (parts[to] as TextOrBytes).length;
    const some = parts.slice(from, to);
    yield kind === 'string' ? some.join('') : Buffer.concat(some as Uint8Array[]);
  }
}

/** Aligned columns. A cell stays in its row, whatever it contains. */
export function table(cells: readonly (readonly string[])[]): string {
  const rows = cells.map((row) => row.map(oneLine));
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  return rows
    .map(
      (row) =>
        `${row
          .map((cell, at) => cell.padEnd(widths[at] ?? 0))
          .join('  ')
          .trimEnd()}\n`,
    )
    .join('');
}

export const byId = (a: MemberStatus, b: MemberStatus): number =>
  a.id.localeCompare(b.id, 'en', { numeric: true });

export const memberTable = (members: readonly MemberStatus[]): string =>
  table([
    ['MEMBER', 'ROLE', 'CONNECTED', 'LOG-POSITION', 'LAG', 'PEER'],
    ...members
      .toSorted(byId)
      .map(({ id, role, connected, end, lag, peer }) => [
        id,
        role,
        connected ? 'yes' : 'no',
        end === null ? '?' : String(end),
        lag === null ? '?' : String(lag),
        peer,
      ]),
  ]);
