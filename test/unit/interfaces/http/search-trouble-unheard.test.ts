// GET /search/trouble applies what the leader knows of silent collectors only to the present, and only to their cluster's topics.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WATCHER_HEARTBEAT } from '../../../../src/common/contract/collectors.ts';
import { send, startApi } from '../../../support/api.ts';
import { PodStory, storyRequestOf } from '../../../support/pod-story.ts';
import { TestLogger } from '../../../support/test-logger.ts';

test('a silent collector keeps the rows of the present, in its own cluster', async (t) => {
  const nowMs = Date.now();
  const heardMs = nowMs - 1_800_000;
  const cluster = {
    remote: null,
    isSilent: false,
    collectors: [{ of: { node: 'a' }, state: 'silent', heardMs }],
  };
  const { url, service, appends } = await startApi(t, {
    logger: Object.assign(await TestLogger.open(), { nowMs }),
    limits: { bodyBytes: 2 ** 20, recordBytes: 2 ** 16 },
    unheard: () => [cluster],
  });
  await service.topics.create('pods', { settings: { 'otlp.format': 'line' } });
  const { lines } = new PodStory('cart', nowMs, { node: 'a' }).every(
    5,
    2000,
    1800,
    'ERROR connection refused',
  );
  const headers = {
    'content-type': 'application/json',
    'dlog-topic': 'pods',
    'dlog-sender': WATCHER_HEARTBEAT,
  };
  await send(`${url}/v1/logs`, { headers, body: storyRequestOf(lines) });
  const silencesOf = async (more = '') => {
    const { trouble } = JSON.parse((await send(`${url}/api/v1/search/trouble?topic=pods&${more}`)).text);
    return trouble.filter(({ ended }) => ended === undefined).map(({ silentSince }) => silentSince);
  };
  assert.deepEqual(await silencesOf(), [heardMs]);
  assert.deepEqual(await silencesOf(`until=${new Date(nowMs - 60_000).toISOString()}`), []);
  cluster.remote = 'eu';
  assert.deepEqual(await silencesOf(), []);
  assert.equal(appends.at(-1).watcher, 'heartbeat');
});
