// `node scripts/pack-release.ts COMMIT`: stores what builds the last release in test/compat/releases, because a shallow clone has no
// history to take it from. The same commit always gives the same content.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';

const SOURCES =
  /^(src\/|charts\/|bin\/|scripts\/build\.ts|Dockerfile$|package(-lock)?\.json$|tsconfig[.\w]*\.json$)/;
const MAX_ARCHIVE_BYTES = 64 * 1024 * 1024;

const [commit] = process.argv.slice(2);
if (commit === undefined) throw new Error('usage: node scripts/pack-release.ts COMMIT');

const git = (...args: string[]): Buffer => execFileSync('git', args, { maxBuffer: MAX_ARCHIVE_BYTES });
const paths = git('ls-tree', '-r', '--name-only', commit)
  .toString()
  .split('\n')
  .filter((path) => SOURCES.test(path) && !path.endsWith('.md'));
writeFileSync(
  new URL(`../test/compat/releases/${commit}.tar.br`, import.meta.url),
  brotliCompressSync(git('archive', '--format=tar', commit, ...paths), {
    params: { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS },
  }),
);
