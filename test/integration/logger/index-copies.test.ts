// The followers of a real cluster copy the leader's index, and answer exactly whatever happens to it.
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const TOPIC = 'lines';
const LINES = 3000;
const PATIENCE_MS = 60_000;

const blocksOf = ({ dataDir }) => globSync(`${dataDir}/search/*/*/*.block`).sort();
const endOf = (logger): number => Number(/(\d+)\.block$/.exec(blocksOf(logger).at(-1) ?? '')?.[1]);

async function ship({ api }) {
  const body = Array.from({ length: LINES }, (_, at) => `level=info msg="order ${at} was paid"`).join('\n');
  const response = await fetch(`${api}/api/v1/topics/${TOPIC}/lines`, { method: 'POST', body });
  assert.equal(response.status, 200, await response.text());
}

async function counted({ api }) {
  await using client = new LogClient({ target: api, topic: TOPIC });
  return await client.searchCounts({ query: 'paid', since: '1h' });
}

test("followers copy the leader's blocks", { timeout: 180_000 }, async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  await using client = new LogClient({ target: loggers.apis, topic: TOPIC });
  await client.createTopic(TOPIC);
  const leader = await loggers.inSync();
  const [follower, other] = loggers.others(leader);
  const untilIndexed = (some, lines) =>
    eventually(`${lines} lines have blocks`, () => some.every((one) => endOf(one) === lines), PATIENCE_MS);
  await ship(leader);
  await untilIndexed(loggers.all, LINES);

  await t.test('a follower that was away gets the very file that the leader has', async () => {
    await follower.terminate();
    await ship(leader);
    await untilIndexed([leader, other], 2 * LINES);
    // No logger would build this block.
    const path = blocksOf(leader).at(-1);
    const damaged = readFileSync(path).fill(1, 220);
    writeFileSync(path, damaged);
    follower.start();
    await untilIndexed([follower], 2 * LINES);
    assert.deepEqual(readFileSync(blocksOf(follower).at(-1)), damaged);
  });

  await t.test('it answers exactly, and replaces the damaged copy', () =>
    eventually(
      'the index alone gives the count',
      async () => {
        const { matches, readBytes } = await counted(follower);
        return matches === 2 * LINES && readBytes === 0;
      },
      PATIENCE_MS,
    ),
  );

  await t.test('after a failover, both survivors count and index the last lines', async () => {
    await ship(leader);
    await leader.kill();
    await untilIndexed([follower, other], 3 * LINES);
    for (const one of [follower, other]) assert.equal((await counted(one)).matches, 3 * LINES);
  });
});
