// Runs helm, kubectl and kubeconform on the chart and on k8s/. scripts/tools finds them, or downloads them
// once.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { findHelm, findKubeconform, findKubectl, kubernetesSchemas, run } from '../../scripts/tools/index.ts';

export const chartDirectory = 'charts/distributed-logger';

/** The fields of a Kubernetes object that tests read. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [key: string]: unknown;
}

export interface RenderOptions {
  readonly release?: string;
  readonly namespace?: string;
  /** The directory of another chart than today's. */
  readonly chart?: string;
  /** Chart values, as in a values file. */
  readonly values?: Readonly<Record<string, unknown>>;
}

/** Helm runs for a tenth of a second, and spends a quarter of it on collecting garbage and on idle threads. */
const SHORT_RUN = { GOGC: 'off', GOMAXPROCS: '1' };

/** Resolves with Helm's output, or rejects with its message. */
export const runHelm = async (
  parameters: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<string> => run(await findHelm(), parameters, { environment: { ...SHORT_RUN, ...environment } });

/** Many tests render the same values. By the parameters of Helm. */
const rendered = new Map<string, Promise<string>>();

/**
 * Returns the output of `helm template`. Rejects with Helm's message if the chart or its schema rejects the
 * values.
 */
export async function renderText(options: RenderOptions = {}): Promise<string> {
  const {
    release = 'distributed-logger',
    namespace = 'default',
    values = {},
    chart = chartDirectory,
  } = options;
  const settings = Object.entries(values).flatMap(([name, value]) => [
    '--set-json',
    `${name}=${JSON.stringify(value)}`,
  ]);
  const parameters = ['template', release, chart, '--namespace', namespace, ...settings];
  const key = JSON.stringify(parameters);
  const text = rendered.get(key) ?? runHelm(parameters);
  rendered.set(key, text);
  return text;
}

export const render = async (options: RenderOptions = {}): Promise<Manifest[]> =>
  manifests(await renderText(options));

/** Parsing takes as long as Helm, and most objects are the same in most outputs. By their text. */
const parsed = new Map<string, Manifest[]>();

export const manifests = (text: string): Manifest[] =>
  text.split(/^---$/m).flatMap((part) => {
    if (!parsed.has(part)) parsed.set(part, parse(part));
    return structuredClone(parsed.get(part) ?? []);
  });

function parse(text: string): Manifest[] {
  const documents = parseAllDocuments(text);
  const problems = documents.flatMap((document) => document.errors);
  if (problems.length > 0) throw new AggregateError(problems, 'this is not YAML');
  return documents.map((document) => document.toJS() as Manifest | null).filter((each) => each !== null);
}

export const kustomize = async (directory: string): Promise<string> =>
  run(await findKubectl(), ['kustomize', directory]);

/**
 * Resolves with the problems that kubeconform finds in YAML documents, one per line, including unknown fields
 * and kinds.
 */
export async function conformityProblems(text: string): Promise<string[]> {
  const location = join(await kubernetesSchemas(), '{{.ResourceKind}}{{.KindSuffix}}.json');
  const parameters = ['-strict', '-output', 'json', '-schema-location', location, '-'];
  const checking = promisify(execFile)(await findKubeconform(), parameters);
  checking.child.stdin?.end(text);
  const { stdout } = await checking.catch((error: { code?: unknown; stdout?: string }) => {
    // Exit code 1 means that a document is invalid.
    if (error.code === 1 && error.stdout) return { stdout: error.stdout };
    throw error;
  });
  const { resources = [] } = JSON.parse(stdout) as {
    resources?: { kind: string; name: string; msg: string }[];
  };
  return resources.map(({ kind, name, msg }) => `${kind} ${name}: ${msg}`);
}
