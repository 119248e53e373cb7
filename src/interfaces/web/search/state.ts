// Everything that one search has found. A new search replaces the whole object, and a loader writes only to the object that it was given.
// So a late response is never shown. The former results stay until the new ones arrive, so that the page does not flash.
import { computed, type Signal, signal } from '@preact/signals';
import type { TopicInfo } from '../../../common/contract/index.ts';
import type {
  SearchChanges,
  SearchFields,
  SearchHint,
  SearchPatterns,
  SearchProgress,
  SearchStats,
  SearchValues,
} from '../../../common/contract/search.ts';
import type { SearchTrouble, TroubleRow } from '../../../common/contract/trouble.ts';
import { loggerNow, type Refused } from '../api.ts';
import { cluster } from '../cluster/state.ts';
import { fixedPeriod, isRanked, type View, withoutAges } from '../view.ts';
import { RankedSearch } from './ranked-search.ts';
import type { Row, Scope } from './requests.ts';
import { RowSearch } from './row-search.ts';
import type { Plot } from './series.ts';

export const PAGE_ROWS = 100;
/** Most searches are over sooner, and their progress would only flicker. */
export const SLOW_MS = 1000;
/** `loggerNow` may be this far behind. */
const CLOCK_ERROR_MS = 2000;

export type Fields = SearchFields['fields'];

/** A long search or count. */
export interface Work {
  readonly isRunning: boolean;
  /** Stops or continues it. */
  readonly toggle: () => void;
  readonly progress?: SearchProgress | undefined;
  readonly isForward?: boolean;
}

export const PARTS = ['chart', 'table', 'patterns', 'changes', 'sidebar'] as const;
export type Part = (typeof PARTS)[number];

/** What surrounds the rows. Another tab or statistic replaces this object, and keeps the rows. */
export class Summaries {
  readonly view: View;
  readonly ending = new AbortController();
  /** What the counts cover, once they have begun. */
  scope: Scope | null = null;
  countedAtMs = loggerNow();
  /** `drawing` stays the same while a live search renews the plot. */
  readonly plot = signal<{ readonly plot: Plot; readonly drawing: symbol } | null>(null);
  /** With the view that asked for it, because the address may have changed since. */
  readonly table = signal<{ readonly answer: SearchStats; readonly view: View } | null>(null);
  readonly patterns = signal<SearchPatterns | null>(null);
  /** A text says why they are unknown. */
  readonly changes = signal<SearchChanges | string | null>(null);
  changesDueMs = 0;
  /** The values of namespace, workload and so on. */
  readonly sources = signal<ReadonlyMap<string, SearchValues>>(new Map());
  readonly sample = signal<SearchFields | null>(null);
  /** For the opened fields of an incomplete sample: the counts over all matches, or why there are none. */
  readonly values = signal<ReadonlyMap<string, SearchValues | string>>(new Map());
  /** Those of the last sample. They stay while a long count has none, so that the choices of the chart do too. */
  readonly fields = signal<Fields>([]);
  /** The type of each field that was seen in these topics, also under earlier queries. */
  readonly knownFields: Map<string, string>;
  /** The parts that still show another search. */
  readonly outdated = signal<readonly Part[]>(PARTS);
  readonly hints = signal<Partial<Record<Part, readonly SearchHint[]>>>({});
  readonly error = signal('');
  readonly work = signal<Work | null>(null);

  constructor(view: View, former?: Summaries) {
    this.view = view;
    this.knownFields = former?.view.topic === view.topic ? former.knownFields : new Map();
    if (former === undefined) return;
    this.plot.value = former.plot.peek();
    this.table.value = former.table.peek();
    this.patterns.value = former.patterns.peek();
    this.changes.value = former.changes.peek();
    this.sources.value = former.sources.peek();
    this.sample.value = former.sample.peek();
    this.fields.value = former.fields.peek();
  }

  showPlot(plot: Plot, isRenewed = false): void {
    this.plot.value = { plot, drawing: (isRenewed && this.plot.peek()?.drawing) || Symbol() };
  }

  markCurrent(part: Part): void {
    if (this.outdated.peek().includes(part))
      this.outdated.value = this.outdated.peek().filter((one) => one !== part);
  }

  /** For a count that ends early. Its own numbers stay, and say how far they reach. */
  clearOutdated(): void {
    const shown = {
      chart: this.plot,
      table: this.table,
      patterns: this.patterns,
      changes: this.changes,
      sidebar: this.sample,
    };
    for (const part of this.outdated.peek()) shown[part].value = null;
    if (this.outdated.peek().includes('sidebar')) this.sources.value = new Map();
  }
}

/** The rows in the table, with the view that has found them. The table scrolls to its top when `anchor` changes. */
export interface Listed {
  readonly view: View;
  readonly rows: readonly Row[];
  readonly anchor: symbol;
}

/** How the last run of a search has ended. */
export interface Outcome {
  /** Why matches may be missing, as sentences. */
  readonly incomplete: string;
  readonly hasMore: boolean;
  readonly hints: readonly SearchHint[];
  /** What the rows of a ranking are. */
  readonly summary: string;
  readonly wasEmpty: boolean;
}

export type Pace = 'live' | 'skipping' | 'held' | 'away';

