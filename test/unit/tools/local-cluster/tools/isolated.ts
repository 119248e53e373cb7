// Tests of the tools run without the tools and the cache of this machine.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'node:test';

/** Gives each test an empty cache and PATH, unsets `variables`, and restores all of them. Returns the test's directory. */
export function isolatedTools(variables: readonly string[]): () => string {
  const before = { ...process.env };
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-tools-'));
    process.env.XDG_CACHE_HOME = join(directory, 'cache');
    process.env.PATH = join(directory, 'empty');
    for (const name of variables) delete process.env[name];
  });
  afterEach(async () => {
    for (const name of ['XDG_CACHE_HOME', 'PATH', ...variables]) {
      if (before[name] === undefined) delete process.env[name];
      else process.env[name] = before[name];
    }
    await rm(directory, { recursive: true });
  });
  return () => directory;
}

/** Writes an executable shell script. */
export const program = (path: string, script: string): Promise<void> =>
  writeFile(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
