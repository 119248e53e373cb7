// How the reader runs this dlog in another terminal, whatever its directory. Never `npx dlog`, which outside the repository
// or the installing project fetches a stranger's package.
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** From the sources, or from their bundle. */
const ROOT = import.meta.url.endsWith('.ts') ? '../../..' : '../..';
const DLOG = fileURLToPath(new URL(`${ROOT}/bin/dlog.js`, import.meta.url));

export function dlogCommand({ PATH = '' }: NodeJS.ProcessEnv, file = DLOG): string {
  const found = PATH.split(delimiter)
    .filter((directory) => !directory.endsWith('node_modules/.bin')) // npm adds these for its scripts only
    .map((directory) => join(directory, 'dlog'))
    .find((path) => existsSync(path));
  if (found !== undefined && realpathSync(found) === file) return 'dlog';
  return /^[\w@./-]+$/.test(file) ? file : `'${file.replaceAll("'", "'\\''")}'`;
}
