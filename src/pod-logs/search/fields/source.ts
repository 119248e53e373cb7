// The source of a line: who wrote it, as its shipper says. The content of a line never changes it.
//
// This is the model alone. wrappings.ts and labels.ts translate each shipper's names to it.

import { SOURCE_NAMES, type SourceName } from '../../../common/contract/search.ts';
import { BoundedCache, remembered } from '../../../common/lib/bounded-cache.ts';
import type { Fields } from './json.ts';
import { NameTable } from './name-table.ts';
import { SERVICE_CHARS_MAX } from './roles.ts';
import { type Workload, workloadOf } from './workload.ts';

export type SourceNames = { [Name in SourceName]?: string | undefined };

/** Lines of one source mostly share this object. No value is empty. */
export interface Source {
  readonly names: Readonly<SourceNames>;
  readonly podLabels: ReadonlyMap<string, string>;
  /** The labels of its stream in LogQL, without `service_name` and `detected_level`. */
  readonly streamLabels: ReadonlyMap<string, string>;
}

/** What a shipper says. */
export interface Given {
  readonly names: SourceNames;
  readonly podLabels?: ReadonlyMap<string, string>;
  readonly owner?: Workload | null;
}

/** The first value that is not empty, and is short enough to be a name. */
export const firstName = (...values: (string | undefined)[]): string | undefined =>
  values.find((value) => value && value.length <= SERVICE_CHARS_MAX);

const NO_LABELS: ReadonlyMap<string, string> = new Map();

type LabelReader = (name: string) => string | undefined;

/** Filebeat and Fluentd replace the dots in a label's name. */
function labelReaderOf(podLabels: ReadonlyMap<string, string>): LabelReader {
  const mayBeReplaced = [...podLabels.keys()].some((name) => name.includes('_'));
  return (name) =>
    firstName(podLabels.get(name) ?? (mayBeReplaced ? podLabels.get(name.replaceAll('.', '_')) : undefined));
}

/** Those of Promtail's chart. Where it has no `instance`, that is Alloy's. */
function usualLabelsOf(names: SourceNames, label: LabelReader): Map<string, string> {
  const labels = new Map<string, string>();
  const add = (name: string, value: string | undefined): void => {
    if (value) labels.set(name, value);
  };
  for (const name of SOURCE_NAMES) if (name !== 'service') add(name, names[name]);
  const { namespace, workload, pod, container, node } = names;
  const app = label('app.kubernetes.io/name') ?? label('app') ?? workload ?? pod;
  const target = namespace && pod && container && `${namespace}/${pod}:${container}`;
  add('app', app);
  add('job', namespace && app && `${namespace}/${app}`);
  add('instance', label('app.kubernetes.io/instance') ?? label('instance') ?? target);
  add('component', label('app.kubernetes.io/component') ?? label('component'));
  add('node_name', node);
  return labels;
}

/** Adds what follows from the given names: the workload, the service, and the labels that Loki's usual collectors would send. */
export function sourceOf({
  names: given,
  podLabels = NO_LABELS,
  owner = null,
}: Given): Source & { streamLabels: Map<string, string> } {
  const label = labelReaderOf(podLabels);
  const derived = given.workload === undefined ? workloadOf(given.pod ?? '', owner, label) : null;
  const workload = given.workload ?? derived?.name;
  const all: SourceNames = {
    ...given,
    workload,
    workload_kind: derived?.kind ?? given.workload_kind,
    service: given.service ?? label('app.kubernetes.io/name') ?? label('app') ?? workload ?? given.container,
  };
  const names: SourceNames = {};
  for (const name of SOURCE_NAMES) if (all[name]) names[name] = all[name];
  return { names, podLabels, streamLabels: usualLabelsOf(names, label) };
}

// The fields of a source.

const POD_LABEL = 'k8s.pod.label.';
/** No query of a user has this character. */
const STREAM_LABEL = '\0label.';
const NAMES = new NameTable<true>();
for (const name of SOURCE_NAMES) NAMES.set(name, true);

/** What a field of the line ends with if the source has taken its name. LogQL's parsers do the same. */
export const EXTRACTED = '_extracted';

/** The field that gives a label of the stream, and nothing else. */
export const labelField = (name: string): string => STREAM_LABEL + name;

