// What changed since an earlier period. It counts records by *signature*: pattern, level, workload and cause. A signature is a text of
// words as a pattern is, so `Patterns` counts them, joins their families and bounds their memory.

import { SEARCH_PARAMETERS, type SearchChange, type SearchChanges } from '../../../common/contract/search.ts';
import { quoted } from '../../../common/contract/search-terms.ts';
import { memoized } from '../../../common/lib/bounded-cache.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { MASK } from '../fields/mask.ts';
import { CAUSE_FIELD, CAUSES, UNMASKED_CAUSES } from '../filter/causes.ts';
import {
  ANY_WORD,
  PATTERNS,
  type PatternReader,
  patternQueryOf,
  patternReaderOf,
} from '../filter/patterns.ts';
import type { Aggregation, OutputOf, Range } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import { codedOf, valueAt } from '../summaries/coded.ts';
import { compareTexts, copyOf, shortened } from './aggregator.ts';
import { Patterns, type RankedPattern, RISING, sumOf } from './patterns.ts';

/** In each of the two periods. */
const BUCKETS = SEARCH_PARAMETERS.trend.default;
/** A query has a limited length, so it names no workload if there are more. */
const MAX = { events: 200, times: 100, workloadsInQuery: 8 } as const;
/** A program may give its last words no level, so those of a workload that `crashed` rank above warnings. */
const SEVERITIES = ['trace', 'debug', 'info', 'stopped', 'none', 'warn', 'crashed', 'error', 'fatal'];
/** A Deployment starts a ReplicaSet, and other controllers replace their pods. */
const ROLLOUT = /^ScalingReplicaSet: Scaled up (?!.* from [1-9])|^SuccessfulDelete: .*(?:Stateful|Daemon)Set/;
const BACK_OFF = /^BackOff: Back-off restarting/;

/** The word between pattern and cause: the severity, and the *place*, which is the workload as JSON. No family joins a word with a digit. */
const SCOPE_WORD = / (\d)(\{[^ ]*\}) /;
const SCOPES = patternReaderOf(
  ['level', 'namespace', 'workload', 'service'].map((field) => ({
    fields: [field],
    read: (value, isIndexed) => (isIndexed && value.includes('\ufffd') ? undefined : value),
  })),
  (scope) => {
    if (scope.includes(undefined)) return undefined;
    const [level = 'none', namespace, workload, service] = scope.map((value) => value ?? undefined);
    const place = JSON.stringify({ namespace, workload: workload ?? service });
    return SEVERITIES.indexOf(level) + place.replaceAll(' ', '\\u0020');
  },
);

const SIGNATURES: PatternReader = {
  ofEntry: (entry) => [PATTERNS, SCOPES, CAUSES].map((part) => part.ofEntry(entry)).join(' '),
  ofBlock(block) {
    const [patternAt, scopeAt, causeAt] = [PATTERNS, SCOPES, CAUSES].map((part) => part.ofBlock(block));
    const streams = codedOf(block, 'stream');
    const joined = memoized((one) => memoized((two) => memoized((three) => `${one} ${two} ${three}`)));
    return (row) => {
      // Events need their records.
      if (valueAt(streams, row) === 'event') return undefined;
      const [pattern, scope, cause] = [patternAt?.(row), scopeAt?.(row), causeAt?.(row)];
      return scope && pattern !== undefined && cause !== undefined
        ? joined(pattern)(scope)(cause)
        : undefined;
    };
  },
};

const termOf = (field: string, value?: string): string =>
  value === undefined ? `NOT ${field}:*` : `${field}:=${quoted(value)}`;

function queryOfPlace(place: string): string {
  const { namespace, workload } = JSON.parse(place);
  const asService = `${termOf('workload')} AND ${termOf('service', workload)}`;
  return `${termOf('namespace', namespace)} AND (${workload ? `${termOf('workload', workload)} OR ` : ''}${asService})`;
}

/** Its earlier rate predicts many records since its last one, and that silence is far longer than its usual pauses. */
function hasStopped({ count, before, cells }: RankedPattern, lengthRatio: number): boolean {
  const [first, last] = [Math.min(...cells.keys()), Math.max(...cells.keys())];
  const silence = Math.min(BUCKETS, BUCKETS - 1 - last);
  const isUnusual = count === 0 || silence >= (RISING.factor * (last - first + 1)) / cells.size;
  return isUnusual && (before * lengthRatio * silence) / BUCKETS >= RISING.more;
}

const causeOf = (entry: Entry): string => copyOf(shortened(UNMASKED_CAUSES.ofEntry(entry)));

export class Changes extends Patterns {
  readonly #output: OutputOf<'changes'>;
  readonly #events = new Map<string, SearchChanges['events'][number]>();
  readonly #crashedPlaces = new Set<string>();

