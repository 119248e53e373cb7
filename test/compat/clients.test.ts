// The released clients with today's loggers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../support/cli.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { RELEASES, release } from '../support/releases.ts';
import { readAll } from '../support/steady-producer.ts';

const STREAMED = 50;
const consul = sharedConsul();

/** Stored appends that were no POST. */
async function streamedTo({ api }: LoggerProcess): Promise<number> {
  const text = await (await fetch(`${api}/metrics`)).text();
  const count = (pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? 0);
  const posted = count(/_http_requests_total\{route="\/api\/v1\/log",method="POST",status="200"\} (\d+)/);
  return count(/_append_requests_total\{code="ok"\} (\d+)/) - posted;
}

test("f669eaa's producer uses the stream, and loses and repeats nothing when leaders die or stop", async (t) => {
  const { Producer } = await (await release('f669eaa')).client();
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  // After a handshake that exceeds this limit, by default 250 ms, it stays with POST for 10,000 appends.
  const producer = new Producer({ target: loggers.apis, connectTimeoutMs: 30_000 });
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
  const streamingLeader = (): Promise<LoggerProcess> =>
    Promise.race([
      sending.then(() => assert.fail('the producer has stopped')),
      eventually('the leader gets batches over a stream', async () => {
        const leader = await loggers.inSync(loggers.all.map(({ id }) => id));
        return (await streamedTo(leader)) >= STREAMED && leader;
      }),
    ]);
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const leader = await streamingLeader();
    await leader.kill(signal);
    await streamingLeader();
    leader.start();
  }
  await streamingLeader();
  isOver = true;
  await sending;
  for (const api of loggers.apis) assert.deepEqual(await readAll(api, sent.length), sent);
});

test('each released client and dlog can append, resume, read and administer', async (t) => {
  const { apis } = await Loggers.start(t, { consulUrls: consul().urls, count: 1 });
  for (const [offset, name] of RELEASES.entries()) {
    const { client, dlog } = await release(name);
    const { Producer } = await client();
    const producer = new Producer({ target: apis, id: BigInt(offset + 1) });
    t.after(() => producer.close({ signal: AbortSignal.abort() }));
    assert.equal((await producer.send({ key: 'k', value: name })).offset, offset);
    assert.equal((await producer.resume()).lastOffset, offset);
    assert.equal((await producer.client.read({ offset, linearizable: true })).records[0].value, name);
    assert.equal(await producer.client.offsetAt(0), 0);
    assert.equal((await producer.client.status()).offsets.commit, offset + 1);
    assert.equal((await producer.client.membership()).members.length, 1);
    const { output } = await runCli(['tail', '--from', String(offset), '--url', ...apis], { main: dlog });
    assert.equal(output, `${name}\n`);
  }
});
