// Runs the commands of the manual on a cluster, as its reader would: in a shell, with the test's namespace as the default.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Namespace, run } from './cluster.ts';
import { IMAGE, NAME, RELEASE } from './kube-stack.ts';

// In the guides, the release and its objects have the name of the chart.
const RELEASE_NAME = /(?<=helm upgrade |instance=|instance: )distributed-logger/g;
const OBJECT_NAME =
  /(?<=(?:statefulset|deployment|exec|logs|pod|secret)[ /]|data-|generated-for=|distributed-logger\/)distributed-logger/g;

/** The shell blocks between a heading and the next one, with the tests' release and image. */
export async function blocksOf(path: string, heading: string): Promise<string[]> {
  const [, rest] = (await readFile(path, 'utf8')).split(`\n${heading}\n`);
  assert.ok(rest, `${path} has no heading ${heading}`);
  const [section = ''] = rest.split(/^#+ /m);
  return [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) =>
    block
      .replaceAll(RELEASE_NAME, RELEASE)
      .replaceAll(OBJECT_NAME, NAME)
      .replaceAll(/(?<=image: )distributed-logger:\S+/g, IMAGE),
  );
}

/** Rejects at the first command that fails. */
export async function runBlock({ name }: Namespace, block: string): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'dlog-page-'));
  try {
    for (const program of ['kubectl', 'helm']) {
      const script = `#!/bin/sh\nPATH=\${PATH#*:} exec ${program} --namespace ${name} "$@"\n`;
      await writeFile(join(directory, program), script, { mode: 0o755 });
    }
    console.log(await run('env', [`PATH=${directory}:${process.env.PATH}`, 'sh', '-exc', block]));
  } finally {
    await rm(directory, { recursive: true });
  }
}
