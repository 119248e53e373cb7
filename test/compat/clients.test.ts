// The last release's clients with today's loggers, and today's dlog with the last release's logger.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runCli } from '../support/cli.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease } from '../support/releases.ts';
import { readAll } from '../support/steady-producer.ts';

const SENT_PER_LEADER = 50;
const consul = sharedConsul();
const last = await lastRelease();
const { Producer } = await last.client();

test("the last release's producer loses and repeats nothing when leaders die or stop", async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const producer = new Producer({ target: loggers.apis });
  t.after(() => producer.close({ signal: AbortSignal.abort() }));
  const sent: string[] = [];
  let isOver = false;
  const sending = (async () => {
    while (!isOver) {
      const value = `Message: ${sent.length}`;
      assert.equal((await producer.send(value)).offset, sent.length);
      sent.push(value);
    }
  })();
  async function busyLeader() {
    const goal = sent.length + SENT_PER_LEADER;
    await Promise.race([
      sending.then(() => assert.fail('the producer has stopped')),
      eventually('the producer goes on', () => sent.length >= goal),
    ]);
    return await loggers.inSync(loggers.all.map(({ id }) => id));
  }
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const leader = await busyLeader();
    await leader.kill(signal);
    await busyLeader();
    leader.start();
  }
  await busyLeader();
  isOver = true;
  await sending;
  for (const api of loggers.apis) assert.deepEqual(await readAll(api, sent.length), sent);
});

test("the last release's client and dlog can append, resume, read and administer", async (t) => {
  const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1 });
  const producer = new Producer({ target: apis, id: 1n });
  t.after(() => producer.close({ signal: AbortSignal.abort() }));
  assert.equal((await producer.send({ key: 'k', value: 'a' })).offset, 0);
  assert.equal((await producer.resume()).lastOffset, 0);
  assert.equal((await producer.client.read({ offset: 0, linearizable: true })).records[0].value, 'a');
  assert.equal(await producer.client.offsetAt(0), 0);
  assert.equal((await producer.client.status()).offsets.commit, 1);
  assert.equal((await producer.client.membership()).members.length, 1);
  const { output } = await runCli(['tail', '--from', '0', '--url', ...apis], { main: last.dlog });
  assert.equal(output, 'a\n');
});

const ANSWERS = {
  'search --plain stream:stderr AND stock': /ERROR no stock/,
  'search --count --namespace shop': /^6\n$/,
  'search --count pod/scheduler-0': /^1\n$/,
  'search --count deploy/checkout': /^2\n$/,
  'search --count NOT _pattern:"red" AND red': /^3\n$/,
  'search --plain workload:checkout AND declined': /^level=error msg="card declined"\n$/,
  'stats --json --by service_extracted failed AND level:error': /"payments"/,
  'search --count _cause:"quota exceeded"': /^1\n$/,
  'stats --json --distinct level --share level:error': /"distinct":\s*[1-9].*"shareCount":\s*[1-9]/s,
};

test("today's dlog searches a logger of the last release", async (t) => {
  const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main: last.logger });
  const body = readFileSync(new URL('queries/lines.txt', import.meta.url));
  assert.equal((await fetch(`${apis[0]}/api/v1/lines`, { method: 'POST', body })).status, 200);
  for (const [command, answer] of Object.entries(ANSWERS)) {
    const { code, output, errors } = await runCli([...command.split(' '), '--url', apis[0]]);
    assert.equal(code, 0, `${command}: ${errors}`);
    assert.match(output, answer, command);
  }
});
