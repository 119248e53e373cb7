// Counts that take several requests, against scripted loggers.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { run } from '../../../../src/cli/run.ts';
import { json, problem, ScriptedLogger } from '../../client/scripted-logger.ts';

const LISTS = { buckets: [], groups: [], fields: [], patterns: [] };
const counted =
  (searched: number, cursor?: string, afterMs = 0) =>
  async ({ response }) => {
    await sleep(afterMs);
    json(response, 200, {
      ...LISTS,
      complete: searched === 100,
      matches: searched,
      searched,
      total: 100,
      cursor,
    });
  };

/** The last step repeats. `defaults` replaces those of the command line. */
async function dlog(t, line: string, script, defaults = {}) {
  const logger = await ScriptedLogger.start(t, script, script.at(-1));
  const output = [];
  const drawn = [];
  const terminal = {
    signal: new AbortController().signal,
    progress: { write: (text) => drawn.push(text), columns: 80 },
    out: (text) => output.push(text),
    note() {},
  };
  const invocation = parseArguments([...line.split(' '), '--topic', 'app', '--url', logger.url], {});
  const error = await run({ ...invocation, ...defaults }, terminal).then(
    () => null,
    (failure) => failure,
  );
  const sent = (name) => logger.received.map(({ url }) => new URL(url, logger.url).searchParams.get(name));
  return { output: output.join(''), drawn, error, cursors: sent('cursor'), timeouts: sent('timeout') };
}

describe('a long count in dlog', () => {
  for (const command of ['search --count', 'stats', 'fields', 'patterns'])
    it(`${command} prints only the whole result, also after a lost connection`, async (t) => {
      const lost = ({ response }) => void response.destroy();
      const { output, error, cursors } = await dlog(t, `${command} --json`, [
        counted(40, 'a'),
        lost,
        counted(10, 'b'),
        counted(100),
      ]);
      assert.deepEqual([error, JSON.parse(output).matches, cursors], [null, 100, [null, 'a', 'a', 'b']]);
    });

  const slow = () => Array.from({ length: 10 }, (_, at) => counted(10 * (at + 1), 'a', 250));

  it('outlasts the default of --timeout, with a progress bar that it erases', async (t) => {
    const { output, error, drawn } = await dlog(t, 'search --count', slow(), { timeoutMs: 2400 });
    assert.deepEqual([error, output], [null, '100\n']);
    assert.match(drawn.at(-2), /90 % {2}90 of 100 records searched$/);
    assert.equal(drawn.at(-1), '\r\u001b[2K');
  });

  it('fails at a given --timeout', async (t) => {
    const { error, cursors } = await dlog(t, 'search --count --timeout 600ms', slow());
    assert.ok(error !== null && cursors.length <= 2);
  });

  it('prints the part and fails if the count cannot be continued', async (t) => {
    const { output, error } = await dlog(t, 'search --count', [counted(5, 'a'), counted(70)]);
    assert.deepEqual([output, error.code], ['70\n', 'not-in-time']);
  });

  it('waits while the logger has too many long scans, and goes on', async (t) => {
    const { output, error, cursors } = await dlog(t, 'search --count', [
      counted(5, 'a'),
      problem('too-many-requests'),
      counted(100),
    ]);
    assert.deepEqual([error, output, cursors], [null, '100\n', [null, 'a', 'a']]);
  });

  it('spends a short --timeout on one request, which gives way to nobody', async (t) => {
    const { timeouts } = await dlog(t, 'search --count --timeout 20s', [counted(100)]);
    assert.deepEqual(timeouts, ['16000']);
  });
});
