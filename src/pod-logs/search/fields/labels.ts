// What the sender of a pushed entry of Loki's API says about its line. The record has that in its headers.
import { ENTRY_HEADERS } from '../../../common/contract/loki.ts';
import type { Level } from '../../../common/contract/search.ts';
import type { Fields } from './json.ts';
import { levelOf, numberedLevelOf } from './levels.ts';
import { cachedSource, firstName, type Source, type SourceNames, sourceOf } from './source.ts';
import { ownerReaderOf } from './wrappings.ts';

/** What the names of these fields begin with. */
export const PUSHED_LABEL = `headers.${ENTRY_HEADERS.label}`;
export const PUSHED_METADATA = `headers.${ENTRY_HEADERS.metadata}`;

/** Whether a field of a line would pass for a pushed label or metadata. */
export const isPushedName = (name: string): boolean =>
  name[0] === 'h' && (name.startsWith(PUSHED_LABEL) || name.startsWith(PUSHED_METADATA));

const fieldsFor = (prefixes: readonly string[], names: string): string[] =>
  names.split(' ').flatMap((name) => prefixes.map((prefix) => prefix + name));

// In each list, an earlier name wins.

const SERVICES = fieldsFor(
  [PUSHED_LABEL],
  'service_name service app application app_name name app_kubernetes_io_name container container_name k8s_container_name component workload job',
);
const LEVELS = fieldsFor([PUSHED_LABEL, PUSHED_METADATA], 'detected_level level severity severity_text lvl');
/** Collectors move labels with many values, such as the pod, to the metadata. So that counts too, after the labels. */
const PLACES = Object.entries({
  cluster: 'cluster k8s_cluster_name',
  namespace: 'namespace k8s_namespace_name namespace_name',
  workload: 'workload',
  workload_kind: 'workload_kind',
  pod: 'pod k8s_pod_name pod_name',
  container: 'container k8s_container_name container_name',
  node: 'node k8s_node_name node_name',
  stream: 'stream',
}).map(
  ([name, labels]) =>
    [name, [...fieldsFor([PUSHED_LABEL], labels), ...fieldsFor([PUSHED_METADATA], labels)]] as const,
);
const PLACE_FIELDS: ReadonlySet<string> = new Set(PLACES.flatMap(([, fields]) => fields));
/** LogQL takes these two from the entry's service and level. */
const RECOGNIZED = fieldsFor([PUSHED_LABEL], 'service_name detected_level');

const ownerIn = ownerReaderOf((kind) => `${PUSHED_LABEL}k8s_${kind}_name`);

/** The stream keeps the labels that were pushed, as in Loki. */
function sourceOfLabels(given: ReadonlyMap<string, string>): Source {
  const read = (fields: readonly string[]): string | undefined =>
    firstName(...fields.map((field) => given.get(field)));
  const names: SourceNames = Object.fromEntries(PLACES.map(([name, fields]) => [name, read(fields)]));
  const labels = [...given].filter(
    ([field]) => field.startsWith(PUSHED_LABEL) && !RECOGNIZED.includes(field),
  );
  return {
    ...sourceOf({
      names: { ...names, service: read(SERVICES) },
      owner: ownerIn(given),
    }),
    streamLabels: new Map(labels.map(([field, value]) => [field.slice(PUSHED_LABEL.length), value])),
  };
}

interface Header {
  readonly field: string;
  readonly isOfSource: boolean;
  /** Its place in LEVELS, or -1. */
  readonly levelRank: number;
}

const KNOWN_HEADERS_MAX = 1000;
const KNOWN_CHARS_MAX = 256;
const knownHeaders = new Map<string, Header>();

function headerOf(name: string): Header {
  const known = knownHeaders.get(name);
  if (known !== undefined) return known;
  const field = `headers.${name}`;
  const isOfSource = field.startsWith(PUSHED_LABEL) || PLACE_FIELDS.has(field);
  const header = { field, isOfSource, levelRank: LEVELS.indexOf(field) };
  if (knownHeaders.size >= KNOWN_HEADERS_MAX) knownHeaders.clear();
  if (name.length <= KNOWN_CHARS_MAX) knownHeaders.set(name, header);
  return header;
}

/** The key and the headers of a record, as fields. */
export class Headers implements Fields {
  readonly names: string[] = [];
  readonly values: string[] = [];
  readonly #ofSource: Fields = { names: [], values: [] };
  #levelRank = LEVELS.length;
  /** The time of a pushed entry, in nanoseconds. It is no field: it differs in each line, and would double the index. */
  nanos: string | null = null;
  level: Level | null = null;

  constructor(key: string | null) {
    if (key === null) return;
    this.names.push('key');
    this.values.push(key);
  }

  add(name: string, value: string): void {
    if (name === ENTRY_HEADERS.time && /^\d{1,19}$/.test(value)) {
      this.nanos = value;
      return;
    }
    const { field, isOfSource, levelRank } = headerOf(name);
    this.names.push(field);
    this.values.push(value);
    if (isOfSource) {
      this.#ofSource.names.push(field);
      this.#ofSource.values.push(value);
    }
    const level =
      levelRank >= 0 && levelRank < this.#levelRank ? (levelOf(value) ?? numberedLevelOf(value)) : null;
    if (level !== null) [this.level, this.#levelRank] = [level, levelRank];
  }

  /** Null unless the record was pushed, or has labels like one that was. */
  get source(): Source | null {
    const isPushed = this.nanos !== null || this.#ofSource.names.length > 0;
    return isPushed ? cachedSource(this.#ofSource, sourceOfLabels) : null;
  }
}
