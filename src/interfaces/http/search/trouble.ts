// GET /search/trouble. Open pages ask the same question again and again, so callers who may read the same lines share an answer.
import { hash } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { LRUCache } from 'lru-cache';
import { blindnessText, type Unwatched } from '../../../common/contract/collectors.ts';
import { isRemoteTopic, podPlaceOf, remoteTopicOf } from '../../../common/contract/rbac.ts';
import {
  atLeast,
  type SearchTrouble,
  TROUBLE_PARAMETERS,
  TROUBLE_UNKNOWN,
  type TroubleRow,
} from '../../../common/contract/trouble.ts';
import { LoggerError } from '../../../common/errors.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import type { ApiContext } from '../context.ts';
import { throwIfRevoked, within } from '../reading/readers.ts';
import { DEADLINES } from './deadlines.ts';
import { deletionHints, deletionsOf } from './deletions.ts';
import type { Deletion } from './oldest-lines.ts';
import { hintsOf } from './query-hints.ts';
import { type TroubleRequest, troubleRequestOf } from './request.ts';
import { SearchRun, unlessAborted } from './run.ts';
import { type Scope, scopeOf } from './scope.ts';
import { withScopeHints } from './scope-hints.ts';
import { withSharedLines } from './shared-lines.ts';

/** An answer with the default limit has up to 500 KB. */
const SHARED_MAX = 16;
/** Trouble that shows this soon after the oldest kept line may have begun before it. */
const EDGE_MS = 60_000;

interface Shared {
  readonly startMs: number;
  /** Null if the search failed, or its caller left. */
  readonly answer: Promise<SearchTrouble | null>;
}

/** Names the question and the lines that the caller may read. A deletion or an erasure changes it. */
export async function answerKeyOf({ question }: TroubleRequest, scope: Scope): Promise<string> {
  const topics = await mapInTurns(scope.topics, ({ topicId, name, partitions }) => {
    const starts = partitions.map(
      ({ offsets, erasedBelow, keysErasedBy }) => `${offsets.first} ${erasedBelow} ${keysErasedBy}`,
    );
    return `${topicId} ${scope.sinceMsOf(name)} ${starts}`;
  });
  return hash('sha256', JSON.stringify([question, 'patterns' in scope, topics]));
}

/** The topics of the scope that hold the lines of a remote cluster, or of the local one. */
function topicsByCluster({ topics }: Scope): (remote?: string | null) => Scope['topics'] | undefined {
  const byCluster = Map.groupBy(topics, ({ name }) =>
    isRemoteTopic(name) ? podPlaceOf(name)?.shared : null,
  );
  return (remote) => byCluster.get(remote ? remoteTopicOf(remote) : null);
}

/** The leader knows only which collectors are silent now, which says nothing about an earlier `until`. */
function withUnheard(wanted: TroubleRequest, scope: Scope, { unheard }: ApiContext): TroubleRequest {
  const all = wanted.isPresent ? unheard() : [];
  if (all.length === 0) return wanted;
  const topicsOf = topicsByCluster(scope);
  const searched = all.flatMap((cluster) => {
    const own = topicsOf(cluster.remote);
    return own ? { ...cluster, topicIds: own.map(({ topicId }) => topicId) } : [];
  });
  return { ...wanted, output: { ...wanted.output, unheard: searched } };
}

/** A blind list stays complete, because the alerts about other problems must still resolve. The caller learns only of clusters that it may read. */
function withUnwatched(answer: SearchTrouble, scope: Scope, all: readonly Unwatched[]): SearchTrouble {
  if (all.length === 0) return answer;
  const topicsOf = topicsByCluster(scope);
  const unwatched = all.filter(({ cluster }) => topicsOf(cluster) !== undefined);
  const blind = unwatched.filter((one) => one.blind);
  if (blind.length === 0) return unwatched.length === 0 ? answer : { ...answer, unwatched };
  const checked = `${blindnessText(blind)}. ${answer.checked}`;
  return { ...answer, title: titleWithGap(answer), checked, unwatched };
}

/** For a scope that lacks topics which the caller expects. */
function withGap(answer: SearchTrouble, { gap }: Scope): SearchTrouble {
  if (gap === null) return answer;
  const checked = `${answer.checked} Topics are missing: ${gap.message}`;
  return { ...answer, title: titleWithGap(answer), checked, complete: false };
}

/** A logger with too many long searches stops this one halfway. The rows that it has found by then must still reach the alert sender. */
async function answerOf(run: SearchRun, inTime: AbortSignal): Promise<SearchTrouble> {
  let refusal: LoggerError | null = null;
  try {
    await run.advance(inTime);
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'too-many-requests') throw error;
    refusal = error;
  }
  const answer = { ...(await run.aggregation()), ...run.progress } as SearchTrouble;
  if (refusal === null) return answer;
  if (answer.trouble.length === 0) throw refusal;
  return { ...answer, checked: `${answer.checked} The logger runs too many long searches.`, complete: false };
}

