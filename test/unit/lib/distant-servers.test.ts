// The order of a name's addresses. test/integration/lib has a slow server.
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { isIP } from 'node:net';
import os from 'node:os';
import { test } from 'node:test';
import { inConnectOrder, watchAttempts } from '../../../src/lib/distant-servers.ts';

const [A, B, X, Y, Z] = ['192.0.2.1', '192.0.2.2', '2001:db8::1', '2001:db8::2', '2001:db8::3'];

const orderOf = (name: string, ...addresses: string[]): string[] =>
  inConnectOrder(
    name,
    addresses.map((address) => ({ address, family: isIP(address) })),
  ).map(({ address }) => address);

const withOwn = (t, ...addresses: string[]) =>
  t.mock.method(os, 'networkInterfaces', () => ({
    eth0: addresses.map((address) => ({ address, family: `IPv${isIP(address)}` })),
  }));

/** A socket that has looked the name up. */
function connecting(name: string, remoteAddress = '') {
  const socket = Object.assign(new EventEmitter(), { remoteAddress });
  watchAttempts(socket);
  socket.emit('lookup', null, A, 4, name);
  return socket;
}

function failAfterAbandoning(name: string, ...addresses: string[]): void {
  const socket = connecting(name);
  for (const address of addresses) socket.emit('connectionAttemptTimeout', address);
  socket.emit('close');
}

test('without an IPv6 address of its own, a machine tries no routed IPv6 address unless the name has no other', (t) => {
  withOwn(t, '10.0.0.1', '::1', 'fe80::2');
  assert.deepEqual(orderOf('plain', A, B, X, Y), [A, B]);
  assert.deepEqual(orderOf('plain', X, Y), [X, Y]);
  assert.deepEqual(orderOf('plain', '::1', '127.0.0.1'), ['::1', '127.0.0.1']);
  withOwn(t, '10.0.0.1', 'fd00::2');
  assert.deepEqual(orderOf('plain', A, X), [A, X]);
  t.mock.method(os, 'networkInterfaces', () => assert.fail('not permitted'));
  assert.deepEqual(orderOf('plain', A, X), [A, X]);
});

test('after a failure, the first abandoned address comes last, for that name only', (t) => {
  withOwn(t, 'fd00::2');
  failAfterAbandoning('far', A, X);
  assert.deepEqual(orderOf('far', A, B, X, Y, Z), [X, Y, B, A]);
  assert.deepEqual(orderOf('far', B, X), [B, X]);
  assert.deepEqual(orderOf('near', A, X), [A, X]);
});

test('an address stays last only while it is slow, and a dead one changes nothing if another works', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  function connectTo(address: string, tookMs: number): string[] {
    const socket = connecting('moved', address);
    nowMs += 250;
    socket.emit('connectionAttemptTimeout', A);
    socket.emit('connectionAttempt');
    nowMs += tookMs;
    socket.emit('connect');
    socket.emit('close');
    return orderOf('moved', A, B);
  }
  assert.deepEqual(connectTo(B, 1), [A, B]);
  assert.deepEqual(connectTo(A, 300), [B, A]);
  assert.deepEqual(connectTo(A, 1), [A, B]);
});

test('a dead address does not come last while a near server refuses connections', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  function failWith(code: string, tookMs: number): string[] {
    const socket = connecting('restarting');
    nowMs += 250;
    socket.emit('connectionAttemptTimeout', A);
    socket.emit('connectionAttempt');
    nowMs += tookMs;
    socket.emit('connectionAttemptFailed', B, 80, 4, { code });
    socket.emit('close');
    return orderOf('restarting', A, B);
  }
  assert.deepEqual(failWith('ECONNREFUSED', 1), [A, B]);
  assert.deepEqual(failWith('ECONNREFUSED', 300), [B, A]);
  assert.deepEqual(failWith('ENETUNREACH', 1), [B, A]);
});

test('only the latest names are remembered', () => {
  for (let at = 0; at <= 256; at++) failAfterAbandoning(`host-${at}`, A);
  assert.deepEqual(orderOf('host-0', A, B), [A, B]);
  assert.deepEqual(orderOf('host-1', A, B), [B, A]);
});
