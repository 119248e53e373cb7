import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parse } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { run } from './cluster.ts';
import { CHART } from './kube-stack.ts';
import type { Release } from './releases.ts';

const BUILD_TIMEOUT_MS = 900_000;

/** The image that the chart asks for by default. */
export async function imageOf(part: 'collector' | 'consul'): Promise<string> {
  const { repository, tag } = parse(await readFile(`${CHART}/values.yaml`, 'utf8'))[part].image;
  return `${repository}:${tag}`;
}

/** The lab has no registry, so it gets a Collector that is built here, under the name that the chart asks for. */
export async function loadCollectorImage(lab: string): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-image-'));
  try {
    const file = join(directory, 'Dockerfile');
    await writeFile(file, 'FROM scratch\nCOPY otelcol /\nUSER 10001\nENTRYPOINT ["/otelcol"]\n');
    await run(lab, ['image', await imageOf('collector'), dirname(await buildCollector()), file]);
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Builds the release's Dockerfile and loads the image into the cluster: by `$LAB image`, or else by Docker and kind. */
export async function loadReleaseImage({ directory }: Release): Promise<{ repository: string; tag: string }> {
  const image = { repository: 'distributed-logger', tag: basename(directory) };
  const name = `${image.repository}:${image.tag}`;
  const options = { timeoutMs: BUILD_TIMEOUT_MS };
  const { LAB } = process.env;
  if (LAB) await run(LAB, ['image', name, directory], options);
  else {
    await run('docker', ['build', '--tag', name, directory], options);
    const cluster = (await run('kubectl', ['config', 'current-context'])).trim().replace(/^kind-/, '');
    await run('kind', ['load', 'docker-image', name, '--name', cluster], options);
  }
  return image;
}
