// Which workloads and lines the sender alerts on.
import { quoted } from '../../common/contract/search-terms.ts';
import type { TroubleRow } from '../../common/contract/trouble.ts';
import { JOURNAL_LOGGER } from './journal.ts';

export type Names = { readonly [Name in 'cluster' | 'namespace' | 'workload']?: string | undefined };

/** While a node is drained, the loggers and the Consul servers report the member that is missing. */
const MAINTENANCE_MS = 15 * 60_000;
const OWN_SUFFIXES = ['', '-consul', '-collector', '-events', '-producer'];

export const termOf = (field: string, value: string): string => `${field}:=${quoted(value)}`;

/** The trouble list names lines by the first of these fields that they have. */
const NAME_FIELDS = ['workload', 'pod', 'service'];

/** Selects the lines of a workload in all clusters. */
export function selectorOf({ namespace, workload }: Names): string {
  const place = namespace === undefined ? 'NOT namespace:*' : termOf('namespace', namespace);
  if (workload === undefined) return `(${place})`;
  return `(${place} AND (${NAME_FIELDS.map((field) => termOf(field, workload)).join(' OR ')}))`;
}

/** A pattern has only the characters of names, and `*`. */
const expressionOf = (pattern: string): string => `^${pattern.replaceAll('.', '\\.').replace(/\*+/g, '.*')}$`;

/** Unlike a regular expression with many `.*`, it takes linear time for each part. */
function fits(pattern: string, name = ''): boolean {
  const [head = '', ...parts] = pattern.split('*');
  const tail = parts.pop();
  if (tail === undefined) return name === head;
  let from = head.length;
  for (const part of parts) {
    const at = name.indexOf(part, from);
    if (at < 0) return false;
    from = at + part.length;
  }
  return name.startsWith(head) && name.slice(from).endsWith(tail);
}

export interface Selected {
  /** It selects workloads. */
  readonly query: string;
  readonly topics: readonly string[];
  /** See --exclude. */
  readonly excluded?: readonly string[] | undefined;
  /** See --loggers. */
  readonly loggers?: string | undefined;
}

export class Selection {
  readonly topics: readonly string[];
  /** Without the excluded namespaces, so that their workloads take no room in a response. */
  readonly query: string;
  /** The terms that a user's search gets. Their form is one that leaves pasted text before them its meaning. */
  readonly searchTerms: readonly string[];
  readonly #excluded: readonly string[][];
  readonly #loggers: readonly string[];

  constructor({ query, topics, excluded = [], loggers }: Selected) {
    this.topics = topics;
    this.#excluded = excluded.map((one) => one.split('/'));
    this.#loggers = loggers?.split('/') ?? [];
    const namespaces = excluded.filter((one) => !one.includes('/')).map(expressionOf);
    const terms = namespaces.length > 0 ? [`NOT namespace:/${namespaces.join('|')}/`] : [];
    const isAll = query.trim() === '' || query.trim() === '*';
    const own = isAll ? [] : [/^\([^()]*\)$/.test(query) ? query : `(${query})`];
    this.query = terms.length === 0 ? query : [...own, ...terms].join(' AND ');
    this.searchTerms = [...own, ...terms, ...this.#withoutOwnLines()];
  }

  /** The audit log quotes each query. If the namespace of the loggers is known, no other pod can hide a line by imitating these. */
  #withoutOwnLines(): string[] {
    const audit = 'event:="audit" AND action:* AND outcome:*';
    const output = termOf('logger', JOURNAL_LOGGER);
    const [namespace] = this.#loggers;
    // Without a second condition, the loggers would check in each run whether `logger` is a misspelling.
    if (namespace === undefined) return [`NOT (${audit})`, `NOT (${output} AND level:info)`];
    const place = termOf('namespace', namespace);
    return [
      `NOT (${audit} AND NOT namespace:*)`,
      `NOT (${place} AND ${audit})`,
      `NOT (${place} AND ${output})`,
    ];
  }

  includes({ namespace, workload }: Names): boolean {
    return !this.#excluded.some(
      ([ofNamespace = '', ofWorkload = '*']) => fits(ofNamespace, namespace) && fits(ofWorkload, workload),
    );
  }

  /** Whether it may be only the effect of node maintenance on the loggers' own release. */
  mayBeMaintenance({ namespace, workload, kind, problem, since }: TroubleRow, nowMs: number): boolean {
    const [ownNamespace, name] = this.#loggers;
    const isOwn = namespace === ownNamespace && OWN_SUFFIXES.some((end) => workload === name + end);
    // A pod with a local volume waits for its node, and then needs a while to become ready. No drain makes it crash.
    const isWaiting = kind === 'kubernetes' && problem !== 'keeps restarting';
    const isExpected = kind === 'errors' || isWaiting;
    return isOwn && isExpected && nowMs - since < MAINTENANCE_MS;
  }
}
