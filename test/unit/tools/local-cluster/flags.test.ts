import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineFlags } from '../../../../src/tools/local-cluster/flags.ts';

function parse(...args: string[]) {
  const quiet = { writeErr: () => {} };
  return defineFlags().exitOverride().configureOutput(quiet).parse(args, { from: 'user' }).opts();
}

test('the default is three loggers and a producer', () => {
  assert.deepEqual(parse(), { nodes: 3, basePort: 8081, rate: 1, data: null, consul: null });
});

test('every flag is parsed', () => {
  const numbers = ['--nodes=5', '--base-port', '0', '--rate', '25'];
  assert.deepEqual(
    parse(...numbers, '--data', './d', '--json', '--verbose', '--consul', 'http://a:8500, https://b/'),
    {
      nodes: 5,
      basePort: 0,
      rate: 25,
      data: './d',
      json: true,
      verbose: true,
      consul: ['http://a:8500', 'https://b'],
    },
  );
});

for (const args of [
  ['--node', '3'],
  ['up'],
  ['--rate'],
  ['--nodes', '8'],
  ['--nodes', ''],
  ['--base-port=70000'],
  ['--rate', '-1'],
  ['--data='],
  ['--consul', 'http://'],
])
  test(`${args.join(' ')} is rejected`, () => {
    assert.throws(() => parse(...args), { name: 'CommanderError', exitCode: 1 });
  });

test('a rate may be a fraction, and an address of Consul needs no scheme', () => {
  const { rate, consul } = parse('--rate', '0.2', '--consul', '127.0.0.1:8500');
  assert.deepEqual([rate, consul], [0.2, ['http://127.0.0.1:8500']]);
});
