import assert from 'node:assert/strict';
import { BlockList } from 'node:net';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { quantityOf } from '../../../../src/pod-logs/search/filter/values.ts';
import { FORMAT_LINES } from '../../../support/format-lines.ts';
import { indexed } from '../../../support/search-block.ts';

const finds = (text, value) =>
  queryOf(text).matches(entryOf(JSON.stringify({ [text.split(':')[0]]: value }), 0));

describe('a quantity', () => {
  const CASES = [
    ['number', -1.5, ['-1.5', '-15e-1', '-1.5%']],
    ['duration', 1100, ['1.1s', '1100ms', '1100 ms', '1100000µs', '1100000μs', '1.1 seconds', '1s100ms']],
    ['duration', 5_400_500, ['1h30m0.5s', '1h 30min 500ms', 'PT1H30M0.5S', '01:30:00.5000000']],
    ['size', 2_000_000, ['2MB', '2M', '2000 kB', '2mb', '2000000 bytes']],
    ['size', 1536, ['1.5KiB', '1.5Ki', '1536B']],
  ];
  for (const [kind, value, texts] of CASES)
    it(`is the ${kind} ${value}`, () => {
      for (const text of texts) assert.deepEqual(quantityOf(text), { kind, value }, text);
    });

  it('is no other text', () => {
    for (const text of ['', 's', 'P', 'PT', '1x', '1s2x', '1e999', '1.2.3', 'NaN', '0x10', '1 constructor'])
      assert.equal(quantityOf(text), null, text);
  });
});

describe('a range finds the first values and not the second', () => {
  const CASES = {
    'took:>1s': [
      ['1.5s', '12s', '2m', '1001ms'],
      ['900ms', '45µs', '1000ms', '1500', '9KB', 'slow'],
    ],
    'took:[0 TO 1.1s]': [['1100ms', '0', '5ns'], ['1101ms']],
    'duration_ms:>1s': [[1500, '2s'], [900]],
    'elapsedSeconds:<=100ms': [[0.1], [0.11]],
    'duration_ms:>1000': [[1500, '2s'], ['1s']],
    'latency_min:>1s': [['2s'], [5]],
    'size:>1MB': [
      ['20MB', '1MiB', 1_000_001],
      ['9KB', '1000kB', '2m'],
    ],
    'size:>1000': [['9KB'], ['900B', '2s']],
    'cpu:>80%': [['100%', 81], ['9%']],
    'id:>1610521604143693812': [['1610521604143693813', '1e19'], ['1610521604143693812']],
    'id:[-9223372036854775807 TO 5]': [['-9223372036854775807', 4.5], ['-9223372036854775808']],
    'ip:[10.0.0.9 TO 10.0.0.100}': [
      ['10.0.0.9', '10.0.0.20:443', '::ffff:10.0.0.99'],
      ['10.0.0.100', '10.0.0.200', '10.0.0.1', 'host'],
    ],
    'ip:>"2001:db8::9"': [['2001:DB8:0::10', '[2001:db8::a]:80'], ['2001:db8::1']],
    'ip:10.0.0.0/25': [
      ['10.0.0.9', '::ffff:10.0.0.1', '1.1.1.1, 10.0.0.127', 'from 10.0.0.3:80.', '10.0.0.0/25'],
      ['10.0.0.128', '110.0.0.1', '10.0.0.1.5'],
    ],
    'ip:2001:db8::/32': [['2001:db8:1::1', 'to [2001:0db8::]:80'], ['2001:db9::1']],
    'ip:2001:db8::1': [['2001:0db8:0:0:0:0:0:1'], ['2001:db8::2']],
    'version:>=1.10.0': [
      ['1.10.0', 'v2.0.1', '1.11'],
      ['1.9.0', '1.10.0-rc.1'],
    ],
    'user:[1b TO 1d]': [['1C'], ['1e']],
  };
  for (const [text, [inside, outside]] of Object.entries(CASES))
    it(text, () =>
      assert.deepEqual(
        [...inside, ...outside].filter((value) => finds(text, value)),
        inside,
      ),
    );
});

it('a range from a plain number to a duration is refused', () =>
  assert.throws(() => queryOf('took:[100 TO 1s]'), { code: 'invalid-query', message: /a unit/ }));

it("a network has the addresses that Node's BlockList finds in it", async () => {
  const of = (family, address, bits) => fc.tuple(fc.constant(family), address, address, fc.nat(bits));
  await fc.assert(
    fc.property(fc.oneof(of('ipv4', fc.ipV4(), 32), of('ipv6', fc.ipV6(), 128)), ([family, a, b, bits]) => {
      for (const prefix of [bits, bits % 4]) {
        const list = new BlockList();
        list.addSubnet(a, prefix, family);
        for (const one of [a, b]) assert.equal(finds(`ip:"${a}/${prefix}"`, one), list.check(one, family));
      }
    }),
    { seed: 1, numRuns: 300 },
  );
});

describe('a format gives a unit to its plain numbers', () => {
  const FIELDS = {
    'ingress-nginx': ['request_time', '0.250'],
    Traefik: ['duration'],
    "Traefik's JSON": ['Duration', '250000000'],
    "Envoy's default": ['duration', '250'],
    Istio: ['duration', '250'],
    "Istio's JSON": ['duration', '250'],
    HAProxy: ['duration', '250'],
  };
  for (const [format, [field, plain]] of Object.entries(FIELDS))
    it(format, async () => {
      using one = await indexed([{ value: Buffer.from(FORMAT_LINES[format][0]) }]);
      const CASES = { '>249ms': true, '>0.25s': false, '[0.25s TO 1m]': true, '<1ms': false };
      if (plain !== undefined)
        Object.assign(CASES, { [plain]: true, [`>=${plain}`]: true, [`>${plain}`]: false });
      for (const [range, isMatch] of Object.entries(CASES)) {
        const query = queryOf(`${field}:${range}`);
        assert.deepEqual([query.matches(one.entries[0]), one.check(query)], [isMatch, 0], range);
      }
    });

  it('but not to those of other lines', () => {
    assert.equal(finds('duration:>1ms', 250), false);
    assert.equal(finds('request_time:>1ms', 250), false);
    assert.equal(finds('request_time:>1ms', '0.250'), true);
  });
});
