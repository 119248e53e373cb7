// The two ways in which the rules look at the log: counts, and the newest few lines. Both work in slices, and end at a deadline.
import { LRUCache } from 'lru-cache';
import { LoggerError } from '../../../common/errors.ts';
import { type Aggregator, newestFirst } from '../aggregate/aggregator.ts';
import { isSourceField } from '../fields/source.ts';
import { type MatchMask, YES } from '../filter/match-mask.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { Collector, Hit, PartitionState, Period, SearchRequest, Slice } from '../protocol/types.ts';
import { invalidQuery, parseQuery, type Syntax } from '../query/syntax.ts';
import type { WalkQuery } from '../scan/block-plan.ts';
import { TimeSearch } from '../scan/by-time.ts';
import type { HitMaker } from '../scan/hits.ts';
import type { Sink, WalkParts } from '../scan/walk.ts';
import { Counter, type CountPlan } from './counter.ts';
import { parseRuleQuery } from './fields.ts';
import { type LineFilter, narrowed } from './line-filter.ts';
import { type Line, lineOf } from './lines.ts';
import { Masks } from './masks.ts';
import { termsOf, type Workload } from './workloads.ts';

/** Work that yields whenever its slice of time is over. */
export type Sliced<Result> = AsyncGenerator<undefined, Result, void>;

/** A scan has not ended, so the lack of a line proves nothing. The message says why, for people. */
export class CutShort extends Error {}

export interface Wanted extends LineFilter {
  readonly period: Period;
  /** Only its lines. */
  readonly workload?: Workload;
  /** Only these partitions. */
  readonly partitions?: ReadonlySet<PartitionState>;
  /** Without the user's query: if that names a container, it leaves out the Events of the pod and of its owners. */
  readonly isWhole?: boolean;
}

/** The rules compare a workload's bad lines with all its lines, which a condition on their content would distort. */
function requireSourceTerms(syntax: Syntax): void {
  if ('operands' in syntax) syntax.operands.forEach(requireSourceTerms);
  else if (syntax.kind === 'not') requireSourceTerms(syntax.operand);
  else if (syntax.kind !== 'check' && (!isSourceField(syntax.field ?? '') || syntax.field === 'stream'))
    throw invalidQuery(
      syntax.position,
      'this query can only select workloads, with terms such as namespace:=shop',
    );
}

/** The fields that all Events of a workload have. */
const WORKLOAD_FIELDS: readonly unknown[] = ['cluster', 'namespace', 'workload', 'workload_kind'];

function selectsParts(syntax: Syntax): boolean {
  if ('operands' in syntax) return syntax.operands.some(selectsParts);
  if (syntax.kind === 'not') return selectsParts(syntax.operand);
  return syntax.kind === 'check' || !WORKLOAD_FIELDS.includes(syntax.field);
}

function selectsCluster(syntax: Syntax): boolean {
  if ('operands' in syntax) return syntax.operands.some(selectsCluster);
  if (syntax.kind === 'not') return selectsCluster(syntax.operand);
  return syntax.kind !== 'check' && syntax.field === 'cluster';
}

const PARSED_MAX = 64;

const parsedBy = (parse: (text: string) => Syntax): LRUCache<string, Syntax> =>
  new LRUCache({ max: PARSED_MAX, memoMethod: (text) => parse(text) });

export class Scans {
  /** Not by their ranges: a walk in the bucket divides its range into new ones. */
  readonly #partitions: ReadonlyMap<PartitionState, WalkParts>;
  readonly #request: SearchRequest;
  readonly #selection: Syntax;
  readonly #masks = new Masks();
  /** Each suspect takes dozens of scans, with the same few texts. */
  readonly #selectors = parsedBy(parseQuery);
  readonly #contents = parsedBy(parseRuleQuery);
  isOver: () => boolean = () => false;
  /** By `performance.now()`. */
  deadlineMs = 0;
  /** How far the latest count has got. */
  positions: Slice['positions'];

