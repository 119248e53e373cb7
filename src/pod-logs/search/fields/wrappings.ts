// How shippers wrap a line: where each of them puts the line, the container runtime's time, and the names of the source.
import { labelNameOf } from '../../../common/contract/loki.ts';
import type { Fields } from './json.ts';
import { KUBERNETES, RESOURCE, type Shipped } from './shipped.ts';
import { byName, cachedSource, copiesOf, firstName, type Source, sourceOf } from './source.ts';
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

const OTLP_STREAM = 'attributes.log.iostream';
const FILEBEAT_CLUSTER = 'orchestrator.cluster.name';
const STREAMS = ['stdout', 'stderr'];
/** The chart's collector sends Kubernetes' events with a stream of their own. */
const OTLP_STREAMS = [...STREAMS, 'event'];
const BESIDE_RESOURCE = ['stream', 'service'];
const BESIDE_KUBERNETES = ['stream', 'cluster', 'container'];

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

type Given = ReadonlyMap<string, string>;

/** Those whose names have one of these prefixes, without it. */
function below(given: Given, ...prefixes: string[]): Map<string, string> {
  const labels = new Map<string, string>();
  for (const [name, value] of given)
    for (const prefix of prefixes) if (name.startsWith(prefix)) labels.set(name.slice(prefix.length), value);
  return labels;
}

/** Returns a function that finds a pod's controller. `nameOf` says where a shipper has that of a kind, which is in lower case. */
export function ownerReaderOf(nameOf: (kind: string) => string): (given: Given) => Workload | null {
  const places = WORKLOAD_KINDS.map((kind) => [kind, nameOf(kind.toLowerCase())] as const);
  return (given) => {
    for (const [kind, place] of places) {
      const name = firstName(given.get(place));
      if (name !== undefined) return { kind, name };
    }
    return null;
  };
}

const ownerInOtlp = ownerReaderOf((kind) => `k8s.${kind}.name`);
const ownerInFilebeat = ownerReaderOf((kind) => `${kind}.name`);

/** The resource attributes that Loki makes labels by default, besides `service.name`, each with its label. */
const LABELLED_ATTRIBUTES =
  `cloud.availability_zone cloud.region container.name deployment.environment deployment.environment.name
  k8s.cluster.name k8s.container.name k8s.namespace.name k8s.pod.name service.instance.id service.namespace`
    .split(/\s+/)
    .concat(WORKLOAD_KINDS.map((kind) => `k8s.${kind.toLowerCase()}.name`))
    .map((name) => [name, labelNameOf(name)] as const);

function sourceOfOtlp(given: Given): Source {
  const attributes = below(given, RESOURCE);
  const read = (...names: string[]): string | undefined =>
    firstName(...names.map((name) => attributes.get(name)));
  const source = sourceOf({
    names: {
      cluster: read('k8s.cluster.name', 'cluster'),
      namespace: read(PLACES.namespace[0], 'namespace'),
      workload: read('workload'),
      pod: read(PLACES.pod[0], 'pod'),
      container: read(PLACES.container[0], 'container.name', 'container'),
      node: read(PLACES.node[0], 'node'),
      stream: given.get('stream'),
      service: read('service.name') ?? firstName(given.get('service')),
    },
    podLabels: below(attributes, 'k8s.pod.label.'),
    owner: ownerInOtlp(attributes),
  });
  // Records without the workload's attribute then belong to the same streams as those with it.
  const { workload, workload_kind: kind } = source.names;
  if (workload && kind) source.streamLabels.set(`k8s_${kind.toLowerCase()}_name`, workload);
  for (const [name, label] of LABELLED_ATTRIBUTES) {
    const value = attributes.get(name);
    if (value !== undefined) source.streamLabels.set(label, value);
  }
  return source;
}

