// Fetches the trouble list for the alert sender.
import type { LogClient, SearchOptions, SearchTrouble } from '../client/index.ts';
import { isRemoteTopic, podPlaceOf, remoteTopicOf } from '../contract/rbac.ts';
import { TROUBLE_PARAMETERS } from '../contract/trouble.ts';
import { messageOf } from '../errors.ts';
import { deadlineSignal } from '../lib/deadline.ts';
import { selects } from '../security/index.ts';
import type { Names, Row } from './alert.ts';
import { type Selection, selectorOf, termOf } from './selection.ts';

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
}

/** The share of the timeout for the search itself. The rest is for finding the leader. */
const SEARCH_SHARE = 0.8;
/** A query has up to 4,096 characters and 128 terms. Each workload takes four terms, and the selection gets the rest. */
const RECHECK_MAX = { workloads: 20, characters: 4000 } as const;

/** The remote cluster whose lines a topic holds. */
export const remoteClusterOf = (topic = ''): string | undefined =>
  isRemoteTopic(topic) ? podPlaceOf(topic)?.shared.slice(remoteTopicOf('').length) : undefined;

/** A prefix leaves out the topics that the token cannot read, so a lost permission would look like the end of every problem. */
export async function requireReadable(
  client: LogClient,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const readable = await client.topics({ signal });
  if (!readable.some(({ name }) => selects(topics, name)))
    throw new Error(`no topic that the token can read matches ${topics.join(', ')}`);
}

export class Lists {
  readonly #client: LogClient;
  readonly #selection: Selection;
  readonly #timeoutMs: number;
  readonly #stop: AbortSignal;

  constructor(client: LogClient, selection: Selection, timeoutMs: number, stop: AbortSignal) {
    this.#client = client;
    this.#selection = selection;
    this.#timeoutMs = timeoutMs;
    this.#stop = stop;
  }

  #deadline(): AbortSignal {
    return AbortSignal.any([this.#stop, deadlineSignal(this.#timeoutMs)]);
  }

  /** The list of all selected workloads. */
  async all(): Promise<List> {
    const { query, topics } = this.#selection;
    const found = await this.#search(query);
    if (found.matches === 0) await requireReadable(this.#client, topics, this.#deadline());
    return await this.#listOf(found, query);
  }

  /** The list of as many of these workloads as fit into a query, beginning with the first. */
  async only<Workload extends Names>(wanted: readonly Workload[]): Promise<[List, Workload[]]> {
    let characters = this.#selection.query.length;
    const asked = wanted.slice(0, RECHECK_MAX.workloads).filter((one) => {
      characters += selectorOf(one).length;
      return characters <= RECHECK_MAX.characters;
    });
    const parts = [this.#selection.query, asked.map(selectorOf).join(' OR ')];
    const query = parts.flatMap((part) => (part.trim() === '' ? [] : `(${part})`)).join(' AND ');
    return [await this.#listOf(await this.#search(query), query), asked];
  }

  #search(query: string): Promise<SearchTrouble> {
    return this.#client.searchTrouble({
      query,
      topics: this.#selection.topics,
      limit: TROUBLE_PARAMETERS.limit.max,
      // On a logger that is cut off from the others, all problems would seem to end.
      linearizable: true,
      timeoutMs: SEARCH_SHARE * this.#timeoutMs,
      signal: this.#deadline(),
    });
  }

  async #listOf(found: SearchTrouble, query: string): Promise<List> {
    const { trouble, troubleCount, complete, title, checked } = found;
    const ongoing = trouble
      .filter((row) => row.ended === undefined && this.#selection.includes(row))
      .map(
        (row): Row => (this.#selection.mayBeMaintenance(row, Date.now()) ? { ...row, urgency: 'none' } : row),
      );
    // Problems that have ended come last.
    const isCut = troubleCount > trouble.length && trouble.at(-1)?.ended === undefined;
    const namesClusters = [...trouble, ...found.events].some(({ cluster }) => cluster !== undefined);
    const rows = await this.#withRemote(namesClusters ? ongoing : await this.#withCluster(ongoing, query));
    const isExamined = ({ cause }: Row): boolean => complete || cause !== undefined;
    return {
      rows: rows.filter(isExamined),
      suspects: rows.filter((row) => !isExamined(row)),
      isCut,
      isWhole: complete && !isCut,
      description: `${title}. ${checked}`,
    };
  }

  /** A cause from the state of a pod has no example, so only the names of the topics show whether its cluster is a remote one. */
  async #withRemote(rows: readonly Row[]): Promise<Row[]> {
    const isUnknown = ({ cause, example }: Row): boolean =>
      cause !== undefined && example?.topic === undefined;
    const topics = rows.some(isUnknown) ? await this.#client.topics({ signal: this.#deadline() }) : [];
    const remotes = new Set(topics.flatMap(({ name }) => remoteClusterOf(name) ?? []));
    return rows.map((row) => {
      // Without its cluster, a row may be from any.
      const suspected = [...remotes].find((one) => one === (row.cluster ?? one));
      const remote = isUnknown(row) ? suspected : remoteClusterOf(row.example?.topic);
      return remote === undefined ? row : { ...row, remote };
    });
  }

  /** Rows name their cluster only if the list covers several. A label must not change when a second cluster begins to send lines. */
  async #withCluster(rows: readonly Row[], query: string): Promise<readonly Row[]> {
    const sample = rows.find(({ example }) => example !== undefined) ?? rows[0];
    if (sample === undefined) return rows;
    const cluster = await this.#clusterOf(sample, query).catch((cause: unknown) => {
      throw new Error(`the cluster of the rows is unknown: ${messageOf(cause)}`, { cause });
    });
    if (!cluster) return rows;
    const term = termOf('cluster', cluster);
    return rows.map((row) => ({ ...row, cluster, isOnlyCluster: true, query: `${term} AND ${row.query}` }));
  }

  /** Reads one line of the row. Searches leave out pod states, so a row may have none, and then any line of the list has to do. */
  async #clusterOf({ example, query }: Row, ofList: string): Promise<string | undefined> {
    const common = { topics: this.#selection.topics, since: '24h', limit: 1, linearizable: true };
    const searches: SearchOptions[] = [{ query: `${query} AND NOT cluster:*` }, { query }, { query: ofList }];
    if (example?.topic)
      searches.unshift({ query, topics: [example.topic], since: example.time, until: example.time + 1 });
    const signal = this.#deadline();
    for (const search of searches)
      for await (const { records } of this.#client.search({ ...common, ...search, signal }))
        if (records[0] !== undefined) return records[0].source?.cluster;
    return undefined;
  }
}
