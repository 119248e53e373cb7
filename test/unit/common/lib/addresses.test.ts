import assert from 'node:assert/strict';
import type { NetworkInterfaceInfo } from 'node:os';
import { describe, it } from 'node:test';
import {
  loopback,
  parseHostPort,
  reachableHost,
  urlForClient,
} from '../../../../src/common/lib/addresses.ts';

type Interfaces = NodeJS.Dict<NetworkInterfaceInfo[]>;

const info = (address: string, internal = false): NetworkInterfaceInfo => {
  const shared = { address, netmask: '', mac: '', internal, cidr: null };
  return address.includes(':') ? { ...shared, family: 'IPv6', scopeid: 0 } : { ...shared, family: 'IPv4' };
};
const lo4 = info('127.0.0.1', true);
const lo6 = info('::1', true);
const dual: Interfaces = {
  lo: [lo4, lo6],
  eth0: [info('fe80::7'), info('fd00::7'), info('10.0.0.7')],
};
const only6: Interfaces = { lo: [lo4, lo6], eth0: [info('fe80::7'), info('fd00::7')] };

describe('the reachable host', () => {
  it('is the listening address, with brackets for IPv6', () => {
    assert.equal(reachableHost('10.0.0.9', 'fd00::1', dual), '10.0.0.9');
    assert.equal(reachableHost('::1', '', dual), '[::1]');
  });

  it('is the address of the pod if the logger listens on all addresses', () => {
    for (const all of ['', '::', '0.0.0.0']) {
      assert.equal(reachableHost(all, 'fd00::8', dual), '[fd00::8]');
      assert.equal(reachableHost(all, '10.0.0.8', only6), '10.0.0.8');
    }
  });

  it('is, outside a pod, an IPv4 address, else a global IPv6 address, else loopback', () => {
    assert.equal(reachableHost('', '', dual), '10.0.0.7');
    assert.equal(reachableHost('', '', only6), '[fd00::7]');
    assert.equal(reachableHost('', '', { lo: [lo4, lo6], eth0: [info('fe80::7')] }), '127.0.0.1');
    assert.equal(reachableHost('', '', { lo: [lo6] }), '[::1]');
  });
});

describe('loopback', () => {
  it('is 127.0.0.1 unless the machine has only IPv6', () => {
    assert.equal(loopback(dual), '127.0.0.1');
    assert.equal(loopback({ lo: [lo6] }), '::1');
    assert.equal(loopback({}), '127.0.0.1');
  });
});

it('host:port is parsed, with an IPv6 address in brackets', () => {
  assert.deepEqual(parseHostPort('logger-0:9090'), { host: 'logger-0', port: 9090 });
  assert.deepEqual(parseHostPort('[fd00::1]:9090'), { host: 'fd00::1', port: 9090 });
  for (const wrong of ['', 'logger-0', ':9090', 'a b:1', 'a/b:1', 'a:65536', '[a b]:1'])
    assert.equal(parseHostPort(wrong), null, wrong);
});

it('a client on another machine is sent to a loopback URL under the name that it used', () => {
  const url = 'http://127.0.0.1:8082';
  assert.equal(urlForClient(url, '::ffff:172.18.0.2', 'logger-0:8081'), 'http://logger-0:8082');
  assert.equal(urlForClient(`${url}/base`, 'fd00::2', '[fd00::2]:8081'), 'http://[fd00::2]:8082/base');
  for (const [localAddress, host] of [
    ['::ffff:127.0.0.1', 'proxy.test'],
    ['172.18.0.2', 'localhost:8081'],
    ['172.18.0.2', 'no name'],
    ['172.18.0.2', undefined],
  ])
    assert.equal(urlForClient(url, localAddress, host), url);
  assert.equal(urlForClient('http://10.0.0.1:8082', '10.0.0.2', 'service'), 'http://10.0.0.1:8082');
});
