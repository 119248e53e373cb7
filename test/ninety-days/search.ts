// Searches as a user does, and compares the rows with the model.
import assert from 'node:assert/strict';
import type { SearchEnd, SearchRow } from '../../src/common/contract/search.ts';
import type { Call } from './installation.ts';
import { idOf, type Line } from './model.ts';
import type { World } from './world.ts';

export interface Page {
  readonly rows: SearchRow[];
  readonly end: SearchEnd;
}

/** Covers the namespaces' topics, and the users' topics with similar names. */
const DEFAULTS = { topic: 'pods*', limit: '100000' };

export const pathOf = (parameters: Record<string, string>, route = '/api/v1/search'): string =>
  `${route}?${new URLSearchParams({ ...DEFAULTS, ...parameters })}`;

export function pageOf(answer: string): Page {
  const rows = answer
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const { end } = rows.pop();
  assert.ok(end && end.reason !== 'error', `a search ended with ${JSON.stringify(end)}`);
  return { rows, end };
}

/** Follows the cursors to the end. `callOf` chooses the logger and the user for each page. `end` is that of the first page. */
export async function search(
  world: World,
  parameters: Record<string, string>,
  callOf: (page: number) => Call,
): Promise<Page> {
  const pages: Page[] = [];
  do {
    const cursor = pages.at(-1)?.end.cursor;
    const path = pathOf({ ...parameters, ...(cursor && { cursor }) });
    pages.push(pageOf(await world.installation.succeed(path, callOf(pages.length))));
  } while (!pages.at(-1).end.complete);
  return { rows: pages.flatMap(({ rows }) => rows), end: pages[0].end };
}

export const textOf = (row: SearchRow): string => row.line ?? row.value;

/** Fails unless the rows are those of `lines` that are still kept, each with its topic and source. */
export function compareRows(
  { model }: World,
  what: string,
  rows: readonly SearchRow[],
  lines: readonly Line[],
): void {
  model.compare(
    what,
    rows.map(textOf),
    lines.filter(({ isGone }) => !isGone),
  );
  for (const row of rows) {
    const { topic, source } = model.lines.get(idOf(textOf(row)));
    const found = [row.topic, row.source?.namespace, row.source?.pod, row.source?.service];
    assert.deepEqual(found, [topic, source?.namespace.name, source?.pod, source?.app]);
  }
}
