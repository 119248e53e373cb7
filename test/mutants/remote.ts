// Faults that mix up remote clusters, let one harm another, or make their collectors discard lines.
import { mutantsOf, unit } from './faults.ts';

const ACCESS = 'src/logger/access.ts';
const START = 'src/logger/start.ts';
const FILES = 'src/security/remote-tokens.ts';
const TOKENS = 'src/security/tokens.ts';
const RBAC = 'src/security/rbac.ts';
const ROUTES = 'src/api/ingest/routes.ts';
const RESOURCE = 'src/api/ingest/otlp/remote.ts';
const ROUTING = 'src/service/routing.ts';
const RELAY = 'src/relay/relay.ts';
const DISTANT = 'src/lib/distant-servers.ts';

const api = unit('api/request/remote-clusters');
const files = unit('security/remote-tokens');
const routing = unit('service/routing');
const relay = unit('relay/relay');
const order = unit('lib/distant-servers');
const logger = { tests: ['test/integration/security/remote-clusters.test.ts'] };
const distant = { tests: ['test/integration/lib/distant-servers.test.ts'] };

export const REMOTE_MUTANTS = mutantsOf({
  'remote: the leader prints remote lines': [
    START,
    'holdsPodLogs(config, topic)',
    "topic.startsWith('pods')",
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
    'src/api/search/scope.ts',
    '!isRemoteTopic(name) && ',
    '',
    api,
  ],
  'remote: a cluster may take all partitions': [
    ROUTING,
    'this.shortage ?? this.#remoteShortage(parent)',
    'this.shortage',
    routing,
  ],
  'remote: topics being created do not count towards the share': [
    ROUTING,
    ' + (this.#creating.get(parent) ?? 0)',
    '',
    routing,
  ],
  'remote: the share ignores the format level': [
    ROUTING,
    'isWide ? PARTITIONS_MAX : ROUTED_PARTITIONS_MIN',
    'PARTITIONS_MAX',
    routing,
  ],
  "remote: a full cluster displaces the others' empty topics": [
    ROUTING,
    'crowding.length > 0 ? crowding : empty',
    'empty',
    routing,
  ],
  'relay: a refusal of the token is passed on': [RELAY, ' && !CURABLE_STATUSES.includes(status)', '', relay],
  'relay: any content type is a logger': [RELAY, "headers['content-type'] === PROTOBUF && ", '', relay],
  'relay: any error in protobuf is a logger': [RELAY, "headers['dlog-error'] !== undefined", 'true', relay],
  'relay: all header fields are passed on': [RELAY, 'PASSED_FIELDS.test(name)', 'true', relay],
  'relay: the encoding of a body is lost': [RELAY, 'content-encoding|', '', relay],
  'relay: Retry-After is lost': [RELAY, "response.headers['retry-after']", 'undefined', relay],
  'relay: a request has no size limit': [RELAY, 'incoming, BODY_MAX_BYTES', 'incoming, Infinity', relay],
  'relay: a response has no size limit': [RELAY, 'response, ANSWER_MAX_BYTES', 'response, Infinity', relay],
  'relay: a long message breaks its encoding': [RELAY, '.slice(0, MESSAGE_MAX_BYTES)', '', relay],
  'relay: a message keeps control characters': [RELAY, ".replace(/[^ -~]/g, '?')", '', relay],
  'relay: a request outlives its collector': [RELAY, 'reply.writableEnded || left.abort()', '0', relay],
  "relay: a proxy's response keeps its connection": [RELAY, '  outgoing.destroy();\n', '', relay],
  'relay: the timeout ends with the head of the response': [
    RELAY,
    "outgoing.once('close'",
    "outgoing.once('response'",
    relay,
  ],
  'relay: the authorities are ignored': [RELAY, 'signal, ...trust', 'signal', relay],
  'relay: a bad certificate looks like a network problem': [
    RELAY,
    'isCertificateError((error',
    'false && isCertificateError((error',
    relay,
  ],
  'distant: programs keep the order of addresses': [
    'src/lib/program.ts',
    '  reachDistantServers();\n',
    '',
    distant,
  ],
  'distant: the client keeps the order of addresses': [
    'src/client/connect.ts',
    'lookup: lookupInOrder,',
    '',
    distant,
  ],
  'distant: the client learns nothing from a failure': [
    'src/client/connect.ts',
    'watchAttempts(socket);',
    '',
    distant,
  ],
  'distant: addresses without a route stay': [DISTANT, '&& lacksIpv6()', '&& false', order],
  'distant: a name loses its only addresses': [DISTANT, 'rest.length > 0 && ', '', order],
  'distant: the other family comes last': [DISTANT, 'others.slice(0, same.length)', 'others', order],
  'distant: a near address stays last': [
    DISTANT,
    'isSlow() ? socket.remoteAddress : undefined',
    'socket.remoteAddress',
    order,
  ],
  'distant: a dead address comes last while a near server restarts': [
    DISTANT,
    "code === 'ECONNREFUSED'",
    'false',
    order,
  ],
  'distant: a late refusal counts as a near server': [DISTANT, ' && !isSlow()', '', order],
});
