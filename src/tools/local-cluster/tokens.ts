// The loggers inherit DLOG_API_TOKENS_DIR. If it is set, this command takes the tokens for its own requests from that directory.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { LogClient } from '../../client/index.ts';
import { type AccessRole, tokenWith } from '../../common/security/index.ts';

async function tokenFor(role: AccessRole): Promise<string | null> {
  const directory = process.env.DLOG_API_TOKENS_DIR;
  if (!directory) return null;
  const token = await tokenWith([role], directory);
  if (token === null) throw new Error(`${directory} has no token with the role ${role} for all topics`);
  return token;
}

export async function headersFor(role: AccessRole): Promise<Record<string, string>> {
  const token = await tokenFor(role);
  return token === null ? {} : { authorization: `Bearer ${token}` };
}

export async function clientFor(role: AccessRole, target: string): Promise<LogClient> {
  const token = await tokenFor(role);
  return new LogClient({ target, ...(token !== null && { token }) });
}

/** The producer reads its token from a file, which the user may have named. */
export function producerTokenEnvironment(): Record<string, string> {
  const { DLOG_API_TOKENS_DIR: directory, DLOG_TOKEN_FILE: named } = process.env;
  if (!directory || named) return {};
  const [first] = globSync(['produce', 'produce.*'], { cwd: directory }).sort();
  return first === undefined ? {} : { DLOG_TOKEN_FILE: join(directory, first) };
}
