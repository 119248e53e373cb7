// The files of the web UI: which are served, with which header fields, and which are not.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { assertProblem, RawClient, send, startApi } from '../../../support/api.ts';

const TYPES = { css: 'text/css', js: 'application/javascript', svg: 'image/svg+xml' };

test('the page and all its files are served by the logger', async (t) => {
  const { url } = await startApi(t);
  const page = await send(`${url}/`);
  assert.equal(page.status, 200);
  assert.match(page.headers['content-type'] ?? '', /^text\/html/);
  const loaded = [...page.text.matchAll(/(?:href|src)="([^"]+\.(css|js|svg))"/g)];
  assert.equal(loaded.length, 3);
  let bundles = '';
  for (const [, link, extension] of loaded) {
    const answer = await send(`${url}/${link}`);
    assert.equal(answer.status, 200, link);
    assert.equal(answer.headers['content-type']?.split(';')[0], TYPES[extension], link);
    bundles += answer.text;
  }
  // esbuild names each source in a comment.
  for (const file of globSync('src/interfaces/web/**/*.{ts,tsx,css}'))
    assert.ok(bundles.includes(` ${file}`), `${file} is used`);
});

test('the policy forbids inline scripts, inline styles, text as markup and other origins', async (t) => {
  const { url } = await startApi(t);
  for (const path of ['/', '/page/bundle.js', '/page/none.js']) {
    const { headers } = await send(url + path);
    const policy = String(headers['content-security-policy']);
    assert.match(
      policy,
      /default-src 'none'; script-src 'self'; require-trusted-types-for 'script'; trusted-types 'none';/,
    );
    assert.doesNotMatch(policy, /unsafe|https?:|\*/);
    assert.equal(headers['x-content-type-options'], 'nosniff');
    assert.equal(headers['referrer-policy'], 'no-referrer');
  }
  assert.doesNotMatch(
    readFileSync('src/interfaces/web/index.html', 'utf8'),
    /<script(?![^>]*\ssrc=)|<style|\sstyle=|\son[a-z]+=|https?:\/\//,
  );
});

test('browsers cache files and revalidate them without a body', async (t) => {
  const { url } = await startApi(t);
  for (const path of ['/', '/page/icon.svg', '/page/bundle.css', '/page/bundle.js']) {
    const whole = await send(url + path);
    assert.equal(whole.headers['cache-control'], 'no-cache');
    const etag = whole.headers.etag ?? '';
    assert.notEqual(etag, '');
    const again = await send(url + path, { headers: { 'if-none-match': etag } });
    assert.equal(again.status, 304);
    assert.equal(again.text, '');
    const head = await send(url + path, { method: 'HEAD' });
    assert.equal(head.status, 200);
    assert.equal(head.text, '');
    assert.equal(head.headers['content-length'], String(Buffer.byteLength(whole.text)));
  }
});

test('no other file is served, whatever the path', async (t) => {
  const { url, port } = await startApi(t);
  const paths = [
    '/page',
    '/page/',
    '/page/none.js',
    '/page/index.html',
    '/page/main.tsx',
    '/page/styles/page.css',
    '/page/package.json',
    '/page/.env',
  ];
  for (const path of paths) assertProblem(await send(url + path), 'not-found');
  const climbing = ['/page/%2e%2e/main.js', '/page/..%2fversion.ts', '/page/..%5cversion.ts'];
  for (const path of [
    ...climbing,
    '/page/%2fetc%2fpasswd',
    '/page/icon.svg%00.js',
    '/page/icon.svg/',
    '/page//icon.svg',
  ])
    assert.ok([400, 404].includes((await send(url + path)).status), path);
  for (const path of ['/page/../version.ts', '/page/../../package.json', '/page/./../api/page.ts']) {
    const client = new RawClient(port);
    client.write(`GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n`);
    assert.match(await client.closed(), /^HTTP\/1\.1 40[04] /, path);
  }
});

test('files support only GET and HEAD', async (t) => {
  const { url } = await startApi(t);
  for (const path of ['/', '/page/bundle.css']) {
    const answer = await send(url + path, { method: 'POST' });
    assertProblem(answer, 'method-not-allowed');
    assert.equal(answer.headers.allow, 'GET, HEAD');
  }
});
