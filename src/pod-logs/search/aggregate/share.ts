// The second query of statistics. Its verdicts act as one more field, so the index counts a share wherever it can decide that query.
import { LoggerError } from '../../../common/errors.ts';
import type { OpenBlock } from '../blocks/block.ts';
import type { Entry } from '../fields/entry.ts';
import { isSourceField } from '../fields/source.ts';
import { type MatchMask, spread, UNSURE, YES } from '../filter/match-mask.ts';
import { groupNamesOf, secondQueryOf } from '../filter/named-groups.ts';
import { allowanceOf } from '../filter/pace.ts';
import { compileAll, type Query, queryOf } from '../filter/query.ts';
import type { SearchRequest } from '../protocol/types.ts';
import { presenceOf, type Syntax, type Term, wantedTermsOf } from '../query/syntax.ts';
import { FILTER_MS } from '../scan/block-plan.ts';
import type { Coded } from '../summaries/coded.ts';
import { streamFilterOf } from '../summaries/filter-streams.ts';
import type { Summary } from '../summaries/summary.ts';
import { applicabilityOf, writtenSyntaxOf } from './named-fields.ts';

export const IN_SHARE = 'matches';
export const APPLIES = 'applies';
/** By the code that `#codedOf` gives. */
const VALUES: Coded['values'] = [null, undefined, APPLIES, IN_SHARE, `${APPLIES} ${IN_SHARE}`];
const CODES = { applies: 2, both: 4 } as const;
const ALL: Syntax = { kind: 'and', operands: [] };

/** A summary decides this form of `field:*` for the fields that it has. */
const streamPresenceOf = (field: string): Term =>
  field === 'level' || isSourceField(field)
    ? { kind: 'test', field, position: 0, test: () => true, like: null, cost: 0 }
    : presenceOf(field);

export class Share {
  readonly #query: ReturnType<typeof secondQueryOf>;
  /** Select the lines that have the fields of the second query. */
  readonly #applicable: Query;
  readonly #applicableStreams: Syntax;
  /** A match shows that the query applies, even if it matched as text. A line without any field matches a pure negation. */
  readonly #appliesToMatches: boolean;
  /** The last entry that has matched both queries. */
  #latest: Entry | undefined;
  /** The last match of the first query to which the second applies. */
  #latestApplicable: Entry | undefined;

  /** Undefined if the search has no second query. Throws LoggerError: invalid-query. */
  static of({ query, output }: Pick<SearchRequest, 'query' | 'output'>): Share | undefined {
    if (output.kind !== 'stats' || output.share === undefined) return undefined;
    try {
      return new Share(output.share, query);
    } catch (error) {
      if (!(error instanceof LoggerError)) throw error;
      // Without `position`, which clients would show in the first query.
      throw new LoggerError(error.code, `share: ${error.message}`);
    }
  }

  private constructor(text: string, first: string) {
    this.#query = secondQueryOf(text, first);
    const written = writtenSyntaxOf(text) ?? ALL;
    const groups = [queryOf(first).syntax, written].flatMap(groupNamesOf);
    const applicableBy = (termOf: (field: string) => Term): Syntax =>
      applicabilityOf(written, (field) => (groups.includes(field) ? null : termOf(field))) ?? ALL;
    this.#applicable = compileAll(applicableBy(presenceOf), '');
    this.#applicableStreams = applicableBy(streamPresenceOf);
    this.#appliesToMatches = wantedTermsOf(written).length > 0;
  }

  /** The first query, which then tests each of its matches for `has` and `appliesTo`. A costly match may be postponed there, but not in a sink. */
  testedWith<First extends Query>(first: First): First {
    const matches = (entry: Entry): boolean => {
      if (!first.matches(entry)) return false;
      this.#latest = this.#query.matches(entry) ? entry : undefined;
      const applies = (this.#appliesToMatches && this.has(entry)) || this.#applicable.matches(entry);
      this.#latestApplicable = applies ? entry : undefined;
      return true;
    };
    return { ...first, matches };
  }

  /** For the entry that the first query has just matched. */
  has(entry: Entry): boolean {
    return entry === this.#latest;
  }

  /** As `has`: whether the entry has the fields that the second query asks about. */
  appliesTo(entry: Entry): boolean {
    return entry === this.#latestApplicable;
  }

  #codedOf(verdicts: MatchMask, applicable: MatchMask, size: number, rows?: Uint16Array): Coded {
    const [matching, applying] = [spread(verdicts, size), spread(applicable, size)];
    const codes = new Uint16Array(rows?.length ?? size);
    for (let place = 0, { length } = codes; place < length; place += 1) {
      const row = rows === undefined ? place : (rows[place] as number);
      const verdict = matching[row] as number;
      const applies = verdict === YES && this.#appliesToMatches ? YES : applying[row];
      if (verdict === UNSURE || applies === UNSURE) codes[place] = UNSURE;
      else if (applies === YES) codes[place] = verdict === YES ? CODES.both : CODES.applies;
      else codes[place] = verdict;
    }
    return { codes, values: VALUES, isComplete: !codes.includes(UNSURE) };
  }

  /** For these rows, or for all. Throws DamagedBlock. */
  ofRows(block: OpenBlock, rows: Uint16Array | undefined): Coded {
    const filter = { block, isOver: allowanceOf(FILTER_MS) };
    return this.#codedOf(
      this.#query.filterBlock(filter),
      this.#applicable.filterBlock(filter),
      block.head.rows,
      rows,
    );
  }

  /** Null unless the summary decides each stream with YES in `mask`. Throws DamagedBlock. */
  ofStreams(summary: Summary, mask: Uint8Array): Coded | null {
    const verdictsOf = (syntax: Syntax): MatchMask => streamFilterOf(syntax).filter(summary);
    const coded = this.#codedOf(
      verdictsOf(this.#query.syntax),
      verdictsOf(this.#applicableStreams),
      summary.size,
    );
    return coded.codes?.some((verdict, stream) => verdict === UNSURE && mask[stream] === YES) ? null : coded;
  }
}
