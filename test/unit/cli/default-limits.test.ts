// A pipe gets all matches, and an output that stops at a default limit says so.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { run } from '../../../src/cli/run.ts';
import { LogClient } from '../../../src/client/index.ts';
import { send, startApi } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';

/** More than one page. */
const LINES = 1150;
const { url } = await startApi({ after });
const lines = Array.from(
  { length: LINES },
  (_, n) => `ms=${n} field${n % 120}=1 group=${n < 100 ? 'few' : 'many'}`,
);
await send(`${url}/api/v1/lines`, { body: lines.join('\n') });

async function dlog(args, options?) {
  const ran = runInProcess([...args.split(' '), '--url', url], options);
  assert.equal(await ran.done, null);
  return { rows: ran.output.split('\n').length - 1, notes: ran.notes.join('\n') };
}

test('a pipe gets all matches unless the user sets a limit', async () => {
  for (const form of ['', ' --json', ' --plain', ' --format %o', ' --json --sort time'])
    assert.deepEqual(await dlog(`search${form}`), { rows: LINES, notes: '' }, form);
  assert.deepEqual(await dlog('search --json -n 7'), { rows: 7, notes: '' });
});

test('a default limit is reported, also with --json', async () => {
  for (const [args, note, isScreen = false] of [
    ['search', /stopped at the newest 100;/, true],
    ['search -C 0', /stopped at the newest 100;/],
    ['search --highest ms', /these are 100 of 1,150 matches/],
    ['fields', /stopped at the 100 most frequent fields/],
    ['logs -A', /--tail shows earlier lines/, true],
  ])
    for (const form of ['', ' --json']) assert.match((await dlog(args + form, { isScreen })).notes, note);
});

test('a limit that cuts nothing is not reported', async () => {
  for (const args of ['search --highest ms group:few', 'search ms:<99', 'fields ms:<50'])
    assert.equal((await dlog(`${args} --json`, { isScreen: true })).notes, '', args);
});

test('the next page is not requested before the pipe has taken the last one', async (t) => {
  let [pages, rows] = [0, 0];
  const { search } = LogClient.prototype;
  t.mock.method(LogClient.prototype, 'search', async function* (options) {
    for await (const page of search.call(this, options)) {
      pages += 1;
      yield page;
    }
  });
  const pagesAt = [];
  let isFull = false;
  await run(parseArguments(['search', '--json', '--url', url], {}), {
    ...{ isScreen: false, progress: null, signal: new AbortController().signal, note: assert.fail },
    out(text) {
      assert.equal(isFull, false);
      rows += String(text).split('\n').length - 1;
      isFull = true;
      return false;
    },
    async drained() {
      await new Promise(setImmediate);
      pagesAt.push(pages);
      isFull = false;
    },
  });
  assert.deepEqual([rows, pagesAt[0], pagesAt.at(-1)], [LINES, 1, 2]);
});
