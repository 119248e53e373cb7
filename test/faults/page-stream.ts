// `page-stream.ts ADDRESS` prints every line that the page's own search code gets from `dlog page` at that address: the stored ones, and
// then its stream. A browser would keep only the last hundred.
import { setTimeout as sleep } from 'node:timers/promises';
import { isEvent } from '../../src/common/display/pod-lines.ts';
import { findRows, followRows, slim } from '../../src/interfaces/web/search/requests.ts';

const RETRY_MS = 1000;
const VIEW = { topic: 'pods*', q: '', since: 'all', until: '', order: 'newest' };

const fetchAbsolute = fetch;
globalThis.fetch = (path, options) => fetchAbsolute(new URL(path, process.argv[2]), options);
Object.defineProperty(globalThis, 'sessionStorage', { value: { getItem: () => null } });
const { signal } = new AbortController();

function print(row): void {
  if (!isEvent(row)) console.log(row.line);
}

/** Resolves with the cursor for the stream. Like a user, it searches again while the page says that topics are missing. */
async function printStored(): Promise<string> {
  const rows = [];
  const onRow = (row) => rows.push(slim(row));
  let end = null;
  do {
    end = await findRows(VIEW, { limit: 1000, cursor: end?.cursor ?? null, signal, onRow }).catch(
      console.error,
    );
    if (end === undefined || end.partial) return sleep(RETRY_MS).then(printStored);
  } while (!end.complete);
  for (const row of rows.reverse()) print(row);
  return end.follow;
}

let cursor = await printStored();
function onRow(row, next: string): void {
  print(row);
  cursor = next;
}
for (;;) {
  await followRows(VIEW, { cursor, signal, onOpen() {}, onGap: console.error, onRow }).catch(({ message }) =>
    console.error(message),
  );
  await sleep(RETRY_MS);
}
