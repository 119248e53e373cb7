// Tells terms on the source from the same spelling in a message. `namespace:shop panic` selects a namespace, but
// `connected to node:6379` was pasted. Only the query decides, so that it means the same on every logger and page, and at any time.
import { isSourceField } from '../fields/source.ts';

/** Databases and brokers have nodes, clusters and streams of their own, so a message may begin or end with these. */
const COMMON_NAMES = ['node', 'cluster', 'stream'];
/** People begin a query with these, but a message may end with them. */
const POD_NAMES = ['pod', 'container', 'workload'];

/** Without quotes, wildcards or a comparison. */
const PLAIN_TERM = /^([\w./-]+):[\p{L}\p{N}][^\s*]*(?!\S)/u;
const ADDRESS = /^node:\d{4,5}(?![\w-])/;
const STREAM_OF_POD = /^stream:(?:stdout|stderr|event)(?![^\s)])/;
const OPERATOR = /(?<![^\s(])(?:AND|OR|NOT|&&|\|\|)(?![^\s(])/;
const FIELD_TERM = /^[-+!(]*[a-z_@][\w./-]*:\S/i;

const hasWord = (text: string): boolean =>
  text.split(/\s+/).some((word) => /[\p{L}\p{N}]/u.test(word) && !FIELD_TERM.test(word));

/** Whether the term on the source that begins at `start` may be a part of the message `text`. */
export function isPartOfMessage(text: string, start: number): boolean {
  const [term, name = ''] = PLAIN_TERM.exec(text.slice(start)) ?? [];
  if (term === undefined || !isSourceField(name) || STREAM_OF_POD.test(term)) return false;
  const before = text.slice(0, start);
  const after = text.slice(start + term.length);
  if (/[-+!]$/.test(before) || OPERATOR.test(text)) return false;
  if (COMMON_NAMES.includes(name)) return ADDRESS.test(term) || hasWord(before) || hasWord(after);
  return hasWord(before) && (POD_NAMES.includes(name) || hasWord(after));
}

/** As in `msg=bound pod=web-1`. The pair means the source, so as a query this text misses the line that it was copied from. */
export function hasSourcePairAmongText(text: string): boolean {
  const isSourcePair = (word: string): boolean => isSourceField(/^([^=]+)=/.exec(word)?.[1] ?? '');
  const words = text.split(/\s+/);
  return words.some(isSourcePair) && words.some((word) => !isSourcePair(word) && !word.startsWith('level='));
}
