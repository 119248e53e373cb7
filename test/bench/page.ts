// Writes the measured parts of docs/reference/performance.md. It replaces the text between `<!-- NAME: … -->` and
// `<!-- end of NAME -->`; the rest of the page is written by hand.
//
// A hidden comment after each measurement records its version and machine. The page shows them once, in the section `origins`, which
// every write makes again from those comments.
import { readFile, writeFile } from 'node:fs/promises';
import { availableParallelism, cpus, totalmem } from 'node:os';
import manifest from '../../package.json' with { type: 'json' };
import { slugOf } from '../support/markdown.ts';
import { tableOf } from './table.ts';

export const PAGE = new URL('../../docs/reference/performance.md', import.meta.url);

const HEADING = /^#+ (.+)$/;
const ORIGIN = /^<!-- measured with (\S+) on (.+) -->$/;
const BYTES_PER_GIB = 2 ** 30;

export interface Section {
  readonly name: string;
  readonly table: string;
  /** By default this one. */
  readonly machine?: string;
}

export function thisMachine(): string {
  const model = cpus()[0]?.model ?? 'an unknown model';
  return `${availableParallelism()} cores of ${model}, ${Math.round(totalmem() / BYTES_PER_GIB)} GiB`;
}

export async function writeSection(section: Section): Promise<void> {
  await writeFile(PAGE, withSections(await readFile(PAGE, 'utf8'), [section]));
}

/** Inserts the text of each section into `page`. Throws if the page has no place for one. */
export function withSections(page: string, sections: readonly Section[]): string {
  let text = page;
  for (const { name, table, machine = thisMachine() } of sections)
    text = replaced(text, name, `${table}\n\n<!-- measured with ${manifest.version} on ${machine} -->`);
  return replaced(text, 'origins', originsTable(text));
}

function replaced(page: string, name: string, content: string): string {
  const begin = new RegExp(`<!-- ${name}: [^\n]*-->\n`).exec(page);
  const end = page.indexOf(`<!-- end of ${name} -->`);
  if (begin === null || end < begin.index) throw new Error(`the page has no place for ${name}`);
  return `${page.slice(0, begin.index + begin[0].length)}\n${content}\n\n${page.slice(end)}`;
}

/** A row for each version and machine, with links to the headings of its measurements. */
function originsTable(page: string): string {
  const measurements: { version: string; machine: string; link: string }[] = [];
  let heading = '';
  for (const line of page.split('\n')) {
    heading = HEADING.exec(line)?.[1] ?? heading;
    const [, version, machine] = ORIGIN.exec(line) ?? [];
    if (version) measurements.push({ version, machine, link: `[${heading}](#${slugOf(heading)})` });
  }
  const groups = Map.groupBy(measurements, ({ version, machine }) => `${version} ${machine}`);
  const rows = Array.from(groups.values(), (group) => {
    const links = new Set(group.map(({ link }) => link));
    return [group[0].version, group[0].machine, [...links].join(', ')];
  });
  return tableOf(['version', 'machine', 'sections'], rows);
}
