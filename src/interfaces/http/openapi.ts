// The OpenAPI document and the page at /docs that shows it. Each route declares its operation as `config: { operation }`. Requests are
// checked by the routes themselves and not against these schemas, since a validator cannot give every refusal its own code.
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import swagger, { type StaticDocumentSpec } from '@fastify/swagger';
import swaggerUi from '@fastify/swagger-ui';
import type { FastifyInstance } from 'fastify';
import {
  INT64,
  JSON_TYPE,
  PROBLEM,
  PROBLEM_DOCUMENT,
  REDIRECT,
  SCHEMAS,
} from '../../common/contract/index.ts';
import { SEARCH_SCHEMAS } from '../../common/contract/search.ts';
import { TROUBLE_SCHEMAS } from '../../common/contract/trouble.ts';
import { ERRORS, type ErrorCode } from '../../common/errors.ts';
import type { Rule } from './request/rule.ts';

/** An operation of OpenAPI 3.1, with what all operations have in common left out. */
export interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  readonly tags: readonly ['log' | 'cluster' | 'platform'];
  readonly rule: Rule;
  /** Only the leader answers, at least with some parameters. Other loggers redirect. */
  readonly mayRedirect?: true;
  /** Left out of the document, because OpenAPI cannot describe it. */
  readonly isHidden?: true;
  readonly parameters?: readonly object[];
  readonly requestBody?: object;
  /** The responses without errors. */
  readonly responses: Readonly<Record<string, object>>;
  /** The possible errors besides the common ones. */
  readonly errors?: readonly ErrorCode[];
  /** The content of errors, if it is not a problem document. */
  readonly errorContent?: object;
}

declare module 'fastify' {
  interface FastifyContextConfig {
    /** How the OpenAPI document describes this route, and who may call it (access.ts). */
    operation?: Operation;
  }
}

const NAMED_SCHEMAS = Object.entries({ ...SCHEMAS, ...SEARCH_SCHEMAS, ...TROUBLE_SCHEMAS });

/** Must be called before routes are added. */
export function documentRoutes(app: FastifyInstance, version: string): void {
  const routes: Route[] = [];
  app.addHook('onRoute', ({ url, method, config }) => {
    // Fastify adds a HEAD route to each GET route.
    if (config?.operation === undefined || config.operation.isHidden || method === 'HEAD') return;
    routes.push({ url, method: String(method), operation: config.operation });
  });
  let paths: object | undefined;
  const document = {
    openapi: '3.1.0',
    info: {
      title: 'distributed-logger',
      version,
      description: 'A small replicated log: append to the leader, read from any logger.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    // Relative to /docs/json, so that requests from /docs also work behind a proxy that adds a path.
    servers: [{ url: '..' }],
    tags: [
      { name: 'log', description: 'Append and read records' },
      { name: 'cluster', description: 'Loggers, leadership and members' },
      { name: 'platform', description: 'Probes and metrics' },
    ],
    // Made on first use, because most loggers are never asked for it.
    get paths() {
      paths ??= pathsOf(routes);
      return paths;
    },
    components: {
      schemas: Object.fromEntries(NAMED_SCHEMAS.map(([name, schema]) => [name, withReferences(schema)])),
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description: 'Needed if this logger has tokens. The operations list the roles that allow them.',
        },
      },
    },
  };
  // The plugin's types know OpenAPI 3.0 only, but it serves the document unchanged.
  const specification = { document } as unknown as StaticDocumentSpec;
  app.register(swagger, { mode: 'static', specification });
  app.register(swaggerUi, {
    routePrefix: '/docs',
    // In a bundle, the plugin cannot find its own files.
    baseDir: dirname(fileURLToPath(import.meta.resolve('@fastify/swagger-ui/static/index.html'))),
    logo: { type: 'image/svg+xml', content: readFileSync(new URL('../web/icon.svg', import.meta.url)) },
    theme: { title: 'distributed-logger: the HTTP API' },
    staticCSP: CONTENT_POLICY,
    uiConfig: { docExpansion: 'list', deepLinking: false },
  });
}

interface Route {
  readonly url: string;
  readonly method: string;
  readonly operation: Operation;
}

function pathsOf(routes: readonly Route[]): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const { url, method, operation } of routes) {
    const path = url.replace(/:(\w+)/g, '{$1}');
    paths[path] = { ...paths[path], [method.toLowerCase()]: withReferences(described(operation)) };
  }
  return paths;
}

/** The page loads everything from this logger, so it works without the internet and over plain HTTP. */
const CONTENT_POLICY =
  "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; object-src 'none'; base-uri 'self'; frame-ancestors 'none'";

const NAMES = new Map<unknown, string>(NAMED_SCHEMAS.map(([name, schema]) => [schema, name]));

/** Copies a value with references in place of the named schemas within it. */
const withReferences = (value: object): object =>
  JSON.parse(
    JSON.stringify(value, (_key, part: unknown) => {
      const name = part === value ? undefined : NAMES.get(part);
      return name === undefined ? part : { $ref: `#/components/schemas/${name}` };
    }),
  );

// What operations consist of

export const parameter = <Name extends string>(
  place: 'query' | 'header' | 'path',
  name: Name,
  description: string,
  schema: object,
) => ({ name, in: place, description, schema, ...(place === 'path' && { required: true }) });

export const whole = (minimum: number, maximum: number) => ({ ...INT64, minimum, maximum });

/** A time as `250ms` or `5s`. */
export const WAIT = { type: 'string', pattern: '^[0-9]+(ms|s)?$', default: '0' };

export const json = (description: string, schema: object) => ({
  description,
  content: { [JSON_TYPE]: { schema } },
});

const REDIRECTED = {
  '307': {
    ...json(
      'Another logger is the leader: send the same request there. A request with a token is forwarded instead',
      REDIRECT,
    ),
    headers: {
      Location: { description: 'The same path and query at the leader', schema: { type: 'string' } },
    },
  },
};

/** Possible for every request. */
const COMMON_CODES: readonly ErrorCode[] = [
  'invalid-request',
  'unsupported-transfer-coding',
  'cross-site',
  'unknown-host',
  'request-timeout',
  'headers-too-large',
  'internal',
  'shutting-down',
];

function described({
  rule: { roles },
  mayRedirect,
  responses,
  errors = [],
  errorContent,
  ...operation
}: Operation): object {
  const codes = [...errors, ...COMMON_CODES];
  if (roles.length > 0) codes.push('unauthorized', 'forbidden', 'access-unavailable');
  if (mayRedirect) codes.push('no-leader', 'not-leader');
  return {
    ...operation,
    // The empty requirement stands for loggers without tokens.
    security: roles.length > 0 ? [...roles.map((role) => ({ token: [role] })), {}] : [],
    responses: { ...responses, ...(mayRedirect && REDIRECTED), ...problems(codes, errorContent) },
  };
}

/** The responses for these codes, grouped by status. */
function problems(codes: readonly ErrorCode[], content?: object): Record<string, object> {
  const byStatus = Object.groupBy(codes, (code) => ERRORS[code].status);
  return Object.fromEntries(
    Object.entries(byStatus).map(([status, group = []]) => [
      status,
      {
        description: group.map((code) => `\`${code}\`: ${ERRORS[code].title}`).join('; '),
        content: content ?? { [PROBLEM]: { schema: PROBLEM_DOCUMENT } },
      },
    ]),
  );
}