/** New lines that a full live list has no place for. */
export interface Late {
  readonly lines: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface TroubleList {
  readonly title: string;
  readonly note: string;
  readonly isComplete: boolean;
  /** The topics have no line that could be checked. */
  readonly isIdle?: boolean;
  readonly rows: readonly TroubleRow[];
  readonly hints: readonly SearchHint[];
}

export interface Marks {
  /** The search that gave them. */
  readonly view: View;
  readonly events: SearchTrouble['events'];
}

export const keyOf = ({ topic, partition, offset }: Row): string => `${topic} ${partition} ${offset}`;

/** The id of each lost row's topic, because a new topic may take the name of a deleted one. */
const lostRows = new WeakMap<Row, TopicInfo['id']>();

function isLost(row: Row): boolean {
  const id = lostRows.get(row) ?? cluster.lost.value.get(row.topic);
  if (id === undefined) return false;
  lostRows.set(row, id);
  return !cluster.readableIds.value.has(id);
}

export class SearchState {
  /** With the name of its topic. Later changes of the presentation are in `summaries`. */
  readonly view: View;
  readonly ending = new AbortController();
  readonly finder: RowSearch | RankedSearch;
  /** Whether it goes on with the rows of a live list, because the user has switched Live off. */
  readonly isFrozen: boolean;
  readonly anchor: symbol;
  /** The logger would count ages from its own moment, which a link or a download could not repeat. */
  readonly #period: Pick<View, 'since' | 'until'>;
  /** When the list was last brought up to date. */
  listedAtMs: number;
  /** The list covers the records that were stored before this time. */
  storedUntil: string | undefined;
  hasResponse = false;
  isCounting = false;
  isFollowing = false;

  readonly listed: Signal<Listed>;
  /** Without those that the user may no longer read. */
  readonly rows = computed(() => this.listed.value.rows.filter((row) => !isLost(row)));
  /** The keys of the opened rows. */
  readonly opened = signal<ReadonlySet<string>>(new Set());
  /** Not null while a request for rows is under way. */
  readonly running = signal<{ readonly isSlow: boolean; readonly problem: string } | null>(null);
  readonly work = signal<Work | null>(null);
  readonly outcome = signal<Outcome | null>(null);
  readonly refusal = signal<Refused | null>(null);
  readonly pace = signal<Pace | null>(null);
  readonly liveProblem = signal('');
  readonly late = signal<Late | null>(null);
  readonly summaries: Signal<Summaries>;
  /** Null until it has arrived. */
  readonly trouble = signal<TroubleList | null>(null);
  checking = new AbortController();
  readonly marks = signal<Marks | null>(null);
  /** The values of fields that were asked for to complete a query. */
  readonly completions = new Map<string, Promise<SearchValues | null>>();
  /** The outcome of the last download or copied link. */
  readonly note = signal('');

  constructor(view: View, former?: SearchState, freezes = false) {
    const frozen = freezes && former?.hasResponse ? former : undefined;
    this.view = view;
    this.isFrozen = frozen !== undefined;
    this.anchor = frozen?.anchor ?? Symbol();
    this.listedAtMs = frozen?.listedAtMs ?? loggerNow();
    this.storedUntil = frozen?.storedUntil;
    const { since, until } = frozen?.listedScope() ?? withoutAges(view, this.listedAtMs);
    this.#period = { since, until };
    this.finder = new (isRanked(view) ? RankedSearch : RowSearch)(() => this.#firstScope(), PAGE_ROWS);
    this.listed = signal(former?.listed.peek() ?? { view, rows: [], anchor: this.anchor });
    this.summaries = signal(new Summaries(view, former?.summaries.peek()));
    if (frozen !== undefined) this.opened.value = frozen.opened.peek();
    // The marks stay while a query is narrowed, since rollouts do not match a query for lines.
    const marks = former?.marks.peek();
    if (marks?.view.topic === view.topic && view.q.startsWith(marks.view.q)) this.marks.value = marks;
  }

  end(): void {
    for (const controller of [this.ending, this.checking, this.summaries.peek().ending]) controller.abort();
  }

  /** A live list needs all records up to the start of its stream, also if its first request is repeated. */
  #firstScope(): Scope {
    return { ...this.view, ...this.#period, storedUntil: this.view.live ? undefined : this.storedUntil };
  }

  /** The records of the list as it is on the screen, however long ago the search ran. */
  listedScope(): Scope {
    const scope = { ...this.summaries.peek().view, ...this.#period, storedUntil: this.storedUntil };
    const { since } = fixedPeriod(this.view, this.listedAtMs);
    if (!this.view.live || since === this.view.since) return scope;
    // A live list keeps rows that have grown older than its period.
    const sinceMs = Math.min(Date.parse(since), ...this.#ownRows().map(({ time }) => time));
    return { ...scope, since: new Date(sinceMs).toISOString() };
  }

  /** A live count moves with the time. Any other covers exactly the records of the list. */
  countedScope(): Scope {
    if (this.view.live) return this.summaries.peek().view;
    const untilMs = Math.max(this.listedAtMs, Date.parse(this.storedUntil ?? '') || 0);
    return { ...this.listedScope(), listedUntil: new Date(untilMs).toISOString() };
  }

  /** What is on the screen, with an end, for a link. */
  shownPeriod(): Pick<View, 'since' | 'until'> {
    const { view, countedAtMs } = this.summaries.peek();
    const isList = view.show === 'lines';
    const isMoving = view.live && !isList;
    const atMs = isMoving ? countedAtMs : this.listedAtMs;
    const { since } = isMoving ? fixedPeriod(view, atMs) : this.listedScope();
    // An open period includes lines that are dated ahead. Only a list that begins with the newest line shows where they end.
    const endMs = isList && view.order === 'newest' ? atMs : atMs + CLOCK_ERROR_MS;
    const lastMs = Math.max(endMs, ...this.#ownRows().map(({ time }) => time + 1));
    return { since, until: this.#period.until || new Date(lastMs).toISOString() };
  }

  #ownRows(): readonly Row[] {
    const { rows, anchor } = this.listed.peek();
    return anchor === this.anchor ? rows : [];
  }

  showRows(rows: readonly Row[]): void {
    this.listed.value = { view: this.view, rows, anchor: this.anchor };
  }
}
