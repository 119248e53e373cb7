// MirrorMaker 2 between two installs, with its default settings except for addresses and the login.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kafkaJars, mirrorMakerJars } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { Cluster, propertiesFile, startJava, topicsCreatedBy, withPrefix } from './programs.ts';

const consul = sharedConsul();

test('MirrorMaker 2 creates the copy of a topic, and fills it through a kill of the leader', async (t) => {
  const created = await topicsCreatedBy('MirrorMaker 2');
  const source = await Cluster.startClosed(t, consul(), {
    uses: ['orders'],
    creates: created.filter((name) => !name.startsWith('SOURCE')),
  });
  const target = await Cluster.startClosed(t, consul(), {
    uses: [],
    creates: created.map((name) => name.replace('SOURCE', 'A')),
  });
  await source.create('orders', 1);
  await source.write('orders', [{ value: 'first' }]);
  const settings = await propertiesFile(t, {
    clusters: 'A, B',
    ...withPrefix('A.', { 'bootstrap.servers': source.bootstrap, ...source.login }),
    ...withPrefix('B.', { 'bootstrap.servers': target.bootstrap, ...target.login }),
    'A->B.enabled': true,
    'A->B.topics': '.*',
  });
  const classPath = `${await kafkaJars()}/*:${await mirrorMakerJars()}/*`;
  await startJava(t, classPath, 'org.apache.kafka.connect.mirror.MirrorMaker', settings);
  const copied = async (count: number) =>
    (await target.readAtLeast('A.orders', count)).map(({ value }) => value);
  assert.deepEqual(await copied(1), ['first']);
  await source.killLeader();
  await source.write('orders', [{ value: 'second' }]);
  assert.deepEqual(await copied(2), ['first', 'second']);
  await target.readAtLeast('A.heartbeats', 1);
});
