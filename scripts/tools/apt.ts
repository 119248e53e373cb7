// Programs from the packages of this machine's own distribution, whether that is Debian or Ubuntu, on any architecture. They are
// unpacked and not installed: that needs no root, starts no service, and conflicts with no installed package.
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { messageOf } from '../../src/common/errors.ts';
import { temporaryApt } from '../../src/tools/local-cluster/tools/debian.ts';
import { run, type Source } from '../../src/tools/local-cluster/tools/tool.ts';

const OS_RELEASE = '/etc/os-release';
const { VERSION_CODENAME = process.platform } = parseEnv(
  existsSync(OS_RELEASE) ? readFileSync(OS_RELEASE, 'utf8') : '',
);

/** Such as `noble-arm64`. A program that was built for one release may not find its libraries in another. */
export const DISTRIBUTION = `${VERSION_CODENAME}-${process.arch}`;

/** Unpacks all files of the packages into `tree`. A package is a name, or one of apt's patterns, which may match nothing. */
export async function unpackPackages(packages: readonly string[], tree: string): Promise<void> {
  const work = join(tree, 'apt');
  await mkdir(work, { recursive: true });
  const apt = await temporaryApt(work);
  // One broken source of a third party fails the whole update, although the others are usable.
  const updated = await apt('update').catch(messageOf);
  // Without dpkg's status, apt cannot prefer an installed version that no mirror has.
  await apt('-o', 'Dir::State::status=/dev/null', 'download', ...packages).catch((cause: unknown) => {
    throw new Error(`${messageOf(cause)}${updated}`, { cause });
  });
  const archives = (await readdir(work)).filter((file) => file.endsWith('.deb'));
  for (const archive of archives) await run('dpkg', ['-x', join(work, archive), tree]);
  await rm(work, { recursive: true });
}

/** The given commands from `/usr/bin` of the packages. */
export const aptSource = (packages: readonly string[], commands: readonly string[]): Source => ({
  name: `apt's package ${packages[0]}`,
  directory: `${packages[0]}-${DISTRIBUTION}`,
  async fetch(directory) {
    const tree = join(directory, 'tree');
    await unpackPackages(packages, tree);
    for (const command of commands) await copyFile(join(tree, 'usr/bin', command), join(directory, command));
    await rm(tree, { recursive: true });
  },
});
