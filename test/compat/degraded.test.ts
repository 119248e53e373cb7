// No answer is worse than the last release's, also while things are not well. The clients and dlog of both versions ask over HTTP.
// In each state, a search must give the rows, flags and exit code that it gives while all is well, which are those of the last release.
// A command whose result depends on the state must end as it does with the last release in that state. SEED gives other searches.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { onVolumesOf } from '../support/full-volume.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Random } from '../support/random.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import { describeChange } from './answers.ts';
import { blocksOf, installationOf, slowBucketOn } from './degraded/installation.ts';
import {
  generatedQuestions,
  outcomesOf,
  type Question,
  type Reply,
  writtenQuestions,
} from './degraded/questions.ts';
import { isKept } from './kept.ts';
import { TODAY } from './versions.ts';

const { SEED = '1' } = process.env;
const GENERATED = 24;
/** After this long, any page by time may come early. On a busy machine it is then asked for again. */
const PATIENCE_MS = 2000;
const READING_COMMANDS = ['status', 'members', 'topics', 'history'];
const COMMANDS = ['produce a', ...READING_COMMANDS];

const consul = sharedConsul();
const last = await lastRelease();
const programs = [last, TODAY];
const written = writtenQuestions(programs);
const all = [...written, ...generatedQuestions(programs, new Random(Number(SEED)), GENERATED)];

type Replies = ReadonlyMap<Question, Reply>;

async function repliesOf({ api }: LoggerProcess, questions: readonly Question[]): Promise<Replies> {
  const replies = new Map();
  for (const question of questions)
    await eventually(`there is time for ${question.name}`, async () => {
      const endMs = performance.now() + PATIENCE_MS;
      replies.set(question, await question.ask(api));
      return !replies.get(question).partial || performance.now() < endMs;
    });
  return replies;
}

/** A full page that admits it may lack lines, and lacks only the one whose clock was ahead. */
function isEarlyPage(right: Reply, { outcome, rows, partial, complete }: Reply): boolean {
  if (outcome !== 'ok' || !partial || complete || rows.length !== right.rows.length) return false;
  const punctual = right.rows.filter((row) => rows.includes(row) || !row.includes('ahead'));
  return isDeepStrictEqual(rows.slice(0, punctual.length), punctual);
}

/** Describes each reply that is not as in `right`. */
function worseIn(replies: Replies, right: Replies, { lacksIndex = false } = {}): string[] {
  return [...replies].flatMap(([question, reply]) => {
    const expected = right.get(question);
    if (expected === undefined || isKept(expected, reply)) return [];
    if (lacksIndex && question.mayBeEarly && isEarlyPage(expected, reply)) return [];
    return describeChange(question.name, expected, reply);
  });
}

function assertAsGood(...compared: Parameters<typeof worseIn>): void {
  const worse = worseIn(...compared);
  assert.ok(worse.length === 0, worse.join('\n'));
}

