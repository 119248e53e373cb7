// Extracts the parts of a Markdown page that the documentation's tests check: headings with GitHub's anchors,
// links and code.

export interface Page {
  /** The valid fragments for links to this page, without `#`. */
  readonly anchors: ReadonlySet<string>;
  /** Targets of links and images, as written. */
  readonly links: readonly string[];
  /** All text, code included. */
  readonly text: string;
  /** The lines of fenced blocks, and each piece of inline code. */
  readonly code: readonly string[];
}

const FENCE = /^ {0,3}(```+|~~~+)/;
const HEADING = /^#{1,6} +(.+?)(?: +#+)?$/;
const LINK = /!?\[(?:[^\]\\]|\\.)*\]\(<?([^)\s>]+)>?(?: "[^"]*")?\)/g;
const LINKED_IMAGE = /\]\(([^)\s]+)\)/g;
const INLINE_CODE = /`+([^`]+)`+/g;

/** GitHub's name for a heading: lower case, dashes for blanks, and no punctuation but dashes and underscores. */
const slugOf = (heading: string): string =>
  heading
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{M}\p{N}\p{Pc} -]/gu, '')
    .replaceAll(' ', '-');

export function parsePage(text: string): Page {
  const anchors = new Set<string>();
  const links: string[] = [];
  const code: string[] = [];
  let fence: string | null = null;
  for (const line of text.split('\n')) {
    const mark = FENCE.exec(line)?.[1];
    if (fence !== null) {
      if (mark?.startsWith(fence)) fence = null;
      else code.push(line);
      continue;
    }
    if (mark) {
      fence = mark;
      continue;
    }
    const heading = HEADING.exec(line)?.[1];
    if (heading !== undefined) addAnchor(anchors, slugOf(heading));
    for (const [, inline] of line.matchAll(INLINE_CODE)) code.push(inline as string);
    const prose = line.replaceAll(INLINE_CODE, '');
    for (const pattern of [LINK, LINKED_IMAGE])
      for (const [, target] of prose.matchAll(pattern))
        if (!links.includes(target as string)) links.push(target as string);
  }
  if (fence !== null) throw new Error('a fenced block is not closed');
  return { anchors, links, text, code };
}

/** A second heading of the same name gets a number. */
function addAnchor(anchors: Set<string>, slug: string): void {
  let name = slug;
  for (let number = 1; anchors.has(name); number++) name = `${slug}-${number}`;
  anchors.add(name);
}
