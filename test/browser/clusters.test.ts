// The web UI offers and shows the cluster only when there are several, in a real Chromium.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../src/client/index.ts';
import { podOf } from '../support/collected-lines.ts';
import { testConsul } from '../support/consul.ts';
import { collectedRequest } from '../support/ingest.ts';
import { Loggers } from '../support/loggers.ts';
import { PODS_SETTINGS } from '../support/namespaces.ts';
import { assertAccessible, has, openPage, queryOf, startBrowser } from './browser.ts';

const CLUSTERS = '#sources details:has(summary bdi:text-is("cluster")) .value';

test('a second cluster adds a filter, and its name to each row', async (t) => {
  const browser = await startBrowser(t);
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 1 });
  const [api] = loggers.apis;
  const client = new LogClient({ target: api });
  t.after(() => client.close());
  async function addCluster(topic: string, cluster: string, pod = 'db-0'): Promise<void> {
    await client.createTopic(topic, { settings: PODS_SETTINGS });
    const resource = { ...podOf('shop', pod), 'k8s.cluster.name': cluster };
    const answer = await fetch(`${api}/v1/logs`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'dlog-topic': `${topic}.{namespace}` },
      body: collectedRequest([
        { resource, nanos: BigInt(Date.now()) * 1_000_000n, line: `ready in ${cluster}` },
      ]),
    });
    assert.equal(answer.status, 200);
  }

  await addCluster('pods', 'central');
  await client.createTopic('remote-pods.mine');
  const { page, errors } = await openPage(browser, `${api}/`, {}, '#sources details');
  await has(page, '.row .pod', ['db-0']);
  await has(page, CLUSTERS, []);
  await has(page, '#log-topic-names', ['All pods']);

  await addCluster('remote-pods.prod', 'prod');
  await page.goto(`${api}/`);
  await has(page, '#log-topic-names', ['All pods']);
  await has(page, '.row .pod', ['prod/db-0', 'central/db-0']);
  await has(page, CLUSTERS, ['central 1', 'prod 1']);
  await assertAccessible(page);
  await page.locator(CLUSTERS, { hasText: 'prod' }).click();
  await has(page, '.row .pod', ['prod/db-0']);
  assert.match(await queryOf(page).inputValue(), /^cluster:="?prod"?$/);

  await addCluster('remote-pods.prod-eu', 'prod-eu', 'kube-controller-manager-operator-with-a-long-name-0');
  await page.goto(`${api}/`);
  await has(page, '.row .pod-cluster', ['prod-eu/', 'prod/', 'central/']);
  const isCut = (one) => one.scrollWidth > one.clientWidth;
  assert.equal(await page.locator('.row .pod-cluster').first().evaluate(isCut), false);
  assert.deepEqual(errors, []);
});