  constructor(output: OutputOf<'changes'>) {
    const { untilMs, lengthRatio } = output.compared;
    const bucketsTo = (ms: number): number =>
      ((ms - untilMs) / output.stepMs) * (ms < untilMs ? lengthRatio : 1);
    const bucketOf = (ms: number): number => Math.min(BUCKETS - 1, Math.floor(bucketsTo(ms)));
    const worthOf = (signature: string): number => Number(SCOPE_WORD.exec(signature)?.[1]);
    super({ ...output, timing: { buckets: 1, span: [] }, reader: SIGNATURES, bucketOf, worthOf, causeOf });
    this.#output = output;
  }

  override take(entry: Entry, records: Records, at: number, range: Range): boolean {
    if (entry.source?.names.stream === 'event' && entry.timeMs >= this.#output.compared.untilMs)
      this.#takeEvent(entry);
    return super.take(entry, records, at, range);
  }

  #takeEvent(entry: Entry): void {
    // Kubernetes' own Events are at most warnings. The collector makes an error of a container that failed.
    const kind = entry.level === 'error' ? 'crash' : 'rollout';
    if (kind === 'rollout' && !ROLLOUT.test(`${entry.message} ${entry.source?.names.workload_kind}`)) return;
    const place = SCOPES.ofEntry(entry).slice(1);
    const query = `stream:event AND ${termOf('reason', readerOf('reason')(entry)[0])} AND ${queryOfPlace(place)}`;
    const known = this.#events.get(query);
    // Rollouts leave half of the room to crashes.
    const hasRoom = known !== undefined || this.#events.size < MAX.events / (kind === 'crash' ? 1 : 2);
    this.isExact &&= hasRoom;
    if (!hasRoom) return;
    if (kind === 'crash') this.#crashedPlaces.add(place);
    // A collector that restarts repeats Events.
    const times = [...new Set(known?.times).add(entry.timeMs)].sort((a, b) => a - b).slice(-MAX.times);
    const own = [copyOf(shortened(entry.message)), causeOf(entry)].filter(Boolean).join(': ');
    const message = entry.timeMs === times.at(-1) ? own : known?.message;
    this.#events.set(query, { kind, ...JSON.parse(place), message, query, times });
  }

  /** The most severe first. Within a severity workloads take turns, each with its latest change first, so that none hides the others. */
  #changes() {
    const { lengthRatio } = this.#output.compared;
    const changes = this.ranked().flatMap((one) => {
      const change = this.changeOf(one) ?? (hasStopped(one, lengthRatio) && ('stopped' as const));
      const [pattern = '', , place = '', cause = ''] = one.text.split(SCOPE_WORD);
      // Of Events only warnings count, and not the one that follows each crash with the name of another pod.
      const isNews =
        one.example.source?.stream !== 'event' || (one.level === 'warn' && !BACK_OFF.test(pattern));
      if (!change || !isNews || pattern + cause === '') return [];
      const level = one.level ?? (this.#crashedPlaces.has(place) ? 'crashed' : 'none');
      const severity = SEVERITIES.indexOf(change === 'stopped' ? change : level);
      const query = `${patternQueryOf(pattern)} AND ${CAUSE_FIELD}:${quoted(cause)} AND ${termOf('level', one.level)}`;
      return { ...one, change, pattern, query, place, severity, first: Math.min(...one.cells.keys()) };
    });
    changes.sort((a, b) => b.first - a.first || b.example.time - a.example.time);
    return [...Map.groupBy(changes, ({ severity, place }) => severity + place).values()]
      .flatMap((own) => own.map((one, turn) => ({ ...one, turn })))
      .sort((a, b) => b.severity - a.severity || a.turn - b.turn || b.count - a.count || b.before - a.before);
  }

  override result(isComplete: boolean): Aggregation {
    const { limit, compared, stepMs } = this.#output;
    const groups = Map.groupBy(isComplete ? this.#changes() : [], ({ change, query }) => change + query);
    const changes = [...groups.values()].slice(0, limit).map((group): SearchChange => {
      const { change, level, pattern, query, cause, example } = group[0] as (typeof group)[number];
      const { count, before, cells } = sumOf(group);
      const places = group.map(({ place }) => queryOfPlace(place)).join(' OR ');
      return {
        change,
        ...(level && { level }),
        workloads: group.map(({ place }) => JSON.parse(place)),
        pattern: pattern.replaceAll(ANY_WORD, MASK),
        ...(cause && { cause }),
        query: group.length > MAX.workloadsInQuery ? query : `${query} AND (${places})`,
        count,
        before,
        trend: Array.from({ length: BUCKETS }, (_, at) => cells.get(at) ?? 0),
        example,
      };
    });
    const events = [...this.#events.values()].sort((a, b) => compareTexts(a.kind, b.kind));
    const found = { changes, changeCount: groups.size, events, startTime: compared.untilMs, stepMs };
    return { ...found, ...this.totals } as Aggregation;
  }
}
