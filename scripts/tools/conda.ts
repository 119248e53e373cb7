// Programs from conda-forge. They are installed with rattler, conda's own library, which comes from PyPI, so that no conda is needed.
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { run, type Source } from '../../src/tools/local-cluster/tools/tool.ts';
import { findPython } from './kafka.ts';

const RATTLER = 'py-rattler==0.30.2';
/** In CI, the lab fetches with only the processor time that the checks leave. */
const FETCH_TIMEOUT_MS = 900_000;

const INSTALL = `
import asyncio, os, sys
from rattler import Gateway, VirtualPackage, install, solve

async def main(spec, prefix, cache):
    gateway = Gateway(cache_dir=cache)
    records = await solve(["conda-forge"], [spec], gateway=gateway, virtual_packages=VirtualPackage.detect())
    await install(records, prefix, cache_dir=cache, show_progress=False)

asyncio.run(main(*sys.argv[1:]))
os._exit(0)
`;

/** Installs a package and its dependencies into `prefix`. */
export async function installConda(name: string, version: string, prefix: string): Promise<void> {
  const python = await findPython();
  const work = `${prefix}.work`;
  const pip = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '--only-binary', ':all:'];
  try {
    await run(python, [...pip, '--target', work, RATTLER], { timeoutMs: FETCH_TIMEOUT_MS });
    await run(python, ['-c', INSTALL, `${name} ==${version}`, prefix, join(work, 'cache')], {
      environment: { PYTHONPATH: work },
      timeoutMs: FETCH_TIMEOUT_MS,
    });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** For a program that consists of one file. */
export const condaSource = (name: string, version: string, command: string): Source => ({
  name: "conda-forge's package",
  directory: `${name}-${version}-${process.platform}-${process.arch}`,
  async fetch(directory) {
    const prefix = join(directory, 'prefix');
    await installConda(name, version, prefix);
    await copyFile(join(prefix, 'bin', command), join(directory, command));
    await rm(prefix, { recursive: true });
  },
});
