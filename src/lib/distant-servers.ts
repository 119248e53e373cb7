// Lets connections reach a distant server whose name has several addresses.
//
// Node.js (20 to 24, nodejs/node#54359) tries the addresses in turn, and abandons each but the last after 250 ms. A server that is further
// away is therefore unreachable unless the last address works. A longer limit would delay the step from a dead address to a live one, and
// with it a failover. So the limit stays, and this file arranges for an address that may work to come last.
import { subscribe } from 'node:diagnostics_channel';
import dns, { type LookupAddress } from 'node:dns';
import { type EventEmitter, errorMonitor } from 'node:events';
import { getDefaultAutoSelectFamilyAttemptTimeout, type LookupFunction, type Socket } from 'node:net';
import os from 'node:os';
import { messageOf } from '../errors.ts';

const NAMES_MAX = 256;
/** IPv6 addresses that need no route: loopback, link-local, and IPv4 in disguise. */
const UNROUTED = /^(::1$|fe[89ab].:|::ffff:)/i;

/** For each host name, the address that needed more time than Node.js allows. */
const slowAddresses = new Map<string, string>();

/** A pod in an IPv4 cluster has a link-local IPv6 address, which makes the system's resolver return IPv6 addresses too. */
function lacksIpv6(): boolean {
  try {
    const own = Object.values(os.networkInterfaces()).flat();
    return !own.some((one) => one?.family === 'IPv6' && !UNROUTED.test(one.address));
  } catch {
    // Some sandboxes do not list their interfaces.
    return false;
  }
}

function withoutUnreachable(addresses: LookupAddress[]): LookupAddress[] {
  const rest = addresses.filter(({ address, family }) => family === 4 || UNROUTED.test(address));
  return rest.length > 0 && rest.length < addresses.length && lacksIpv6() ? rest : addresses;
}

/** The addresses of a name, in the order in which to try them. */
export function inConnectOrder(name: string, resolved: LookupAddress[]): LookupAddress[] {
  const addresses = withoutUnreachable(resolved);
  const slow = addresses.find(({ address }) => address === slowAddresses.get(name));
  if (slow === undefined) return addresses;
  const same = [...addresses.filter((one) => one.family === slow.family && one !== slow), slow];
  const others = addresses.filter(({ family }) => family !== slow.family);
  // Node.js alternates between the families, so surplus addresses of the other one would come last.
  return [...others.slice(0, same.length), ...same];
}

function remember(name: string, address: string | undefined): void {
  slowAddresses.delete(name);
  if (address !== undefined) slowAddresses.set(name, address);
  if (slowAddresses.size > NAMES_MAX) slowAddresses.delete(slowAddresses.keys().next().value as string);
}

/** Notes a slow address of a connecting socket for the next connection. Also gives a message to the error that lists all addresses. */
export function watchAttempts(socket: Socket): void {
  socket.once('lookup', (_error, _address, _family, name: string) => {
    let abandoned: string | undefined;
    let attemptedMs = performance.now();
    let isSettled = false;
    const isSlow = (): boolean =>
      performance.now() - attemptedMs >= getDefaultAutoSelectFamilyAttemptTimeout();
    const settle = (slow: string | undefined): void => {
      if (!isSettled) remember(name, slow);
      isSettled = true;
    };
    socket.on('connectionAttempt', () => {
      attemptedMs = performance.now();
    });
    socket.once('connectionAttemptTimeout', (address) => {
      abandoned = address;
    });
    // A quick refusal shows a near server that is down. If a dead address came last, the next connection would wait for it without a limit.
    socket.on('connectionAttemptFailed', (_address, _port, _family, { code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED' && !isSlow()) settle(undefined);
    });
    socket.once('close', () => settle(abandoned));
    socket.once('connect', () => settle(isSlow() ? socket.remoteAddress : undefined));
    (socket as EventEmitter).once(errorMonitor, (error: Error) => {
      // The caller may connect again before this socket has closed.
      settle(abandoned);
      if (error instanceof AggregateError) error.message = messageOf(error);
    });
  });
}

const ordered =
  (lookup: LookupFunction): LookupFunction =>
  (name, options, answer) =>
    lookup(name, options, (error, found, family) =>
      answer(error, Array.isArray(found) ? inConnectOrder(name, found) : found, family),
    );

/** For the option `lookup` of a socket that is passed to `watchAttempts`. The client library uses these two, and changes nothing global. */
export const lookupInOrder: LookupFunction = ordered((...args) => dns.lookup(...args));

let isInstalled = false;

/** Applies both to every connection of this thread, including those of libraries. `runProgram` calls it. */
export function reachDistantServers(): void {
  if (isInstalled) return;
  isInstalled = true;
  dns.lookup = new Proxy(dns.lookup, {
    apply: (lookup, self, args) => Reflect.apply(args[1]?.all ? ordered(lookup) : lookup, self, args),
  });
  subscribe('net.client.socket', (message) => watchAttempts((message as { socket: Socket }).socket));
}
