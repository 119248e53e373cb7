import 'reflect-metadata';
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import {
  AuthorityKeyIdentifierExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
} from '@peculiar/x509';
import { createCertificate } from '../../../../src/tools/secrets/certificate.ts';
import { Authority } from '../../../support/authority.ts';

const HOST = 'server.dc1.consul';

test('a certificate has the key identifiers that strict verification requires', async () => {
  const secret = await createCertificate([HOST]);
  const authority = new X509Certificate(secret['ca.crt']);
  const certificate = new X509Certificate(secret['tls.crt']);
  const authorityId = authority.getExtension(SubjectKeyIdentifierExtension)?.keyId;
  assert.ok(authorityId);
  assert.equal(certificate.getExtension(AuthorityKeyIdentifierExtension)?.keyId, authorityId);
  assert.notEqual(certificate.getExtension(SubjectKeyIdentifierExtension)?.keyId ?? authorityId, authorityId);
});

test('every authority of a bundle is trusted, also one that 0.12.0 generated', async (t) => {
  // The authorities of 0.12.0 all have this name, and no key identifiers.
  const old = await Authority.make('distributed-logger authority');
  const all = [{ ca: old.ca, ...(await old.certificate('distributed-logger', { names: [HOST] })) }];
  for (const secret of [await createCertificate([HOST]), await createCertificate([HOST])])
    all.push({ ca: secret['ca.crt'], cert: secret['tls.crt'], key: secret['tls.key'] });
  for (const { cert, key } of all) {
    const server = createServer({ cert, key }, (socket) => socket.on('error', () => {}).resume());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const { port } = server.address() as AddressInfo;
    for (const bundle of [all, all.toReversed()]) {
      const ca = bundle.map((each) => each.ca).join('');
      const socket = connect({ host: '127.0.0.1', port, servername: HOST, ca });
      await assert.doesNotReject(once(socket, 'secureConnect'));
      socket.destroy();
    }
  }
});
