// Reads certificates and keys from PEM files and checks them, so that a program never uses invalid ones, and its error names
// the file instead of only repeating a message of OpenSSL.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import { messageOf } from '../errors.ts';

/** The authorities of a whole operating system take a few hundred KiB. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/** PEM texts. */
export interface Certificate {
  /** The certificate, followed by intermediate ones. */
  readonly cert: string;
  readonly key: string;
  /** When the first of them expires, in milliseconds since 1970. */
  readonly expiresMs: number;
}

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Reads a certificate and its key. Rejects with an Error that names the file, also if the two do not match, which happens
 * while they are being replaced. Returns `last` if nothing has changed.
 */
export async function readCertificate<Last extends Certificate>(
  { certFile, keyFile }: CertificateFiles,
  last: Last | null = null,
): Promise<Certificate | Last> {
  const [cert, key] = await Promise.all([readPem(certFile), readPem(keyFile)]);
  if (last !== null && last.cert === cert && last.key === key) return last;
  const chain = certificatesIn(certFile, cert);
  const [leaf] = chain as [X509Certificate, ...X509Certificate[]];
  const privateKey = naming(keyFile, 'contains no readable private key', () => createPrivateKey(key));
  if (!leaf.checkPrivateKey(privateKey))
    throw new Error(`the key in ${keyFile} does not match the certificate in ${certFile}`);
  naming(certFile, 'cannot be used', () => createSecureContext({ cert, key }));
  return { cert, key, expiresMs: Math.min(...chain.map(({ validToDate }) => validToDate.getTime())) };
}

/** Reads a file with one or more certificates of authorities. Returns `last` if nothing has changed. */
export async function readAuthorities(file: string, last: string | null = null): Promise<string> {
  const pem = await readPem(file);
  if (pem === last) return last;
  certificatesIn(file, pem);
  naming(file, 'cannot be used', () => createSecureContext({ ca: pem }));
  return pem;
}

async function readPem(file: string): Promise<string> {
  const { size } = await stat(file);
  if (size > MAX_FILE_BYTES) throw new Error(`${file} is larger than ${MAX_FILE_BYTES} bytes`);
  return readFile(file, 'utf8');
}

function certificatesIn(file: string, pem: string): X509Certificate[] {
  const found = pem.match(CERTIFICATE) ?? [];
  if (found.length === 0) throw new Error(`${file} contains no certificate in PEM`);
  return found.map((one) => naming(file, 'contains an invalid certificate', () => new X509Certificate(one)));
}

function naming<T>(file: string, problem: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new Error(`${file} ${problem}: ${messageOf(error)}`, { cause: error });
  }
}
