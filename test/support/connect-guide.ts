// The code blocks of docs/how-to/connect.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const guide = readFileSync(new URL('../../docs/how-to/connect.md', import.meta.url), 'utf8');

export const TOKEN_PATH = '/var/run/logs/token';

/** The blocks below a heading, in which each key of `replacements` is replaced with its value. */
export function blocksOf(heading: string, replacements: Readonly<Record<string, string>> = {}): string[] {
  const section = guide.split(/^#{2,3} /m).find((text) => text.startsWith(`${heading}\n`));
  assert.ok(section, `the guide has no section "${heading}"`);
  return [...section.matchAll(/^```\w+\n([\s\S]*?)^```$/gm)].map(([, code]) =>
    Object.entries(replacements).reduce((text, [from, to]) => text.replaceAll(from, to), code),
  );
}
