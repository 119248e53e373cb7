// Asks every reading route of the OpenAPI document, and Kafka's port, as one identity. The lines of each namespace must contain its name,
// so that any of its lines, fields, labels, patterns and topics shows in an answer as that name.
import assert from 'node:assert/strict';
import { globalAgent as agent } from 'node:http';
import type { HostPort } from '../../src/common/lib/addresses.ts';
import { KafkaConnection } from '../../src/interfaces/kafka/client.ts';
import { errorCodeIn, errorNameOf } from '../../src/interfaces/kafka/errors.ts';
import { NO_TOPIC } from '../../src/interfaces/kafka/wire/schema-topics.ts';
import { type Answer, send } from './api.ts';

export interface Reader {
  readonly token: string;
  /** Whether it may read each namespace. */
  readonly may: Readonly<Record<string, boolean>>;
  /** Whether it may operate the cluster. */
  readonly operates?: boolean;
  /** No answer about one namespace may contain it. */
  readonly hiddenText?: string;
}

interface Operation {
  readonly operationId: string;
  readonly security: readonly { token?: string[] }[];
  readonly parameters?: readonly { name: string; in: 'path' | 'query' | 'header'; required?: true }[];
}
type Route = Operation & { readonly method: string; readonly path: string };

const SELECTOR = '{namespace=~".+"}';
const VALUES: Readonly<Record<string, string>> = {
  field: 'namespace',
  name: 'namespace',
  id: '1',
  timestamp: '0',
};

/** The requests that could reach other namespaces, by where a route takes its topic. */
const WIDE_TOPICS = { nowhere: [null], path: ['pods'], query: [null, '*'], header: ['*'] };

async function readingRoutes(url: string): Promise<Route[]> {
  const paths: Record<string, Record<string, Operation>> = JSON.parse(
    (await send(`${url}/docs/json`)).text,
  ).paths;
  return Object.entries(paths)
    .flatMap(([path, methods]) => Object.entries(methods).map(([method, one]) => ({ ...one, method, path })))
    .filter(
      ({ method, security }) => method === 'get' || (method === 'post' && security[0]?.token?.[0] === 'read'),
    );
}

/** Where the route takes a topic, if anywhere. */
const placeOf = ({ parameters = [] }: Route) =>
  parameters.find(({ name }) => name === 'topic' || name === 'X-Scope-OrgID')?.in;

function ask(url: string, route: Route, token: string, topic: string | null, offset = 0): Promise<Answer> {
  const { method, path, operationId, parameters = [] } = route;
  const query = new URLSearchParams();
  const headers: Record<string, string> = { authorization: `Bearer ${token}` };
  for (const { name, in: place, required } of parameters) {
    if (place === 'query' && name !== 'topic' && (required || name === 'timestamp'))
      query.set(
        name,
        name === 'offset' ? `${offset}` : (VALUES[name] ?? assert.fail(`no value for ${name}`)),
      );
    if (name === 'usage') query.set(name, 'true');
  }
  if (topic !== null && placeOf(route) === 'query') query.set('topic', topic);
  if (topic !== null && placeOf(route) === 'header') headers['x-scope-orgid'] = topic;
  if (operationId.startsWith('loki')) {
    query.set('query', path.endsWith('/query') ? `count_over_time(${SELECTOR}[1h])` : SELECTOR);
    query.set('match[]', SELECTOR);
  }
  const target =
    url + path.replace(/\{(\w+)\}/g, (_, name) => String(name === 'topic' ? topic : VALUES[name]));
  if (method === 'get') return send(`${target}?${query}`, { agent, headers });
  return send(target, {
    agent,
    headers: { ...headers, 'content-type': 'application/x-www-form-urlencoded' },
    body: `${query}`,
  });
}

