// Writes the name of a remote cluster into the resources that its token sends, so that its lines cannot pass for another cluster's.
//
// A search reads the cluster from the stored JSON of the resource. It joins nested keys with dots, removes color codes from keys, and
// ignores a resource that exceeds the bounds of pod-logs/search/fields/json.ts, in which case the text of the line could name a cluster. The stored
// resource is therefore flat, and well within those bounds.
import type { AnyValue, Decoded, KeyValue } from './messages.ts';
import { anyOf } from './record.ts';

const CLUSTER = 'k8s.cluster.name';
const ATTRIBUTES_MAX = 1000;
/** The longest name of a pod label has 331 characters with its prefix. */
const PLAIN_KEY = /^\P{Cc}{1,400}$/u;
const NODE_NAME = /^[a-z0-9.-]{1,253}$/;

const isKept = ({ key }: KeyValue): boolean =>
  typeof key === 'string' && key !== CLUSTER && PLAIN_KEY.test(key);

/** A list or a map becomes its JSON text. */
function flat(value: AnyValue | null | undefined): AnyValue {
  const isNested = value && (Object.hasOwn(value, 'arrayValue') || Object.hasOwn(value, 'kvlistValue'));
  return isNested ? { stringValue: anyOf(value) } : (value ?? {});
}

/** Null unless the resource has a name that Kubernetes allows for a node. The name appears in metrics and warnings. */
export function nodeIn(fields: Decoded['ResourceLogs'] | null): string | null {
  const name = fields?.resource?.attributes?.find(({ key }) => key === 'k8s.node.name')?.value?.stringValue;
  return typeof name === 'string' && NODE_NAME.test(name) ? name : null;
}

export function inCluster(
  { resource, schemaUrl }: Decoded['ResourceLogs'],
  cluster: string,
): Decoded['ResourceLogs'] {
  const kept = (resource?.attributes ?? []).filter(isKept).slice(0, ATTRIBUTES_MAX);
  const attributes = kept.map(({ key = '', value }) => ({ key, value: flat(value) }));
  attributes.push({ key: CLUSTER, value: { stringValue: cluster } });
  return { resource: { attributes }, schemaUrl: schemaUrl ?? '' };
}
