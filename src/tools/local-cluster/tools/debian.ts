// Programs from Debian packages, for machines that reach a Debian mirror but not the host of the program's authors. apt
// downloads and verifies the package from the mirrors that this machine is configured for. Its lists, sources and cache are
// in a temporary directory, so nothing is installed, the system's apt state does not change, and root is not needed.
import { copyFile, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../../common/errors.ts';
import { exists, run, type Source } from './tool.ts';

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';
const COMMAND_TIMEOUT_MS = 120_000;
const MAX_MIRRORS = 3;

interface Packages {
  /** Such as `bookworm`. */
  readonly release: string;
  readonly names: readonly string[];
}

/** The given commands from `/usr/bin` of a package. */
export function debianSource(release: string, name: string, commands: readonly string[]): Source {
  return {
    name: `Debian's ${release} package`,
    directory: `${name}-${release}-${process.arch}`,
    fetch: (directory) =>
      withUnpacked({ release, names: [name] }, async (tree) => {
        for (const command of commands)
          await copyFile(join(tree, 'usr/bin', command), join(directory, command));
      }),
  };
}

async function withUnpacked(wanted: Packages, use: (tree: string) => Promise<void>): Promise<void> {
  const work = await mkdtemp(join(tmpdir(), 'distributed-logger-debian-'));
  try {
    await use(await unpack(wanted, work));
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** Unpacks packages below `directory`, which is empty, and resolves with the root of their files. */
async function unpack(wanted: Packages, directory: string): Promise<string> {
  if (process.platform !== 'linux') throw new Error('only on Linux with apt');
  const apt = await temporaryApt(directory);
  const failures: string[] = [];
  for (const mirror of (await configuredMirrors(apt)).slice(0, MAX_MIRRORS)) {
    try {
      return await fromMirror(mirror, wanted, apt, directory);
    } catch (error) {
      failures.push(`${mirror}: ${messageOf(error).trim()}`);
    }
  }
  throw new Error(failures.join('; ') || 'apt has no Debian mirror configured');
}

type Apt = (...args: string[]) => Promise<string>;

/** apt-get with this machine's configuration (proxies, credentials), but with separate state and without its hooks. */
export async function temporaryApt(directory: string): Promise<Apt> {
  await Promise.all(['lists', 'cache'].map((part) => mkdir(join(directory, part))));
  const config = join(directory, 'apt.conf');
  const root = process.getuid?.() === 0;
  await writeFile(
    config,
    [
      `Dir::State::Lists ${JSON.stringify(join(directory, 'lists'))};`,
      `Dir::Cache ${JSON.stringify(join(directory, 'cache'))};`,
      'Acquire::Languages "none";',
      'Acquire::Retries "2";',
      // The directory is private to this user, so apt's own user could not write to it.
      ...(root ? ['APT::Sandbox::User "root";'] : []),
      '#clear APT::Update::Pre-Invoke;',
      '#clear APT::Update::Post-Invoke;',
      '#clear APT::Update::Post-Invoke-Success;',
      '',
    ].join('\n'),
  );
  return (...args) =>
    run('apt-get', ['-c', config, ...args], {
      cwd: directory,
      environment: { LC_ALL: 'C' },
      timeoutMs: COMMAND_TIMEOUT_MS,
    });
}

/** The mirrors that `apt-get update` would use. This works for every format of sources files, and before any update. */
async function configuredMirrors(apt: Apt): Promise<string[]> {
  return mirrorsIn(await apt('--print-uris', 'update'));
}

/** The base addresses of the release files in `uris`, without duplicates and security archives; likely Debian mirrors first. */
export function mirrorsIn(uris: string): string[] {
  const bases = [...uris.matchAll(/^'([^']+?)\/dists\/[^']+'/gm)].map((match) => match[1] ?? '');
  const distinct = [...new Set(bases)].filter((base) => !/security/i.test(base));
  const debian = (base: string) => (/\/debian$/i.test(base) ? 0 : 1);
  return distinct.sort((a, b) => debian(a) - debian(b));
}

async function fromMirror(
  mirror: string,
  { release, names }: Packages,
  apt: Apt,
  directory: string,
): Promise<string> {
  const sources = join(directory, 'sources.list');
  const signed = (await exists(keyring)) ? ` signed-by=${keyring}` : '';
  await writeFile(sources, `deb [target=Packages${signed}] ${mirror} ${release} main\n`);
  const only = ['-o', `Dir::Etc::SourceList=${sources}`, '-o', 'Dir::Etc::SourceParts=/dev/null'];
  await apt(...only, '-o', 'APT::Update::Error-Mode=any', 'update');
  await apt(...only, 'download', ...names);
  const archives = (await readdir(directory)).filter((file) => file.endsWith('.deb'));
  if (archives.length === 0) throw new Error('apt downloaded no package');
  const tree = join(directory, 'tree');
  for (const archive of archives)
    await run('dpkg', ['-x', join(directory, archive), tree], { timeoutMs: COMMAND_TIMEOUT_MS });
  return tree;
}
