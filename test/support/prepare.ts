// Runs once for all tests, which would otherwise do this work several times at once.
import { spawnSync } from 'node:child_process';
import { findKubeconform, findSeaweedfs } from '../../scripts/tools/index.ts';
import { LOGGER_CACHE, programFile } from './programs.ts';
import { lastRelease } from './releases.ts';

let fetching: Promise<unknown> | undefined;

export function globalSetup(): void {
  // Node writes its compile cache at the exit, but most loggers are killed. This one loads its code, and rejects its port.
  spawnSync(process.execPath, [programFile('logger')], { env: { ...LOGGER_CACHE, DLOG_API_PORT: 'none' } });
  // The first tests run meanwhile. A test that needs one of these earlier, or after a failure, gets it by itself.
  const wanted = [findKubeconform(), findSeaweedfs(), lastRelease()];
  fetching = Promise.all(wanted.map((one) => one.catch(console.error)));
}

export async function globalTeardown(): Promise<void> {
  await fetching;
}