/** `url` is the leader's. Resolves with the number of routes. */
export async function assertHttpAccess(
  url: string,
  { token, may, hiddenText, operates }: Reader,
): Promise<number> {
  const namespaces = Object.keys(may);
  const hidden = namespaces.filter((one) => !may[one]);
  const routes = await readingRoutes(url);
  const listed = await send(`${url}/api/v1/topics`, { headers: { authorization: `Bearer ${token}` } });
  const { topics = [] } = JSON.parse(listed.text) as { topics?: { name: string; commit: number }[] };
  const lastOffsetOf = (namespace: string): number =>
    (topics.find(({ name }) => name === `pods.${namespace}`)?.commit ?? 1) - 1;
  for (const route of routes) {
    const { operationId } = route;
    const place = placeOf(route);
    for (const namespace of place === undefined ? [] : namespaces) {
      const { status, text } = await ask(url, route, token, `pods.${namespace}`, lastOffsetOf(namespace));
      if (operationId === 'planErasure') {
        assert.equal(status === 403, !operates, `only operators plan an erasure: ${text}`);
        continue;
      }
      const expected = may[namespace] ? (operationId === 'producerInTopic' ? 404 : 200) : 403;
      assert.equal(status, expected, `${operationId} in ${namespace}: ${text}`);
      if (hiddenText !== undefined) assert.ok(!text.includes(hiddenText), `${operationId}: ${text}`);
      if (status === 403)
        assert.ok(text.includes(`[pods/log], verbs: [get]} in the namespace ${namespace}`), text);
    }
    for (const topic of hidden.length === 0 ? [] : WIDE_TOPICS[place ?? 'nowhere']) {
      const { status, text } = await ask(url, route, token, topic);
      assert.ok(status < 500, `${operationId}: ${text}`);
      for (const namespace of hidden)
        assert.ok(!text.includes(namespace), `${operationId} of ${topic} reveals ${namespace}: ${text}`);
    }
  }
  const values = routes.find(({ operationId }) => operationId === 'searchValues') as Route;
  const { text } = await ask(url, values, token, 'pods*');
  for (const namespace of namespaces) assert.equal(text.includes(namespace), may[namespace], text);
  return routes.length;
}

export async function kafkaAs(address: HostPort, token: string): Promise<KafkaConnection> {
  const connection = await KafkaConnection.open(address, null, AbortSignal.timeout(300_000));
  await connection.ask('SaslHandshake', 1, { mechanism: 'PLAIN' });
  const { errorCode } = await connection.ask('SaslAuthenticate', 2, {
    authBytes: Buffer.from(`\0any\0${token}`),
  });
  assert.equal(errorNameOf(errorCode), 'NONE');
  return connection;
}

/** The name of the error, and whether records came. */
export async function fetchFrom(
  connection: KafkaConnection,
  topic: string,
  fetchOffset = 0,
): Promise<[string, boolean]> {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 100_000 }];
  const request = {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [{ topic, topicId: NO_TOPIC, partitions }],
    forgottenTopicsData: [],
  };
  const response = await connection.ask('Fetch', 12, request);
  return [errorNameOf(errorCodeIn(response)), Boolean(response.responses[0]?.partitions[0]?.records?.length)];
}

export async function assertKafkaAccess(leader: HostPort, { token, may }: Reader): Promise<void> {
  const connection = await kafkaAs(leader, token);
  try {
    const { topics } = await connection.ask('Metadata', 1, { topics: null } as never);
    for (const [namespace, isAllowed] of Object.entries(may)) {
      const topic = `pods.${namespace}`;
      assert.equal(
        topics.some(({ name }) => name === topic),
        isAllowed,
        `${topic} in the metadata`,
      );
      const latest = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
      const ends = await connection.ask('ListOffsets', 7, { replicaId: -1, topics: latest } as never);
      const end = ends.topics[0]?.partitions[0]?.offset ?? 0;
      assert.equal(end > 0, isAllowed, `the end of ${topic}`);
      assert.deepEqual(await fetchFrom(connection, topic, Math.max(0, end - 1)), [
        isAllowed ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED',
        isAllowed,
      ]);
    }
  } finally {
    connection.close();
  }
}
