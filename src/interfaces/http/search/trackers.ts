// The positions of one search while it runs. Each order has its own rules for the topics and times that its cursor needs.
import type { Beginning, Positions } from '../../../pod-logs/search/index.ts';
import { beginningOf } from './beginning.ts';
import type { Extent, Extents } from './extents.ts';
import { canKeepBeginning, endsOf, nowOf, type Offsets, offsetsOf, withHidden } from './positions.ts';
import type { ParsedSearch } from './request.ts';
import { orderOf } from './resume.ts';
import { type Scope, tagOf } from './scope.ts';

/** `at` is the index of an extent. `isOver` means that the search has covered all its extents. */
export interface PositionTracker {
  /** True if the cursor describes most topics by a log time, and not by offsets. */
  readonly isShort: boolean;
  /** True once `reach` has changed that log time. */
  readonly hasReachedMore: boolean;
  offsetOf(at: number): number;
  move(at: number, offset: number): void;
  /** Notes that no remaining match comes before this log time. `at` has given a row with it. */
  reach(logMs: number, at?: number): void;
  /** Where this search continues. The result is valid until the next `move`. */
  positions(isOver: boolean): Positions;
  /** Where a live tail continues after this search. */
  tailPositions(isOver: boolean): Positions;
}

interface Tracked {
  readonly scope: Scope;
  readonly extents: Extents;
  /** Those of the request's cursor. */
  readonly given: Positions | null;
}

export function trackerOf(scope: Scope, parsed: ParsedSearch, extents: Extents): PositionTracker {
  const search = { scope, extents, given: parsed.positions };
  switch (orderOf(parsed)) {
    case 'forward':
      return new ForwardTracker(search);
    case 'backward':
      return new BackwardTracker(search);
    case 'by-time':
      return byTimeTracker(search, parsed.isBackward);
  }
}

type MovingPositions = Positions & { readonly offsets: Offsets };

const isListedIn = (given: Positions | null, { topic }: Extent): boolean =>
  given?.offsets.has(tagOf(topic)) === true;

/** What both directions of stored order keep: the next offset of each extent, and the log time that the search has reached. */
abstract class StoredOrderTracker {
  protected readonly search: Tracked;
  protected reachedMs: number;
  hasReachedMore = false;
  readonly #offsets: number[];
  /** The topics that have given rows of `reachedMs`. That time cannot tell these rows from the next, so the cursor lists the topics. */
  readonly #reachedTags: Set<number>;
  /** An event stream needs a cursor for each row. The lists of offsets are replaced, never changed, because the encoder caches by them. */
  #cached: MovingPositions | null = null;

  constructor(search: Tracked, offsets: number[], reachedMs: number) {
    this.search = search;
    this.reachedMs = reachedMs;
    this.#offsets = offsets;
    this.#reachedTags = new Set(search.given?.offsets.keys());
  }

  /** Whether this log time lies beyond `reachedMs`, in the direction of the search. */
  protected abstract isFurther(logMs: number): boolean;
  protected abstract computePositions(): MovingPositions;

  offsetOf(at: number): number {
    return this.#offsets[at] as number;
  }

  move(at: number, offset: number): void {
    const { topic, partition } = this.search.extents.all[at] as Extent;
    this.#offsets[at] = offset;
    const listed = this.#cached?.offsets.get(tagOf(topic));
    if (listed !== undefined) this.#cached?.offsets.set(tagOf(topic), listed.with(partition.index, offset));
  }

  reach(logMs: number, at?: number): void {
    const { all, newestMs } = this.search.extents;
    if (newestMs === null) return;
    if (this.isFurther(logMs)) {
      this.reachedMs = logMs;
      this.#reachedTags.clear();
      this.hasReachedMore = true;
    }
    if (at !== undefined) this.#reachedTags.add(tagOf((all[at] as Extent).topic));
    this.#cached = null;
  }

  protected get current(): Positions {
    this.#cached ??= this.computePositions();
    return this.#cached;
  }

  protected isReached({ topic }: Extent): boolean {
    return this.#reachedTags.has(tagOf(topic));
  }

  protected listed(isListed: (extent: Extent) => boolean): Offsets {
    return offsetsOf(this.search.extents.all, (_, at) => this.offsetOf(at), isListed);
  }
}

/** The oldest rows first, and live tails. The positions are the lower ends of what is left. */
class ForwardTracker extends StoredOrderTracker implements PositionTracker {
  readonly isShort: boolean;

  constructor(search: Tracked) {
    const { scope, extents, given } = search;
    const offsets = extents.all.map(({ low }) => low);
    super(search, offsets, beginningOf(given)?.logMs ?? 0);
    // A short cursor advances its beginning, which would skip the lines of the topics that this request lacks.
    const lacksTopics = Boolean(scope.hidden?.length || scope.isOutdated?.());
    this.isShort = extents.newestMs !== null && !(lacksTopics && canKeepBeginning(scope, given));
  }

