// The addresses that a logger advertises to Kafka's clients. A wrong one lets clients connect and fail later.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerSettings, readConfig } from '../../../src/common/config.ts';
import { kafkaAddressesOf, kafkaProblems, kafkaWarnings, peersOf } from '../../../src/logger/kafka.ts';

const addresses = (environment: Record<string, string>, peer = 'logger-2.logs:9090') =>
  kafkaAddressesOf(readConfig(loggerSettings, { DLOG_ID: 'logger-2', ...environment }), peer);

test('without a port there is no address', () => {
  assert.equal(addresses({}), null);
});

test('the default is the host that the other loggers use', () => {
  const port = { DLOG_KAFKA_PORT: '9092' };
  assert.deepEqual(addresses(port), { inside: 'logger-2.logs:9092', outside: null });
  assert.equal(addresses(port, '[fd00::2]:9090')?.inside, '[fd00::2]:9092');
});

test('the number of the logger replaces {ordinal}, in a port too', () => {
  const environment = {
    DLOG_KAFKA_PORT: '9092',
    DLOG_KAFKA_ADVERTISED: 'logs-{ordinal}.internal:9092',
    DLOG_KAFKA_OUTSIDE_PORT: '9094',
    DLOG_KAFKA_OUTSIDE_ADVERTISED: 'logs.example.com:3109{ordinal}',
  };
  assert.deepEqual(addresses(environment), {
    inside: 'logs-2.internal:9092',
    outside: 'logs.example.com:31092',
  });
});

test('a logger is down once neither this one nor the leader has been connected to it for a moment', () => {
  const isUp = (connected: boolean, absentMs: number) =>
    peersOf({
      config: { id: 'logger-0' },
      log: { end: 0 },
      service: { cluster: { membership: () => ({ members: [{ id: 'logger-1', connected, end: null }] }) } },
      transport: { kafkaAddresses: () => null, absentMs: () => absentMs },
    } as never)[1]?.isUp;
  assert.deepEqual([isUp(false, 100), isUp(true, 60_000), isUp(false, 60_000)], [true, true, false]);
});

const problems = (environment: Record<string, string>) =>
  kafkaProblems(readConfig(loggerSettings, { DLOG_ID: 'logger-10', ...environment }));

test('a port for the outside needs the other settings', () => {
  assert.deepEqual(problems({}), []);
  assert.deepEqual(
    problems({ DLOG_KAFKA_OUTSIDE_PORT: '9094' }).map((problem) => problem.split(' ')[0]),
    ['DLOG_KAFKA_PORT', 'DLOG_KAFKA_OUTSIDE_ADVERTISED'],
  );
});

test('an address whose port is too large with the number of this logger is rejected', () => {
  const [problem, ...others] = problems({ DLOG_KAFKA_ADVERTISED: 'logs.example.com:3109{ordinal}' });
  assert.match(problem ?? '', /^DLOG_KAFKA_ADVERTISED is .* for logger-10 that is logs.example.com:310910,/);
  assert.deepEqual(others, []);
});

test('a list of advertised addresses is rejected, and one for all interfaces gets a warning', () => {
  assert.match(problems({ DLOG_KAFKA_ADVERTISED: 'a:9092,b:9092' }).join(), /expected one host:port/);
  const warnings = (address: string) =>
    kafkaWarnings(readConfig(loggerSettings, { DLOG_KAFKA_ADVERTISED: address }));
  for (const address of ['0.0.0.0:9092', '[::]:9092'])
    assert.match(warnings(address).join(), /Use a host name/);
  for (const address of ['10.0.0.0:9092', '[::1]:9092', '']) assert.deepEqual(warnings(address), []);
});
