// Writes the measured parts of README.md in this folder. It replaces the text between `<!-- NAME: … -->` and
// `<!-- end of NAME -->`. The rest of the page is written by hand.
import { readFile, writeFile } from 'node:fs/promises';
import { availableParallelism, cpus, totalmem } from 'node:os';
import manifest from '../../package.json' with { type: 'json' };

export const PAGE = new URL('README.md', import.meta.url);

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

/** Writes the section, followed by its version and machine. Rejects if the page lacks its markers. */
export async function writeSection(section: Section, page = PAGE): Promise<void> {
  const { name, table, machine = thisMachine() } = section;
  const content = `${table}\n\nMeasured with version ${manifest.version} on ${machine}.`;
  const text = withSection(await readFile(page, 'utf8'), name, content);
  if (text === null) throw new Error(`the page has no place for ${name}`);
  await writeFile(page, text);
}

/** Null if `page` lacks the markers of `name`. */
export function withSection(page: string, name: string, content: string): string | null {
  const begin = new RegExp(`<!-- ${name}: [^\n]*-->\n`).exec(page);
  const end = page.indexOf(`<!-- end of ${name} -->`);
  if (begin === null || end < begin.index) return null;
  return `${page.slice(0, begin.index + begin[0].length)}\n${content}\n\n${page.slice(end)}`;
}
