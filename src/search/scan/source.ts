// What wrote a line: its container, its file, or its service on a host.
import { type Entry, readerOf } from '../fields/entry.ts';
import { both, UNSURE } from '../query/match-mask.ts';
import { queryOf } from '../query/query.ts';
import type { WalkParts } from './walk.ts';

export type Source = readonly { readonly name: string; readonly value: string }[];

/** What shippers add to each line: Fluent Bit, Vector, Filebeat, Docker and OpenTelemetry. */
const OF_SHIPPERS = [
  'kubernetes.namespace_name',
  'kubernetes.pod_namespace',
  'kubernetes.namespace',
  'kubernetes.pod_name',
  'kubernetes.pod.name',
  'kubernetes.container_name',
  'kubernetes.container.name',
  'k8s.namespace.name',
  'k8s.pod.name',
  'k8s.container.name',
  'container_id',
  'container_name',
  'container.id',
  'log.file.path',
  'log.file.name',
];
/** Only beside Vector's `source_type` is `file` the log's file and not one of the program. */
const OF_VECTOR = ['host', 'file'];
const OF_HOSTS = ['hostname', 'host.name'];
const OF_PROGRAMS = ['service', 'service.instance.id', ...OF_HOSTS];
/** Of kubectl logs and docker compose logs. Later in a line, these names are what the program speaks about. */
const OF_PREFIXES = ['pod', 'container'];
/** Longer values are compared, but not looked up in the index. */
const LOOKED_UP_CHARS_MAX = 128;

function fieldReaderOf(names: readonly string[]): (entry: Entry) => Source {
  const readers = names.map((name) => ({ name, read: readerOf(name) }));
  return (entry) =>
    readers.flatMap(({ name, read }) =>
      read(entry)
        .slice(0, 1)
        .map((value) => ({ name, value })),
    );
}

const ofShippers = fieldReaderOf(OF_SHIPPERS);
const ofVector = fieldReaderOf(OF_VECTOR);
const ofHosts = fieldReaderOf(OF_HOSTS);
const ofPrograms = fieldReaderOf(OF_PROGRAMS);

export type SourceReader = (entry: Entry) => Source;

/** Whether only pairs in the message have this value, as in `calling service=payments`. */
const isInSentence = ({ names, values, message }: Entry, value: string): boolean =>
  values.includes(message) && values.every((one, at) => one !== value || message.includes(`${names[at]}=`));

/** A shipper's fields win, because they are also on the lines that a program writes as plain text. */
function recognized(entry: Entry): Source {
  const shipped = ofShippers(entry);
  if (shipped.some(({ name }) => !name.startsWith('log.file.'))) return shipped;
  // Each host has a file of that name.
  if (shipped.length > 0) return [...ofHosts(entry), ...shipped];
  if (entry.names.includes('source_type') && entry.names.includes('file')) return ofVector(entry);
  const [first = ''] = entry.names;
  if (OF_PREFIXES.includes(first) && !isInSentence(entry, entry.values[0] as string)) {
    const { names, values } = entry;
    return names
      .slice(0, first === 'pod' && names[1] === 'container' ? 2 : 1)
      .map((name, at) => ({ name, value: values[at] as string }));
  }
  return ofPrograms(entry).filter(({ value }) => !isInSentence(entry, value));
}

/** By these fields, or else by the usual ones. */
export const sourceReaderOf = (names: readonly string[] | null): SourceReader =>
  names === null ? recognized : fieldReaderOf(names);

/** Matches the lines of this source. Its terms let the index rule out the others. */
export function queryFor(source: Source, read: SourceReader): WalkParts['query'] {
  const terms = source
    .filter(({ name, value }) => /^[a-z][\w.]{0,99}$/i.test(name) && value.length <= LOOKED_UP_CHARS_MAX)
    .slice(0, 8)
    .map(({ name, value }) => `${name}:"${value.replace(/["\\]/g, '\\$&')}"`);
  const { prefilter, filterBlock } = queryOf(terms.join(' AND '));
  const isSame = (other: Source): boolean =>
    other.length === source.length &&
    source.every(({ name, value }, at) => other[at]?.name === name && other[at].value === value);
  return {
    prefilter,
    filterBlock: (filter) => both(filterBlock(filter), UNSURE),
    matches: (entry) => isSame(read(entry)),
  };
}
