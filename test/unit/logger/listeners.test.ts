// Where a logger listens, and when it checks host names. '' stands for all addresses.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerSettings, readConfig } from '../../../src/common/config.ts';
import { loopback } from '../../../src/common/lib/addresses.ts';
import { checksHostNames, withListenHosts } from '../../../src/logger/listeners.ts';

const LOCAL = loopback();
const TOKENS = { DLOG_API_TOKENS_DIR: 'tokens' };
const PEER_TLS = { DLOG_PEER_TLS_CERT_FILE: 'tls.crt' };
const POD = { DLOG_POD_IP: '10.0.0.7' };
const ALL = { DLOG_API_HOST: '::', DLOG_PEER_HOST: '::' };
const REMOTE_PEERS = { DLOG_PEERS: 'a=127.0.0.1:9090,b=10.0.0.2:9090' };

const configOf = (environment) =>
  withListenHosts(readConfig(loggerSettings, { DLOG_ID: 'a', ...environment }));

/** The API's and the replication's address, or the variables that the logger asks for. */
function hostsOf(environment) {
  try {
    const { apiHost, peerHost } = configOf(environment);
    return [apiHost, peerHost];
  } catch (error) {
    return error.message.match(/\w+(?= is not set)/g).join();
  }
}

test('a port that authenticates nobody listens only on this machine', () => {
  assert.deepEqual(hostsOf({}), [LOCAL, LOCAL]);
  assert.deepEqual(hostsOf({ DLOG_API_TLS_CERT_FILE: 'tls.crt' }), [LOCAL, LOCAL]);
  assert.deepEqual(hostsOf(TOKENS), ['', LOCAL]);
  assert.deepEqual(hostsOf({ DLOG_KUBERNETES_ACCESS: 'true' }), ['', LOCAL]);
  assert.deepEqual(hostsOf({ ...TOKENS, ...PEER_TLS, ...REMOTE_PEERS }), ['', '']);
  const local = {
    DLOG_PEERS: 'a=127.0.0.1:9090,b=[::1]:9091',
    DLOG_PEER_ADDRESS: 'localhost:9090',
    DLOG_API_URL: 'http://a.localhost:8080',
    DLOG_KAFKA_ADVERTISED: '127.0.0.1:909{ordinal}',
  };
  assert.deepEqual(hostsOf(local), ['127.0.0.1', '127.0.0.1']);
});

test('a closed port listens on the loopback address that the logger advertises', () => {
  assert.deepEqual(hostsOf({ DLOG_API_URL: 'http://[::1]:8080' }), ['::1', LOCAL]);
  assert.deepEqual(hostsOf({ DLOG_KAFKA_ADVERTISED: '127.0.0.2:9092' }), ['127.0.0.2', LOCAL]);
  assert.deepEqual(hostsOf({ DLOG_PEER_ADDRESS: '[::1]:9090' }), [LOCAL, '::1']);
  assert.deepEqual(hostsOf({ DLOG_PEERS: 'b=127.0.0.3:9090,a=127.0.0.2:9090' }), [LOCAL, '127.0.0.2']);
  assert.deepEqual(hostsOf({ DLOG_API_URL: 'http://localhost:8080' }), [LOCAL, LOCAL]);
  assert.deepEqual(hostsOf({ ...TOKENS, DLOG_API_URL: 'http://[::1]:8080' }), ['', LOCAL]);
});

test('a named address and a pod open the ports', () => {
  assert.deepEqual(hostsOf({ ...POD, ...REMOTE_PEERS }), ['', '']);
  assert.deepEqual(hostsOf({ ...ALL, ...REMOTE_PEERS }), ['', '']);
  assert.deepEqual(hostsOf({ DLOG_API_HOST: '10.0.0.1' }), ['10.0.0.1', LOCAL]);
  assert.deepEqual(hostsOf({ ...POD, DLOG_API_HOST: '127.0.0.1' }), ['127.0.0.1', '']);
});

test('a logger that other machines could not reach does not start', () => {
  assert.equal(hostsOf(REMOTE_PEERS), 'DLOG_API_HOST,DLOG_PEER_HOST');
  assert.equal(hostsOf({ ...TOKENS, ...REMOTE_PEERS }), 'DLOG_PEER_HOST');
  assert.equal(hostsOf({ ...TOKENS, DLOG_PEER_ADDRESS: 'a.test:9090' }), 'DLOG_PEER_HOST');
  for (const environment of [
    PEER_TLS,
    { DLOG_PEER_HOST: '10.0.0.1' },
    { DLOG_API_URL: 'http://a.test:8080' },
    { DLOG_KAFKA_ADVERTISED: 'a.test:909{ordinal}' },
    { DLOG_KAFKA_OUTSIDE_ADVERTISED: 'a.test:9094' },
  ])
    assert.equal(hostsOf(environment), 'DLOG_API_HOST', JSON.stringify(environment));
});

test('host names are checked on a loopback address, and outside a pod without tokens or TLS', () => {
  for (const environment of [{}, ALL, { DLOG_API_HOST: '10.0.0.1' }, { ...TOKENS, DLOG_API_HOST: '::1' }])
    assert.equal(checksHostNames(configOf(environment)), true, JSON.stringify(environment));
  for (const environment of [TOKENS, POD, { DLOG_API_TLS_CERT_FILE: 'tls.crt' }])
    assert.equal(checksHostNames(configOf({ ...ALL, ...environment })), false, JSON.stringify(environment));
});
