// How shippers wrap a line: where each of them puts the line, the container runtime's time, and the names of the source.
import { labelNameOf } from '../../contract/loki.ts';
import type { Fields } from './json.ts';
import { cachedSource, firstName, type Source, sourceOf } from './source.ts';
import type { Groups } from './times.ts';
import { WORKLOAD_KINDS, type Workload } from './workload.ts';

/** In `merged`, the shipper has put the fields of a JSON line among its own. */
export type Wrapping = 'otlp' | 'shipper' | 'merged';

export interface Envelope {
  readonly isOtlp: boolean;
  readonly source: Source | null;
  /** The places of the line, and of the time at which it was written. -1 if there is none. */
  readonly lineField: number;
  readonly timeField: number;
}

interface Shipper {
  /** One of these stands beside the line. */
  readonly marks: readonly string[];
  readonly line: string;
  readonly times: readonly string[];
  /** Where it has the name of Docker's container. */
  readonly container?: string;
}

/** The first that fits is taken. */
const SHIPPERS: readonly Shipper[] = Object.values({
  'Docker, Fluent Bit and Fluentd': {
    marks: ['stream', 'container_name'],
    line: 'log',
    times: ['time', 'date', '@timestamp'],
    container: 'container_name',
  },
  Vector: {
    marks: ['source_type', 'kubernetes.pod_namespace'],
    line: 'message',
    times: ['timestamp'],
    container: 'container_name',
  },
  Filebeat: {
    marks: ['kubernetes.pod.name', 'input.type'],
    line: 'message',
    times: ['@timestamp'],
    container: 'container.name',
  },
  "Docker's driver for journald": {
    marks: ['CONTAINER_NAME'],
    line: 'MESSAGE',
    times: ['__REALTIME_TIMESTAMP'],
    container: 'CONTAINER_NAME',
  },
  "Docker's driver for GELF": {
    marks: ['_container_name'],
    line: 'short_message',
    times: ['timestamp'],
    container: '_container_name',
  },
});
const OTLP: Shipper = { marks: ['observedTime', 'severityNumber'], line: 'message', times: ['time'] };
/** Of any shipper for Kubernetes that has dropped the line after it merged its fields. */
const MERGED: Shipper = { marks: [], line: 'log', times: ['time', 'date', '@timestamp', 'timestamp'] };

/** All names that `envelopeOf` looks for in an entry. */
export const WRAPPING_NAMES: readonly string[] = [...SHIPPERS, OTLP].flatMap(
  ({ marks, line, times, container }) => [...marks, line, ...times, container ?? line],
);

const RESOURCE = 'resource.attributes.';
const KUBERNETES = 'kubernetes.';
const OTLP_STREAM = 'attributes.log.iostream';

/** By name of the source: OpenTelemetry's attribute, and the members of `kubernetes` of Fluent Bit, Vector and Filebeat. */
const PLACES = {
  namespace: ['k8s.namespace.name', 'namespace_name', 'pod_namespace', 'namespace'],
  pod: ['k8s.pod.name', 'pod_name', 'pod.name'],
  container: ['k8s.container.name', 'container_name', 'container.name'],
  node: ['k8s.node.name', 'host', 'pod_node_name', 'node.name'],
} as const;

/** The same with their whole names. */
export const SHIPPED_LABELS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(PLACES).map(([name, [attribute, ...members]]) => [
    name,
    [RESOURCE + attribute, ...members.map((member) => KUBERNETES + member)],
  ]),
);

/** The members of `kubernetes` that are no part of a source, and may be many. */
const UNUSED = /^kubernetes\.(?:annotations|pod_annotations|namespace_[al]|node_labels|node\.labels)/;

/** Whether a source is made of this field. */
export const isShipped = (name: string): boolean =>
  name.length > KUBERNETES.length &&
  (name.startsWith(RESOURCE) ||
    (name.startsWith(KUBERNETES) && !UNUSED.test(name)) ||
    name === OTLP_STREAM ||
    name === 'orchestrator.cluster.name');

