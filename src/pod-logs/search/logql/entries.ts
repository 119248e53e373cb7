// The rows of a log query, as the entries of Loki's answers.

import { hash } from 'node:crypto';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Origin as LineOrigin } from '../fields/origin.ts';
import type { LogqlRequest } from '../protocol/logql.ts';
import type { Collector, Hit, SearchRequest, Slice, SortKey } from '../protocol/types.ts';
import { TimeSearch } from '../scan/by-time.ts';
import type { HitMaker } from '../scan/hits.ts';
import { RowSearch } from '../scan/rows.ts';
import type { WalkParts } from '../scan/walk.ts';
import { LEVEL } from './labels.ts';
import { type Plan, planOf } from './plan.ts';
import { nanosOf, type Origin, type Row } from './row.ts';

type Entries = Extract<LogqlRequest, { kind: 'entries' }>;

const NANOS_PER_MS = 1_000_000n;
/** For the hits that may be repeats, what makes two of them equal. */
const identities = new WeakMap<Hit, string>();

/** The JSON of a row's labels: before its time and line, and after them. */
type Frame = readonly [before: string, after: string];

function frameOf({ labels }: Row, isCategorized: boolean): Frame {
  // As text, which takes half the time of objects with so many shapes.
  const parts: Record<Origin, string> = { stream: '', structuredMetadata: '', parsed: '' };
  for (const name of [...labels.keys()].sort()) {
    const { value, origin } = labels.get(name) ?? { value: '', origin: 'stream' };
    if (value !== '')
      parts[isCategorized ? origin : 'stream'] += `,${JSON.stringify(name)}:${JSON.stringify(value)}`;
  }
  const objectOf = (origin: Origin): string => `{${parts[origin].slice(1)}}`;
  const categories = isCategorized
    ? `,{"structuredMetadata":${objectOf('structuredMetadata')},"parsed":${objectOf('parsed')}}`
    : '';
  return [`${objectOf('stream')}\n[`, `${categories}]`];
}

const digestOf = (parts: readonly unknown[]): string => hash('sha1', JSON.stringify(parts), 'base64');

/** What the compact lines of one origin have in common. `frames` is by level. */
interface Shared {
  readonly digest: string;
  readonly frames: Map<string, Frame>;
}

function entryMakerOf({ ranges }: SearchRequest, plan: Plan, { limit, isCategorized }: Entries): HitMaker {
  const rangeIndexes = new Map(ranges.map((range, rangeIndex) => [range, rangeIndex]));
  const sharedOf = remembered(
    ({ names, values }: LineOrigin): Shared => ({ digest: digestOf([names, values]), frames: new Map() }),
  );
  return (range, entry, records, recordIndex) => {
    const row = plan.rowOf(entry);
    const origin = records.originAt(recordIndex);
    const shared = origin && sharedOf(origin);
    const frames =
      row.hasOnlyOwnLabels && entry.service === origin?.source.names.service ? shared?.frames : null;
    const frame = frames?.get(row.get(LEVEL)) ?? frameOf(row, isCategorized);
    frames?.set(row.get(LEVEL), frame);
    const time = String(nanosOf(entry));
    const hit = {
      rangeIndex: rangeIndexes.get(range) as number,
      offset: records.offsetAt(recordIndex),
      record: '',
      members: `${frame[0]}"${time}",${JSON.stringify(row.line)}${frame[1]}`,
    };
    // The query may have dropped what tells two records apart.
    if (limit !== null && row.isStamped)
      identities.set(
        hit,
        digestOf([
          entry.text,
          shared === null
            ? [entry.nanos, entry.names, entry.values]
            : shared.digest + entry.values[entry.timeField],
        ]),
      );
    return hit;
  };
}

/** A sender repeats a request whose answer it did not get. This drops the repeats, and finds as many rows again instead. */
class DistinctRows implements Collector {
  readonly #begin: (limit: number, after: SortKey | null) => Collector;
  readonly #seen = new Set<string>();
  #search: Collector;
  #left: number;

  constructor(begin: (limit: number, after: SortKey | null) => Collector, limit: number) {
    this.#begin = begin;
    this.#search = begin(limit, null);
    this.#left = limit;
  }

  async next(isOver: () => boolean): Promise<Omit<Slice, 'readBytes'>> {
    const { hits: found, byTime, isDone, ...coverage } = await this.#search.next(isOver, false);
    const hits = found.filter((hit) => {
      const identity = identities.get(hit);
      return identity === undefined || (!this.#seen.has(identity) && this.#seen.add(identity));
    });
    this.#left -= hits.length;
    const continues = isDone && this.#left > 0 && byTime !== undefined && byTime.left > 0;
    if (continues) this.#search = this.#begin(this.#left, byTime.after);
    return { ...coverage, hits, isDone: isDone && !continues };
  }
}

/** Throws LoggerError: invalid-query. */
export function entriesCollector(
  all: readonly WalkParts[],
  request: SearchRequest,
  logqlRequest: Entries,
): Collector {
  const { log, limit, startNs, endNs } = logqlRequest;
  const isInPeriod = ({ entry }: Row): boolean =>
    nanosOf(entry) >= startNs && (endNs === null || nanosOf(entry) < endNs);
  const isInWholeMs = startNs % NANOS_PER_MS === 0n && (endNs ?? 0n) % NANOS_PER_MS === 0n;
  const plan = planOf(log, { first: isInWholeMs ? null : isInPeriod });
  const partitions = all.map((parts) => ({ ...parts, query: plan.query }));
  const hitOf = entryMakerOf(request, plan, logqlRequest);
  if (limit === null) return new RowSearch(partitions, false, Number.POSITIVE_INFINITY, hitOf);
  const output = { kind: 'rows-by-time', withFields: false, withHighlights: false } as const;
  return new DistinctRows(
    (left, after) => new TimeSearch(partitions, request, { ...output, limit: left, after }, hitOf),
    limit,
  );
}
