// The tokens and certificates of the alert sender. It runs for months, so it reads their files again for each request or connection.
import { readFileSync } from 'node:fs';
import type { ClientOptions } from '../../client/index.ts';
import { messageOf } from '../../common/errors.ts';
import type { CommandContext } from '../context.ts';
import { CliError } from '../failures.ts';
import type { AlertOptions } from './alerts-options.ts';

const TOKEN = { pattern: /^[\x21-\x7e]+$/, name: 'one token' };
const LINE = { pattern: /^.+$/, name: 'one line of text' };
const PEM = { pattern: /-----BEGIN CERTIFICATE-----/, name: 'a PEM certificate' };

/** Throws CliError if the file is unusable at the start. Later, its last valid content stays in use. */
function followed(file: string, { pattern, name }: typeof TOKEN): () => string {
  const read = (): string => {
    const content = readFileSync(file, 'utf8').trim();
    if (!pattern.test(content)) throw new Error(`${file} must contain ${name}`);
    return content;
  };
  let content: string;
  try {
    content = read();
  } catch (cause) {
    throw new CliError('file-error', messageOf(cause), { cause });
  }
  return () => {
    try {
      content = read();
    } catch {
      // The file is being replaced.
    }
    return content;
  };
}

export function loggerAccessOf({ invocation }: CommandContext): Pick<ClientOptions, 'token' | 'ca'> {
  const { token, ca } = invocation.secretFiles;
  return {
    ...(token && invocation.client.token && { token: followed(token, TOKEN) }),
    ...(ca && { ca: followed(ca, PEM) }),
  };
}

export const authoritiesOf = ({ alertmanagerCaFile: file }: AlertOptions): Pick<ClientOptions, 'ca'> =>
  file === undefined ? {} : { ca: followed(file, PEM) };

/** Gives the Authorization header for Alertmanager, or an empty string. */
function authorizationOf(options: AlertOptions): () => string {
  const { alertmanagerTokenFile, alertmanagerUsernameFile, alertmanagerPasswordFile } = options;
  if (alertmanagerTokenFile !== undefined) {
    const token = followed(alertmanagerTokenFile, TOKEN);
    return () => `Bearer ${token()}`;
  }
  if (alertmanagerUsernameFile === undefined || alertmanagerPasswordFile === undefined) return () => '';
  const username = followed(alertmanagerUsernameFile, LINE);
  const password = followed(alertmanagerPasswordFile, LINE);
  return () => `Basic ${Buffer.from(`${username()}:${password()}`).toString('base64')}`;
}

/** Gives the headers of a request to Alertmanager. */
export function headersOf(options: AlertOptions): () => Record<string, string> {
  const given = Object.fromEntries(options.alertmanagerHeader ?? []);
  const authorizationNow = authorizationOf(options);
  return () => {
    const authorization = authorizationNow();
    return { ...given, ...(authorization && { authorization }) };
  };
}
