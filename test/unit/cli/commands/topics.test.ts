import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { LogClient } from '../../../../src/client/index.ts';
import { answer, ScriptedLogger } from '../../client/scripted-logger.ts';

for (const words of [['topics'], ['topics', 'usage'], ['topics', '--json']])
  test(`dlog ${words.join(' ')} says if its list is incomplete`, async (t) => {
    const partitions = [{ partition: 0, first: 0, commit: 1 }];
    const topics = [{ name: 'pods.shop', id: 'a', first: 0, commit: 1, partitions, settings: {} }];
    const logger = await ScriptedLogger.start(t, [
      answer(200, { topics }),
      answer(200, { topics, partial: true }),
    ]);
    await using client = new LogClient({ target: logger.url });
    const invocation = parseArguments([...words, '--url', logger.url], {});
    const notes = [];
    const terminal = {
      signal: t.signal,
      out: (text) => assert.match(text, /pods\.shop/),
      note: (text) => notes.push(text),
    };
    await invocation.behaviour.act({ client, invocation, terminal });
    assert.deepEqual(notes, []);
    await invocation.behaviour.act({ client, invocation, terminal });
    assert.match(notes.join(), /^dlog: this list is incomplete/);
  });
