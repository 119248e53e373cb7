import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  ConfigError,
  KNOWN_VARIABLES,
  loggerSettings,
  producerSettings,
  readConfig,
  unknownVariables,
} from '../../../src/common/config.ts';

test('the defaults are a complete configuration', () => {
  const logger = readConfig(loggerSettings, { DLOG_ID: 'logger-0' });
  assert.equal(logger.id, 'logger-0');
  assert.equal(logger.apiPort, 8080);
  assert.deepEqual(logger.consulUrls, ['http://127.0.0.1:8500']);
  assert.equal(logger.peerAddress, null);
  assert.equal(readConfig(producerSettings, { DLOG_PRODUCER_NAME: 'p' }).rate, 0.2);
});

test('all problems are reported together, with variable, value and accepted values', () => {
  const given = {
    DLOG_ID: 'Logger 0',
    DLOG_API_PORT: '80800',
    DLOG_CONSUL_URLS: 'http://a:8500,ftp://b',
    DLOG_KUBERNETES: 'maybe',
    DLOG_PRINT_RECORDS: 'yes',
    DLOG_PEER_ADDRESS: 'logger-0',
    DLOG_PEERS: 'logger-0',
  };
  assert.throws(
    () => readConfig(loggerSettings, given),
    (error: unknown) => {
      assert.ok(error instanceof ConfigError);
      assert.equal(error.problems.length, Object.keys(given).length);
      for (const [variable, got] of Object.entries(given))
        assert.ok(
          error.problems.some((line) => line.startsWith(`${variable} is ${JSON.stringify(got)}: expected `)),
        );
      return true;
    },
  );
});

test('invalid addresses of peers are refused', () => {
  for (const [variable, value] of [
    ['DLOG_PEER_ADDRESS', 'http://h:1'],
    ['DLOG_PEER_ADDRESS', 'a b:9090'],
    ['DLOG_PEER_ADDRESS', 'h:0'],
    ['DLOG_PEERS', 'logger-0=h:99999'],
    ['DLOG_PEERS', 'logger-0=h/x:1'],
  ] as const)
    assert.throws(() => readConfig(loggerSettings, { DLOG_ID: 'x', [variable]: value }), {
      name: 'ConfigError',
      message: new RegExp(`${variable} is `),
    });
});

const taken: [string, string, unknown][] = [
  ['DLOG_CONSUL_URLS', 'http://a:8500, https://b/consul/', ['http://a:8500', 'https://b/consul']],
  [
    'DLOG_PEERS',
    'logger-0=h:1,logger-1=i:2',
    [
      { id: 'logger-0', peer: 'h:1' },
      { id: 'logger-1', peer: 'i:2' },
    ],
  ],
  ['DLOG_PEER_ADDRESS', '[::1]:9090', '[::1]:9090'],
  ['DLOG_API_URL', 'http://10.0.0.1:8080/', 'http://10.0.0.1:8080'],
  ['DLOG_PRINT_RECORDS', 'false', false],
];
for (const [variable, value, expected] of taken)
  test(`${variable} accepts ${value}`, () => {
    const config = readConfig(loggerSettings, { DLOG_ID: 'x', [variable]: value });
    const name = Object.entries(loggerSettings).find(([, setting]) => setting.variable === variable)?.[0];
    assert.deepEqual(config[name as keyof typeof config], expected);
  });

test('a wrong URL is reported without its password', () => {
  const environment = { DLOG_CONSUL_URLS: 'http://user:secret@one:8500,http://user:s@cret@two:8500?x=1' };
  assert.throws(
    () => readConfig(loggerSettings, environment),
    (error: ConfigError) => {
      assert.match(error.message, /DLOG_CONSUL_URLS is "http:\/\/one:8500,http:\/\/two:8500\?x=1"/);
      return true;
    },
  );
});

test('an unknown variable is reported', () => {
  const warning = 'DLOG_RETENTION_BYTE is not a setting and is ignored';
  assert.deepEqual(unknownVariables({ DLOG_RETENTION_BYTE: 'x' }), [warning]);
});

test('settings of all programs are known, and variables without the prefix are ignored', () => {
  const environment = { DLOG_ID: 'a', DLOG_RATE: '1', DLOG_URL: 'http://a', PATH: '/bin', MY_DLOG_ID: 'b' };
  assert.deepEqual(unknownVariables(environment), []);
});

test('every variable that dlog reads is known', () => {
  for (const path of globSync('src/cli/**/*.ts'))
    for (const [name] of readFileSync(path, 'utf8').matchAll(/\bDLOG_[A-Z_]*[A-Z]\b/g))
      assert.ok(KNOWN_VARIABLES.has(name), `${path} reads ${name}`);
});

test('variables that Kubernetes sets for a Service named dlog-… are not reported', () => {
  const links = {
    DLOG_WEB_SERVICE_HOST: '10.0.0.1',
    DLOG_WEB_SERVICE_PORT: '8080',
    DLOG_WEB_SERVICE_PORT_HTTP: '8080',
    DLOG_WEB_PORT: 'tcp://10.0.0.1:8080',
    DLOG_WEB_PORT_8080_TCP: 'tcp://10.0.0.1:8080',
    DLOG_WEB_PORT_8080_TCP_PROTO: 'tcp',
    DLOG_WEB_PORT_8080_TCP_PORT: '8080',
    DLOG_WEB_PORT_8080_TCP_ADDR: '10.0.0.1',
    DLOG_SERVICE_HOST: '10.0.0.2',
    DLOG_PORT: 'tcp://10.0.0.2:80',
  };
  assert.deepEqual(unknownVariables(links), []);
  assert.equal(unknownVariables({ DLOG_WEB_PORT: '8080' }).length, 1);
});
