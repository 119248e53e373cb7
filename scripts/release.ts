// `npm run release -- REGISTRY FOLDER [--tag TAG] [--runbooks URL] [--platform LIST]`: builds all files of a release of this commit
// into an empty folder, and publishes nothing. The chart's default image is REGISTRY/distributed-logger. CONTRIBUTING.md lists the files.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';

const USAGE = 'usage: npm run release -- REGISTRY FOLDER [--tag TAG] [--runbooks URL] [--platform LIST]';
const NAME = 'distributed-logger';
const CHART = `charts/${NAME}`;
const CLIENT = 'packages/client/package.json';
/** The pages, and every path that their commands name. */
const MANUAL = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'LICENSE',
  'docs',
  'test/bench/README.md',
  'charts',
  'k8s',
];
/** A host, an optional port and an optional path. Registries accept lower-case names only. */
const REGISTRY = /^[a-z0-9][a-z0-9.-]*(:\d+)?(\/[a-z0-9][a-z0-9._-]*)*$/;
/** Excludes the characters that are special in a quoted YAML string or in the replacement of `String.replace`. */
const RUNBOOKS_URL = /^https?:\/\/[^\s"\\$]+$/;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

interface Release {
  readonly version: string;
  readonly registry: string;
  /** The chart's default for monitoring.rules.runbooks. */
  readonly runbooks: string | undefined;
  /** Receives the release's files. */
  readonly folder: string;
  /** Holds intermediate files. */
  readonly scratch: string;
}

/** The fields of CycloneDX that this script reads or changes. */
interface Bill {
  readonly metadata: { readonly component: { readonly 'bom-ref': string; readonly name: string } };
  readonly components: readonly { readonly 'bom-ref': string; readonly name: string }[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

const read = (file: string): string => fs.readFileSync(file, 'utf8');
const run = (program: string, ...words: string[]): void =>
  void execFileSync(program, words, { stdio: 'inherit' });
const output = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', maxBuffer: MAX_OUTPUT_BYTES }).trim();

/** Throws unless the program, the client and the chart all have the version that the tag names. */
export function checkVersions(tag: string): void {
  const chart = parse(read(`${CHART}/Chart.yaml`));
  const versions = {
    'version in package.json': JSON.parse(read('package.json')).version,
    [`version in ${CLIENT}`]: JSON.parse(read(CLIENT)).version,
    [`version in ${CHART}/Chart.yaml`]: chart.version,
    [`appVersion in ${CHART}/Chart.yaml`]: chart.appVersion,
  };
  const wrong = Object.entries(versions).filter(([, version]) => `v${version}` !== tag);
  if (wrong.length > 0)
    throw new Error(`the tag is ${tag}, but ${wrong.map((each) => each.join(' is ')).join(', and ')}`);
}

/** Writes an OCI archive. Docker's default builder cannot write one, and makes neither attestations nor several platforms. */
function buildImage({ version, registry, folder, scratch }: Release, platforms: string | undefined): void {
  const name = `${registry}/${NAME}:${version}`;
  const archive = join(folder, `image-${version}.tar`);
  const revision = output('git', 'rev-parse', 'HEAD');
  const flags = ['--build-arg', `VERSION=${version}`, '--build-arg', `REVISION=${revision}`];
  if (platforms === undefined) {
    const [local, saved] = [`${NAME}:release`, join(scratch, 'image.tar')];
    run('docker', 'build', '--tag', local, ...flags, '.');
    run('docker', 'save', '--output', saved, local);
    run('skopeo', 'copy', '--quiet', `docker-archive:${saved}`, `oci-archive:${archive}:${name}`);
  } else {
    flags.push('--tag', name, '--platform', platforms, '--provenance=mode=max', '--sbom=true');
    run('docker', 'buildx', 'build', ...flags, '--output', `type=oci,dest=${archive}`, '.');
  }
}

/** `npm pack` builds dist/ first. Its file has the same name as the chart's, so it must be renamed before that is written. */
function packCommand({ version, folder }: Release): void {
  run('npm', 'pack', '--loglevel=error', '--pack-destination', folder);
  fs.renameSync(join(folder, `${NAME}-${version}.tgz`), join(folder, `dlog-${version}.tgz`));
}

/** Writes distributed-logger-client-VERSION.tgz, for applications that need neither dlog nor the chart. */
function packClient({ folder }: Release): void {
  run('npm', 'pack', `./${dirname(CLIENT)}`, '--loglevel=error', '--pack-destination', folder);
}

/** Makes the published image and runbooks the defaults of the chart in `directory`, and lets its README fetch the published chart. */
export function pointChartAt(directory: string, registry: string, runbooks?: string): void {
  const edit = (name: string, pattern: RegExp, replacement: string): void => {
    const text = read(join(directory, name));
    if (!pattern.test(text)) throw new Error(`the chart's ${name} has no line like ${pattern}`);
    fs.writeFileSync(join(directory, name), text.replace(pattern, replacement));
  };
  edit('values.yaml', /^( +repository: )(distributed-logger)$/m, `$1${registry}/$2`);
  if (runbooks !== undefined) edit('values.yaml', /^( +runbooks: )""$/m, `$1"${runbooks}"`);
  edit('Chart.yaml', /^( +image: )(distributed-logger:)/m, `$1${registry}/$2`);
  const pull = `helm pull oci://${registry}/${CHART} --untar --untardir charts`;
  const fence = '```';
  edit(
    'README.md',
    /^## Guides$/m,
    `To download this chart with its values files, run:\n\n${fence}sh\n${pull}\n${fence}\n\n$&`,
  );
}

/** Helm's `--values` cannot name a file inside a chart's archive, so the chart's values-*.yaml also lie beside it. */
function packChartAndManual({ version, registry, runbooks, folder, scratch }: Release): void {
  const sources = join(scratch, 'manual.tar');
  run('git', 'archive', '--output', sources, 'HEAD', ...MANUAL);
  run('tar', '-xf', sources, '-C', scratch);
  const chart = join(scratch, CHART);
  pointChartAt(chart, registry, runbooks);
  run('helm', 'package', chart, '--destination', folder);
  for (const name of fs.globSync('values-*.yaml', { cwd: chart }))
    fs.copyFileSync(join(chart, name), join(folder, name));
  run('tar', '-czf', join(folder, `manual-${version}.tar.gz`), '-C', scratch, ...MANUAL);
}

/**
 * Reduces npm's bill of the whole lock file to what is shipped: the `bundled` packages, each as NAME@VERSION, and the packages
 * with the `installed` names, with their dependencies. `npm sbom --omit=dev` would also list packages that no bundle contains.
 */
export function shippedOnly(bill: Bill, bundled: readonly string[], installed: readonly string[]): Bill {
  const { component } = bill.metadata;
  const root = component['bom-ref'];
  const needs = new Map(bill.dependencies.map(({ ref, dependsOn }) => [ref, dependsOn]));
  const unknown = bundled.filter((ref) => !needs.has(ref));
  if (unknown.length > 0) throw new Error(`package-lock.json lacks ${unknown.join(', ')}: run npm ci`);
  const loaded = new Set(
    needs.get(root)?.filter((ref) => installed.some((name) => ref.startsWith(`${name}@`))),
  );
  for (const ref of loaded) for (const needed of needs.get(ref) ?? []) loaded.add(needed);
  const shipped = new Set([root, ...bundled, ...loaded]);
  return {
    ...bill,
    // npm names the root after its folder.
    metadata: { ...bill.metadata, component: { ...component, name: NAME } },
    components: bill.components.filter((each) => shipped.has(each['bom-ref'])),
    dependencies: bill.dependencies
      .filter(({ ref }) => shipped.has(ref))
      .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter((each) => shipped.has(each)) })),
  };
}

