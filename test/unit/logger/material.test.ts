// A logger's certificates and secrets: a problem at the start must end it with one message that names the
// setting.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pino } from 'pino';
import { ConfigError, loggerSettings, readConfig } from '../../../src/common/config.ts';
import { createInstruments } from '../../../src/common/lib/metrics.ts';
import { type Material, materialOf } from '../../../src/logger/material.ts';
import { createMetrics } from '../../../src/logger/metrics/metrics.ts';
import { Authority, putFile, putPair } from '../../support/authority.ts';

describe('certificates and secrets of a logger', () => {
  let directory: string;
  let authority: Authority;
  let files: Record<string, string>;
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-material-'));
    authority = await Authority.make('ours');
    const { certFile, keyFile } = await putPair(directory, 'good', await authority.certificate('good'));
    const other = await putPair(directory, 'other', await authority.certificate('other'));
    const ca = join(directory, 'ca.crt');
    await putFile(ca, authority.ca);
    const [bad, secret, empty] = ['bad', 'secret', 'empty'].map((name) => join(directory, name)) as [
      string,
      string,
      string,
    ];
    await putFile(bad, 'no PEM');
    await putFile(secret, 'a-consul-token\n');
    await putFile(empty, '\n');
    files = { cert: certFile, key: keyFile, otherKey: other.keyFile, ca, bad, secret, empty };
  });
  after(() => rm(directory, { recursive: true, force: true }));

  const lines: string[] = [];
  async function materialFor(
    t: { after(end: () => Promise<void>): void },
    environment: Record<string, string>,
  ) {
    const stack = new AsyncDisposableStack();
    t.after(() => stack.disposeAsync());
    const config = readConfig(loggerSettings, { DLOG_ID: 'logger-0', ...environment });
    const metrics = createMetrics(createInstruments({ version: '', node: '' }));
    const out = pino({}, { write: (line: string) => void lines.push(line) });
    const material: Material = await materialOf(config, out, metrics, stack);
    return { material, metrics };
  }

  it('without settings nothing is read', async (t) => {
    const { material } = await materialFor(t, {
      DLOG_CONSUL_TOKEN: 'from the environment'.replaceAll(' ', '-'),
    });
    assert.deepEqual([material.apiTls, material.peerTls], [null, null]);
    assert.equal(material.consul.token(), 'from-the-environment');
    assert.equal(material.consul.ca(), undefined);
  });

  it('trusts the ca.crt beside its certificate for the leader, and starts without one', async (t) => {
    const trustOf = async (certFile = '', keyFile = '') => {
      const { material } = await materialFor(t, {
        DLOG_API_TLS_CERT_FILE: certFile,
        DLOG_API_TLS_KEY_FILE: keyFile,
      });
      return material.leaderTrust();
    };
    assert.equal(await trustOf(files.cert, files.key), authority.ca);
    const pair = await authority.certificate('alone');
    const { certFile, keyFile } = await putPair(await mkdtemp(join(directory, 'alone-')), 'tls', pair);
    assert.equal(await trustOf(certFile, keyFile), pair.cert);
  });

  it('all files are read, and the expiry is reported', async (t) => {
    const { cert = '', key = '', ca = '', secret = '' } = files;
    const { material, metrics } = await materialFor(t, {
      DLOG_API_TLS_CERT_FILE: cert,
      DLOG_API_TLS_KEY_FILE: key,
      DLOG_PEER_TLS_CERT_FILE: cert,
      DLOG_PEER_TLS_KEY_FILE: key,
      DLOG_PEER_TLS_CA_FILE: ca,
      DLOG_CONSUL_CA_FILE: ca,
      DLOG_CONSUL_TOKEN_FILE: secret,
    });
    assert.match(material.apiTls?.().cert ?? '', /BEGIN CERTIFICATE/);
    assert.equal(material.peerTls?.().ca, authority.ca);
    assert.equal(material.peerTls?.(), material.peerTls?.(), 'the same object while it is the same');
    assert.equal(material.consul.token(), 'a-consul-token');
    assert.equal(material.consul.ca(), authority.ca);
    const { values } = await metrics.tlsExpiry.get();
    assert.deepEqual(values.map(({ labels }) => labels.use).sort(), ['api', 'peer']);
    for (const { value } of values) assert.ok(value > Date.now() / 1000);
  });

  it('an expired certificate is used and reported', async (t) => {
    const pair = await authority.certificate('late', { expired: true });
    const { certFile, keyFile } = await putPair(directory, 'late', pair);
    const { material } = await materialFor(t, {
      DLOG_API_TLS_CERT_FILE: certFile,
      DLOG_API_TLS_KEY_FILE: keyFile,
    });
    assert.equal(material.apiTls?.().cert, pair.cert);
    assert.match(lines.join(''), /A certificate expired on \d{4}-/);
  });

  const wrong: [what: string, environment: Record<string, string>, problem: RegExp][] = [
    [
      'a certificate without its key',
      { API_TLS_CERT: 'cert' },
      /DLOG_API_TLS_KEY_FILE must be set together with DLOG_API_TLS_CERT_FILE/,
    ],
    [
      'a key without its certificate',
      { API_TLS_KEY: 'key' },
      /DLOG_API_TLS_CERT_FILE must be set together with DLOG_API_TLS_KEY_FILE/,
    ],
    [
      'peers without authorities',
      { PEER_TLS_CERT: 'cert', PEER_TLS_KEY: 'key' },
      /DLOG_PEER_TLS_CA_FILE must be set together with DLOG_PEER_TLS_CERT_FILE and DLOG_PEER_TLS_KEY_FILE/,
    ],
    [
      'a certificate that is none',
      { API_TLS_CERT: 'bad', API_TLS_KEY: 'key' },
      /DLOG_API_TLS_CERT_FILE: .*bad contains no certificate in PEM/,
    ],
    [
      'a key of another',
      { API_TLS_CERT: 'cert', API_TLS_KEY: 'otherKey' },
      /DLOG_API_TLS_CERT_FILE: the key in .*other\.key does not match/,
    ],
    [
      'authorities that are none',
      { PEER_TLS_CERT: 'cert', PEER_TLS_KEY: 'key', PEER_TLS_CA: 'bad' },
      /DLOG_PEER_TLS_CERT_FILE: .*bad contains no certificate/,
    ],
    [
      'authorities of Consul that are none',
      { CONSUL_CA: 'bad' },
      /DLOG_CONSUL_CA_FILE: .*bad contains no certificate/,
    ],
    [
      'an empty file for a token',
      { CONSUL_TOKEN: 'empty' },
      /DLOG_CONSUL_TOKEN_FILE: .*empty must contain exactly one word/,
    ],
  ];
  for (const [what, environment, problem] of wrong)
    it(`${what} is a configuration error`, async (t) => {
      const named = Object.entries(environment).map(([name, file]) => [
        `DLOG_${name}_FILE`,
        files[file] as string,
      ]);
      await assert.rejects(materialFor(t, Object.fromEntries(named)), (error: unknown) => {
        assert.ok(error instanceof ConfigError);
        assert.match(error.message, problem);
        return true;
      });
    });

  it('a token given twice, and an http:// URL for an encrypted API, are refused', async (t) => {
    const { cert = '', key = '', secret = '' } = files;
    await assert.rejects(
      materialFor(t, { DLOG_CONSUL_TOKEN: 'x', DLOG_CONSUL_TOKEN_FILE: secret }),
      /DLOG_CONSUL_TOKEN and DLOG_CONSUL_TOKEN_FILE/,
    );
    await assert.rejects(
      materialFor(t, {
        DLOG_API_TLS_CERT_FILE: cert,
        DLOG_API_TLS_KEY_FILE: key,
        DLOG_API_URL: 'http://logger-0:8080',
      }),
      /DLOG_API_URL is http:\/\/logger-0:8080, but the API is HTTPS/,
    );
  });
});
