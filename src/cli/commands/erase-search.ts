// Finds the lines for dlog erase --matching: all of them, or it rejects. It keeps only their offsets, and a few samples.
import { ClientError, type FoundRecord } from '../../client/index.ts';
import { ERASED_TEXT, LINE_ERASURE_LIMITS, type PartitionLines } from '../../common/contract/erasure.ts';
import type { TopicInfo } from '../../common/contract/index.ts';
import { AUDIT_TOPIC } from '../../common/contract/rbac.ts';
import type { SearchHint } from '../../common/contract/search.ts';
import { grouped } from '../../common/lib/text.ts';
import { selects } from '../../common/security/index.ts';
import { deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { countToEnd } from './counting.ts';
import type { NewestLine } from './erase-read-back.ts';
import { isErased, placeOfSecret, textsOf } from './erase-records.ts';
import type { Secret } from './erase-secret.ts';
import { ONLY_VALUES } from './erase-secret-file.ts';
import type { SearchContext } from './matching.ts';
import { SearchPages } from './search-pages.ts';

const SAMPLES = 5;
const SAMPLE_CHARS = 160;
const PODS_MAX = 1000;
/** Their names fit into a URL. */
const TOPICS_PER_CHECK = 40;
/** The other hints may quote a part of a line. */
const HINTS_WITHOUT_TEXT = ['unknown-field', 'foreign-syntax', 'higher-level', 'deleted-period'];
const OTHER_WAYS =
  "select other topics with --topic, such as --topic 'pods*'. To erase from this topic, run dlog erase TOPIC with --through, or run it after you write tombstones or delete the topic: docs/reference/erasure.md";

export interface Sample {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly time: number;
  readonly source: string;
  /** Left out if there is a secret, which the line may also have in another encoding. */
  readonly line?: string;
}

export interface Found {
  readonly lines: LineSet;
  readonly samples: Sample[];
  /** The match with the highest offset, by partition. */
  readonly newest: Map<string, NewestLine>;
  /** The node of each pod that printed a line, by `namespace/pod`. */
  readonly pods: Map<string, string | null>;
  readonly hints: Map<string, SearchHint>;
  /** Lines that have the secret only in their source. */
  inSource: number;
  /** The topics that were searched, and the names of those in which the query has found lines. */
  readonly topics: readonly TopicInfo[];
  readonly readTopics: Set<string | undefined>;
  /** All lines that the query has found, and those of them that are already erased, which it can find by their source. */
  read: number;
  erased: number;
  /** With a secret: how many of `lines` contain each of its lines. */
  readonly byLine: FileLineCount[] | undefined;
}

export interface FileLineCount {
  readonly file: number;
  readonly line: number;
  matches: number;
}

function tooMany(limit: keyof typeof LINE_ERASURE_LIMITS): CliError {
  const most = grouped(LINE_ERASURE_LIMITS[limit]);
  return new CliError('usage', `nothing was changed: the matches exceed the limit of ${most} ${limit}`, {
    hint: 'erase them in several parts, with --since, --until or --topic',
  });
}

/** Throws as soon as it has more than one request may name. */
export class LineSet {
  readonly #partitions = new Map<string, Omit<PartitionLines, 'offsets'> & { offsets: Set<number> }>();
  readonly #topics = new Set<string>();
  size = 0;

  add({ topic, topicId, partition }: Omit<PartitionLines, 'offsets'>, offset: number): void {
    const key = `${topicId} ${partition}`;
    const lines = this.#partitions.get(key) ?? { topic, topicId, partition, offsets: new Set() };
    if (lines.offsets.has(offset)) return;
    lines.offsets.add(offset);
    this.#partitions.set(key, lines);
    this.#topics.add(topic);
    this.size += 1;
    if (this.size > LINE_ERASURE_LIMITS.lines) throw tooMany('lines');
    if (this.#topics.size > LINE_ERASURE_LIMITS.topics) throw tooMany('topics');
    if (this.#partitions.size > LINE_ERASURE_LIMITS.partitions) throw tooMany('partitions');
  }

  /** By topic and partition, with rising offsets. */
  list(): PartitionLines[] {
    return [...this.#partitions.values()]
      .map((one) => ({ ...one, offsets: [...one.offsets].sort((a, b) => a - b) }))
      .sort((a, b) => a.topic.localeCompare(b.topic, 'en') || a.partition - b.partition);
  }
}

const incomplete = (why: string): CliError =>
  new CliError('not-in-time', `nothing was changed: ${why}`, { hint: 'run the command again' });

export async function topicsNow(context: SearchContext): Promise<readonly TopicInfo[]> {
  const onPartial = (): never => {
    throw incomplete('Kubernetes has not yet decided which topics you may read');
  };
  return await context.client.topics({ onPartial, signal: deadlineOf(context) });
}

export async function findLines(context: SearchContext, secret: Secret | undefined): Promise<Found> {
  const { contains, containsValue } = secret ?? {};
  // Before the search and again after it, so that an offset is never given the id of another topic with that name.
  const topics = await topicsNow(context);
  const selected = topics.filter(
    ({ name }) => name !== AUDIT_TOPIC && selects(context.matches.topics ?? [], name),
  );
  await requireReadable(context, selected);
  if (contains === undefined) await requireFew(context);
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  const found: Found = {
    lines: new LineSet(),
    samples: [],
    newest: new Map(),
    pods: new Map(),
    hints: new Map(),
    inSource: 0,
    topics: selected,
    readTopics: new Set(),
    read: 0,
    erased: 0,
    byLine: secret?.lines.map(({ file, line }) => ({ file, line, matches: 0 })),
  };
  let withValueOnly = 0;
  const pages = new SearchPages(context, context.invocation.timeoutMs);
  const wanted = { limit: Number.POSITIVE_INFINITY, linearizable: true, podStates: true, largePages: true };
  for await (const { records, hints = [] } of pages.read(wanted)) {
    for (const hint of hints)
      if (!contains || (HINTS_WITHOUT_TEXT.includes(hint.code) && !contains(JSON.stringify(hint))))
        found.hints.set(hint.detail, hint);
    for (const record of records) {
      const wasErased = isErased(record);
      found.read += 1;
      found.readTopics.add(record.topic);
      if (wasErased) found.erased += 1;
      const place = contains ? placeOfSecret(record, contains) : wasErased ? null : 'line';
      if (place === 'source') found.inSource += 1;
      if (place === 'line') take(found, record, byName.get(record.topic ?? ''), secret);
      else if (containsValue && placeOfSecret(record, containsValue) === 'line') withValueOnly += 1;
    }
  }
  if (!pages.isComplete) throw incomplete('the search is incomplete');
  if (withValueOnly > 0)
    throw new CliError(
      'usage',
      `nothing was changed: ${counted(withValueOnly, 'line')} would keep a part of the file's text, such as a value without its name`,
      { hint: `${ONLY_VALUES}. If the whole line of the file is the secret, add --verbatim` },
    );
  const ids = new Set((await topicsNow(context)).map(({ id }) => id));
  const replaced = found.lines.list().find(({ topicId }) => !ids.has(topicId));
  if (replaced) throw incomplete(`the topic ${replaced.topic} was deleted during the search`);
  return found;
}

function take(found: Found, record: FoundRecord, info: TopicInfo | undefined, secret?: Secret): void {
  const contains = secret?.contains;
  const { partition, offset, timeMs, source = {} } = record;
  if (info === undefined) throw incomplete(`the topic ${record.topic} was created during the search`);
  const topic = info.name;
  if (info.settings['otlp.format'] !== 'line')
    throw new CliError(
      'usage',
      `nothing was changed: offset ${offset} in partition ${partition} of ${topic} matches, but only lines in topics with otlp.format=line can be erased one by one`,
      { hint: OTHER_WAYS },
    );
  found.lines.add({ topic, topicId: info.id, partition }, offset);
  if (secret && found.byLine)
    for (const at of new Set(textsOf(record).flatMap(secret.linesIn)))
      (found.byLine[at] as FileLineCount).matches += 1;
  const key = `${info.id} ${partition}`;
  if (offset > (found.newest.get(key)?.offset ?? -1))
    found.newest.set(key, { topic, partition, offset, timestampMs: record.timestampMs });
  const shown = (name: string): string => (contains?.(name) ? '(hidden)' : name);
  const pod = source.pod && shown([source.namespace, source.pod].filter(Boolean).join('/'));
  // The pod has not printed its Events.
  if (pod && source.stream !== 'event' && found.pods.size < PODS_MAX)
    found.pods.set(pod, source.node ? shown(source.node) : null);
  if (found.samples.length === SAMPLES) return;
  const text = record.line ?? (typeof record.value === 'string' ? record.value : record.message);
  const line = contains ? {} : { line: text.slice(0, SAMPLE_CHARS).toWellFormed() };
  found.samples.push({
    topic,
    partition,
    offset,
    time: timeMs,
    source: pod || shown(source.service ?? ''),
    ...line,
  });
}

/** A prefix silently leaves out the topics that the caller may not read, but a name is refused. Whoever may erase can list them all. */
async function requireReadable(context: SearchContext, topics: readonly TopicInfo[]): Promise<void> {
  const { client } = context;
  const names = topics.map(({ name }) => name);
  try {
    for (let at = 0; at < names.length; at += TOPICS_PER_CHECK) {
      const some = names.slice(at, at + TOPICS_PER_CHECK);
      await client.search({ topics: some, limit: 1, linearizable: true, signal: deadlineOf(context) }).next();
    }
  } catch (error) {
    if (!(error instanceof ClientError && error.code === 'forbidden')) throw error;
    throw new CliError('usage', `nothing was changed: the search would miss topics: ${error.message}`, {
      hint: 'use a token that may read all topics, or select topics with --topic',
    });
  }
}

/** A count is far faster than reading the lines. If it is too low, `LineSet` still keeps the limit. */
async function requireFew(context: SearchContext): Promise<void> {
  const { lines } = LINE_ERASURE_LIMITS;
  const { query: typed } = context.matches;
  // The second count takes longer, and an error in its query would not be where the user has typed it.
  for (const query of [typed, `(${typed}) AND NOT message:="${ERASED_TEXT}"`]) {
    const { matches } = await countToEnd(
      context,
      (request) => context.client.searchCounts({ ...request, query, buckets: 1, linearizable: true }),
      { sample: lines + 1 },
    );
    if (matches <= lines) return;
  }
  throw tooMany('lines');
}