/** build.ts has left the manifest of each bundled package in dist/licenses. The client's dependencies are installed (manifest.js). */
function writeBill({ version, folder }: Release): void {
  const flags = ['--sbom-format=cyclonedx', '--sbom-type=application', '--package-lock-only'];
  const bundled = fs
    .globSync('dist/licenses/**/package.json')
    .map((file) => JSON.parse(read(file)))
    .map((manifest) => `${manifest.name}@${manifest.version}`);
  const installed = Object.keys(JSON.parse(read(CLIENT)).dependencies);
  const bill = shippedOnly(JSON.parse(output('npm', 'sbom', ...flags)), bundled, installed);
  fs.writeFileSync(join(folder, `sbom-${version}.cdx.json`), `${JSON.stringify(bill, null, 2)}\n`);
}

function writeChecksums({ folder }: Release): void {
  const line = (name: string): string =>
    `${createHash('sha256')
      .update(fs.readFileSync(join(folder, name)))
      .digest('hex')}  ${name}\n`;
  fs.writeFileSync(join(folder, 'SHA256SUMS'), fs.readdirSync(folder).sort().map(line).join(''));
}

function main(): void {
  const options = {
    tag: { type: 'string' },
    runbooks: { type: 'string' },
    platform: { type: 'string' },
  } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [registry, folder, ...more] = positionals;
  if (registry === undefined || folder === undefined || more.length > 0) throw new Error(USAGE);
  if (!REGISTRY.test(registry))
    throw new Error(`'${registry}' is not a lower-case name such as registry.example/team`);
  const { runbooks } = values;
  if (runbooks !== undefined && !RUNBOOKS_URL.test(runbooks))
    throw new Error(`--runbooks must be a URL such as https://docs.example/runbooks, not '${runbooks}'`);
  const { version } = JSON.parse(read('package.json'));
  checkVersions(values.tag ?? `v${version}`);
  if (fs.existsSync(folder) && fs.readdirSync(folder).length > 0) throw new Error(`${folder} is not empty`);
  if (output('git', 'status', '--porcelain', '--untracked-files=no') !== '')
    throw new Error('commit your changes first: the image names the commit that it was built from');

  fs.mkdirSync(folder, { recursive: true });
  using scratch = fs.mkdtempDisposableSync(join(tmpdir(), `${NAME}-release-`));
  const release = { version, registry, runbooks, folder: resolve(folder), scratch: scratch.path };
  packCommand(release);
  packClient(release);
  writeBill(release);
  packChartAndManual(release);
  buildImage(release, values.platform);
  // Last, so that a folder with checksums is complete.
  writeChecksums(release);
}

if (import.meta.main)
  try {
    main();
  } catch (error) {
    console.error(`release: ${(error as Error).message}`);
    process.exitCode = 1;
  }
