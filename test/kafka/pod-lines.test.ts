// Every client reads a collector's lines. They are stored compact and compressed, so Fetch builds new batches of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../src/client/index.ts';
import { send } from '../support/api.ts';
import { sharedConsul } from '../support/consul.ts';
import { collectedRequest } from '../support/ingest.ts';
import { Loggers } from '../support/loggers.ts';
import { CLIENTS, consume } from './client.ts';

const TOPIC = 'pods';
const LINES = Array.from({ length: 3000 }, (_, at) => `GET /cart/${at} took ${at % 97} ms`);
const LINES_PER_REQUEST = 500;
const consul = sharedConsul();

test("clients of Kafka on pods' lines", async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, kafka: true });
  const [{ api, kafka }] = loggers.all;
  await using client = new LogClient({ target: api });
  await client.createTopic(TOPIC, { settings: { 'otlp.format': 'line' } });
  const collected = LINES.map((line, at) => ({
    resource: { 'k8s.namespace.name': 'shop', 'k8s.pod.name': `cart-${Math.floor(at / 100)}` },
    nanos: BigInt(Date.now()) * 1_000_000n,
    line,
  }));
  const headers = { 'content-type': 'application/json', 'dlog-topic': TOPIC };
  while (collected.length > 0) {
    const body = collectedRequest(collected.splice(0, LINES_PER_REQUEST));
    assert.equal((await send(`${api}/v1/logs`, { headers, body })).status, 200);
  }
  for (const one of CLIENTS)
    await t.test(`${one.name} reads each line as it was written`, async () => {
      const read = await consume(one, { bootstrap: kafka, topic: TOPIC }, LINES.length);
      assert.deepEqual(
        read.map(({ offset, value }) => [offset, value]),
        [...LINES.entries()],
      );
    });
});
