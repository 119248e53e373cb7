// Writes the measured parts of the manual. It replaces the text between `<!-- NAME: … -->` and `<!-- end of NAME -->`, in
// whichever page has these markers. The rest of each page is written by hand.
import { readFile, writeFile } from 'node:fs/promises';
import { availableParallelism, cpus, totalmem } from 'node:os';
import manifest from '../../package.json' with { type: 'json' };

export const PAGE = new URL('../../docs/reference/performance.md', import.meta.url);
export const PAGES: readonly URL[] = [PAGE, new URL('../../docs/how-to/size.md', import.meta.url)];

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

/** Writes the section, followed by its version and machine. Rejects if no page has its markers. */
export async function writeSection(section: Section, pages = PAGES): Promise<void> {
  const { name, table, machine = thisMachine() } = section;
  const content = `${table}\n\nMeasured with version ${manifest.version} on ${machine}.`;
  for (const page of pages) {
    const text = withSection(await readFile(page, 'utf8'), name, content);
    if (text !== null) return writeFile(page, text);
  }
  throw new Error(`the manual has no place for ${name}`);
}

/** Null if `page` lacks the markers of `name`. */
export function withSection(page: string, name: string, content: string): string | null {
  const begin = new RegExp(`<!-- ${name}: [^\n]*-->\n`).exec(page);
  const end = page.indexOf(`<!-- end of ${name} -->`);
  if (begin === null || end < begin.index) return null;
  return `${page.slice(0, begin.index + begin[0].length)}\n${content}\n\n${page.slice(end)}`;
}