function shippedIn({ names, values }: Fields, from: number): Fields {
  const shipped: Fields = { names: [], values: [] };
  for (let field = from; field < names.length; field += 1)
    if (isShipped(names[field] as string)) add(shipped, names[field] as string, values[field]);
  return shipped;
}

function add({ names, values }: Fields, name: string, value: string | undefined): void {
  if (value === undefined) return;
  names.push(name);
  values.push(value);
}

type Given = ReadonlyMap<string, string>;

function labelsBelow(given: Given, ...prefixes: string[]): Map<string, string> {
  const labels = new Map<string, string>();
  for (const [name, value] of given)
    for (const prefix of prefixes) if (name.startsWith(prefix)) labels.set(name.slice(prefix.length), value);
  return labels;
}

/** `read` gives the name of the pod's controller of a kind, which is in lower case. */
export function ownerAmong(read: (kind: string) => string | undefined): Workload | null {
  for (const kind of WORKLOAD_KINDS) {
    const name = firstName(read(kind.toLowerCase()));
    if (name !== undefined) return { kind, name };
  }
  return null;
}

/** The resource attributes that Loki makes labels by default, besides `service.name` and the names of workloads. */
const LABELLED_ATTRIBUTES =
  `cloud.availability_zone cloud.region container.name deployment.environment deployment.environment.name
  k8s.cluster.name k8s.container.name k8s.namespace.name k8s.pod.name service.instance.id service.namespace`
    .split(/\s+/)
    .concat(WORKLOAD_KINDS.map((kind) => `k8s.${kind.toLowerCase()}.name`));

function sourceOfOtlp(given: Given): Source {
  const read = (...names: string[]): string | undefined =>
    firstName(...names.map((name) => given.get(RESOURCE + name)));
  const source = sourceOf({
    names: {
      cluster: read('k8s.cluster.name', 'cluster'),
      namespace: read(PLACES.namespace[0], 'namespace'),
      workload: read('workload'),
      pod: read(PLACES.pod[0], 'pod'),
      container: read(PLACES.container[0], 'container.name', 'container'),
      node: read(PLACES.node[0], 'node'),
      stream: firstName(given.get(OTLP_STREAM)),
      service: read('service.name') ?? firstName(given.get('service')),
    },
    podLabels: labelsBelow(given, `${RESOURCE}k8s.pod.label.`),
    owner: ownerAmong((kind) => read(`k8s.${kind}.name`)),
  });
  const streamLabels = new Map(source.streamLabels);
  // Records without the workload's attribute then belong to the same streams as those with it.
  const { workload, workload_kind: kind } = source.names;
  if (workload && kind) streamLabels.set(`k8s_${kind.toLowerCase()}_name`, workload);
  for (const name of LABELLED_ATTRIBUTES) {
    const value = given.get(RESOURCE + name);
    if (value !== undefined) streamLabels.set(labelNameOf(name), value);
  }
  return { ...source, streamLabels };
}

