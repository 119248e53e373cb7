// Reads the files of collector.tokenSecret and collector.caSecret.
import { readFileSync } from 'node:fs';
import { messageOf } from '../../common/errors.ts';
import { sendableTokensIn } from '../../common/lib/token-file.ts';

/** Its message names the chart's value, and never has a token. */
export class BadCredentials extends Error {}

function readAs<T>(value: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new BadCredentials(`${messageOf(error)}: check ${value}`);
  }
}

/** The first token. The Secret may be one that the loggers read too, with limits, or with a second token during a rotation. */
export const tokenIn = (file: string): string | undefined =>
  readAs('collector.tokenSecret', () => sendableTokensIn(file)[0]);

export const authorityIn = (file: string): string =>
  readAs('collector.caSecret', () => readFileSync(file, 'utf8'));
