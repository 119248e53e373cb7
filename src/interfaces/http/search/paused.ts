// Keeps an aggregation that has reached its timeout until its client continues it with the cursor. It does no work meanwhile.
//
// A cursor only names a search. If this logger does not have it, the search begins again, so the answer is right after a failover too.
// Only a request with a cursor is kept: most programs never continue, and their searches would take the memory of others.
import { hash, randomUUID } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import { LRUCache } from 'lru-cache';
import { mapInTurns } from '../../../common/lib/turns.ts';
import { PAUSED_SEARCHES } from '../../../common/memory/queues.ts';
import { stateOf } from '../../../pod-logs/search/index.ts';
import { invalid } from '../request/parameters.ts';
import type { Deletion } from './oldest-lines.ts';
import type { SearchRun } from './run.ts';
import type { Scope } from './scope.ts';

const CURSOR = /^[\da-f-]{36}$/;

export interface Begun {
  readonly run: SearchRun;
  readonly scope: Scope;
  /** Those that a comparison was told of. */
  readonly deletions: readonly Deletion[];
  /** For a ranking: the timeout of the last request that had only rows to read. */
  readonly rowsTimeoutMs?: number | undefined;
}

/** What a request must have in common with the one that it continues. */
export interface Claim {
  /** Stands for caller, route, parameters and cursor. */
  readonly key: string;
  /** For each topic, what decides which lines the caller may read, and how they are read. */
  readonly topics: readonly string[];
}

/** Null without a cursor. Rejects with invalid-request. */
export async function claimOf(
  { url, query }: Pick<FastifyRequest, 'url' | 'query'>,
  scope: Scope,
): Promise<Claim | null> {
  const { timeout: _, ...parameters } = query as Readonly<Record<string, string>>;
  if (parameters.cursor === undefined) return null;
  if (!CURSOR.test(parameters.cursor))
    throw invalid('the parameter "cursor" must be the cursor from the last response of this endpoint');
  const topics = await mapInTurns(scope.topics, ({ topicId, name, partitions }) => {
    const states = partitions.map(stateOf).map((one) => [one.erasedBelow, one.keysErasedBy, one.reading]);
    return JSON.stringify([topicId, scope.sinceMsOf(name), states]);
  });
  const question = [scope.caller, url.split('?')[0], Object.entries(parameters).sort()];
  return { key: hash('sha256', JSON.stringify(question)), topics };
}

export const cursorFor = ({ query }: FastifyRequest): string =>
  (query as { readonly cursor?: string }).cursor ?? randomUUID();

export class PausedSearches {
  readonly #searches = new LRUCache<string, Begun & Pick<Claim, 'topics'>>({
    max: PAUSED_SEARCHES.max,
    ttl: PAUSED_SEARCHES.keptMs,
    ttlAutopurge: true,
    dispose({ run }, _, reason) {
      if (reason !== 'delete') run[Symbol.dispose]();
    },
  });

  /** Takes over the run. */
  pause({ key, topics }: Claim, begun: Begun): void {
    this.#searches.set(key, { ...begun, topics });
  }

  /** The caller takes over the run. Access control: null if the search may have counted a line that this request would not find. */
  resume({ key, topics }: Claim): Begun | null {
    const paused = this.#searches.get(key);
    if (paused === undefined) return null;
    this.#searches.delete(key);
    const readable = new Set(topics);
    if (paused.topics.every((topic) => readable.has(topic))) return paused;
    paused.run[Symbol.dispose]();
    return null;
  }
}
