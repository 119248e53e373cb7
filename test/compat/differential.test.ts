// Generated queries and command lines go to the last release, and then to today's code on the same data directory. Each difference
// must be a correction in corrections.ts. SEED gives other inputs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DemoWatcher } from '../../src/tools/local-cluster/demo-watcher.ts';
import { podLogRequests } from '../../src/tools/local-cluster/pod-logs.ts';
import { sharedConsul } from '../support/consul.ts';
import { fixtureLines } from '../support/fixture-lines.ts';
import { Loggers } from '../support/loggers.ts';
import { Random } from '../support/random.ts';
import { lastRelease } from '../support/releases.ts';
import { type Answer, answerOf, describeChange } from './answers.ts';
import { BREAKS } from './breaks.ts';
import { collect } from './contents.ts';
import { CORRECTIONS, type Correction } from './corrections.ts';
import {
  AMBIGUOUS_LINES,
  END_MS,
  generatedProduce,
  generatedQuery,
  generatedSearch,
  type Input,
} from './generated.ts';
import { isKept } from './kept.ts';
import { TODAY } from './versions.ts';

const { SEED = '1' } = process.env;
const COUNTS = { queries: 800, searches: 200, files: 40 };
const consul = sharedConsul();

async function store(api: string, lines: readonly string[]): Promise<void> {
  assert.ok((await fetch(`${api}/api/v1/lines`, { method: 'POST', body: lines.join('\n') })).ok);
  const body = JSON.stringify({ settings: { 'otlp.format': 'line', 'budget.bytes': -1 } });
  const headers = { 'content-type': 'application/json' };
  assert.ok((await fetch(`${api}/api/v1/topics/pods`, { method: 'PUT', headers, body })).ok);
  // The last release derives its trouble rows from the Events, and today's code reads them in the watcher's records.
  const requests = await podLogRequests(END_MS);
  for (const request of [...requests, new DemoWatcher().requestOf(requests, END_MS)])
    await collect(api, request);
}

test(`today's code answers as the last release does, with SEED=${SEED}`, async (t) => {
  const random = new Random(Number(SEED));
  const lines = [...(await fixtureLines()), ...AMBIGUOUS_LINES];
  const generated = [
    Array.from({ length: COUNTS.queries }, () => generatedQuery(random, lines)),
    Array.from({ length: COUNTS.searches }, () => generatedSearch(random)),
    Array.from({ length: COUNTS.files }, () => generatedProduce(random)),
  ];
  const inputs = [...generated.flat(), ...CORRECTIONS.map(({ example }) => example)];
  const last = await lastRelease();
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main: last.logger });
  const [logger] = loggers.all;
  const answersOf = async (version) => {
    const answers = new Map<Input, Answer>();
    for (const input of inputs) answers.set(input, await answerOf(version, logger, input));
    return answers;
  };
  await store(logger.api, lines);
  const before = await answersOf(last);
  await logger.terminate();
  logger.start(TODAY.logger);
  await loggers.inSync();
  const now = await answersOf(TODAY);
  const changed = inputs.filter((input) => !isKept(before.get(input), now.get(input)));
  const isCoveredBy = ({ isWrong, keepsTheRest }: Correction, input: Input): boolean =>
    isWrong(input, before.get(input)) &&
    !isWrong(input, now.get(input)) &&
    keepsTheRest(input, before.get(input), now.get(input));

  await t.test('at least half of each kind of input has rows to compare', () => {
    for (const kind of generated) {
      const { length } = kind.filter((input) => before.get(input).rows.length > 0);
      assert.ok(2 * length >= kind.length, `${length} of ${kind.length}`);
    }
  });

  await t.test('every difference is a listed correction', () => {
    t.diagnostic(`${changed.length} of ${inputs.length} answers differ`);
    const unlisted = changed.filter((input) => !CORRECTIONS.some((one) => isCoveredBy(one, input)));
    const report = unlisted.map((input) =>
      describeChange(JSON.stringify(input), before.get(input), now.get(input)),
    );
    assert.ok(unlisted.length === 0, report.join('\n'));
  });

  await t.test('every listed correction exists', () => {
    for (const correction of CORRECTIONS) {
      const { note, example } = correction;
      assert.ok(changed.includes(example) && isCoveredBy(correction, example), `no such difference: ${note}`);
    }
  });
});

test("the changelog's newest version lists each break, and each correction, which has a reason", () => {
  const [, newest] = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8').split(/^## /m);
  for (const { note } of BREAKS)
    assert.ok(newest.replace(/\s+/g, ' ').includes(note), `not in the changelog: ${note}`);
  const corrected = newest.split(/^### /m).find((section) => section.startsWith('Fixes\n'));
  for (const { note, reason } of CORRECTIONS) {
    assert.ok(reason?.trim(), `no reason: ${note}`);
    assert.ok(corrected?.replace(/\s+/g, ' ').includes(note), `not among the fixes: ${note}`);
  }
});
