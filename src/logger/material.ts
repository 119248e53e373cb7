// The logger's certificates and secrets. Their files are watched, and new content applies to new connections without a restart. Settings
// that belong together must all be set. Errors are reported before anything listens.
import { dirname, join } from 'node:path';
import type { Logger as PinoLogger } from 'pino';
import { ConfigError, type LoggerConfig } from '../common/config.ts';
import {
  type Certificate,
  type ConsulTrust,
  consulTrustOf,
  type Followed,
  followSetting,
  readAuthorities,
  readCertificate,
} from '../common/security/index.ts';
import { watchCertificateExpiry } from '../consensus/consul/index.ts';
import type { TlsMaterial } from '../consensus/peers/index.ts';
import type { Metrics } from './metrics/metrics.ts';

export interface Material {
  /** Null: the API is not encrypted. */
  readonly apiTls: (() => Certificate) | null;
  /** What the leader's API certificate is checked against; null for the authorities of the system. */
  readonly leaderTrust: () => string | null;
  /** Null: connections between loggers are not encrypted. */
  readonly peerTls: (() => TlsMaterial) | null;
  readonly consul: ConsulTrust;
}

type Use = 'api' | 'peer';
type PeerCertificate = Certificate & TlsMaterial;
type Parts = Pick<Metrics, 'tlsExpiry' | 'tlsReloadFailures'>;

/** Rejects with ConfigError. */
export async function materialOf(
  config: LoggerConfig,
  out: PinoLogger,
  metrics: Parts,
  stack: AsyncDisposableStack,
): Promise<Material> {
  const problems = groupProblems(config);
  if (problems.length > 0) throw new ConfigError(problems);
  const consul = await consulTrustOf(config, out);
  stack.defer(() => consul.stop());
  const api = await apiCertificate(config, out, metrics);
  if (api !== null) stack.defer(() => api.stop());
  const authorities = await apiAuthorities(config, out, metrics);
  if (authorities !== null) stack.defer(() => authorities.stop());
  const peer = await peerCertificate(config, out, metrics);
  if (peer !== null) stack.defer(() => peer.stop());
  const onConsulExpiry = (expiresMs: number): void =>
    metrics.tlsExpiry.labels('consul').set(expiresMs / 1000);
  stack.defer(watchCertificateExpiry(config.consulUrls, onConsulExpiry));
  return {
    apiTls: api && (() => api.current),
    leaderTrust: () => authorities?.current ?? api?.current.cert ?? null,
    peerTls: peer && (() => peer.current),
    consul,
  };
}

function groupProblems(config: LoggerConfig): string[] {
  const groups: (readonly [variable: string, value: string])[][] = [
    [
      ['DLOG_API_TLS_CERT_FILE', config.apiTlsCertFile],
      ['DLOG_API_TLS_KEY_FILE', config.apiTlsKeyFile],
    ],
    [
      ['DLOG_PEER_TLS_CERT_FILE', config.peerTlsCertFile],
      ['DLOG_PEER_TLS_KEY_FILE', config.peerTlsKeyFile],
      ['DLOG_PEER_TLS_CA_FILE', config.peerTlsCaFile],
    ],
  ];
  const problems = groups.flatMap((group) => {
    const given = group.filter(([, value]) => value !== '').map(([variable]) => variable);
    const missing = group.filter(([, value]) => value === '').map(([variable]) => variable);
    if (given.length === 0 || missing.length === 0) return [];
    return [`${missing.join(' and ')} must be set together with ${given.join(' and ')}`];
  });
  if (config.apiTlsCertFile !== '' && config.apiUrl?.startsWith('http:'))
    problems.push(`DLOG_API_URL is ${config.apiUrl}, but the API is HTTPS: it must begin with https://`);
  return problems;
}

async function apiCertificate(
  { apiTlsCertFile: certFile, apiTlsKeyFile: keyFile }: LoggerConfig,
  out: PinoLogger,
  metrics: Parts,
): Promise<Followed<Certificate> | null> {
  if (certFile === '') return null;
  return followSetting((last: Certificate | null) => readCertificate({ certFile, keyFile }, last), {
    variable: 'DLOG_API_TLS_CERT_FILE',
    what: 'The certificate of the API',
    log: out,
    ...watching('api', out, metrics),
  });
}

async function apiAuthorities(
  { apiTlsCaFile, apiTlsCertFile }: LoggerConfig,
  out: PinoLogger,
  metrics: Parts,
): Promise<Followed<string> | null> {
  const file = apiTlsCaFile || (await authoritiesBeside(apiTlsCertFile));
  if (file === null) return null;
  return followSetting((last: string | null) => readAuthorities(file, last), {
    variable: 'DLOG_API_TLS_CA_FILE',
    what: 'The certificate authorities of the API',
    log: out,
    onFailure: watching('api', out, metrics).onFailure,
  });
}

/** A Kubernetes Secret may have a ca.crt beside the certificate. The chart cannot know, and a logger must start either way. */
async function authoritiesBeside(certFile: string): Promise<string | null> {
  if (certFile === '') return null;
  const file = join(dirname(certFile), 'ca.crt');
  return readAuthorities(file).then(
    () => file,
    () => null,
  );
}

async function peerCertificate(
  { peerTlsCertFile: certFile, peerTlsKeyFile: keyFile, peerTlsCaFile: caFile }: LoggerConfig,
  out: PinoLogger,
  metrics: Parts,
): Promise<Followed<PeerCertificate> | null> {
  if (certFile === '') return null;
  const read = async (last: PeerCertificate | null): Promise<PeerCertificate> => {
    const [own, ca] = await Promise.all([
      readCertificate({ certFile, keyFile }, last),
      readAuthorities(caFile, last?.ca),
    ]);
    return own === last && ca === last.ca ? last : { ...own, ca };
  };
  return followSetting(read, {
    variable: 'DLOG_PEER_TLS_CERT_FILE',
    what: 'The certificate for the other loggers',
    log: out,
    ...watching('peer', out, metrics),
  });
}

/** An expired certificate is used all the same: this clock may be wrong, and the others decide whether they accept it. */
const watching = (use: Use, out: PinoLogger, { tlsExpiry, tlsReloadFailures }: Parts) => ({
  onRead({ expiresMs }: Certificate): void {
    tlsExpiry.labels(use).set(expiresMs / 1000);
    if (expiresMs < Date.now())
      out.error(
        { use },
        `A certificate expired on ${new Date(expiresMs).toISOString()}: clients and other loggers will refuse it`,
      );
  },
  onFailure(): void {
    tlsReloadFailures.labels(use).inc();
  },
});