function sourceOfShipper(given: Given): Source {
  const read = (...names: string[]): string | undefined =>
    firstName(...names.map((name) => given.get(KUBERNETES + name)));
  const place = (name: keyof typeof PLACES): string | undefined => read(...PLACES[name].slice(1));
  // Vector's, or else Fluent Bit's.
  const [kind, name] = read('pod_owner')?.split('/') ?? [
    read('ownerReferences.kind'),
    read('ownerReferences.name'),
  ];
  return sourceOf({
    names: {
      cluster: firstName(given.get('cluster'), given.get('orchestrator.cluster.name')),
      namespace: place('namespace'),
      pod: place('pod'),
      container: place('container') ?? firstName(given.get('container')?.replace(/^\//, '')),
      node: place('node'),
      stream: given.get('stream'),
    },
    podLabels: labelsBelow(given, `${KUBERNETES}labels.`, `${KUBERNETES}pod_labels.`),
    owner: kind && name ? { kind, name } : ownerAmong((one) => read(`${one}.name`)),
  });
}

const unlessEmpty = (source: Source): Source | null =>
  source.streamLabels.size + source.podLabels.size > 0 || source.names.service !== undefined ? source : null;

function shipperOf(names: readonly string[], from: number, shipped: Fields): Shipper | null {
  const has = (name: string): boolean => names.includes(name, from);
  // OTLP has no `kubernetes` at its top, but a merged line may have `resource`.
  const isOfKubernetes = shipped.names.some((name) => name.startsWith(KUBERNETES));
  if (isOfKubernetes && has('log')) return SHIPPERS[0] as Shipper;
  if (!isOfKubernetes && (shipped.names.some((name) => name.startsWith(RESOURCE)) || OTLP.marks.some(has)))
    return OTLP;
  return SHIPPERS.find(({ line, marks }) => has(line) && marks.some(has)) ?? (isOfKubernetes ? MERGED : null);
}

/** The wrapping that the fields from `from` on are, if any. `shipped` are those among them for which `isShipped` holds, and is changed. */
export function envelopeOf(fields: Fields, from: number, shipped = shippedIn(fields, from)): Envelope | null {
  const { names, values } = fields;
  const shipper = shipperOf(names, from, shipped);
  if (shipper === null) return null;
  const placeOf = (name: string): number => names.indexOf(name, from);
  const lineField = placeOf(shipper.line);
  let timeField = -1;
  for (const name of shipper.times) if (timeField < 0) timeField = placeOf(name);
  if (shipper === OTLP) {
    add(shipped, 'service', values[placeOf('service')]);
    return { isOtlp: true, source: unlessEmpty(cachedSource(shipped, sourceOfOtlp)), lineField, timeField };
  }
  const given = values[placeOf('stream')];
  const stream = given === 'stdout' || given === 'stderr' ? given : '';
  const cluster = values[placeOf('cluster')];
  const line = values[lineField] ?? '';
  // Shippers are often configured to add `cluster`. One that the line has too was merged from there.
  const isMerged = cluster !== undefined && line.includes('"cluster"') && line.includes(`"${cluster}"`);
  add(shipped, 'stream', stream);
  add(shipped, 'cluster', isMerged ? undefined : cluster);
  add(shipped, 'container', shipper.container && values[placeOf(shipper.container)]);
  // Fluent Bit's `date` is when it read the line, unless it has parsed the runtime's format.
  if (stream === '' && names[timeField] === 'date') timeField = -1;
  return { isOtlp: false, source: unlessEmpty(cachedSource(shipped, sourceOfShipper)), lineField, timeField };
}

const PREFIX_NAMES = ['pod', 'container', 'stream', 'service'];

/** Of the prefix of kubectl, docker compose or a container runtime. Null for another prefix. */
export function sourceOfPrefix({
  pod = '',
  container = '',
  stream = '',
  service = '',
}: Groups): Source | null {
  if (container === '' && stream === '') return null;
  // A pod's container may have any name, so its workload is the better service.
  const values = [pod, container, stream, pod === '' ? service : ''];
  return cachedSource({ names: PREFIX_NAMES, values }, (given) =>
    sourceOf({ names: Object.fromEntries(given) }),
  );
}

const OWN_IN_OTLP = /^(?:message$|body\b|eventName$|traceId$|spanId$|attributes\.(?!log\.|logtag$))/;
const BESIDE_MERGED =
  /^(?:(?:kubernetes|agent|ecs|input|orchestrator|@metadata)\.|log\.(?:file\.|offset$)|(?:log|stream|time|date|_p|logtag|source_type)$)/;

/** Whether this field at the top of a wrapping is the shipper's, and no content of the line. */
export function isOfShipper(wrapping: Wrapping, name: string): boolean {
  if (wrapping === 'otlp') return !OWN_IN_OTLP.test(name);
  return wrapping === 'merged' ? BESIDE_MERGED.test(name) : !SHIPPERS.some(({ line }) => line === name);
}
