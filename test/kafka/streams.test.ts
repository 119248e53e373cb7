// Kafka Streams. The expected results are those with Kafka's own brokers: see programs.ts.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { buildJava, streamsJars } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import {
  Cluster,
  propertiesFile,
  sourceOf,
  startJava,
  temporaryDirectory,
  topicsCreatedBy,
} from './programs.ts';
import { tool } from './tool.ts';

const HOUR_MS = 3_600_000;
const consul = sharedConsul();

test('Kafka Streams', async (t) => {
  const [internal] = await topicsCreatedBy('Kafka Streams');
  const cluster = await Cluster.startClosed(t, consul(), {
    uses: ['streams-plaintext-input', 'streams-wordcount-output', 'clicks', 'clicks-per-hour'],
    creates: ['streams-wordcount', 'hourly-count'].map((id) => internal.replace('APPLICATION_ID', id)),
  });
  const settingsFile = async (part: TestContext) =>
    propertiesFile(part, {
      'bootstrap.servers': cluster.bootstrap,
      'state.dir': await temporaryDirectory(part),
      ...cluster.login,
    });

  await t.test(
    "WordCount counts as Streams' quick start shows, through a kill of the leader",
    async (part) => {
      const output = 'streams-wordcount-output';
      const compacted = [
        '--replication-factor',
        '1',
        '--partitions',
        '1',
        '--config',
        'cleanup.policy=compact',
      ];
      await tool('TopicCommand', [
        '--create',
        '--bootstrap-server',
        cluster.bootstrap,
        '--command-config',
        await propertiesFile(part, cluster.adminLogin),
        '--topic',
        output,
        ...compacted,
      ]);
      await cluster.create('streams-plaintext-input', 1);
      await startJava(
        part,
        `${await streamsJars()}/*`,
        'org.apache.kafka.streams.examples.wordcount.WordCountDemo',
        await settingsFile(part),
      );
      const countsAfter = async (value: string, total: number): Promise<string> => {
        await cluster.write('streams-plaintext-input', [{ value }]);
        const counts = await cluster.readAtLeast(output, total);
        return counts
          .map(({ key, value }) => `${key} ${Buffer.from(value, 'latin1').readBigInt64BE()}`)
          .join(', ');
      };
      const first = 'all 1, streams 1, lead 1, to 1, kafka 1';
      assert.equal(await countsAfter('all streams lead to kafka', 5), first);
      await cluster.killLeader();
      const second = `${first}, hello 1, kafka 2, streams 2`;
      assert.equal(await countsAfter('hello kafka streams', 8), second);
      assert.equal(await countsAfter('join kafka summit', 11), `${second}, join 1, kafka 3, summit 1`);
    },
  );

  await t.test(
    "a windowed count goes by the producers' time, through a kill and the loss of its state",
    async (part) => {
      const classPath = await buildJava(sourceOf('HourlyCount.java'), await streamsJars());
      const start = async () => startJava(part, classPath, 'HourlyCount', await settingsFile(part));
      const firstHour = Math.floor(Date.now() / HOUR_MS) - 5;
      const click = (...clicks: [page: string, hour: number][]) =>
        cluster.write(
          'clicks',
          clicks.map(([value, hour], at) => ({
            key: `user-${at}`,
            value,
            timestamp: (firstHour + hour) * HOUR_MS + at,
          })),
        );
      const counted = (expected: Record<string, number>) =>
        eventually(`the counts are ${JSON.stringify(expected)}`, async () => {
          const counts = (await cluster.read('clicks-per-hour')).map(({ key, value }) => {
            const [page, startMs] = key.split(' ');
            return [`${page}${Number(startMs) / HOUR_MS - firstHour}`, Number(value)];
          });
          return isDeepStrictEqual(Object.fromEntries(counts), expected);
        });
      await cluster.create('clicks', 3);
      await cluster.create('clicks-per-hour', 1);
      const { running } = await start();
      await click(['a', 0], ['a', 1], ['a', 2], ['b', 0], ['b', 0]);
      await counted({ a0: 1, a1: 1, a2: 1, b0: 2 });
      await cluster.killLeader();
      await click(['a', 0], ['b', 3]);
      await counted({ a0: 2, a1: 1, a2: 1, b0: 2, b3: 1 });
      // The next instance has an empty directory, and restores the counts from the changelog.
      await running.stop('SIGTERM');
      await start();
      await click(['a', 1], ['b', 0]);
      await counted({ a0: 2, a1: 2, a2: 1, b0: 3, b3: 1 });
    },
  );
});