test(`a single logger answers as well as ${last.name}, with SEED=${SEED}`, async (t) => {
  // It warms up meanwhile. The test that needs it reports its failure.
  S3Server.shared().catch(() => {});
  const { loggers, restart, startIndexing, untilIndexed } = await installationOf(t, consul().urls, last, 1);
  const [logger] = loggers.all;
  await untilIndexed(logger);
  const released = await repliesOf(logger, written);
  await restart(logger, TODAY);
  await untilIndexed(logger);
  const well = await repliesOf(logger, all);

  /** `enter` starts a version in the state. Resolves with the last release's outcomes. */
  async function compare(enter, commands = COMMANDS): Promise<string[]> {
    await enter(last);
    const outcomes = await outcomesOf(programs, logger.api, commands);
    await enter(TODAY);
    assertAsGood(await repliesOf(logger, all), well, { lacksIndex: true });
    assert.deepEqual(await outcomesOf(programs, logger.api, commands), outcomes);
    return [...new Set(Object.values(outcomes))];
  }

  async function withHalfAnIndex(version): Promise<void> {
    await restart(logger, version, { TEST_INDEX: 'newest' });
    await untilIndexed(logger, (lag) => lag > 0);
  }

  await t.test('while all is well', () => {
    for (const [{ name }, { outcome, rows, partial }] of released)
      assert.deepEqual([outcome, partial, rows.length === 0], ['ok', false, name.includes('absent')], name);
    assertAsGood(well, released);
  });

  await t.test('without an index', async () => {
    const outcomes = await compare(async (version) => {
      await restart(logger, version, { TEST_INDEX: 'none' });
      await startIndexing(logger);
    });
    assert.deepEqual([outcomes, blocksOf(logger)], [['ok'], []]);
  });

  await t.test('with half an index', async () => {
    assert.deepEqual(await compare(withHalfAnIndex), ['ok']);
    await untilIndexed(logger, (lag) => lag > 0);
  });

  await t.test('with half an index, the comparison finds the pages that come early', async () => {
    const early = written.filter(({ mayBeEarly }) => mayBeEarly);
    assert.match(worseIn(await repliesOf(logger, early), released).join('\n'), /now: +ok, partial/);
  });

  await t.test('on a full volume', async () => {
    const { nodeArguments, environment } = onVolumesOf(1);
    const NODE_OPTIONS = nodeArguments.map((one) => JSON.stringify(one)).join(' ');
    const enter = async (version) => {
      await restart(logger, version, { ...environment, NODE_OPTIONS });
      await eventually('it refuses lines, and warns', async () => {
        const answer = await fetch(`${logger.api}/api/v1/lines`, { method: 'POST', body: 'a' });
        if ((await answer.json()).code !== 'disk-full' || answer.status !== 507) return false;
        return (await logger.status())?.warnings.some(({ code }) => code === 'disk-full');
      });
    };
    // `produce` would retry until its timeout.
    assert.deepEqual(await compare(enter, ['health', ...READING_COMMANDS]), ['not-healthy 1', 'ok']);
  });

  await t.test('with its records in a slow bucket', async (sub) => {
    const environment = await slowBucketOn(sub, await S3Server.shared());
    const segmentsOf = () => new Set(globSync(`${logger.dataDir}/**/*.log`));
    const filled = segmentsOf();
    assert.ok(filled.size > 0);
    const outcomes = await compare(async (version) => {
      await restart(logger, version, environment);
      await eventually('the records have left the volume', () => segmentsOf().isDisjointFrom(filled));
    });
    assert.deepEqual(outcomes, ['ok']);
  });
});

test(`a cluster answers as well as one of ${last.name}, with SEED=${SEED}`, async (t) => {
  const { loggers, client, restart, untilIndexed } = await installationOf(t, consul().urls, last, 3);
  const first = await loggers.inSync();
  const [second, third] = loggers.others(first);
  await untilIndexed(second);
  const released = await repliesOf(second, written);
  const outcomes = await outcomesOf(programs, second.api, COMMANDS);

  async function outcomesWithout(down: LoggerProcess) {
    await down.kill();
    await eventually('the leader misses it', async () => {
      const leader = await loggers.inSync(loggers.all.map(({ id }) => id));
      return (await leader.status())?.members.some(({ connected }) => !connected);
    });
    return outcomesOf(programs, second.api, [...COMMANDS, 'health']);
  }

  const releasedWithoutOne = await outcomesWithout(third);
  // It gets the blocks of the others.
  await restart(third, TODAY);
  await untilIndexed(third);
  const mixed = await repliesOf(third, all);

  await t.test('while the last release leads a mixed cluster', async () => {
    assertAsGood(mixed, released);
    assert.deepEqual(await outcomesOf(programs, third.api, COMMANDS), outcomes);
  });

  await t.test("while today's code leads a mixed cluster", async () => {
    await eventually(`${third.id} leads`, async () => {
      if ((await loggers.inSync()) === third) return true;
      await client.transfer({ to: third.id }).catch(() => {});
    });
    assertAsGood(await repliesOf(second, written), released);
    assert.deepEqual(await outcomesOf(programs, second.api, COMMANDS), outcomes);
  });

  await t.test('with one member down', async () => {
    // This logger reads the records, so it also checks what the other one has found in copied blocks.
    await restart(second, TODAY, { TEST_INDEX: 'none' });
    assert.deepEqual(await outcomesWithout(first), releasedWithoutOne);
    assert.deepEqual(new Set(Object.values(releasedWithoutOne)), new Set(['ok', 'not-healthy 1']));
    assertAsGood(await repliesOf(second, all), mixed, { lacksIndex: true });
  });
});
