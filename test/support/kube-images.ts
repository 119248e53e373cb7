// The images that tests on a cluster need. As a program, this file builds and loads those of the product, the last release and Consul.
// Tests load the last release themselves, unless IMAGES_LOADED is set.
import { mkdtemp, mkdtempDisposable, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parse } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { run } from './cluster.ts';
import { CHART, IMAGE } from './kube-stack.ts';
import { lastRelease, type Release } from './releases.ts';

/** In CI, a build gets only the processor time that the tests leave. */
const BUILD_TIMEOUT_MS = 3_600_000;
const COLLECTOR_IMAGE = 'otel/opentelemetry-collector-k8s:0.165.0';
const { LAB, IMAGES_LOADED } = process.env;

/** The image that the chart asks for by default. */
export async function imageOf(part: 'consul'): Promise<string> {
  const { repository, tag } = parse(await readFile(`${CHART}/values.yaml`, 'utf8'))[part].image;
  return `${repository}:${tag}`;
}

/** The lab has no registry, so it gets an OpenTelemetry Collector that is compiled here, under the name that the manual uses. */
export async function loadCollectorImage(lab: string): Promise<void> {
  const program = await buildCollector();
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-image-'));
  try {
    const file = join(directory, 'Dockerfile');
    await writeFile(file, 'FROM scratch\nCOPY otelcol /\nUSER 10001\nENTRYPOINT ["/otelcol"]\n');
    await run(lab, ['image', COLLECTOR_IMAGE, dirname(program), file], { timeoutMs: BUILD_TIMEOUT_MS });
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** The lab has no registry, so it gets its own Node.js image under the name that the guard of k8s/monitoring asks for. */
export async function loadGuardImage(): Promise<void> {
  const [image] = /node:\S+/.exec(await readFile('k8s/monitoring/prometheus.yaml', 'utf8'));
  await using folder = await mkdtempDisposable(join(tmpdir(), 'distributed-logger-image-'));
  await writeFile(join(folder.path, 'Dockerfile'), 'FROM node:26-slim\nUSER 472\n');
  await loadImage(image, folder.path);
}

export async function loadReleaseImage({ directory }: Release): Promise<{ repository: string; tag: string }> {
  const image = { repository: 'distributed-logger', tag: basename(directory) };
  if (!IMAGES_LOADED) await loadImage(`${image.repository}:${image.tag}`, directory);
  return image;
}

/** Builds a Dockerfile and loads the image into the cluster: by `$LAB image`, or else by Docker and kind. */
export async function loadImage(name: string, directory: string): Promise<void> {
  const options = { timeoutMs: BUILD_TIMEOUT_MS };
  if (LAB) await run(LAB, ['image', name, directory, join(directory, 'Dockerfile')], options);
  else {
    await run('docker', ['build', '--tag', name, directory], options);
    const cluster = (await run('kubectl', ['config', 'current-context'])).trim().replace(/^kind-/, '');
    await run('kind', ['load', 'docker-image', name, '--name', cluster], options);
  }
}

if (import.meta.main) {
  // First, because the others begin with its base images and layers.
  await loadImage(IMAGE, '.');
  await Promise.all([
    lastRelease().then(loadReleaseImage),
    LAB && run(LAB, ['consul-image', await imageOf('consul')], { timeoutMs: BUILD_TIMEOUT_MS }),
  ]);
}
