// The S3 store against a server that answers as the test says. test/integration/bucket/bucket.test.ts uses a real one.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { s3Stores } from '../../../../src/storage/bucket/s3-store.ts';
import { SECRET_KEY, s3Environment } from '../../../support/s3-server.ts';

type Answer = (request: IncomingMessage, response: ServerResponse, body: Buffer) => unknown;

async function storeWith(t: TestContext, answer: Answer, environment = {}, meter = undefined) {
  const server = createServer(async (request, response) => answer(request, response, await buffer(request)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const before = process.env;
  process.env = { ...before, ...s3Environment(endpoint), AWS_ENDPOINT_URL_STS: endpoint, ...environment };
  const ending = new AbortController();
  t.after(() => {
    process.env = before;
    ending.abort();
    server.close();
  });
  return s3Stores(ending.signal, meter)('s3://logs/a/b');
}

const md5 = (bytes: Buffer) => createHash('md5').update(bytes).digest();
const accept: Answer = (_, response, body) =>
  response.setHeader('ETag', `"${md5(body).toString('hex')}"`).end();
const fail = (response: ServerResponse, status: number, code: string, message = '') =>
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
const BYTES = Buffer.from('some records');

test('an upload is one plain request in path style, with a signed MD5 and no header that some servers reject', async (t) => {
  const seen: IncomingMessage[] = [];
  const store = await storeWith(t, (request, response, body) => {
    seen.push(request);
    accept(request, response, body);
  });
  await store.put('x/y', BYTES);
  const [{ url = '', headers }, ...more] = seen as [IncomingMessage];
  assert.deepEqual([url.split('?')[0], more.length], ['/logs/a/b/x/y', 0]);
  assert.equal(headers['content-md5'], md5(BYTES).toString('base64'));
  assert.match(headers.authorization ?? '', /SignedHeaders=\S*content-md5/);
  assert.deepEqual(
    Object.keys(headers).filter((name) => /checksum|trailer|encoding|expect|^if-/.test(name)),
    [],
  );
});

test('an upload whose MD5 the server does not confirm is read back', async (t) => {
  let stored = BYTES;
  const store = await storeWith(t, ({ method }, response) =>
    response.setHeader('ETag', '"other"').end(method === 'GET' ? stored : ''),
  );
  await store.put('x', BYTES);
  stored = Buffer.from('some rec0rds');
  await assert.rejects(store.put('x', BYTES), {
    code: 'bucket-unavailable',
    message: /differs from what was sent/,
  });
});

test('a server that is busy is asked three times', async (t) => {
  let asked = 0;
  const store = await storeWith(t, (_, response) => {
    asked += 1;
    fail(response, 500, 'InternalError');
  });
  await assert.rejects(store.put('x', BYTES), {
    message: /cannot write s3:\/\/logs\/a\/b\/x: InternalError/,
  });
  assert.equal(asked, 3);
});

test('a listing continues behind an empty page', async (t) => {
  const pages: Record<string, string> = {
    '': '<Contents><Key>a/b/f/one</Key></Contents><IsTruncated>true</IsTruncated><NextContinuationToken>1</NextContinuationToken>',
    1: '<IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken>',
    2: '<CommonPrefixes><Prefix>a/b/f/two/</Prefix></CommonPrefixes><IsTruncated>false</IsTruncated>',
  };
  const store = await storeWith(t, ({ url = '' }, response) => {
    const token = /continuation-token=(\d)/.exec(url)?.[1] ?? '';
    response.end(`<ListBucketResult>${pages[token]}</ListBucketResult>`);
  });
  assert.deepEqual(await Array.fromAsync(store.list('f/')), ['one', 'two/']);
});

test('a listing that is cut off without a token is an error, not a short list', async (t) => {
  const store = await storeWith(t, (_, response) =>
    response.end('<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>'),
  );
  await assert.rejects(Array.fromAsync(store.list('')), { message: /does not continue/ });
});

test('only a missing key is a missing object: a missing bucket is not', async (t) => {
  let code = 'NoSuchKey';
  const store = await storeWith(t, (_, response) => fail(response, 404, code));
  assert.equal(await store.get('x'), null);
  await store.remove('x');
  code = 'NoSuchBucket';
  await assert.rejects(store.get('x'), { code: 'bucket-unavailable', message: /create the bucket/ });
});

test('a server that ignores the range is not read to its end', async (t) => {
  const store = await storeWith(t, (_, response) => response.end(BYTES));
  await assert.rejects(store.get('x', { at: 2, size: 3 }), { message: /more than 3 bytes/ });
});

test('an error holds no secret, even if the server repeats it', async (t) => {
  const session = 'session-token';
  const store = await storeWith(
    t,
    ({ headers }, response) =>
      fail(
        response,
        403,
        'AccessDenied',
        `${SECRET_KEY} ${session} http://me:pass@host ${headers.authorization?.slice(-64)}`,
      ),
    { AWS_SESSION_TOKEN: session },
  );
  const shown = inspect(await store.get('x').catch((error: unknown) => error), { depth: 10 });
  assert.match(shown, /AccessDenied: … … http:\/\/host … \(allow/);
  assert.doesNotMatch(shown, /session-token|secret-of|[0-9a-f]{64}/);
});

test('a web identity is exchanged for keys', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-identity-'));
  t.after(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'token'), 'token-of-the-pod');
  const keys = `<AccessKeyId>from-sts</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration>`;
  const seen: string[] = [];
  const store = await storeWith(
    t,
    (request, response, body) => {
      if (request.method === 'PUT') {
        seen.push(/Credential=([^/]+)/.exec(request.headers.authorization ?? '')?.[1] ?? '');
        return accept(request, response, body);
      }
      seen.push(new URLSearchParams(String(body)).get('WebIdentityToken') ?? '');
      return response.end(
        `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>${keys}</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
      );
    },
    {
      AWS_ACCESS_KEY_ID: '',
      AWS_SECRET_ACCESS_KEY: '',
      AWS_ROLE_ARN: 'arn:aws:iam::111122223333:role/logger',
      AWS_WEB_IDENTITY_TOKEN_FILE: join(directory, 'token'),
    },
  );
  await store.put('x', BYTES);
  await store.put('y', BYTES);
  assert.deepEqual(seen, ['token-of-the-pod', 'from-sts', 'from-sts']);
});

const REFUSALS: Record<string, (response: ServerResponse) => unknown> = {
  AWS: (response) => fail(response.setHeader('x-amz-bucket-region', 'eu-west-1'), 301, 'PermanentRedirect'),
  Garage: (response) =>
    response
      .writeHead(400)
      .end('<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>'),
};
for (const [name, refuse] of Object.entries(REFUSALS))
  test(`the region that ${name} names is remembered, so later uploads are sent once`, async (t) => {
    const regions: string[] = [];
    const answer: Answer = (request, response, body) => {
      regions.push(request.headers.authorization.split('/')[2]);
      return regions.at(-1) === 'eu-west-1' ? accept(request, response, body) : refuse(response);
    };
    const store = await storeWith(t, answer, { AWS_REGION: '', AWS_DEFAULT_REGION: '' });
    for (const key of ['x', 'y', 'z']) await store.put(key, BYTES);
    assert.deepEqual(regions, ['us-east-1', 'eu-west-1', 'eu-west-1', 'eu-west-1']);
  });

for (const [environment, expected] of [
  [{}, 'eu-north-1'],
  [{ AWS_CONFIG_FILE: '/dev/null' }, 'us-east-1'],
  [{ AWS_DEFAULT_REGION: 'eu-west-2' }, 'eu-west-2'],
  [{ AWS_DEFAULT_REGION: 'eu-west-2', AWS_REGION: 'eu-west-3' }, 'eu-west-3'],
  [{ AWS_DEFAULT_REGION: 'eu-west-2', AWS_PROFILE: 'south' }, 'eu-south-1'],
  [{ AWS_DEFAULT_REGION: 'eu-west-2', AWS_PROFILE: 'nowhere' }, 'eu-west-2'],
])
  test(`with AWS's profiles and ${JSON.stringify(environment)}, requests are signed for ${expected}`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'profiles-'));
    t.after(() => rm(directory, { recursive: true, force: true }));
    const keys = 'aws_access_key_id = key\naws_secret_access_key = secret';
    const profiles = ['[default]', 'region = eu-north-1', '[profile south]', 'region = eu-south-1', keys];
    await writeFile(join(directory, 'config'), [...profiles, '[profile nowhere]', keys].join('\n'));
    const variables = { AWS_REGION: '', AWS_DEFAULT_REGION: '', AWS_CONFIG_FILE: join(directory, 'config') };
    const answer: Answer = ({ headers }, response) => response.end(headers.authorization.split('/')[2]);
    // The client warns about keys beside a named profile.
    if (environment.AWS_PROFILE) variables.AWS_ACCESS_KEY_ID = '';
    const store = await storeWith(t, answer, { ...variables, ...environment });
    assert.equal(String(await store.get('x')), expected);
  });

test('requests go through the proxy, unless NO_PROXY names the endpoint or it is a loopback address', async (t) => {
  const proxied: string[] = [];
  const proxy = createServer((request, response) => {
    proxied.push(`${request.method} ${new URL(request.url).host}`);
    response.end('by the proxy');
  }).on('connect', ({ url }, socket) => {
    proxied.push(`CONNECT ${url}`);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const variables = { HTTP_PROXY: url, HTTPS_PROXY: url, NO_PROXY: '', no_proxy: '' };
  const direct = await storeWith(t, (_, response) => response.end('direct'), variables);
  assert.equal(String(await direct.get('x')), 'direct');

  // The same server, by an address that does not count as loopback.
  const host = `0.0.0.0:${new URL(process.env.AWS_ENDPOINT_URL).port}`;
  const get = async (endpoint: string, NO_PROXY = '') => {
    Object.assign(process.env, s3Environment(endpoint), { NO_PROXY });
    return String(await s3Stores(t.signal)('s3://logs').get('x'));
  };
  assert.equal(await get(`http://${host}`), 'by the proxy');
  assert.equal(await get(`http://${host}`, 'other,0.0.0.0/8'), 'direct');
  await assert.rejects(get(`https://${host}`), { code: 'bucket-unavailable', message: /403/ });
  assert.deepEqual([...new Set(proxied)], [`GET ${host}`, `CONNECT ${host}`]);
});

test('the connection is closed when a proxy refuses the CONNECT and keeps it open', {
  timeout: 10_000,
}, async (t) => {
  const ends: Promise<unknown>[] = [];
  const proxy = createServer().on('connect', (_, socket) => {
    t.after(() => socket.destroy());
    ends.push(once(socket.resume(), 'end'));
    socket.write('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const HTTPS_PROXY = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const variables = { ...s3Environment('https://s3.invalid'), HTTPS_PROXY, NO_PROXY: '', no_proxy: '' };
  const store = await storeWith(t, accept, variables);
  await assert.rejects(store.get('x'), { code: 'bucket-unavailable', message: /403/ });
  assert.notEqual((await Promise.all(ends)).length, 0);
});

test('every attempt is counted, and the bytes of objects', async (t) => {
  const counts = {};
  const count = (name: string, by = 1) => {
    counts[name] = (counts[name] ?? 0) + by;
  };
  const answer: Answer = (request, response, body) => {
    if (request.method === 'PUT')
      return counts.put === 1 ? fail(response, 503, 'SlowDown') : accept(request, response, body);
    return response.end(request.url.includes('list-type') ? '<ListBucketResult></ListBucketResult>' : 'abc');
  };
  const store = await storeWith(t, answer, {}, { request: count, bytes: count });
  await store.put('x', BYTES);
  await store.get('x');
  await store.remove('x');
  await Array.fromAsync(store.list(''));
  assert.deepEqual(counts, { put: 2, upload: 2 * BYTES.length, get: 1, download: 3, delete: 1, list: 1 });
});

test('without delete markers, as at Google, the settings of the bucket show its versioning', async (t) => {
  let answer: string | number;
  const store = await storeWith(t, ({ url }, response) => {
    if (!url.includes('?versioning')) return response.writeHead(204).end();
    if (typeof answer === 'number') return fail(response, answer, 'Refused');
    return response.end(`<VersioningConfiguration>${answer}</VersioningConfiguration>`);
  });
  await store.remove('x');
  for (answer of ['<Status>Enabled</Status>', '<Status>Suspended</Status>'])
    assert.equal(await store.isVersioned(), true);
  for (answer of ['', 403, 501]) assert.equal(await store.isVersioned(), false);
  answer = 500;
  await assert.rejects(store.isVersioned(), { code: 'bucket-unavailable' });
});

test('a delete marker shows versioning to keys that may not read the settings', async (t) => {
  const store = await storeWith(t, ({ method }, response) =>
    method === 'DELETE'
      ? response.writeHead(204, { 'x-amz-delete-marker': 'true' }).end()
      : fail(response, 403, 'AccessDenied'),
  );
  await store.remove('x');
  assert.equal(await store.isVersioned(), true);
});