  /** Throws LoggerError: invalid-query. */
  constructor(partitions: readonly WalkParts[], request: SearchRequest) {
    this.#partitions = new Map(partitions.map((parts) => [parts.range.partition, parts]));
    this.#request = request;
    this.#selection = parseQuery(request.query.trim() === '*' ? '' : request.query);
    requireSourceTerms(this.#selection);
    // The scans compile it only when they need it, which is too late to refuse it.
    compileAll(this.#selection, request.query);
  }

  /** True if the user's query names containers, pods, nodes or labels. */
  get selectsParts(): boolean {
    return selectsParts(this.#selection);
  }

  get selectsCluster(): boolean {
    return selectsCluster(this.#selection);
  }

  #partitionsOf(wanted: Wanted): WalkParts[] {
    const { query: text, period, workload, partitions, isWhole } = wanted;
    const terms = workload ? termsOf(workload).reverse() : [];
    // A named cluster may have a workload of the same name.
    if (workload?.cluster === null) terms.push('NOT cluster:*');
    const parts = [
      ...terms.map((term) => [`of ${term}`, this.#selectors.memo(term)] as const),
      ...(isWhole ? [] : [['selected', this.#selection] as const]),
      [`with ${text}`, this.#contents.memo(text)] as const,
    ];
    const filters = parts.map(([name, part]) => this.#masks.filterOf(name, part));
    const syntax: Syntax = { kind: 'and', operands: parts.map(([, part]) => part) };
    // Most scans read no record.
    let forRecords: Query | undefined;
    const ofRecords = (): Query => (forRecords ??= compileAll(syntax, this.#request.query));
    const compiled: WalkQuery & { syntax: Syntax } = {
      syntax,
      matches: (entry) => ofRecords().matches(entry),
      get prefilter() {
        return ofRecords().prefilter;
      },
      filterBlock: (filter) => filters.reduce<MatchMask>((within, one) => one(filter, within), YES),
    };
    const query = narrowed(compiled, wanted, period, this.#masks);
    const request = { ...period, isBackward: true };
    return Array.from(partitions ?? workload?.partitions ?? this.#partitions.keys(), (partition) => ({
      ...(this.#partitions.get(partition) as WalkParts),
      query,
      request,
      seesPodStates: true,
      keepsBlocksFor: workload,
    }));
  }

  /** Throws CutShort. */
  async *#run(collector: Collector): Sliced<Hit[]> {
    const hits: Hit[] = [];
    while (performance.now() < this.deadlineMs) {
      const slice = await collector.next(this.isOver, false).catch((error: unknown) => {
        const isOfBucket = error instanceof LoggerError && error.code === 'bucket-unavailable';
        throw isOfBucket ? new CutShort('the bucket with older lines does not respond') : error;
      });
      hits.push(...slice.hits);
      this.positions = slice.positions;
      if (this.isOver()) yield;
      if (slice.isDone) return hits;
    }
    throw new CutShort('time ran out');
  }

  /** The newest lines come first. The sink bounds its own memory. Throws CutShort. */
  async *walk(wanted: Wanted, sink: Sink): Sliced<void> {
    const aggregator: Omit<Aggregator, 'result' | 'shrink'> = Object.assign(sink, { sizeBytes: 0 });
    yield* this.#run(newestFirst(this.#partitionsOf(wanted), aggregator as Aggregator, () => 0));
  }

  /** Throws CutShort. */
  count(wanted: Wanted, plan: CountPlan): Sliced<void> {
    return this.walk(wanted, new Counter(plan));
  }

  /** The number of matches and the times of the first and the last, without reading them. Null if there is none. Throws CutShort. */
  async *timesOf(wanted: Wanted): Sliced<{ count: number; firstMs: number; lastMs: number } | null> {
    const times = { count: 0, firstMs: Number.POSITIVE_INFINITY, lastMs: -1 };
    const add = (timeMs: number, count: number): void => {
      times.count += count;
      times.firstMs = Math.min(times.firstMs, timeMs);
      times.lastMs = Math.max(times.lastMs, timeMs);
    };
    yield* this.count(wanted, {
      fields: [],
      isAnonymous: true,
      bucketOf: (timeMs) => timeMs,
      adderOf: () => add,
    });
    return times.lastMs < 0 ? null : times;
  }

  /** The newest first. Throws CutShort. */
  async *newest(limit: number, wanted: Wanted): Sliced<Line[]> {
    const lines = new WeakMap<Hit, Line>();
    const hitOf: HitMaker = (...found) => {
      const line = lineOf(...found);
      const hit = { rangeIndex: 0, offset: line.example.offset, record: '', members: '' };
      lines.set(hit, line);
      return hit;
    };
    const output = {
      kind: 'rows-by-time',
      limit,
      after: null,
      withFields: false,
      withHighlights: false,
    } as const;
    const request = { ...this.#request, ...wanted.period };
    const hits = yield* this.#run(new TimeSearch(this.#partitionsOf(wanted), request, output, hitOf));
    return hits.map((hit) => lines.get(hit) as Line);
  }
}
