import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { run } from './cluster.ts';
import { CHART } from './kube-stack.ts';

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
