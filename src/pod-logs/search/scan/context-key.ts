// Which lines form a context: those of one container if the source names it, or else those of a file, a stream, or a service on a host.
import { quoted } from '../../../common/contract/search-terms.ts';
import { type Entry, ownReaderOf, readerOf } from '../fields/entry.ts';
import type { Source } from '../fields/source.ts';
import { SHIPPED_LABELS } from '../fields/wrappings.ts';
import { both, UNSURE } from '../filter/match-mask.ts';
import { queryOf } from '../filter/query.ts';
import type { WalkParts } from './walk.ts';

/** The fields that the lines of a context have in common. */
export type ContextKey = readonly { readonly name: string; readonly value: string }[];

const OF_PODS = ['cluster', 'namespace', 'pod', 'container'] as const;
/** What names a container or a file in a line that has no pod as its source, as in the line of a pushed entry. */
const OF_SHIPPERS = [
  ...['namespace', 'pod', 'container'].flatMap((name) =>
    (SHIPPED_LABELS.get(name) ?? []).map((field) => field.replace('resource.attributes.', '')),
  ),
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
const NOT_IN_KEY = ['level', 'severity', 'severity_text', 'lvl', 'stream'];
/** Longer values are compared, but not looked up in the index. */
const LOOKED_UP_CHARS_MAX = 128;

const spacedReaderOf = (name: string) => ownReaderOf(name, true);

function fieldReaderOf(names: readonly string[], readerFor = spacedReaderOf): (entry: Entry) => ContextKey {
  const readers = names.map((name) => ({ name, read: readerFor(name) }));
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

export type KeyReader = (entry: Entry) => ContextKey;

/** Whether only pairs in the message have this value, as in `calling service=payments`. */
const isInSentence = ({ names, values, message }: Entry, value: string): boolean =>
  values.includes(message) && values.every((one, at) => one !== value || message.includes(`${names[at]}=`));

const ofSource = ({ names }: Source): ContextKey =>
  OF_PODS.flatMap((name) => (names[name] === undefined ? [] : { name, value: names[name] }));

/** Some senders make the level a label, which would leave an error without the lines before it. */
const ofStream = ({ streamLabels }: Source): ContextKey =>
  [...streamLabels].flatMap(([name, value]) => (NOT_IN_KEY.includes(name) ? [] : { name, value }));

/** What a shipper says wins, because it is also on the lines that a program writes as plain text. */
function recognized(entry: Entry): ContextKey {
  const { source } = entry;
  if (source?.names.pod !== undefined) return ofSource(source);
  const shipped = ofShippers(entry);
  if (shipped.some(({ name }) => !name.startsWith('log.file.'))) return shipped;
  // Each host has a file of that name.
  if (shipped.length > 0) return [...ofHosts(entry), ...shipped];
  if (entry.names.includes('source_type') && entry.names.includes('file')) return ofVector(entry);
  if (source?.names.container !== undefined) return ofSource(source);
  if (source !== null && entry.nanos !== null && source.streamLabels.size > 0) return ofStream(source);
  return ofPrograms(entry).filter(({ value }) => !isInSentence(entry, value));
}

/** By these fields, or else by the usual ones. */
export const keyReaderOf = (names: readonly string[] | null): KeyReader =>
  names === null ? recognized : fieldReaderOf(names, readerOf);

/** Matches the lines of this key. Its terms let the index rule out the others. */
export function queryFor(key: ContextKey, read: KeyReader): WalkParts['query'] {
  const terms = key
    .filter(({ name, value }) => /^[a-z][\w.]{0,99}$/i.test(name) && value.length <= LOOKED_UP_CHARS_MAX)
    .slice(0, 8)
    .map(({ name, value }) => `${name}:${quoted(value)}`);
  const { prefilter, filterBlock } = queryOf(terms.join(' AND '));
  const isSame = (other: ContextKey): boolean =>
    other.length === key.length &&
    key.every(({ name, value }, at) => other[at]?.name === name && other[at].value === value);
  return {
    prefilter,
    filterBlock: (filter) => both(filterBlock(filter), UNSURE),
    matches: (entry) => isSame(read(entry)),
  };
}
