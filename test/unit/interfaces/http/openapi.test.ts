// The OpenAPI document must be valid, have exactly the existing routes, and match the real responses.
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { test } from 'node:test';
import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import type { FastifyInstance } from 'fastify';
import { ERRORS, type ErrorCode, LoggerError } from '../../../../src/common/errors.ts';
import {
  type Answer,
  FIRST_EPOCH,
  post,
  type RunningApi,
  rowsOf,
  SAMPLE,
  send,
  startApi,
} from '../../../support/api.ts';

interface Operation {
  readonly responses: Readonly<
    Record<
      string,
      { readonly content: Record<string, { readonly schema: { readonly contentSchema?: object } }> }
    >
  >;
}

type Document = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
};

async function servedDocument(): Promise<Document> {
  const ends: (() => Promise<void>)[] = [];
  const { url } = await startApi({ after: (end) => void ends.push(end) });
  const { text } = await send(`${url}/docs/json`);
  for (const end of ends) await end();
  return JSON.parse(text);
}

const document = await servedDocument();
const operations = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({
    path,
    method: method.toUpperCase(),
    operation,
  })),
);

const ajv = new Ajv2020({ strict: false, formats: { int64: true } });
ajv.addSchema({ $id: 'document', components: document.components });

test('the document is valid OpenAPI 3.1', async () => {
  const result = await new Validator().validate(structuredClone(document));
  assert.deepEqual(result, { valid: true });
});

test('its schemas refer to each other', () => {
  assert.match(JSON.stringify(document.components.schemas.Status), /"#\/components\/schemas\/Member"/);
});

test('generated clients see the fields of every object', () => {
  const mixed = Object.entries(document.components.schemas).filter(
    ([, schema]) => 'properties' in schema && ('oneOf' in schema || 'anyOf' in schema),
  );
  assert.deepEqual(mixed, []);
  assert.match(JSON.stringify(document.components.schemas.Element), /"#\/components\/schemas\/NewRecord"/);
});

test('/docs loads everything from the logger', async (t) => {
  const { url } = await startApi(t);
  const page = await send(`${url}/docs`);
  assert.equal(page.status, 200);
  const parts = [...page.text.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, link]) => link ?? '');
  assert.ok(parts.length > 3);
  for (const part of parts) {
    assert.match(part, /^\/docs\//);
    assert.equal((await send(url + part)).status, 200, part);
  }
  assert.doesNotMatch(String(page.headers['content-security-policy']), /https?:|upgrade-insecure/);
});

test('every route is in the document, and nothing else is', async (t) => {
  const routes: string[] = [];
  const collect = (message: unknown): void => {
    const { fastify } = message as { fastify: FastifyInstance };
    fastify.addHook('onRoute', ({ method, url }) => void routes.push(`${method} ${url}`));
  };
  subscribe('fastify.initialization', collect);
  await startApi(t);
  unsubscribe('fastify.initialization', collect);
  const shown = routes.filter((route) => !route.startsWith('HEAD ') && !/ \/(docs|page)(\/|$)/.test(route));
  const documented = operations.map(({ method, path }) => `${method} ${path.replace(/{(\w+)}/g, ':$1')}`);
  assert.ok(routes.length > shown.length);
  // OpenAPI cannot describe a WebSocket.
  assert.deepEqual(shown.toSorted(), [...documented, 'GET /loki/api/v1/tail'].toSorted());
});

test('every error code is documented under its status, where it can occur', () => {
  const missing = new Set(Object.keys(ERRORS));
  for (const { path, method, operation } of operations)
    for (const [status, { content = {} }] of Object.entries(operation.responses)) {
      if (!('application/problem+json' in content)) continue;
      for (const code of codesOf(operation, status)) {
        assert.equal(ERRORS[code].status, Number(status), `${method} ${path}`);
        missing.delete(code);
      }
    }
  // These occur on other paths and methods.
  assert.deepEqual([...missing].toSorted(), ['method-not-allowed', 'not-found']);
});

function codesOf(operation: Operation, status: string): ErrorCode[] {
  const { description } = operation.responses[status] as unknown as { description: string };
  return [...description.matchAll(/`([a-z-]+)`: /g)].map(([, code]) => code as ErrorCode);
}

