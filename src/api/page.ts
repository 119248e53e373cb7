// The status page: `/` and its files below /page/. They contain no data of this logger and need no token; the page reads its data from the
// API. File names have no hash, so browsers check each time whether their copy is current.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import files, { type FastifyStaticOptions } from '@fastify/static';
import type { FastifyInstance } from 'fastify';
import type { Operation } from './openapi.ts';
import { OPEN } from './request/rule.ts';

const PAGE = fileURLToPath(new URL('../page/', import.meta.url));
/** The import map in index.html puts these below /page/ too. */
const DISPLAY = fileURLToPath(new URL('../display/', import.meta.url));
/** The page's libraries come from their packages. The import map in index.html has their addresses. */
const folderOf = (module: string): string => dirname(fileURLToPath(import.meta.resolve(module)));
const CHARTS = folderOf('uplot/dist/uPlot.esm.js');
const EVENT_PARSER = folderOf('eventsource-parser');

/** Browsers take an import map only inline, so the policy names it by its hash. */
const [, IMPORT_MAP = ''] = /"importmap">([^<]*)/.exec(readFileSync(`${PAGE}index.html`, 'utf8')) ?? [];

/** Everything must come from this logger: no other inline script, no inline style, no other origin, no embedding in a frame. */
const CONTENT_POLICY = [
  "default-src 'none'",
  `script-src 'self' 'sha256-${createHash('sha256').update(IMPORT_MAP).digest('base64')}'`,
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const FILES = /^\/(?:[a-z-]+\.(?:css|js|svg)|uPlot\.(?:esm\.js|min\.css))$/;

const HEADERS = {
  'content-security-policy': CONTENT_POLICY,
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'permissions-policy': 'camera=(), microphone=(), geolocation=()',
};

const SERVING = {
  dotfiles: 'ignore',
  index: false,
  cacheControl: false,
  setHeaders: (reply) => void reply.header('cache-control', 'no-cache'),
} satisfies Partial<FastifyStaticOptions>;

export function pageRoutes(app: FastifyInstance): void {
  // In a separate context, since the page at /docs uses the same plugin for its files.
  app.register(async (page) => {
    page.addHook('onRequest', async (_request, reply) => {
      reply.headers(HEADERS);
    });
    await page.register(files, {
      ...SERVING,
      root: [PAGE, CHARTS],
      prefix: '/page/',
      // The page itself is served at `/` only.
      allowedPath: (path, _root, { routeOptions }) => FILES.test(path) || routeOptions.url === '/',
    });
    for (const [folder, root] of Object.entries({ display: DISPLAY, 'eventsource-parser': EVENT_PARSER }))
      await page.register(files, {
        ...SERVING,
        root,
        prefix: `/page/${folder}/`,
        allowedPath: (path) => /^\/[a-z-]+\.js$/.test(path),
        decorateReply: false,
      });
    page.get('/', { config: { operation: HOME } }, async (_request, reply) => {
      await reply.sendFile('index.html', PAGE);
      return reply;
    });
  });
}

const HOME: Operation = {
  operationId: 'home',
  summary: 'The status page',
  tags: ['platform'],
  rule: OPEN,
  responses: {
    '200': { description: 'For browsers', content: { 'text/html': { schema: { type: 'string' } } } },
  },
};
