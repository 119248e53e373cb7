import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { send, startApi, until } from '../../../../support/api.ts';
import { Authority } from '../../../../support/authority.ts';

const REMEDY = /OTEL_EXPORTER_OTLP_PROTOCOL=http\/protobuf/;

function grpcTo(t, url, options = {}) {
  const session = connect(url, options).on('error', () => {});
  t.after(() => session.destroy());
  return session;
}

test('a client of HTTP/2 is sent to HTTP/1.1 with the remedy for gRPC, which is logged once', async (t) => {
  const api = await startApi(t);
  for (let attempt = 0; attempt < 2; attempt += 1) {
    const [code, , text] = await once(grpcTo(t, api.url), 'goaway');
    assert.equal(code, 0xd);
    assert.match(String(text), REMEDY);
  }
  assert.equal((await send(`${api.url}/livez`)).status, 200);
  assert.equal(api.warnings.length, 1);
  assert.match(api.warnings[0], REMEDY);
});

test('the remedy is logged for gRPC over TLS, whether the API has TLS or not', async (t) => {
  const authority = await Authority.make('ours');
  const certificate = await authority.certificate('logger');
  for (const options of [{}, { tls: () => certificate }]) {
    const api = await startApi(t, options);
    grpcTo(t, `https://127.0.0.1:${api.port}`, { ca: authority.ca });
    await until('the warning', () => api.warnings.length > 0);
    assert.match(api.warnings[0], REMEDY);
  }
});