/** Checks a response against the document's schema for this operation and status. */
function assertDocumented(method: string, path: string, answer: Answer): void {
  const found = operations.find((one) => one.method === method && one.path === path);
  const response = found?.operation.responses[answer.status];
  assert.ok(response !== undefined, `${answer.status} of ${method} ${path} is not documented`);
  const type = (answer.headers['content-type'] ?? '').split(';')[0] ?? '';
  const media = response.content[type];
  assert.ok(media !== undefined, `${type} of ${answer.status} of ${method} ${path} is not documented`);
  if (!type.endsWith('json')) return;
  const isNdjson = type.endsWith('ndjson');
  const schema = isNdjson ? media.schema.contentSchema : media.schema;
  const validate = ajv.compile(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"document#/')));
  assert.ok(answer.text === '' || answer.text.endsWith('\n'));
  for (const value of isNdjson ? rowsOf(answer) : [JSON.parse(answer.text)])
    assert.ok(validate(value), `${JSON.stringify(value)}: ${JSON.stringify(validate.errors)}`);
  if (type !== 'application/problem+json') return;
  const { code } = JSON.parse(answer.text);
  assert.ok(codesOf(found!.operation, String(answer.status)).includes(code), `${code} of ${method} ${path}`);
}

const LOG = '/api/v1/log';
const JSON_TYPE = { 'content-type': 'application/json' };
const STAMP = { ...JSON_TYPE, 'producer-id': '7', 'producer-epoch': '0', 'producer-seq': '0' };

test('answers of a running API match the document', async (t) => {
  const api = await startApi(t);
  api.logger.samples = [SAMPLE, { ...SAMPLE, role: 'follower', bytesPerSecond: null, append: null, lag: {} }];
  api.logger.epochs = [
    {
      epoch: 2,
      leader: 'logger-0',
      start: null,
      time: SAMPLE.time,
      seen: true,
      reason: 'connection-lost',
      withoutLeaderMs: 47,
      withoutWritesMs: null,
    },
    FIRST_EPOCH,
  ];
  assertDocumented('POST', LOG, await post(api, '["a",{"base64":"/w==","key":"k"}]', STAMP));
  assertDocumented('POST', LOG, await post(api, '["a","b"]', STAMP));
  assertDocumented('POST', LOG, await post(api, '[1]', JSON_TYPE));
  assertDocumented('GET', LOG, await send(api.url + LOG));
  assertDocumented('GET', LOG, await send(`${api.url}${LOG}?offset=9`));
  assertDocumented('GET', LOG, await send(`${api.url}${LOG}?offset=x`));
  await others(api);
  api.logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  assertDocumented('POST', LOG, await post(api, 'a'));
  await others(api);
  api.logger.follow(null);
  t.mock.method(api.service.cluster, 'live', () => ({ ok: false, reason: 'stuck' }));
  api.logger.catchUp = 'far-behind';
  assertDocumented('POST', LOG, await post(api, 'a'));
  await others(api);
});

async function others({ url }: RunningApi): Promise<void> {
  for (const path of [
    '/',
    '/api/v1/status',
    '/api/v1/stats',
    '/api/v1/stats?since=x',
    '/api/v1/history',
    '/livez',
    '/readyz',
    '/leaderz',
    '/metrics',
  ])
    assertDocumented('GET', path.split('?')[0] ?? path, await send(url + path));
  for (const timestamp of ['0', 'now'])
    assertDocumented('GET', '/api/v1/offsets', await send(`${url}/api/v1/offsets?timestamp=${timestamp}`));
  for (const id of ['7', '8', 'x'])
    assertDocumented('GET', '/api/v1/producers/{id}', await send(`${url}/api/v1/producers/${id}`));
  const members = '/api/v1/members';
  assertDocumented('GET', members, await send(url + members));
  for (const body of ['{}', '{"ids":["logger-0"]}', '{"ids":null}'])
    assertDocumented('PUT', members, await send(url + members, { method: 'PUT', body, headers: JSON_TYPE }));
  const groups = '/api/v1/groups';
  const ofTopic = `${groups}/{group}/offsets/{topic}`;
  const billing = `${url}${groups}/billing/offsets/test`;
  const offset = (value: number) => ({ method: 'PUT', body: `{"offset":${value}}`, headers: JSON_TYPE });
  await send(billing, offset(0));
  assertDocumented('GET', groups, await send(url + groups));
  assertDocumented('GET', groups, await send(`${url}${groups}?limit=1`));
  assertDocumented('DELETE', `${groups}/{group}`, await send(`${url}${groups}/none`, { method: 'DELETE' }));
  assertDocumented('PUT', ofTopic, await send(billing, offset(99)));
  await send(billing, { method: 'DELETE' });
  assertDocumented('DELETE', ofTopic, await send(billing, { method: 'DELETE' }));
  assertDocumented('POST', '/api/v1/backups', await send(`${url}/api/v1/backups`, { method: 'POST' }));
  const erasure = '/api/v1/erasure';
  assertDocumented('GET', erasure, await send(url + erasure));
  for (const query of ['?topic=test', '?topic=a/b']) {
    assertDocumented('POST', erasure, await send(url + erasure + query, { method: 'POST' }));
    assertDocumented('GET', `${erasure}/plan`, await send(`${url}${erasure}/plan${query}`));
  }
  const rebuild = '/api/v1/register/rebuild';
  assertDocumented('POST', rebuild, await send(url + rebuild, { method: 'POST' }));
  const giveUp = '/api/v1/leader/give-up';
  assertDocumented('POST', giveUp, await send(`${url}${giveUp}?offsets=1-2`, { method: 'POST' }));
  const path = '/api/v1/leader/transfer';
  for (const body of ['{}', '{"to":1}', '{"to":"logger-0"}'])
    assertDocumented('POST', path, await send(url + path, { body, headers: JSON_TYPE }));
}

test('every code with which an append can be refused is documented', async (t) => {
  const { logger, ...api } = await startApi(t, { expectsErrors: true });
  const codes = [
    'overloaded',
    'too-many-requests',
    'disk-full',
    'shutting-down',
    'not-leader',
    'outcome-unknown',
    'internal',
  ] as const; // prettier-ignore
  for (const code of codes) {
    logger.refusal = new LoggerError(code);
    assertDocumented('POST', LOG, await post(api, 'a'));
  }
});