async function search(
  { searches }: ApiContext,
  scope: Scope,
  wanted: TroubleRequest,
  left: AbortSignal,
): Promise<SearchTrouble> {
  using run = await SearchRun.begin(searches, scope, wanted);
  // The clock starts here, as the thread's does. A busy logger could otherwise use up the time before it has read any verdict.
  const inTime = within(DEADLINES.trouble(wanted.timeoutMs).abortMs, left);
  const answer = await answerOf(run, inTime);
  const outcome = { isEmpty: answer.matches === 0 && answer.trouble.length === 0, hasDoubts: run.hasDoubts };
  const found = await unlessAborted(hintsOf(searches, scope, wanted, outcome, inTime), inTime);
  const deletions = await deletionsOf(searches, scope, wanted, inTime);
  const { sinceMs } = wanted.output.period;
  const hints = [
    ...(found?.hints ?? []),
    ...deletionHints(deletions.filter(({ timeMs }) => timeMs > sinceMs)),
  ];
  const trouble = answer.trouble.map((row) => afterDeletions(row, deletions, sinceMs));
  return { ...answer, trouble, ...(hints.length > 0 && { hints }) };
}

/** Whether the topic may have had lines of the row's workload. The example shows where a pod's lines are stored. */
function mayHoldLinesOf({ namespace, example }: TroubleRow, topic: string): boolean {
  const [place, known] = [podPlaceOf(topic), podPlaceOf(example?.topic ?? '')];
  if (known !== null && place?.shared !== known.shared) return false;
  return !place?.namespace || place.namespace === namespace;
}

/** Trouble is new only if kept lines show that it was absent at the start of the period. */
function afterDeletions(row: TroubleRow, deletions: readonly Deletion[], sinceMs: number): TroubleRow {
  const own = deletions.find(({ topic }) => mayHoldLinesOf(row, topic.name));
  if (own === undefined) return row;
  const orEarlier = row.orEarlier || Math.abs(row.since - own.timeMs) < EDGE_MS;
  return { ...row, orEarlier, new: row.new && !orEarlier && own.timeMs <= sinceMs };
}

/** The collector may store some namespaces in topics that the patterns do not select. */
const selectionOf = (scope: Scope): string =>
  'patterns' in scope && !scope.patterns.includes('*')
    ? scope.patterns.length === 1 && !scope.patterns[0]?.endsWith('*')
      ? ` Only the topic ${scope.patterns[0]} was searched.`
      : ` Only the topics ${scope.patterns.join(', ')} were searched.`
    : '';

/** For a list that may lack rows. The title of an incomplete search says already that there may be more. */
function titleWithGap({ title, trouble, complete }: SearchTrouble): string {
  if (!trouble.some(({ ended }) => ended === undefined)) return TROUBLE_UNKNOWN;
  return complete ? atLeast(title) : title;
}

export function troubleHandlerOf(context: ApiContext) {
  const recent = new LRUCache<string, Shared>({
    max: SHARED_MAX,
    ttl: TROUBLE_PARAMETERS.maxAgeMs,
    ttlAutopurge: true,
  });

  async function sharedSearch(
    scope: Scope,
    wanted: TroubleRequest,
    left: AbortSignal,
  ): Promise<SearchTrouble> {
    const key = await answerKeyOf(wanted, scope);
    const known = recent.get(key);
    if (known !== undefined && performance.now() - known.startMs < wanted.maxAgeMs) {
      const answer = await unlessAborted(known.answer, left);
      if (answer !== null) return answer;
    }
    const own = search(context, scope, withUnheard(wanted, scope, context), left);
    const answer = own.then((found) => (left.aborted ? null : found)).catch(() => null);
    if (wanted.output.limit <= TROUBLE_PARAMETERS.limit.default)
      recent.set(key, { startMs: performance.now(), answer });
    return await own;
  }

  return async (request: FastifyRequest, reply: FastifyReply): Promise<SearchTrouble> => {
    const wanted = troubleRequestOf(request, context.bounds.searchMs);
    const selected = await scopeOf(request, context.service);
    const left = await context.searchReaders.enter(reply.raw);
    const scope = await withSharedLines(selected, wanted, context.searches);
    const found = await sharedSearch(scope, wanted, left);
    const answer = {
      ...found,
      ...withScopeHints(found, scope, wanted.query, context.service),
      checked: found.checked + selectionOf(scope),
    };
    throwIfRevoked(left);
    reply.header('cache-control', 'no-store');
    return withUnwatched(withGap(answer, scope), scope, wanted.isPresent ? context.unwatched() : []);
  };
}
