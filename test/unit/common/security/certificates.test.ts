// Certificates from files: which are accepted, which are refused, and with which messages.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { readAuthorities, readCertificate } from '../../../../src/common/security/index.ts';
import { Authority, putFile, putPair } from '../../../support/authority.ts';

describe('certificates from files', () => {
  let directory: string;
  let ours: Authority;
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-certificates-'));
    ours = await Authority.make('ours');
  });
  after(() => rm(directory, { recursive: true, force: true }));

  it('a certificate and its key are read, and the same object is returned while the files are unchanged', async () => {
    const pair = await ours.certificate('logger');
    const files = await putPair(directory, 'good', pair);
    const read = await readCertificate(files);
    assert.equal(read.cert, pair.cert);
    assert.equal(read.key, pair.key);
    assert.ok(read.expiresMs > Date.now());
    assert.equal(await readCertificate(files, read), read);
    await putPair(directory, 'good', await ours.certificate('logger'));
    assert.notEqual(await readCertificate(files, read), read);
  });

  it('a chain expires with its first certificate to expire', async () => {
    const pair = await ours.certificate('logger');
    const early = await ours.certificate('intermediate', { expired: true });
    const files = await putPair(directory, 'chain', { ...pair, cert: pair.cert + early.cert });
    assert.ok((await readCertificate(files)).expiresMs < Date.now());
  });

  it('invalid files are rejected by name', async () => {
    const [one, other] = [await ours.certificate('one'), await ours.certificate('other')];
    const cases: [pair: { cert: string; key: string }, problem: RegExp][] = [
      [{ ...one, cert: 'x' }, /bad\.crt contains no certificate in PEM/],
      [{ ...one, cert: one.cert.replace(/MII/, 'XXX') }, /bad\.crt contains an invalid certificate/],
      [{ ...one, key: one.cert }, /bad\.key contains no readable private key/],
      [{ ...one, key: other.key }, /the key in .*bad\.key does not match the certificate in .*bad\.crt/],
      [{ ...one, cert: 'x'.repeat(5_000_000) }, /bad\.crt is larger than/],
    ];
    for (const [pair, problem] of cases)
      await assert.rejects(readCertificate(await putPair(directory, 'bad', pair)), problem);
    await assert.rejects(readCertificate({ certFile: join(directory, 'none'), keyFile: 'none' }), /ENOENT/);
  });

  it('a file of authorities contains one or more certificates', async () => {
    const file = join(directory, 'ca.crt');
    await putFile(file, ours.ca);
    const one = await readAuthorities(file);
    assert.equal(await readAuthorities(file, one), one);
    await putFile(file, ours.ca + (await Authority.make('theirs')).ca);
    assert.notEqual(await readAuthorities(file, one), one);
    for (const content of ['', 'x', ours.ca.replace(/MII/, 'XXX')]) {
      await putFile(file, content);
      await assert.rejects(readAuthorities(file, one), /ca\.crt contains/);
    }
  });
});
