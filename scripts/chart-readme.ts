// The chart's README, with tables of the values and of the examples in the chart's ci folder. `npm run render` writes it, and a
// test compares it.
import { parse } from 'yaml';
import { chartValues, valueTables } from './chart-values.ts';

export interface ChartTexts {
  /** Chart.yaml. */
  readonly chart: string;
  readonly values: string;
  readonly schema: string;
  /** Name and content of each file in ci/. */
  readonly examples: ReadonlyMap<string, string>;
}

interface Chart {
  readonly name: string;
  readonly description: string;
  readonly version: string;
  readonly appVersion: string;
  readonly kubeVersion: string;
}

export function renderChartReadme({ chart, values, schema, examples }: ChartTexts): string {
  const { name, description, version, appVersion, kubeVersion } = parse(chart) as Chart;
  const rows = [...examples].map(([file, text]) => `| [${file}](ci/${file}) | ${opening(file, text)} |`);
  return `# ${name}

${description}. This is chart version ${version}, which installs ${name} ${appVersion}. It needs Kubernetes ${kubeVersion.replace('-0', '')} and Helm 3.14 or later.

The chart installs a StatefulSet of loggers, a Service that routes to the leader, a Service that routes to all loggers, three Consul
servers and an example producer. The values file \`values-pods.yaml\` adds a collector of pod logs on each node.

To try the chart from a clone of the repository, follow [the quick start](../../README.md#on-kubernetes). To install a release, follow [the installation guide](../../docs/how-to/install.md).
The chart archive contains neither these pages nor the examples below. They are in the release file \`manual-${version}.tar.gz\`, where the links on this page work.

## Guides

| to | read |
| --- | --- |
| use an existing Consul | [install](../../docs/how-to/install.md#use-an-existing-consul) |
| hand out tokens, or turn on TLS for the API and NetworkPolicies | [secure](../../docs/how-to/secure.md) |
| collect metrics and get alerts (\`monitoring.enabled\`, \`monitoring.rules.enabled\`) | [monitor](../../docs/how-to/monitor.md) |
| delete old records | [retention](../../docs/how-to/retention.md) |
| change volumes or the number of loggers | [resize](../../docs/how-to/install.md#resize) |
| upgrade (\`helm upgrade --reset-then-reuse-values\`) | [upgrade](../../docs/how-to/upgrade.md) |
| uninstall, and delete the volumes that \`helm uninstall\` keeps | [uninstall](../../docs/how-to/install.md#uninstall) |
| set an environment variable that has no chart value (\`logger.extraEnv\`, \`producer.extraEnv\`) | [configuration](../../docs/reference/configuration.md) |

## Examples

You can pass these example files to \`helm install --values\`. If a file refers to Secrets, create them first.

| values file | purpose |
| --- | --- |
${rows.join('\n')}

## Values

Set values with \`--set NAME=VALUE\` or \`--values FILE\`. The chart rejects unknown names. The tables below are generated from \`values.yaml\` and
\`values.schema.json\` (\`npm run render\`).

${valueTables(chartValues(values, schema), '###')}
`;
}

/** The comment at the start of an example, as one line. */
function opening(file: string, text: string): string {
  const lines = text.split('\n');
  const end = lines.findIndex((line) => !line.startsWith('#'));
  const comment = lines.slice(0, end).map((line) => line.replace(/^# ?/, ''));
  if (comment.length === 0) throw new Error(`ci/${file} does not open with a comment`);
  return comment.join(' ');
}
