// What the audit keeps of a request's parameters, and which requests belong to an earlier search.
import { createHmac, hkdfSync, randomBytes } from 'node:crypto';
import { QUERY_PARAMETERS } from '../contract/rbac.ts';

/** Operators, and terms that select by source or level, in both query languages. */
const HARMLESS =
  /((?<![^\s({,])(?:AND|OR|NOT|(?:namespace|workload|pod|container|node|service|app|stream|level)[:=!~]+"?[a-z\d.*+-]{1,63}"?)(?![^\s)},]))/;
const TEXT = /[\p{L}\p{N}](?:.*[\p{L}\p{N}])?/su;
const DIGEST_CHARS = 8;
const KEY_BYTES = 32;
const VALUE_CHARS_MAX = 4096;
/** The page lists the values of these fields without its own terms on them. */
const SOURCE_FIELD = /^(namespace|workload|pod)$/;
const SOURCE_TERMS = /\b(?:namespace|workload|pod):="[\w.-]*"|\bAND\b|[()\s]/;

/** The key of the digests. Without one, a reader could try out passwords. Loggers that share `secret` get the same key. */
export const digestKeyOf = (secret?: string): Buffer =>
  secret === undefined
    ? randomBytes(KEY_BYTES)
    : Buffer.from(hkdfSync('sha256', secret, '', 'audit queries', KEY_BYTES));

/** No rule recognizes every secret that somebody searches for, so a digest replaces all other text of a query. */
function withoutText(query: string, key: Buffer): string {
  const digest = (text: string): string =>
    `#${createHmac('sha256', key).update(text).digest('hex').slice(0, DIGEST_CHARS)}`;
  const pieces = query.slice(0, VALUE_CHARS_MAX).split(HARMLESS);
  return pieces.map((piece, at) => (at % 2 === 1 ? piece : piece.replace(TEXT, digest))).join('');
}

/** A cursor is long, and means nothing to a reader. */
export const storedDetailOf = (asked: URLSearchParams, key: Buffer): string =>
  [...asked]
    .filter(([name]) => name !== 'cursor')
    .map(([name, value]) => `${name}=${QUERY_PARAMETERS.includes(name) ? withoutText(value, key) : value}`)
    .join(' ')
    .slice(0, VALUE_CHARS_MAX);

/** Names for what a request reads. The logger derives them, so a client cannot put different reads under one. */
interface Read {
  readonly name: string;
  /** An entry with this name stands for the request too. */
  readonly partOf?: string;
  /** The further names of its own entry. */
  readonly parts?: readonly string[];
}

/** A search for rows stands for its further pages, the summaries of its matches, and their counts by source. Kafka's requests have only `detail`. */
export function readOf(action: string, asked?: URLSearchParams, detail = ''): Read {
  if (asked === undefined) return { name: `${action} ${detail}` };
  const [query, period] = [asked.get('q') ?? '', JSON.stringify([asked.get('since'), asked.get('until')])];
  const [name, pages, summaries] = [`${action} ${asked}`, `pages ${query}`, `summaries ${period} ${query}`];
  const sources = `sources ${period} ${query.split(SOURCE_TERMS).filter(Boolean).join(' ')}`;
  const [, route] = /^search(\w*?)(?:InTopic)?$/.exec(action) ?? [];
  if (route === undefined || route === 'Context') return { name };
  if (route === '')
    return asked.has('cursor') ? { name: pages } : { name, parts: [pages, summaries, sources] };
  return {
    name,
    partOf: route === 'Values' && SOURCE_FIELD.test(asked.get('field') ?? '') ? sources : summaries,
  };
}
