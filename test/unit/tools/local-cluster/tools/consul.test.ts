import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { describe, it, type TestContext } from 'node:test';
import { setDefaultCACertificates } from 'node:tls';
import { strToU8, zipSync } from 'fflate';
import { parse } from 'yaml';
import {
  archiveName,
  CONSUL_VERSION,
  findConsul,
  sumOf,
} from '../../../../../src/tools/local-cluster/tools/consul.ts';
import { ToolMissing } from '../../../../../src/tools/local-cluster/tools/tool.ts';
import { Authority } from '../../../../support/authority.ts';
import { isolatedTools, program } from './isolated.ts';

const PROXY_VARIABLES = ['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].flatMap((name) => [
  name,
  name.toLowerCase(),
]);
const directory = isolatedTools(['CONSUL_BIN', ...PROXY_VARIABLES]);
const CONSUL = { 'LICENSE.txt': 'a licence', consul: `#!/bin/sh\necho "Consul v${CONSUL_VERSION}"\n` };

const authority = await Authority.make('authority');
const certificate = await authority.certificate('releases');
setDefaultCACertificates([authority.ca]);

/** Resolves with host:port. */
async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Serves a release with an archive of `files`, and resolves with its URL; `sum` replaces its checksum. */
async function releaseOf(t: TestContext, files: Record<string, string>, sum?: string): Promise<string> {
  const archive = zipSync(
    Object.fromEntries(Object.entries(files).map(([name, text]) => [name, strToU8(text)])),
  );
  const sha256 = sum ?? createHash('sha256').update(archive).digest('hex');
  const name = archiveName(process.platform, process.arch);
  const server = createTlsServer(certificate, ({ url }, response) =>
    response.end(url?.endsWith('SHA256SUMS') ? `${sha256}  ${name}\n` : archive),
  );
  return `https://${await listen(t, server)}`;
}

/** Sets HTTPS_PROXY to a proxy that leads to `release`. Resolves with the list of the hosts that it is asked for. */
async function proxyTo(t: TestContext, release: string): Promise<string[]> {
  const asked: string[] = [];
  const proxy = createServer().on('connect', ({ url = '' }, client) => {
    asked.push(url);
    client.write('HTTP/1.1 200 Connection established\r\n\r\n');
    pipeline(client, connect(Number(new URL(release).port), '127.0.0.1'), client, () => {});
  });
  process.env.HTTPS_PROXY = `http://${await listen(t, proxy)}`;
  return asked;
}

describe('findConsul', () => {
  it('reads the version of the binary', async () => {
    process.env.CONSUL_BIN = join(directory(), 'consul');
    await program(process.env.CONSUL_BIN, 'echo "Consul v1.9.1"; echo "Revision x"');
    assert.deepEqual(await findConsul(), {
      path: process.env.CONSUL_BIN,
      version: { major: 1, minor: 9, text: '1.9.1' },
    });
  });

  it('downloads and unpacks the release, and ignores another program named consul', async (t) => {
    const release = await releaseOf(t, CONSUL);
    process.env.PATH = directory();
    await program(join(directory(), 'consul'), 'echo something else');
    const notes: string[] = [];
    const { path, version } = await findConsul((line) => notes.push(line), release);
    assert.equal(version.text, CONSUL_VERSION);
    assert.ok(path.startsWith(join(directory(), 'cache')));
    assert.match(notes[0] ?? '', /^ignoring .*consul: .*printed no Consul version/);
  });

  it('rejects an archive with a wrong checksum or without Consul', async (t) => {
    const damaged = await releaseOf(t, { consul: 'x' }, 'a'.repeat(64));
    await assert.rejects(findConsul(undefined, damaged), (error: Error) => {
      assert.ok(error instanceof ToolMissing);
      assert.match(error.message, /HashiCorp's release .* has SHA-256 [0-9a-f]{64}, but a{64} was expected/);
      assert.match(error.message, /Debian's bullseye package: /);
      return true;
    });
    await assert.rejects(
      findConsul(undefined, await releaseOf(t, { other: 'x' })),
      /does not contain consul/,
    );
  });

  it('downloads through the proxy that HTTPS_PROXY names', async (t) => {
    const release = await releaseOf(t, CONSUL);
    const asked = await proxyTo(t, release);
    assert.equal((await findConsul(undefined, release)).version.text, CONSUL_VERSION);
    assert.deepEqual(asked, [new URL(release).host, new URL(release).host]);
  });

  it('goes past the proxy to a host that NO_PROXY names', async (t) => {
    const release = await releaseOf(t, CONSUL);
    const asked = await proxyTo(t, release);
    process.env.NO_PROXY = '127.0.0.1';
    assert.equal((await findConsul(undefined, release)).version.text, CONSUL_VERSION);
    assert.deepEqual(asked, []);
  });
});

describe('the release', () => {
  it('is the version that the chart installs', async () => {
    const values = new URL('../../../../../charts/distributed-logger/values.yaml', import.meta.url);
    const { consul } = parse(await readFile(values, 'utf8')) as { consul: { image: { tag: string } } };
    assert.equal(consul.image.tag, CONSUL_VERSION);
  });

  it('has an archive for each supported platform', () => {
    assert.equal(archiveName('linux', 'x64'), `consul_${CONSUL_VERSION}_linux_amd64.zip`);
    assert.equal(archiveName('darwin', 'arm64'), `consul_${CONSUL_VERSION}_darwin_arm64.zip`);
    assert.throws(() => archiveName('win32', 'x64'), /WSL/);
    assert.throws(() => archiveName('aix', 'ppc64'), /no known release for aix/);
  });

  it('has its checksum in a line with its exact name', () => {
    const sum = 'a'.repeat(64);
    const sums = `${'b'.repeat(64)}  consul_1_other.zip\n${sum}  consul_1.zip\n`;
    assert.equal(sumOf(sums, 'consul_1.zip'), sum);
    assert.throws(() => sumOf(sums, 'consul_2.zip'), /does not contain consul_2\.zip/);
  });
});
