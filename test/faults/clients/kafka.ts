// `npm run bench:lost-node`: how long each of Kafka's producers stands still when the leader's node loses power, with its defaults and
// with short timeouts. All run at once, on this machine, and reach the pods by their addresses. Needs IMAGE and LAB, as the faults do.
import { setTimeout as sleep } from 'node:timers/promises';
import { CLIENTS, type KafkaClient, type Producing, produce } from '../../kafka/client.ts';
import { KAFKA_PORT } from '../../support/kube-stack.ts';
import { Arena } from '../arena.ts';
import { longestGap } from '../measure.ts';
import { consulLeadsBeside } from '../nemesis/nodes.ts';
import { medianAndLongest, renderLostNode } from '../page.ts';

const TOPIC = 'numbers';
const PAUSE_MS = 100;
/** More than a run takes. */
const RECORDS = 100_000;
const WARM_RECORDS = 20;
const PATIENCE_MS = 100_000;

const withShortTimeouts = (client: KafkaClient): KafkaClient => ({
  ...client,
  async program() {
    const { command, environment } = await client.program();
    return { command, environment: { ...environment, SHORT_TIMEOUTS: '1' } };
  },
});

/** The longest time without an acknowledgement, until a record that was sent after the node was off has one. */
async function standstill(producer: Producing, sinceMs: number, offMs: number): Promise<string> {
  let hasFailed = false;
  producer.finished.catch((error: unknown) => {
    hasFailed = true;
    console.error(error);
  });
  while (!producer.acks.some(({ startMs }) => startMs > offMs)) {
    if (hasFailed) return 'gives up';
    if (Date.now() > offMs + PATIENCE_MS) return `over ${PATIENCE_MS / 1000} s`;
    await sleep(PAUSE_MS);
  }
  const times = producer.acks.map(({ endMs }) => endMs);
  return medianAndLongest([longestGap(times, { sinceMs, untilMs: Date.now() }).ms]);
}

const clients = CLIENTS.filter(({ acknowledges }) => acknowledges);
// Builds them, which would take too long once the first one runs.
for (const client of clients) await client.program();
await using arena = await Arena.openPlain({ kafka: { enabled: true, topic: TOPIC } });
const { node } = await arena.whole();
await consulLeadsBeside(arena, node);
arena.machine.weighPods();
const bootstrap = (await arena.loggers()).find((pod) => pod.node !== node)?.address;
const target = { bootstrap: `${bootstrap}:${KAFKA_PORT}`, topic: TOPIC };
const producers: Producing[] = [];
try {
  for (const client of clients.flatMap((one) => [one, withShortTimeouts(one)])) {
    const name = String(producers.length);
    producers.push(
      await produce(client, target, {
        name,
        count: RECORDS,
        pauseMs: PAUSE_MS,
        codec: 'none',
        idempotent: true,
      }),
    );
  }
  await Promise.all(producers.map((producer) => producer.acknowledged(WARM_RECORDS)));
  const leader = await arena.leader();
  if (leader.node !== node) throw new Error('the leader changed before the fault');
  const sinceMs = Date.now();
  await arena.machine.node('kill', node);
  try {
    const offMs = Date.now();
    const cells = await Promise.all(producers.map((producer) => standstill(producer, sinceMs, offMs)));
    const rows = clients.map(({ name }, index) => [name, ...cells.slice(2 * index, 2 * index + 2)]);
    console.log(renderLostNode(rows));
  } finally {
    await arena.machine.node('start', node);
  }
} finally {
  await Promise.allSettled(producers.map((producer) => producer.stop()));
}