function sourceOfShipper(given: Given): Source {
  const members = below(given, KUBERNETES);
  const read = (...names: string[]): string | undefined =>
    firstName(...names.map((name) => members.get(name)));
  const place = (name: keyof typeof PLACES): string | undefined => read(...PLACES[name].slice(1));
  // Vector's, or else Fluent Bit's.
  const [kind, name] = read('pod_owner')?.split('/') ?? [
    read('ownerReferences.kind'),
    read('ownerReferences.name'),
  ];
  return sourceOf({
    names: {
      cluster: firstName(given.get('cluster')),
      namespace: place('namespace'),
      pod: place('pod'),
      container: place('container') ?? firstName(given.get('container')?.replace(/^\//, '')),
      node: place('node'),
      stream: given.get('stream'),
    },
    podLabels: below(members, 'labels.', 'pod_labels.'),
    owner: kind && name ? { kind, name } : ownerInFilebeat(members),
  });
}

const MARKS: ReadonlySet<string> = new Set([...SHIPPERS, OTLP].flatMap(({ marks }) => marks));

function shipperOf(names: readonly string[], from: number, shipped: Shipped | null): Shipper | null {
  const has = (name: string): boolean => names.includes(name, from);
  if (shipped === null && !names.some((name) => MARKS.has(name))) return null;
  if (shipped === null)
    return OTLP.marks.some(has)
      ? OTLP
      : (SHIPPERS.find(({ line, marks }) => has(line) && marks.some(has)) ?? null);
  if (!shipped.isOfKubernetes) return OTLP;
  const isMarked = (mark: string): boolean => has(mark) || shipped.names.includes(mark);
  return SHIPPERS.find(({ line, marks }) => has(line) && (line === 'log' || marks.some(isMarked))) ?? MERGED;
}

/** A shipper's object has one source for each stream, unless the wrappings around it vary. */
const SOURCES_OF_OBJECT_MAX = 2;
const KEY_CHARS_MAX = 512;

/** `more` are the values of `names`, which stand beside the shipper's object. */
function sourceWith(
  shipped: Shipped | null,
  names: readonly string[],
  more: readonly string[],
  make: (given: Given) => Source,
): Source | null {
  // Mostly there is only the stream, which is first.
  const key = more.findLastIndex((value) => value !== '') <= 0 ? (more[0] as string) : JSON.stringify(more);
  let source = shipped?.sources.get(key);
  if (source === undefined) {
    const isKept =
      shipped?.text && shipped.sources.size < SOURCES_OF_OBJECT_MAX && key.length <= KEY_CHARS_MAX;
    const fields = {
      names: [...(shipped?.names ?? []), ...names],
      values: [...(shipped?.values ?? []), ...(isKept ? copiesOf(more) : more)],
    };
    source = isKept ? make(byName(fields)) : cachedSource(fields, make);
    if (isKept) shipped.sources.set(copiesOf([key])[0] as string, source);
  }
  const isEmpty =
    source.streamLabels.size + source.podLabels.size === 0 && source.names.service === undefined;
  return isEmpty ? null : source;
}

/** The wrapping that the fields from `from` on are, if any. */
export function envelopeOf(
  { names, values }: Fields,
  from: number,
  shipped: Shipped | null,
): Envelope | null {
  const shipper = shipperOf(names, from, shipped);
  if (shipper === null) return null;
  const placeOf = (name: string): number => names.indexOf(name, from);
  const valueAt = (field: number): string => (field < 0 ? '' : (values[field] as string));
  const read = (name: string | undefined): string => (name === undefined ? '' : valueAt(placeOf(name)));
  const lineField = placeOf(shipper.line);
  let timeField = -1;
  for (const name of shipper.times) if (timeField < 0) timeField = placeOf(name);
  const given = read(shipper === OTLP ? OTLP_STREAM : 'stream');
  const stream = (shipper === OTLP ? OTLP_STREAMS : STREAMS).find((one) => one === given) ?? '';
  if (shipper === OTLP) {
    const source = sourceWith(shipped, BESIDE_RESOURCE, [stream, read('service')], sourceOfOtlp);
    return { isOtlp: true, source, lineField, timeField };
  }
  // Shippers are often configured to add `cluster`. One that the line has too was merged from there.
  const [added, line] = [read('cluster'), valueAt(lineField)];
  const isMerged = added !== '' && line.includes('"cluster"') && line.includes(`"${added}"`);
  const isFilebeat = shipped?.names.includes(`${KUBERNETES}pod.name`) === true;
  const cluster = (isFilebeat && read(FILEBEAT_CLUSTER)) || (isMerged ? '' : added);
  // Fluent Bit's `date` is when it read the line, unless it has parsed the runtime's format.
  if (stream === '' && timeField >= 0 && names[timeField] === 'date') timeField = -1;
  const source = sourceWith(
    shipped,
    BESIDE_KUBERNETES,
    [stream, cluster, read(shipper.container)],
    sourceOfShipper,
  );
  return { isOtlp: false, source, lineField, timeField };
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
