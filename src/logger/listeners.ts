// Decides on which addresses a logger listens, and which host names its API accepts. Other machines reach a port that authenticates nobody
// only if an operator has asked for that, by naming an address or by running the logger in a pod or the image.
import { ConfigError, type LoggerConfig } from '../common/config.ts';
import { isLoopback, loopback, parseHostPort } from '../common/lib/addresses.ts';
import { needsTokens } from './access.ts';

/** Node then listens on all addresses. Unlike `::`, this also works on a machine without IPv6. */
const ALL = '';

const isInPod = ({ podIp }: LoggerConfig): boolean => podIp !== '';

/** Throws ConfigError if other machines need a port that would be closed to them, because the logger would run and never be reached. */
export function withListenHosts(config: LoggerConfig): LoggerConfig {
  const closesApi = config.apiHost === '' && !needsTokens(config) && !isInPod(config);
  const closesPeers = config.peerHost === '' && config.peerTlsCertFile === '' && !isInPod(config);
  const apiNames = [
    ...(config.apiUrl === null ? [] : [new URL(config.apiUrl).hostname]),
    ...hostsIn([config.kafkaAdvertised, config.kafkaOutsideAdvertised]),
  ];
  const ownPeer = config.peers.find(({ id }) => id === config.id)?.peer ?? null;
  const apiHost = closesApi ? loopbackAmong(apiNames) : opened(config.apiHost);
  const peerHost = closesPeers
    ? loopbackAmong(hostsIn([config.peerAddress, ownPeer]))
    : opened(config.peerHost);
  const hasRemotePeers = hostsIn([config.peerAddress, ...config.peers.map(({ peer }) => peer)]).some(
    isRemote,
  );
  const hasRemoteClients = apiNames.some(isRemote);
  const problems: string[] = [];
  if (closesApi && (hasRemoteClients || hasRemotePeers || !isLoopback(peerHost)))
    problems.push(closedPort('DLOG_API_HOST', 'tokens', 'DLOG_API_TOKENS_DIR'));
  if (closesPeers && hasRemotePeers)
    problems.push(closedPort('DLOG_PEER_HOST', 'TLS between loggers', 'DLOG_PEER_TLS_CERT_FILE'));
  if (problems.length > 0) throw new ConfigError(problems);
  return { ...config, apiHost, peerHost };
}

const opened = (host: string): string => (host === '::' ? ALL : host);

const hostsIn = (addresses: readonly (string | null)[]): string[] =>
  addresses.flatMap((address) => parseHostPort(address?.replaceAll('{ordinal}', '0') ?? '')?.host ?? []);

const isRemote = (host: string): boolean => !isLoopback(host) && !host.endsWith('.localhost');

/** A machine has several loopback addresses, such as ::1 and 127.0.0.2, and others connect to the one that the logger advertises. */
function loopbackAmong(advertised: readonly string[]): string {
  const address = advertised.find((host) => host !== 'localhost' && isLoopback(host));
  return address?.replace(/^\[|\]$/g, '') ?? loopback();
}

const closedPort = (variable: string, protection: string, setting: string): string =>
  `${variable} is not set: without ${protection}, the logger listens only on this machine, but its other settings involve other machines. Set ${setting}. To let in anyone who reaches the port, set ${variable} to an address, or to :: for all`;

/**
 * A web page can reach the API under a name of its own (DNS rebinding), unless tokens or a certificate prevent that. A pod cannot know the
 * names of its Services and Ingresses. Takes the result of `withListenHosts`.
 */
export const checksHostNames = (config: LoggerConfig): boolean =>
  isLoopback(config.apiHost) || !(needsTokens(config) || config.apiTlsCertFile !== '' || isInPod(config));
