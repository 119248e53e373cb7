// Reads the tokens of remote clusters, from a directory with one file per cluster. A bad file cuts off its own cluster and nothing else.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CLUSTER_NAME } from '../contract/rbac.ts';
import { messageOf } from '../errors.ts';
import { linesOf } from '../lib/token-file.ts';
import { digestOf, filesIn, MAX_TOKENS, type RemoteTokens } from './tokens.ts';

/** Errors of the process, which say nothing about a file. */
const SHORTAGES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM'];

const alone = (words: readonly string[]): object | string =>
  words.length === 0 ? {} : "nothing may follow a remote cluster's token";

async function digestsIn(file: string): Promise<string[]> {
  const lines = linesOf(file, await readFile(file), alone);
  return [...new Set(lines.map(({ token }) => digestOf(token)))];
}

/** Returns `last` if nothing has changed. Rejects only in a shortage, or if there is no `last` and the directory cannot be read. */
export async function readRemoteTokens(
  directory: string,
  last: RemoteTokens | null = null,
): Promise<RemoteTokens> {
  const digests = new Map<string, readonly string[]>();
  const problems: string[] = [];
  const note = (error: unknown): string[] => {
    if (SHORTAGES.includes((error as NodeJS.ErrnoException).code)) throw error;
    problems.push(messageOf(error));
    return [];
  };
  const names = last === null ? await filesIn(directory) : await filesIn(directory).catch(note);
  for (const name of names) {
    const file = join(directory, name);
    if (CLUSTER_NAME.test(name)) digests.set(name, await digestsIn(file).catch(note));
    else note(`${file}: the name of a cluster must have at most 63 lowercase letters, digits and hyphens`);
  }
  // The shortest files come first, so that a long one cannot use up the limit of the others.
  let count = 0;
  for (const [name, { length }] of [...digests].sort(([, one], [, other]) => one.length - other.length)) {
    count += length;
    if (count > MAX_TOKENS)
      digests.set(name, note(`with ${join(directory, name)}, there are more than ${MAX_TOKENS} tokens`));
  }
  const read = { digests, problems };
  return last !== null && isDeepStrictEqual(last, read) ? last : read;
}
