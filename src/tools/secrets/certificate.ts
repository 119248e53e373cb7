// A certificate with an authority of its own. The authority's key is discarded, so no second certificate is ever trusted.
import 'reflect-metadata';
import { KeyObject } from 'node:crypto';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509CertificateGenerator,
} from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const DAY_MS = 86_400_000;
const VALID_MS = 3650 * DAY_MS;
/** A common name has at most 64 characters. */
const NAME_ID_DIGITS = 16;

/** The keys of a Secret as cert-manager writes them. The certificate is valid for servers and clients. */
export async function createCertificate(hosts: readonly string[]): Promise<Record<string, string>> {
  const authorityKeys = await crypto.subtle.generateKey(ALGORITHM, false, ['sign', 'verify']);
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const shared = {
    signingAlgorithm: ALGORITHM,
    // Another node's clock may be behind.
    notBefore: new Date(Date.now() - DAY_MS),
    notAfter: new Date(Date.now() + VALID_MS),
  };
  // Strict verification, the default since Python 3.13, requires the key identifiers of RFC 5280.
  const authorityId = await SubjectKeyIdentifierExtension.create(authorityKeys.publicKey);
  const authority = await X509CertificateGenerator.createSelfSigned({
    ...shared,
    // OpenSSL finds an issuer by its name, so two authorities in one bundle need different names.
    name: `CN=distributed-logger authority ${authorityId.keyId.slice(0, NAME_ID_DIGITS)}`,
    keys: authorityKeys,
    extensions: [
      new BasicConstraintsExtension(true, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
      authorityId,
    ],
  });
  const certificate = await X509CertificateGenerator.create({
    ...shared,
    subject: 'CN=distributed-logger',
    issuer: authority.subject,
    publicKey: keys.publicKey,
    signingKey: authorityKeys.privateKey,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      new SubjectAlternativeNameExtension(hosts.map((value) => ({ type: 'dns', value }))),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      new AuthorityKeyIdentifierExtension(authorityId.keyId),
    ],
  });
  return {
    'ca.crt': `${authority.toString('pem')}\n`,
    'tls.crt': `${certificate.toString('pem')}\n`,
    'tls.key': KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}
