// Faults that mix up remote clusters, or let one harm another.
import { mutantsOf, unit } from './faults.ts';

const ACCESS = 'src/logger/access.ts';
const START = 'src/logger/start.ts';
const FILES = 'src/common/security/remote-tokens.ts';
const TOKENS = 'src/common/security/tokens.ts';
const RBAC = 'src/common/security/rbac.ts';
const ROUTES = 'src/interfaces/http/ingest/routes.ts';
const RESOURCE = 'src/interfaces/http/ingest/otlp/remote.ts';
const ROUTING = 'src/storage/operations/routing.ts';
const CONNECT = 'src/client/connect.ts';

const api = unit('interfaces/http/request/remote-clusters');
const files = unit('common/security/remote-tokens');
const routing = unit('storage/operations/routing');
const logger = { tests: ['test/integration/security/remote-clusters.test.ts'] };
const distant = { tests: ['test/integration/lib/distant-servers.test.ts'] };

export const REMOTE_MUTANTS = mutantsOf({
  'remote: the leader prints remote lines': [
    ACCESS,
    '(isDefault && !holdsPodLogs(config, topic))',
    'true',
    logger,
  ],
  'remote: a refused request counts as a sign of life': [
    START,
    "if (sample.code === 'ok') hear",
    'hear',
    logger,
  ],
  'remote: no cluster is ever heard': [ROUTES, 'request.sample.cluster = cluster;', '', logger],
  'remote: sameness is not passed on': [
    ACCESS,
    "config.sameNamespaces.split(',').filter(Boolean)",
    '[]',
    logger,
  ],
  'remote: a bad token file raises no warning': [
    ACCESS,
    'health.add(remoteTokensCheck(tokens));',
    '',
    logger,
  ],
  'remote: a change of the local tokens is ignored': [
    ACCESS,
    'joined.local !== local.current || ',
    '',
    logger,
  ],
  'remote: a change of the remote tokens is ignored': [
    ACCESS,
    ' || joined.remote !== remote.current',
    '',
    logger,
  ],
  "remote: a user's topic counts as pod logs": [
    ACCESS,
    "remoteTokensDir !== '' && isRemote",
    'isRemote',
    unit('logger/access'),
  ],
  'remote: a bad token file fails all clusters': [
    FILES,
    'digestsIn(file).catch(note)',
    'digestsIn(file)',
    files,
  ],
  'remote: a lost directory keeps its tokens valid': [
    FILES,
    'filesIn(directory).catch(note)',
    'filesIn(directory)',
    files,
  ],
  'remote: a lack of file descriptors revokes the tokens': [FILES, "'EMFILE', ", '', files],
  'remote: a file with any name is a cluster': [FILES, 'CLUSTER_NAME.test(name)', 'true', files],
  'remote: a token may have limits': [FILES, 'words.length === 0', 'true', files],
  'remote: the number of tokens has no limit': [FILES, 'count > MAX_TOKENS', 'false', files],
  'remote: a long file displaces the tokens of others': [FILES, 'one.length - other.length', '0', files],
  'remote: a token may be a local one too': [TOKENS, '...this.#known.keys(), ', '', files],
  'remote: two clusters may share a token': [TOKENS, 'own.filter(isUnique)', 'own', files],
  'remote: a token may write to any of its topics': [ROUTES, 'requireRemoteTopic(cluster, topic);', '', api],
  'remote: a node stands in for the local one with its name': [
    ROUTES,
    "} else if (headers['dlog-node'])",
    "}\n  if (headers['dlog-node'])",
    api,
  ],
  'remote: a resource keeps its own cluster': [RESOURCE, 'key !== CLUSTER && ', '', api],
  'remote: a resource keeps keys with control characters': [RESOURCE, '\\P{Cc}', '.', api],
  'remote: a resource keeps long keys': [RESOURCE, '{1,400}', '+', api],
  'remote: a resource keeps all attributes': [RESOURCE, '.slice(0, ATTRIBUTES_MAX)', '', api],
  'remote: a resource keeps lists': [RESOURCE, "Object.hasOwn(value, 'arrayValue') || ", '', api],
  'remote: a resource keeps maps': [RESOURCE, " || Object.hasOwn(value, 'kvlistValue')", '', api],
  'remote: sameness opens lines from before the local namespace': [RBAC, '}`, firstMs);', '}`, 0);', api],
  'remote: sameness opens a whole cluster to a team': [
    RBAC,
    'allowed.has(PODS_TOPIC) ? same : []',
    'same',
    api,
  ],
  'remote: lines in the shared topic are missing without a hint': [
    'src/interfaces/http/search/scope.ts',
    '!isRemoteTopic(name) && ',
    '',
    api,
  ],
  'remote: a cluster may take all partitions': [
    ROUTING,
    'this.shortage ?? this.#shareShortage(parent)',
    'this.shortage',
    routing,
  ],
  'remote: topics being created do not count towards the share': [
    ROUTING,
    ' + (this.#creating.get(parent) ?? 0)',
    '',
    routing,
  ],
  "remote: a full cluster displaces the others' empty topics": [
    ROUTING,
    'crowding.length > 0 ? crowding : empty',
    'empty',
    routing,
  ],
  'distant: the client learns nothing from a failure': [
    CONNECT,
    'distantNames.add(hostname);',
    'return callback(new ConnectError(where), null);',
    distant,
  ],
  'distant: the client fails although it has time left': [
    CONNECT,
    'reason instanceof AggregateError',
    'false',
    distant,
  ],
  'distant: a name stays distant': [CONNECT, 'distantNames.delete(hostname)', '', distant],
  'distant: a dead address takes the whole deadline': [CONNECT, '0.4 * this.#minMs', 'Infinity', distant],
  'distant: the client lists no addresses': [CONNECT, 'messageOf(reason)', 'reason.message', distant],
  'distant: a peer lists no addresses': [
    'src/consensus/peers/sockets.ts',
    'error instanceof AggregateError',
    'false',
    distant,
  ],
  'distant: dlog gives up on an address early': [
    'src/cli/main.ts',
    'Timeout(DISTANT_ATTEMPT_TIMEOUT_MS)',
    'Timeout(250)',
    distant,
  ],
  'distant: the collector gives up on an address early': [
    'src/pod-logs/shipping/sender.ts',
    'Timeout(DISTANT_ATTEMPT_TIMEOUT_MS)',
    'Timeout(250)',
    distant,
  ],
  'distant: the bucket client gives up on an address early': [
    'src/storage/bucket/s3-clients.ts',
    'Timeout(DISTANT_ATTEMPT_TIMEOUT_MS)',
    'Timeout(250)',
    distant,
  ],
});
