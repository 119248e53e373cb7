// What wrote a line: its container, its file, or its service on a host.
import { type Entry, readerOf } from '../fields/entry.ts';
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
const OF_PROGRAMS = ['service', 'service.instance.id', ...OF_HOSTS, 'pod', 'container'];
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

const [ofShippers, ofVector, ofHosts, ofPrograms] = [OF_SHIPPERS, OF_VECTOR, OF_HOSTS, OF_PROGRAMS].map(
  fieldReaderOf,
) as [SourceReader, SourceReader, SourceReader, SourceReader];

export type SourceReader = (entry: Entry) => Source;

/** A shipper's fields win, because they are also on the lines that a program writes as plain text. */
function recognized(entry: Entry): Source {
  const shipped = ofShippers(entry);
  if (shipped.some(({ name }) => !name.startsWith('log.file.'))) return shipped;
  // Each host has a file of that name.
  if (shipped.length > 0) return [...ofHosts(entry), ...shipped];
  if (entry.names.includes('source_type') && entry.names.includes('file')) return ofVector(entry);
  // In `calling service=payments`, the pair is a part of the sentence.
  const { message, values } = entry;
  const isSaid = (value: string): boolean => message.includes(`=${value}`) && values.includes(message);
  return ofPrograms(entry).filter(({ value }) => !isSaid(value));
}

/** By these fields, or else by the usual ones. */
export const sourceReaderOf = (names: readonly string[] | null): SourceReader =>
  names === null ? recognized : fieldReaderOf(names);

/** Matches the lines of this source. Its outlook lets the index rule out the others. */
export function queryFor(source: Source, read: SourceReader): WalkParts['query'] {
  const terms = source
    .filter(({ name, value }) => /^[a-z][\w.]{0,99}$/i.test(name) && value.length <= LOOKED_UP_CHARS_MAX)
    .slice(0, 8)
    .map(({ name, value }) => `${name}:"${value.replace(/["\\]/g, '\\$&')}"`);
  const { outlook } = queryOf(terms.join(' AND '));
  const isSame = (other: Source): boolean =>
    other.length === source.length &&
    source.every(({ name, value }, at) => other[at]?.name === name && other[at].value === value);
  return { outlook, matches: (entry) => isSame(read(entry)) };
}
