// JSON schemas for tests, taken from the Go modules of the products. Those of Kubernetes objects, for kubeconform, are made
// from Kubernetes' OpenAPI document and the resource definitions of the Prometheus Operator and the Gateway API. They are
// strict: a field that Kubernetes does not know is an error.
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { cached } from '../../src/tools/local-cluster/tools/tool.ts';
import { type GoModule, goModule } from './go.ts';

const kubernetes: GoModule = {
  path: 'k8s.io/kubernetes',
  version: 'v1.34.3',
  sum: 'h1:0TfljWbhEF5DBks+WFMSrvKfxBLo4vnZuqORjLMiyT4=',
};
const prometheusOperator: GoModule = {
  path: 'github.com/prometheus-operator/prometheus-operator',
  version: 'v0.89.0',
  sum: 'h1:2HA351OwWBa10H6TDhjeSdHOA7wiY71sEivg+z2cykk=',
};
const gatewayApi: GoModule = {
  path: 'sigs.k8s.io/gateway-api',
  version: 'v1.4.1',
  sum: 'h1:NPxFutNkKNa8UfLd2CMlEuhIPMQgDQ6DXNKG9sHbJU8=',
};
const skaffold: GoModule = {
  path: 'github.com/GoogleContainerTools/skaffold/v2',
  version: 'v2.16.1',
  sum: 'h1:eMrp2qpn/5j2c1P/JqLo+mxcpEIdtokb/tCY2W/05ic=',
};
const composeGo: GoModule = {
  path: 'github.com/compose-spec/compose-go/v2',
  version: 'v2.16.2',
  sum: 'h1:pTp1DqQwJzFd85GzlWsSszKA1ABrV/ySqsClujIcWA8=',
};
/** Files with CustomResourceDefinitions, by module. */
const customResources: readonly (readonly [GoModule, readonly string[]])[] = [
  [
    prometheusOperator,
    ['servicemonitors', 'podmonitors', 'prometheusrules'].map(
      (name) => `jsonnet/prometheus-operator/${name}-crd.json`,
    ),
  ],
  [
    gatewayApi,
    ['httproutes', 'backendtlspolicies'].map(
      (name) => `config/crd/standard/gateway.networking.k8s.io_${name}.yaml`,
    ),
  ],
];

type Schema = { [key: string]: unknown };
type Definitions = Readonly<Record<string, Schema>>;
interface GroupVersionKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}
interface CustomResourceDefinition {
  readonly spec: {
    readonly group: string;
    readonly names: { readonly kind: string };
    readonly versions: readonly { readonly name: string; readonly schema: { openAPIV3Schema: Schema } }[];
  };
}

/** The schema of Skaffold's configuration file. */
export async function skaffoldSchema(version: string): Promise<string> {
  const name = `${version}.json`;
  const directory = await cached(`skaffold-${skaffold.version}-${version}`, async (target) => {
    const schemas = join(await goModule(skaffold), 'docs-v2/content/en/schemas');
    await copyFile(join(schemas, name), join(target, name));
  });
  return join(directory, name);
}

/** The schema of compose.yaml. */
export async function composeSchema(): Promise<string> {
  const name = 'compose-spec.json';
  const directory = await cached(`compose-go-${composeGo.version}`, async (target) =>
    copyFile(join(await goModule(composeGo), 'schema', name), join(target, name)),
  );
  return join(directory, name);
}

/** The directory of the schemas of Kubernetes objects. Their names follow kubeconform's template {{.ResourceKind}}{{.KindSuffix}}.json. */
export const kubernetesSchemas = (): Promise<string> =>
  cached(
    `schemas-${kubernetes.version}-${prometheusOperator.version}-${gatewayApi.version}`,
    async (directory) => {
      const specification = join(await goModule(kubernetes), 'api/openapi-spec/swagger.json');
      const { definitions } = JSON.parse(await readFile(specification, 'utf8')) as {
        definitions: Definitions;
      };
      for (const [name, schema] of objectSchemas(definitions)) {
        await writeFile(join(directory, name), JSON.stringify(schema));
      }
      for (const [module, files] of customResources) {
        const source = await goModule(module);
        for (const file of files) {
          const definition = parse(await readFile(join(source, file), 'utf8')) as CustomResourceDefinition;
          for (const [name, schema] of customSchemas(definition))
            await writeFile(join(directory, name), JSON.stringify(schema));
        }
      }
    },
  );

/** One self-contained schema for each kind of object that an OpenAPI 2 document defines. */
export function* objectSchemas(definitions: Definitions): Generator<[string, Schema]> {
  for (const [name, definition] of Object.entries(definitions)) {
    const kinds = definition['x-kubernetes-group-version-kind'] as GroupVersionKind[] | undefined;
    const properties = definition.properties as Schema | undefined;
    const [only, ...others] = kinds ?? [];
    // Definitions with several kinds are options of API calls, and those without metadata cannot occur in a manifest.
    if (!only || others.length > 0 || !properties?.metadata || !properties.kind) continue;
    const used = reachable(name, definitions).map((each) => [each, strict(definitions[each] ?? {})] as const);
    yield [
      fileName(only),
      { allOf: [{ $ref: `#/definitions/${name}` }], definitions: Object.fromEntries(used) },
    ];
  }
}

function* customSchemas({ spec }: CustomResourceDefinition): Generator<[string, Schema]> {
  for (const { name: version, schema } of spec.versions) {
    const root = schema.openAPIV3Schema;
    const properties = { ...(root.properties as Schema), metadata: { type: 'object' } };
    yield [
      fileName({ group: spec.group, version, kind: spec.names.kind }),
      strict({ ...root, properties }) as Schema,
    ];
  }
}

function fileName({ group, version, kind }: GroupVersionKind): string {
  const suffix = group === '' ? version : `${group.split('.')[0]}-${version}`;
  return `${kind}-${suffix}.json`.toLowerCase();
}

/** The names of `start` and all definitions that it refers to, directly or indirectly. */
function reachable(start: string, definitions: Definitions): string[] {
  const found = new Set([start]);
  for (const name of found) {
    const text = JSON.stringify(definitions[name]);
    for (const [, target] of text.matchAll(/"#\/definitions\/([^"]+)"/g)) if (target) found.add(target);
  }
  return [...found];
}

/** The same schema, but without unknown fields, and with Kubernetes' own scalar types replaced by JSON's. */
function strict(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(strict);
  if (value === null || typeof value !== 'object') return value;
  const schema = value as Schema;
  if (schema['x-kubernetes-int-or-string'] || schema.format === 'int-or-string')
    return { type: ['integer', 'string'] };
  if (isQuantity(schema)) return { type: ['number', 'string'] };
  const mapped = mapValues(schema, (inner, key) =>
    // The keys of `properties` are field names, not keywords of JSON Schema.
    key === 'properties' ? mapValues(inner as Schema, strict) : strict(inner),
  );
  const open = schema.additionalProperties !== undefined || schema['x-kubernetes-preserve-unknown-fields'];
  if (schema.properties && !open) mapped.additionalProperties = false;
  return mapped;
}

const mapValues = (schema: Schema, change: (value: unknown, key: string) => unknown): Schema =>
  Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, change(value, key)]));

const isQuantity = ({ type, description }: Schema): boolean =>
  type === 'string' && typeof description === 'string' && description.startsWith('Quantity is a fixed-point');
