// Runs what the chart's Job for Secrets would run, without a cluster.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readTokens, type Tokens } from '../../src/common/security/tokens.ts';
import type { Closing } from '../../src/tools/secrets/closing.ts';
import { generateSecrets, type Plan, type SecretData } from '../../src/tools/secrets/generate.ts';
import type { Stored } from '../../src/tools/secrets/stored.ts';
import type { Manifest } from '../support/tools.ts';

/** The Job's arguments, as Kubernetes expands them in that namespace. */
export function jobOf(objects: readonly Manifest[], namespace: string) {
  const { args } = objects.find(({ kind }) => kind === 'Job').spec.template.spec.containers[0];
  const texts: string[] = args.map((text: string) => text.replaceAll('$(POD_NAMESPACE)', namespace));
  const [plan, , closing, stored] = texts.map((text) => JSON.parse(text)) as [Plan, unknown, Closing, Stored];
  return { texts, plan, closing, stored };
}

/** The Secrets that the plan creates, as NAMESPACE/NAME. */
export async function secretsOf(plan: Plan): Promise<Map<string, SecretData>> {
  const secrets = new Map<string, SecretData>();
  const write = async ({ namespace, name }, data: SecretData) =>
    void secrets.set(`${namespace}/${name}`, data);
  await generateSecrets(plan, { read: async () => null, create: write, replace: write });
  return secrets;
}

/** What a logger reads from the Secret with its tokens. */
export async function tokensIn(files: SecretData): Promise<Tokens> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-tokens-'));
  try {
    for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
    return await readTokens(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}
