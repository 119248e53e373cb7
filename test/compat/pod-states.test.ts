// Stored data: 0.7.0 stored and indexed the states of pods like any other line. The archive has such a log, and what 0.7.0 answered
// before the first state arrived. Today's answers must be the same, and only a search that asks for the states finds them.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { testConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { dlog } from './answers.ts';
import { CLUSTER, unpack } from './contents.ts';
import { END_MS } from './generated.ts';
import { withFieldsOf } from './kept.ts';
import { TODAY } from './versions.ts';

const [since, until] = [END_MS - 3_600_000, END_MS].map((ms) => new Date(ms).toISOString());

async function askLoki(api: string, path: string) {
  const url = `${api}/loki/api/v1/${path}&start=${since}&end=${until}`;
  const answer = await fetch(url, { headers: { 'x-scope-orgid': 'pods*' } });
  const text = await answer.text();
  assert.ok(answer.ok, text);
  return JSON.parse(text, (name, value) => (name === 'stats' ? undefined : value));
}

/** The search of 0.7.0 printed 100 matches into a pipe. */
function askDlog(api: string, command: string) {
  const limited = command.replace(/^search --json\b/, '$& -n 100');
  return dlog(TODAY, api, `${limited} --topic pods* --since ${since} --until ${until}`.split(' '));
}

test('the states of pods that 0.7.0 has stored change none of its answers', async (t) => {
  const consulUrls = (await testConsul(t)).urls;
  const loggers = await Loggers.make(t, { consulUrls, count: 1, environment: { DLOG_CLUSTER: CLUSTER } });
  const [logger] = loggers.all;
  const directory = dirname(logger.dataDir);
  unpack('8-states-by-0.7.0', directory);
  const answers = JSON.parse(await readFile(join(directory, 'contents.json'), 'utf8'));
  logger.start();
  await loggers.inSync();
  for (const [input, answer] of Object.entries(answers)) {
    const now = await (input.includes('?') ? askLoki : askDlog)(logger.api, input);
    assert.deepEqual(withFieldsOf(answer, now), answer, input);
  }

  const ask = async (path: string) =>
    (await fetch(`${logger.api}/api/v1/search${path}&topic=pods*&since=${since}&until=${until}`)).text();
  assert.match(await ask('?q=workload:ledger&podStates=true'), /pod_state\W+unscheduled/);
  const { trouble, complete } = JSON.parse(await ask('/trouble?maxAge=0'));
  assert.deepEqual([trouble, complete], [[], true]);
});
