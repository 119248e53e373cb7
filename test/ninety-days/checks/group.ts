// A Kafka group, which runs once a day, gets every line as a whole record. kafkajs knows no codec but gzip.
import assert from 'node:assert/strict';
import { Kafka, type KafkaMessage, logLevel } from 'kafkajs';
import { eventually } from '../../support/eventually.ts';
import { assertNone, idOf, type Line, OPERATOR } from '../model.ts';
import type { Check, World } from '../world.ts';

const GROUP = 'archiver';

export function groupCheck({ model, installation }: World): Check {
  /** The lines at each partition's offsets, as first seen. */
  const seen = new Map<string, Map<number, Line>>();
  const received = new Set<Line>();
  /** The offset after each partition's last record on the days before. */
  const ends = new Map<string, number>();
  const missing = (): Line[] =>
    model.linesFor(OPERATOR).filter((line) => !received.has(line) && model.mustStay(line));

  function take(topic: string, partition: number, { offset, key, value, headers }: KafkaMessage): void {
    const line = model.lines.get(idOf(String(value)));
    assert.ok(
      line?.text === String(value) && line.topic === topic,
      `nobody wrote offset ${offset} of ${topic}`,
    );
    const place = `${topic}/${partition}`;
    const offsets = seen.get(place) ?? seen.set(place, new Map()).get(place);
    // A consumer that kept running would continue at its last offset, and skip such a line without an error.
    if (!received.has(line))
      assert.ok(
        Number(offset) >= (ends.get(place) ?? 0),
        `${place} has a new line at the used offset ${offset}`,
      );
    assert.ok((offsets.get(Number(offset)) ?? line) === line, `offset ${offset} of ${place} has changed`);
    offsets.set(Number(offset), line);
    received.add(line);
    if (line.source === null) return;
    const { namespace, pod, app } = line.source;
    assert.equal(String(key), `${namespace.name}/${pod}/main`);
    const attributes = JSON.parse(String(headers['otlp.resource'] ?? '{}')).resource?.attributes;
    assert.equal(
      attributes?.['k8s.pod.label.app'],
      app,
      `offset ${offset} of ${place} lacks its pod's labels`,
    );
  }

  return async () => {
    const kafka = new Kafka({
      brokers: installation.loggers.map(({ kafka }) => kafka),
      sasl: { mechanism: 'plain', username: OPERATOR, password: OPERATOR },
      connectionTimeout: 30_000,
      retry: { initialRetryTime: 20, retries: 10 },
      logLevel: logLevel.NOTHING,
    });
    const consumer = kafka.consumer({ groupId: GROUP, maxWaitTimeInMs: 100 });
    let failure: unknown = null;
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      if (!payload.restart) failure ??= payload.error;
    });
    try {
      await consumer.subscribe({ topics: [/^pods/], fromBeginning: true });
      await consumer.run({
        async eachBatch({ batch: { topic, partition, messages } }) {
          try {
            for (const message of messages) take(topic, partition, message);
          } catch (error) {
            failure ??= error;
          }
        },
      });
      await eventually('the group is done', () => failure !== null || missing().length === 0).catch(() => {});
    } finally {
      await consumer.disconnect();
    }
    assert.ifError(failure);
    assertNone('the group lacks', missing());
    for (const [place, offsets] of seen) ends.set(place, Math.max(...offsets.keys()) + 1);
  };
}
