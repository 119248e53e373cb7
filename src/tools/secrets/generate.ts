// Creates the Secrets that the chart asks for. An existing token, key or certificate never changes, so any run can be repeated.
import { randomBytes, randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { createCertificate } from './certificate.ts';

export type SecretData = Readonly<Record<string, string>>;

export interface SecretName {
  readonly namespace: string;
  readonly name: string;
}

export interface SecretStore {
  read(secret: SecretName): Promise<SecretData | null>;
  /** Rejects if the Secret exists. */
  create(secret: SecretName, data: SecretData): Promise<void>;
  replace(secret: SecretName, data: SecretData): Promise<void>;
}

type Wanted = SecretName & {
  /** For a token of the API: the files of the loggers' token directory that list it, each with the words that follow it, line by line. */
  readonly grants?: Readonly<Record<string, string>>;
} & (
    | { readonly kind: 'token' | 'gossip-key' }
    | { readonly kind: 'certificate'; readonly hosts: readonly string[] }
  );

export interface Plan {
  readonly secrets: readonly Wanted[];
  /** The loggers' token directory. Each run derives it from the tokens and their grants. An open API has none. */
  readonly directory?: SecretName;
}

const GOSSIP_KEY_BYTES = 32;

async function newData(wanted: Wanted): Promise<SecretData> {
  switch (wanted.kind) {
    case 'token':
      // Consul accepts only UUIDs.
      return { token: randomUUID() };
    case 'gossip-key':
      return { key: randomBytes(GOSSIP_KEY_BYTES).toString('base64') };
    case 'certificate':
      return await createCertificate(wanted.hosts);
  }
}

export async function generateSecrets({ secrets, directory }: Plan, store: SecretStore): Promise<void> {
  const files: Record<string, string> = {};
  for (const wanted of secrets) {
    const existing = await store.read(wanted);
    const data = existing ?? (await newData(wanted));
    if (existing === null) await store.create(wanted, data);
    for (const [file, limits] of Object.entries(wanted.grants ?? {})) {
      if (!data.token) throw new Error(`the Secret ${wanted.name} has no token: delete it to get a new one`);
      const token = data.token.trim();
      files[file] = limits
        .split('\n')
        .map((line) => `${token} ${line}`.trim())
        .join('\n');
    }
  }
  if (directory === undefined) return;
  const listed = await store.read(directory);
  if (listed === null) await store.create(directory, files);
  else if (!isDeepStrictEqual(listed, files)) await store.replace(directory, files);
}
