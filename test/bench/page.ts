// Writes the measured parts of docs/reference/performance.md. It replaces the text between `<!-- NAME: … -->` and
// `<!-- end of NAME -->`; the rest of the page is written by hand.
import manifest from '../../package.json' with { type: 'json' };

export { tableOf } from './table.ts';

export const PAGE = new URL('../../docs/reference/performance.md', import.meta.url);

/** The paragraph that follows each table. */
export const VERSION_LINE = `Version ${manifest.version}.`;

export interface Section {
  readonly name: string;
  readonly table: string;
}

/** Inserts the text of each section, and the version, into `page`. Throws if the page has no place for it. */
export function withSections(page: string, sections: readonly Section[]): string {
  let text = page;
  for (const { name, table } of sections) {
    const begin = new RegExp(`<!-- ${name}: [^\n]*-->\n`).exec(text);
    const end = text.indexOf(`<!-- end of ${name} -->`);
    if (begin === null || end < begin.index) throw new Error(`the page has no place for ${name}`);
    text = `${text.slice(0, begin.index + begin[0].length)}\n${table}\n\n${VERSION_LINE}\n\n${text.slice(end)}`;
  }
  return text;
}