  positions(isOver: boolean): Positions {
    const { extents, given } = this.search;
    // A logger that is behind must not set the cursor back.
    const hasNewer = (extents.newestMs ?? 0) > (given?.markMs ?? 0);
    return this.isShort && isOver && hasNewer ? endsOf(extents) : this.current;
  }

  tailPositions(isOver: boolean): Positions {
    return this.positions(isOver);
  }

  protected isFurther(logMs: number): boolean {
    return logMs > this.reachedMs;
  }

  protected computePositions(): MovingPositions {
    const { extents, given } = this.search;
    // While a topic that joined late catches up, the given ones are ahead of the search, up to this log time.
    const aheadMs = given === null ? 0 : (given.markMs ?? extents.newestMs ?? 0);
    const markMs = extents.newestMs === null ? null : Math.max(aheadMs, this.reachedMs);
    return this.isShort ? this.#advancingBeginning(markMs, aheadMs) : this.#keepingBeginning(markMs);
  }

  /** Lists only the topics that would repeat rows if they resumed at the log time that the search has reached. */
  #advancingBeginning(markMs: number | null, aheadMs: number): MovingPositions {
    const { given } = this.search;
    const { reachedMs } = this;
    const isAhead = (one: Extent): boolean =>
      isListedIn(given, one) && Math.min(one.lastMs, aheadMs) >= reachedMs;
    const offsets = this.listed((one) => this.isReached(one) || isAhead(one));
    if (reachedMs === given?.beginning?.logMs) return { offsets, markMs, beginning: given.beginning };
    return { offsets, markMs, beginning: reachedMs === markMs ? null : { logMs: reachedMs, ties: [] } };
  }

  /** Lists every topic that has left the beginning, or all if there is none. */
  #keepingBeginning(markMs: number | null): MovingPositions {
    const { scope, given } = this.search;
    // With a mark alone, unlisted topics would start there, and not at their first record.
    const beginning: Beginning | null =
      beginningOf(given) ?? (markMs === null ? null : { logMs: 0, ties: [] });
    // A topic gets no position before it has a new record: this logger may still lack some of its old ones.
    const offsets = this.listed((one) => beginning === null || isListedIn(given, one) || one.low < one.high);
    return { offsets: withHidden(offsets, scope, given), markMs, beginning };
  }
}

/** A cursor of upper ends that lists all its topics stays so: it does not show which log time it has reached. */
const hasShortUpperEnds = ({ extents, given }: Tracked): boolean =>
  extents.newestMs !== null && (given === null || given.markMs !== null);

/** The newest rows first. The positions are the upper ends of what is left. */
class BackwardTracker extends StoredOrderTracker implements PositionTracker {
  readonly isShort: boolean;

  constructor(search: Tracked) {
    const { extents, given } = search;
    const offsets = extents.all.map(({ high }) => high);
    const markMs = given?.markMs ?? null;
    super(search, offsets, markMs === null ? (extents.newestMs ?? 0) : markMs - 1);
    this.isShort = hasShortUpperEnds(search);
  }

  positions(): Positions {
    return this.current;
  }

  tailPositions(): Positions {
    return nowOf(this.search.extents);
  }

  protected isFurther(logMs: number): boolean {
    return logMs < this.reachedMs;
  }

  protected computePositions(): MovingPositions {
    const { scope, given } = this.search;
    const offsets = this.listed((one) => !this.isShort || this.isReached(one));
    // Unlisted topics may still have rows of the reached millisecond.
    const markMs = this.isShort ? this.reachedMs + 1 : null;
    return { offsets: withHidden(offsets, scope, given), markMs, beginning: given?.beginning ?? null };
  }
}

/** Any offset may hold any time, so only the cursor's sort key moves. The positions stay the commits of the first request. */
function byTimeTracker(search: Tracked, isNewestFirst: boolean): PositionTracker {
  const { scope, extents, given } = search;
  const isShort = hasShortUpperEnds(search);
  const positions = (): Positions => {
    // A search for the oldest rows has shown none of a hidden topic, so its live tail needs all of them.
    if (given === null) return isNewestFirst ? nowOf(extents) : endsOf(extents);
    const offsets = offsetsOf(
      extents.all,
      ({ high }) => high,
      (one) => !isShort || isListedIn(given, one),
    );
    const markMs = isShort ? given.markMs : null;
    return { offsets: withHidden(offsets, scope, given), markMs, beginning: given.beginning };
  };
  return {
    isShort,
    hasReachedMore: false,
    offsetOf: (at) => (extents.all[at] as Extent).high,
    move: () => {},
    reach: () => {},
    positions,
    tailPositions: positions,
  };
}
