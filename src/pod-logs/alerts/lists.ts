// Fetches the trouble list for the alert sender. An overloaded logger may manage only one search in a round, so a list needs no other.
import type { LogClient, SearchTrouble } from '../../client/index.ts';
import type { Unwatched } from '../../common/contract/collectors.ts';
import { isRemoteTopic, podPlaceOf, remoteTopicOf } from '../../common/contract/rbac.ts';
import { TROUBLE_PARAMETERS } from '../../common/contract/trouble.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { selects } from '../../common/security/index.ts';
import type { Names, Row } from './alert.ts';
import { type Selection, selectorOf } from './selection.ts';

export interface List {
  /** The ongoing problems, the worst first. */
  readonly rows: readonly Row[];
  /** Rows that the logger had no time to examine. They lack their cause, and their problem may be over. */
  readonly suspects: readonly Row[];
  /** The list has no room for some ongoing problems. */
  readonly isCut: boolean;
  /** A workload without a row is known to have no problem. */
  readonly isWhole: boolean;
  readonly description: string;
  readonly unwatched?: readonly Unwatched[] | undefined;
}

/** The share of the timeout for the search itself. The rest is for finding the leader. */
const SEARCH_SHARE = 0.8;
/** An overloaded logger responds long after the search's timeout. A late list is worth more than another attempt, which would be as late. */
export const patienceMsOf = (timeoutMs: number): number => 4 * timeoutMs;
/** New alerts wait this long for the names of the topics, and are then sent without their cause. */
const TOPICS_MS = 7000;
/** It is always true, but makes each row name its cluster even if the list covers only one. A label must not change when a second one appears. */
const ANY_CLUSTER = 'cluster:* OR NOT cluster:*';
/** A query has up to 4,096 characters and 128 terms. Each workload takes four terms, and the selection gets the rest. */
const RECHECK_MAX = { workloads: 20, characters: 3950 } as const;

/** The remote cluster whose lines a topic holds. */
export const remoteClusterOf = (topic = ''): string | undefined =>
  isRemoteTopic(topic) ? podPlaceOf(topic)?.shared.slice(remoteTopicOf('').length) : undefined;

/** A prefix leaves out the topics that the token cannot read, so a lost permission would look like the end of every problem. */
export async function requireReadable(
  client: Pick<LogClient, 'topics'>,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const readable = await client.topics({ signal });
  if (!readable.some(({ name }) => selects(topics, name)))
    throw new Error(`no topic that the token can read matches ${topics.join(', ')}`);
}

type Client = Pick<LogClient, 'searchTrouble' | 'topics'>;

const allOf = (...parts: readonly string[]): string =>
  parts.flatMap((part) => (['', '*'].includes(part.trim()) ? [] : `(${part})`)).join(' AND ');

/** A cause from the watcher has no example, so only the names of the topics show whether its cluster is a remote one. Without them, any may be. */
function withRemote(row: Row, remotes: readonly string[] | null): Row {
  const { cluster, example } = row;
  const suspected = remotes === null ? (cluster ?? '') : remotes.find((one) => one === (cluster ?? one));
  const remote = example?.topic === undefined ? suspected : remoteClusterOf(example.topic);
  return remote === undefined ? row : { ...row, remote };
}

export class Lists {
  readonly #client: Client;
  readonly #selection: Selection;
  readonly #timeoutMs: number;
  readonly #stop: AbortSignal;

  constructor(client: Client, selection: Selection, timeoutMs: number, stop: AbortSignal) {
    this.#client = client;
    this.#selection = selection;
    this.#timeoutMs = timeoutMs;
    this.#stop = stop;
  }

  #deadline(ms: number): AbortSignal {
    return AbortSignal.any([this.#stop, deadlineSignal(ms)]);
  }

  /** The list of all selected workloads. Calls `onOverdue` once the timeout has passed, and waits on. */
  async all(onOverdue = (): void => {}): Promise<List> {
    const overdue = setTimeout(onOverdue, this.#timeoutMs);
    const found = await this.#search('', patienceMsOf(this.#timeoutMs)).finally(() => clearTimeout(overdue));
    if (found.matches === 0 && found.trouble.length === 0)
      await requireReadable(this.#client, this.#selection.topics, this.#deadline(this.#timeoutMs));
    return await this.#listOf(found);
  }

  /** The list of as many of these workloads as fit into a query, beginning with the first. The next round waits for it, so it is not patient. */
  async only<Workload extends Names>(wanted: readonly Workload[]): Promise<[List, Workload[]]> {
    let characters = this.#selection.query.length;
    const asked = wanted.slice(0, RECHECK_MAX.workloads).filter((one) => {
      characters += selectorOf(one).length;
      return characters <= RECHECK_MAX.characters;
    });
    const found = await this.#search(asked.map(selectorOf).join(' OR '), this.#timeoutMs);
    return [await this.#listOf(found), asked];
  }

  #search(workloads: string, waitMs: number): Promise<SearchTrouble> {
    return this.#client.searchTrouble({
      query: allOf(this.#selection.query, workloads, ANY_CLUSTER),
      topics: this.#selection.topics,
      limit: TROUBLE_PARAMETERS.limit.max,
      // On a logger that is cut off from the others, all problems would seem to end.
      linearizable: true,
      timeoutMs: SEARCH_SHARE * this.#timeoutMs,
      signal: this.#deadline(waitMs),
    });
  }

  async #listOf(found: SearchTrouble): Promise<List> {
    const { trouble, troubleCount, complete, title, checked, unwatched } = found;
    const ongoing = trouble
      .filter((row) => row.ended === undefined && row.kind !== 'limited' && this.#selection.includes(row))
      .map(
        (row): Row => (this.#selection.mayBeMaintenance(row, Date.now()) ? { ...row, urgency: 'none' } : row),
      );
    // Limits, and problems that have ended, come last.
    const last = trouble.at(-1);
    const isCut = troubleCount > trouble.length && last?.ended === undefined && last?.kind !== 'limited';
    const remotes = ongoing.length === 0 ? [] : await this.#remotes();
    const clusters = new Set([...trouble, ...found.events].map(({ cluster }) => cluster));
    const isOnlyCluster = clusters.size === 1 && remotes?.length === 0;
    const rows = ongoing.map((row) =>
      withRemote({ ...row, ...(isOnlyCluster && { isOnlyCluster }) }, remotes),
    );
    const isExamined = ({ cause }: Row): boolean => complete || cause !== undefined;
    return {
      rows: rows.filter(isExamined),
      suspects: rows.filter((row) => !isExamined(row)),
      isCut,
      isWhole: complete && !isCut,
      description: `${title}. ${checked}`,
      unwatched,
    };
  }

  /** The remote clusters that have a topic. Null if the loggers do not name them in time. */
  async #remotes(): Promise<string[] | null> {
    const signal = this.#deadline(Math.min(this.#timeoutMs, TOPICS_MS));
    const topics = await this.#client.topics({ signal }).catch(() => null);
    return topics?.flatMap(({ name }) => remoteClusterOf(name) ?? []) ?? null;
  }
}
