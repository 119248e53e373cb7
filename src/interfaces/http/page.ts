// The web UI: `/` and its files below /page/. They contain no data of this logger and need no token; the web UI reads its data from the
// API. File names have no hash, so browsers check each time whether their copy is current.

import files from '@fastify/static';
import type { FastifyInstance } from 'fastify';
import type { Operation } from './openapi.ts';
import { BUNDLE_TYPES, type BundleName, bundled, PAGE } from './page-bundle.ts';
import { OPEN } from './request/rule.ts';

/** Everything must come from this logger: no inline script or style, no other origin, no embedding in a frame, no text as markup. */
const CONTENT_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const HEADERS = {
  'content-security-policy': CONTENT_POLICY,
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'permissions-policy': 'camera=(), microphone=(), geolocation=()',
};

export function pageRoutes(app: FastifyInstance): void {
  // In a separate context, since the page at /docs uses the same plugin for its files.
  app.register(async (page) => {
    page.addHook('onRequest', async (_request, reply) => {
      reply.headers(HEADERS);
    });
    await page.register(files, {
      root: PAGE,
      prefix: '/page/',
      index: false,
      cacheControl: false,
      setHeaders: (reply) => void reply.header('cache-control', 'no-cache'),
      // The page itself is served at `/` only.
      allowedPath: (path, _root, { routeOptions }) => path === '/icon.svg' || routeOptions.url === '/',
    });
    for (const [name, type] of Object.entries(BUNDLE_TYPES))
      page.get(`/page/${name}`, async (request, reply) => {
        const { text, etag } = await bundled(name as BundleName);
        reply.headers({ etag, 'cache-control': 'no-cache', 'content-type': `${type}; charset=utf-8` });
        // A proxy that compresses a response makes its tag weak.
        return request.headers['if-none-match']?.includes(etag) ? reply.code(304).send() : reply.send(text);
      });
    page.get('/', { config: { operation: HOME } }, async (_request, reply) => {
      await reply.sendFile('index.html');
      return reply;
    });
  });
}

const HOME: Operation = {
  operationId: 'home',
  summary: 'The web UI',
  tags: ['platform'],
  rule: OPEN,
  responses: {
    '200': { description: 'For browsers', content: { 'text/html': { schema: { type: 'string' } } } },
  },
};
