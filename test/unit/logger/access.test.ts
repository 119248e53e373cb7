// What the status calls open, and what the leader may print.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerSettings, readConfig } from '../../../src/common/config.ts';
import { mayPrint, openingsOf } from '../../../src/logger/access.ts';

const IN_A_POD = { DLOG_ID: 'logger-0', DLOG_API_HOST: '0.0.0.0', DLOG_KAFKA_PORT: '9092' };
const open = (environment, topics = ['log', 'pods']) =>
  openingsOf(readConfig(loggerSettings, { ...IN_A_POD, ...environment }), topics).map(({ what }) => what);

test('each protection closes its own opening', () => {
  assert.deepEqual(open({}), ['api', 'kafka', 'replication', 'consul', 'output']);
  assert.deepEqual(open({ DLOG_API_TOKENS_DIR: 'tokens' }), ['metrics', 'replication', 'consul']);
  assert.deepEqual(
    open({
      DLOG_KUBERNETES_ACCESS: 'true',
      DLOG_PEER_TLS_CERT_FILE: 'tls.crt',
      DLOG_CONSUL_TOKEN_FILE: 'token',
    }),
    [],
  );
});

test("nothing is called open without pods' lines, or on a loopback address", () => {
  assert.deepEqual([open({}, ['log']), open({ DLOG_API_HOST: '127.0.0.1' })], [[], []]);
  assert.deepEqual(open({ DLOG_API_TOKENS_DIR: 'tokens', DLOG_PEER_HOST: '127.0.0.1' }), [
    'metrics',
    'consul',
  ]);
});

test('a topic named like those of remote clusters holds pod logs only if there are remote clusters', () => {
  const tokens = { DLOG_API_TOKENS_DIR: 'tokens' };
  assert.deepEqual(open(tokens, ['remote-pods.prod']), []);
  const withRemotes = open({ ...tokens, DLOG_REMOTE_TOKENS_DIR: 'remote' }, ['remote-pods.prod']);
  assert.deepEqual(withRemotes, ['metrics', 'replication', 'consul']);
});

test('with tokens of either kind, only the default topic is printed', () => {
  const printed = (environment, defaultTopic = 'log') => {
    const config = readConfig(loggerSettings, { ...IN_A_POD, ...environment });
    const topics = [defaultTopic, 'orders', 'pods.shop'];
    return topics.filter((topic) => mayPrint(config, topic, topic === defaultTopic));
  };
  assert.deepEqual(printed({}), ['log', 'orders', 'pods.shop']);
  for (const closed of [{ DLOG_API_TOKENS_DIR: 'tokens' }, { DLOG_KUBERNETES_ACCESS: 'true' }]) {
    assert.deepEqual(printed(closed), ['log']);
    assert.deepEqual(printed(closed, 'pods'), []);
  }
});
