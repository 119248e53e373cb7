// Checks the documentation as a whole: the target of each link must exist, each page must be reachable from
// the index, and all commands, variables, values and files that the pages name must exist.
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { defineCommands } from '../../../src/cli/command-line.ts';
import { KNOWN_VARIABLES } from '../../../src/common/config.ts';
import { type Page, parsePage } from '../../support/markdown.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const paths = globSync('**/*.md', {
  cwd: ROOT,
  exclude: (name) => /^(node_modules|dist)$/.test(name),
}).sort();
const pages = new Map<string, Page>(paths.map((path) => [path, parsePage(read(path))]));
const isOutside = (link: string): boolean => /^[a-z]+:/.test(link);

/**
 * The page or file that a link in `page` points to, relative to the root of the repository, and its anchor or
 * ''.
 */
function target(page: string, link: string): { path: string; anchor: string } {
  const [file = '', anchor = ''] = decodeURI(link).split('#');
  return { path: file === '' ? page : relative(ROOT, join(ROOT, dirname(page), file)), anchor };
}

/** All matches of `find`, each with its pages. Only searches code unless `inText` is set. */
function named(find: RegExp, inText = false): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const [path, { text, code }] of pages)
    for (const piece of inText ? [text] : code)
      for (const [, name] of piece.matchAll(find))
        found.set(name as string, [...(found.get(name as string) ?? []), path]);
  return found;
}

/** Fails with the names that do not exist, and their pages. */
function assertAll(found: Map<string, string[]>, exists: (name: string) => boolean): void {
  assert.ok(found.size > 0, 'nothing was looked at');
  const missing = [...found]
    .filter(([name]) => !exists(name))
    .map(([name, where]) => `${name} in ${where[0]}`);
  assert.deepEqual(missing, []);
}

test('every relative link leads to an existing file and heading', () => {
  assert.ok(pages.size > 30);
  const broken: string[] = [];
  for (const [page, { links }] of pages)
    for (const link of links.filter((link) => !isOutside(link))) {
      const { path, anchor } = target(page, link);
      if (path.startsWith('..') || !existsSync(join(ROOT, path)))
        broken.push(`${page}: ${link}: no such file`);
      else if (anchor !== '' && !pages.get(path)?.anchors.has(anchor))
        broken.push(`${page}: ${link}: no such heading`);
    }
  assert.deepEqual(broken, []);
});

test('every page of docs/ is reachable from docs/README.md', () => {
  const seen = new Set(['docs/README.md']);
  for (const page of seen)
    for (const link of pages.get(page)?.links ?? []) {
      if (isOutside(link)) continue;
      const { path } = target(page, link);
      if (path.startsWith('docs/') && pages.has(path)) seen.add(path);
    }
  assert.deepEqual(
    paths.filter((path) => path.startsWith('docs/') && !seen.has(path)),
    [],
  );
});

test('every mentioned npm script exists', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
  assertAll(named(/\bnpm run ([a-z][a-z0-9:-]*)/g), (name) => name in scripts);
});

test('every mentioned variable DLOG_… is read by a program', () => {
  assertAll(named(/\b(DLOG_[A-Z_]*[A-Z])\b/g, true), (name) => KNOWN_VARIABLES.has(name));
});

test('every mentioned command of dlog exists', () => {
  const words = new Set(['help', ...defineCommands().commands.map((command) => command.name())]);
  const found = named(/(?:^|[`(]|\$ |\| |&& )dlog ([a-z][a-z-]*)/g);
  // The changelog must be able to name a removed command.
  const isHistory = (name: string) => found.get(name).every((page) => page === 'CHANGELOG.md');
  assertAll(found, (name) => words.has(name) || isHistory(name));
});

test('every chart value in a helm command exists', () => {
  const values = parse(read('charts/distributed-logger/values.yaml')) as Record<string, unknown>;
  // Below an empty map any name may be set: tolerations, annotations.
  const exists = (name: string): boolean => {
    let at: unknown = values;
    for (const part of name.split('.')) {
      if (typeof at !== 'object' || at === null) return false;
      if (Object.keys(at).length === 0) return true;
      if (!(part in at)) return false;
      at = (at as Record<string, unknown>)[part];
    }
    return true;
  };
  assertAll(
    named(/(?<!dlog topics .*)--set(?:-json|-string)?[ =]['"]?([a-z][a-zA-Z.]*)(?:\[\d+\])?=/g),
    exists,
  );
});

test('every mentioned file of the repository exists', () => {
  const FILES = /(?:^|[\s(=])((?:src|test|scripts|charts|k8s|docs)\/[\w./-]*\w)/g;
  assertAll(named(FILES), (path) => existsSync(join(ROOT, path)));
});
