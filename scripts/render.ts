// `npm run render` writes the files that are made from the chart; tests compare them. The kustomize base is the chart's default
// output, one file for each template. The chart's README has a table of values.yaml and its comments. k8s/monitoring gets the
// chart's alerts and its dashboard, which scripts/dashboard makes.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { renderChartReadme } from './chart-readme.ts';
import { dashboardOf } from './dashboard/grafana.ts';
import { MARKS } from './dashboard/leadership.ts';
import { ROWS } from './dashboard/rows.ts';
import { findHelm, run } from './tools/index.ts';

const chart = 'charts/distributed-logger';
export const baseDirectory = 'k8s/base';
export const dashboardFile = `${chart}/files/dashboard.json`;
const monitoringFiles = 'k8s/monitoring/files';
/** Otherwise, Helm takes the namespace of the kubeconfig's context. */
const TEMPLATE = ['template', 'distributed-logger', chart, '--namespace', 'default'];
export const readmeFile = `${chart}/README.md`;

/** The chart's files that repeat the version in Chart.yaml, and their content. templates/_version.tpl has the reasons. */
export async function renderVersion(): Promise<Map<string, string>> {
  const { appVersion } = parse(await readFile(`${chart}/Chart.yaml`, 'utf8')) as { appVersion: string };
  const places: Readonly<Record<string, RegExp>> = {
    [`${chart}/values.yaml`]: /(?<=^defaultsOf: \{)[^:]+/m,
    [`${chart}/templates/_version.tpl`]: /(?<=define "distributed-logger\.version" \}\})[^{]+/,
  };
  const files = new Map<string, string>();
  for (const [file, place] of Object.entries(places))
    files.set(file, (await readFile(file, 'utf8')).replace(place, appVersion));
  return files;
}

/** Every file of the kustomize base and its content. Paths are relative to the base. */
export async function renderBase(): Promise<Map<string, string>> {
  // Only Helm runs the chart's test. No namespace, because the overlay sets it.
  const output = await run(await findHelm(), [...TEMPLATE, '--skip-tests']);
  const files = new Map<string, string>();
  for (const document of output.split(/^---\n/m).filter((text) => text.trim() !== '')) {
    const [, path] = /^# Source: distributed-logger\/templates\/(.+)$/m.exec(document) ?? [];
    if (!path) throw new Error(`a document without its source:\n${document}`);
    files.set(path, [files.get(path) ?? [], withoutHelm(document)].flat().join('---\n'));
  }
  const resources = [...files.keys()].sort();
  const kustomization = [
    '# Made from the chart by `npm run render`; a test compares them. Change the chart, or an overlay, not this.',
    'apiVersion: kustomize.config.k8s.io/v1beta1',
    'kind: Kustomization',
    'resources:',
    ...resources.map((path) => `  - ${path}`),
  ];
  return files.set('kustomization.yaml', `${kustomization.join('\n')}\n`);
}

/** kubectl applies a hook as an ordinary object. Argo CD runs it first, so the Job can stop the upgrade of an open install. */
const argoHook = (weight: string): string => `    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/sync-wave: ${weight}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
`;

/** Removes the labels and annotations that mark an object as managed by Helm. */
const withoutHelm = (document: string): string =>
  document
    .replace(/^# Source: .*\n/, '')
    .replace(/^ +(helm\.sh\/chart|app\.kubernetes\.io\/managed-by): .*\n/gm, '')
    .replace(/^ +helm\.sh\/hook: .*\n.*hook-weight: (.*)\n.*hook-delete-policy: .*\n/m, (_, weight) =>
      argoHook(weight),
    )
    .replace(/\n*$/, '\n');

export async function readBase(): Promise<Map<string, string>> {
  const paths = await readdir(baseDirectory, { recursive: true, withFileTypes: true });
  const files = paths.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return new Map(
    await Promise.all(
      files.map(
        async (file) => [file.slice(baseDirectory.length + 1), await readFile(file, 'utf8')] as const,
      ),
    ),
  );
}

export async function renderReadme(): Promise<string> {
  const examples = (await readdir(join(chart, 'ci'))).toSorted();
  const read = (file: string): Promise<string> => readFile(join(chart, file), 'utf8');
  return renderChartReadme({
    chart: await read('Chart.yaml'),
    values: await read('values.yaml'),
    schema: await read('values.schema.json'),
    examples: new Map(
      await Promise.all(examples.map(async (file) => [file, await read(`ci/${file}`)] as const)),
    ),
  });
}

export const renderDashboard = (): string => `${JSON.stringify(dashboardOf(ROWS, MARKS), null, 2)}\n`;

/**
 * The chart's rules in Prometheus' own format. By default those for the release that skaffold.yaml and
 * k8s/base create.
 */
export async function renderAlerts(parameters: readonly string[] = []): Promise<string> {
  const only = ['--show-only', 'templates/monitoring/prometheusrule.yaml'];
  const on = ['--set', 'monitoring.rules.enabled=true'];
  const text = await run(await findHelm(), [...TEMPLATE, ...on, ...only, ...parameters]);
  const { spec } = parse(text) as { spec: object };
  return stringify(spec, { lineWidth: 0 });
}

/**
 * The files in k8s/monitoring that come from the chart. Its Prometheus only sees its own namespace, so the
 * rules do not filter by namespace.
 */
export const renderMonitoring = async (): Promise<Map<string, string>> =>
  new Map([
    [
      `${monitoringFiles}/alerts.yaml`,
      `# Made from the chart by \`npm run render\`; a test compares them.\n${(await renderAlerts()).replaceAll(/namespace="default",/g, '')}`,
    ],
    [`${monitoringFiles}/dashboard.json`, renderDashboard()],
  ]);

if (import.meta.main) {
  // Write these first, because they are part of the chart.
  for (const [file, content] of await renderVersion()) await writeFile(file, content);
  await writeFile(dashboardFile, renderDashboard());
  for (const [file, content] of await renderMonitoring()) await writeFile(file, content);
  await rm(baseDirectory, { recursive: true, force: true });
  for (const [path, content] of await renderBase()) {
    const file = join(baseDirectory, path);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, content);
  }
  await writeFile(readmeFile, await renderReadme());
}
