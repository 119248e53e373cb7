// Addresses as host:port, and the host under which other machines reach this one.
import { networkInterfaces } from 'node:os';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** host:port at which Kafka's clients reach a logger, from inside and outside of the cluster; null if it has no such listener. */
export interface KafkaAddresses {
  readonly inside: string | null;
  readonly outside: string | null;
}

/**
 * For `autoSelectFamilyAttemptTimeout`. Node.js 26 abandons each address of a name but the last after 500 ms (nodejs/node#54359), which is
 * too soon for a distant server. This value also allows for a lost first packet, which is sent again after 1 s. But every dead address
 * delays a connection by as much, so connections on which a failover waits use `NEAR_ATTEMPTS`.
 */
export const DISTANT_ATTEMPT_TIMEOUT_MS = 1500;
export const NEAR_ATTEMPTS = { autoSelectFamilyAttemptTimeout: 250 } as const;

/** Parses host:port or [ipv6]:port. Returns null for anything else. */
export function parseHostPort(address: string): HostPort | null {
  const match = /^(?:\[([^\]\s]+)\]|([^\s/]+)):(\d{1,5})$/.exec(address);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || port > 65_535 ? null : { host, port };
}

/** Puts an IPv6 address in brackets, as URLs and host:port need it. */
export const inUrl = (host: string): string => (host.includes(':') ? `[${host}]` : host);

const ANY_ADDRESS: readonly string[] = ['0.0.0.0', '::', ''];

/**
 * The host under which others reach a listener, for use in URLs. If it listens on all addresses, that is the pod's address or, outside a pod,
 * the first IPv4 address of this machine, else the first IPv6 address.
 */
export function reachableHost(listenHost: string, podIp = '', interfaces = networkInterfaces()): string {
  if (!ANY_ADDRESS.includes(listenHost)) return inUrl(listenHost);
  if (podIp !== '') return inUrl(podIp);
  // Others cannot use a link-local address without the name of their own interface.
  const candidates = Object.values(interfaces)
    .flatMap((list) => list ?? [])
    .filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  const found = candidates.find(({ family }) => family === 'IPv4') ?? candidates[0];
  return inUrl(found?.address ?? loopback(interfaces));
}

/** 127.0.0.1, or ::1 on a machine without IPv4. */
export function loopback(interfaces = networkInterfaces()): string {
  const all = Object.values(interfaces).flatMap((list) => (list ?? []).map(({ address }) => address));
  return all.includes('::1') && !all.includes('127.0.0.1') ? '::1' : '127.0.0.1';
}

/** Also takes an IPv6 address in brackets, and an IPv4 address as an IPv6 socket reports it. */
export const isLoopback = (host: string): boolean =>
  /^(localhost|::1|\[::1\]|(::ffff:)?127(\.\d+){3})$/.test(host);

/**
 * The base URL of another logger, for a client that reached this one at `localAddress` under the name in `hostField`. A loopback address
 * means this machine, which a client elsewhere, such as in another container, knows only by that name.
 */
export function urlForClient(url: string, localAddress = '', hostField = ''): string {
  const [other, used] = [URL.parse(url), URL.parse(`http://${hostField}`)];
  if (other === null || used === null || !isLoopback(other.hostname)) return url;
  if (isLoopback(localAddress) || isLoopback(used.hostname)) return url;
  other.hostname = used.hostname;
  return other.href.replace(/\/$/, '');
}
