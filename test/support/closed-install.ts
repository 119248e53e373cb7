// The protections of a default install, for real loggers that run the manual's examples. They come from the rendered chart, so an
// example fails when the chart takes away a right that it needs.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jobOf, secretsOf } from '../chart/secrets-job.ts';
import type { Owner } from './loggers.ts';
import { render } from './tools.ts';
import type { Values } from './values.ts';

const NAMESPACE = 'logs';
export const DEFAULT_TOPIC = 'distributed-logger';

/** `ownTokens` are the keys of a user's Secret with tokens, such as `read.team`. */
export async function closedInstall(
  owner: Pick<Owner, 'after'>,
  values: Values = {},
  ownTokens: Readonly<Record<string, string>> = {},
) {
  const objects = await render({ namespace: NAMESPACE, values });
  const configured = (key: string): string =>
    objects.find(({ kind, data }) => kind === 'ConfigMap' && data?.[key] !== undefined).data[key];
  const secrets = await secretsOf(jobOf(objects, NAMESPACE).plan);
  const generated = (name: string) => secrets.get(`${NAMESPACE}/distributed-logger-generated-${name}`);
  const tokenOf = (holder: string): string => generated(`${holder}-token`).token;

  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-closed-'));
  owner.after(() => rm(directory, { recursive: true, force: true }));
  const tokens = join(directory, 'tokens');
  const topics = join(directory, 'topics.json');
  const appTokenFile = join(directory, 'app-token');
  await mkdir(tokens);
  for (const [name, text] of Object.entries({ ...generated('api-tokens'), ...ownTokens }))
    await writeFile(join(tokens, name), text);
  await writeFile(topics, configured('topics.json'));
  await writeFile(appTokenFile, tokenOf('app'));

  return {
    /** The generated token of `app`, `admin` or another holder. */
    tokenOf,
    appTokenFile,
    /** Options for `Loggers`. */
    loggers: {
      access: { token: tokenOf('admin') },
      environment: {
        DLOG_API_TOKENS_DIR: tokens,
        DLOG_TOPICS_FILE: topics,
        DLOG_AUTO_CREATE_TOPICS: configured('DLOG_AUTO_CREATE_TOPICS'),
        DLOG_KAFKA_TOPIC: DEFAULT_TOPIC,
      },
    },
  };
}
