// Finds out when the certificates of Consul's servers expire. A logger has no file with them, so it reads them from TLS handshakes. Each
// check opens new connections, because those of the election stay open and would keep showing a certificate that has been renewed.

import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { NEAR_ATTEMPTS } from '../../common/lib/addresses.ts';

const CHECK_INTERVAL_MS = 60_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
const HTTPS_PORT = 443;

/**
 * After each check, reports the earliest expiry among the https:// servers that responded, in milliseconds since 1970. Reports nothing if
 * none responded. Returns the function that stops the checks.
 */
export function watchCertificateExpiry(
  urls: readonly string[],
  onExpiry: (expiresMs: number) => void,
  intervalMs: number = CHECK_INTERVAL_MS,
): () => void {
  const servers = urls.map((url) => new URL(url)).filter(({ protocol }) => protocol === 'https:');
  const stopping = new AbortController();
  const { signal } = stopping;
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      const expiries: number[] = [];
      // One server at a time, because DNS lookups share Node's thread pool with fsync.
      for (const server of servers) expiries.push(...(await expiriesAt(server, signal)));
      if (expiries.length > 0) onExpiry(Math.min(...expiries));
      await sleep(intervalMs, undefined, { signal, ref: false }).catch(() => {});
    }
  };
  if (servers.length > 0) void run();
  return () => stopping.abort();
}

/** The expiry of each certificate in the server's chain. Empty if the handshake fails: the election already reports such a server. */
async function expiriesAt({ hostname, port }: URL, signal: AbortSignal): Promise<number[]> {
  if (signal.aborted) return [];
  const host = hostname.replace(/^\[|\]$/g, '');
  const socket = connect({
    host,
    port: Number(port || HTTPS_PORT),
    ...(isIP(host) === 0 && { servername: host }),
    ...NEAR_ATTEMPTS,
    // Verification would hide an expired certificate. Nothing is sent on this connection.
    rejectUnauthorized: false,
  });
  socket.on('error', () => {});
  const limit = AbortSignal.any([signal, AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS)]);
  try {
    await once(socket, 'secureConnect', { signal: limit });
    const expiries = expiriesOf(socket.getPeerX509Certificate());
    // Consul logs an error if the connection closes before the last message of the handshake is sent.
    await once(socket.end(), 'finish', { signal: limit });
    return expiries;
  } catch {
    return [];
  } finally {
    socket.destroy();
  }
}

const expiriesOf = (certificate: X509Certificate | undefined): number[] =>
  certificate ? [certificate.validToDate.getTime(), ...expiriesOf(certificate.issuerCertificate)] : [];