export const labelOfField = (field: string): string | null =>
  field.startsWith(STREAM_LABEL) ? field.slice(STREAM_LABEL.length) : null;

export const streamLabelsOf = ({ source }: { source: Source | null }): ReadonlyMap<string, string> =>
  source?.streamLabels ?? NO_LABELS;

export const isSourceName = (field: string): field is SourceName => NAMES.get(field) === true;

export const isSourceField = (field: string): boolean =>
  isSourceName(field) ||
  (field[0] === 'k' ? field.startsWith(POD_LABEL) : field[0] === '\0' && field.startsWith(STREAM_LABEL));

const DERIVED_LABELS = ['workload_kind', 'job', 'instance'];

/** Whether the bytes of a record contain each value of this field. Recognized and derived values are not there, nor is a compact line's time. */
export const isInRecord = (field: string): boolean =>
  !['level', 'workload_kind', 'time'].includes(field) && !DERIVED_LABELS.includes(labelOfField(field) ?? '');

/** It cuts the label's name out of the field once: a Map takes far longer to find a new text than one that it has seen. */
export function sourceReaderOf(field: string): (source: Source) => string | undefined {
  if (isSourceName(field)) return ({ names }) => names[field];
  const isOfPod = field.startsWith(POD_LABEL);
  const label = isOfPod ? field.slice(POD_LABEL.length) : (labelOfField(field) ?? '');
  return ({ podLabels, streamLabels }) => (isOfPod ? podLabels : streamLabels).get(label);
}

export const valueIn = (source: Source, field: string): string | undefined => sourceReaderOf(field)(source);

type Pairs = readonly (readonly [field: string, value: string])[];

/** The index needs them again for each block. */
export const fieldsOfSource = remembered((source: Source): Pairs => {
  const fields = Object.entries(source.names) as [string, string][];
  for (const [name, value] of source.podLabels) fields.push([POD_LABEL + name, value]);
  for (const [name, value] of source.streamLabels) fields.push([labelField(name), value]);
  return fields;
});

/**
 * Whether a line's own field with this name of the source gets EXTRACTED. On a pod's line it does even if the source lacks the name, so that
 * the field keeps its name when a shipper adds the label. A missing stream may still be in a runtime's prefix within the line.
 */
export const isExtracted = (source: Source, field: string): boolean =>
  (source.names.pod !== undefined && field !== 'stream') || valueIn(source, field) !== undefined;

// To make a source takes longer than to parse its line, so they are cached by the fields that they were made of.

interface Cached extends Fields {
  readonly source: Source;
}

const CACHE_BYTES_MAX = 4 * 1024 * 1024;
/** What each takes of V8's heap, roughly. */
const BYTES = { source: 2000, field: 200, character: 3 } as const;

const areEqual = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((text, at) => text === other[at]);

const cache = new BoundedCache<Cached>(CACHE_BYTES_MAX);
let latest: Cached | undefined;

/** By name, the last value that is not empty. */
export function byName({ names, values }: Fields): Map<string, string> {
  const given = new Map<string, string>();
  for (const [at, value] of values.entries())
    if (value !== '') given.set(names[at] as string, value.toWellFormed());
  return given;
}

/** For texts that are kept: a slice keeps its whole line in memory. This takes a fifth of the time of `structuredClone`. */
export const copiesOf = (texts: readonly string[]): string[] => JSON.parse(JSON.stringify(texts));

/** The names of the fields must decide which `make` is used. */
export function cachedSource(fields: Fields, make: (given: ReadonlyMap<string, string>) => Source): Source {
  const fits = (one: Cached | undefined): one is Cached =>
    one !== undefined && areEqual(one.values, fields.values) && areEqual(one.names, fields.names);
  if (fits(latest)) return latest.source;
  const known = cache.get(fields.values.join('\n'));
  if (fits(known)) latest = known;
  else {
    const [names, values] = [copiesOf(fields.names), copiesOf(fields.values)];
    latest = { names, values, source: make(byName({ names, values })) };
    const chars = [...names, ...values].reduce((sum, { length }) => sum + length, 0);
    const sizeBytes = BYTES.source + BYTES.field * names.length + BYTES.character * chars;
    cache.set(values.join('\n'), latest, sizeBytes);
  }
  return latest.source;
}
