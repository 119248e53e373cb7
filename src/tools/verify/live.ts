// Checks a running log. All loggers are read in parallel, partition by partition and page by page, up to the lowest commit offset among them. They
// must return the same records, without gaps, and with epochs and timestamps that never fall. In a compacted topic, a
// logger may lack a record whose key has a later one.

import { isDeepStrictEqual } from 'node:util';
import { type ClientOptions, LogClient, type ReadRecord } from '../../client/index.ts';
import type { Status, TopicInfo } from '../../common/contract/index.ts';
import { messageOf } from '../../common/errors.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import type { LoggerAccess } from './load/types.ts';
import { Removed } from './removed.ts';
import { Findings, type Report } from './report.ts';

const PAGE_ROWS = 1000;
/** Skip the other members after this time: they may be reachable only from inside the cluster. */
const OTHERS_TIMEOUT_MS = 5000;

export interface LiveOptions extends LoggerAccess, Pick<ClientOptions, 'onRetry' | 'topic' | 'partition'> {
  readonly loggers: readonly string[];
  /** Deadline of each page, for all loggers together. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

interface Log {
  readonly logger: string;
  readonly client: LogClient;
  /** Records that were read but not compared yet, the next one last. */
  held: ReadRecord[];
  /** Where its next page begins, and whether the last one was of a compacted part. */
  next: number;
  mayHaveGaps: boolean;
}

/**
 * If the given URLs all lead to one logger, the other members are read too, at the addresses in its status. If one of
 * those cannot be read, the verdict is `unknown`. Rejects with ClientError if a logger that was given cannot be read.
 */
export async function verifyLive(options: LiveOptions): Promise<Report> {
  const { loggers, timeoutMs, signal } = options;
  const logs: Log[] = [];
  const findings = new Findings();
  const deadline = () => AbortSignal.any([signal, deadlineSignal(timeoutMs)]);
  try {
    for (const logger of loggers) logs.push(logOf(logger, options));
    const limits = deadline();
    const named = await Promise.all(logs.map(({ client }) => client.status({ signal: limits })));
    const { others, notes } = await othersOf(named, options);
    logs.push(...others.map(({ log }) => log));
    const statuses = [...named, ...others.map(({ status }) => status)];
    const offsets =
      options.topic === undefined
        ? statuses.map(({ offsets }) => [offsets])
        : await offsetsOf(options.topic, logs, deadline());
    const total = Math.max(...offsets.map(({ length }) => length));
    const compared: Compared[] = [];
    for (const partition of options.partition === undefined ? Array(total).keys() : [options.partition]) {
      const where = total > 1 ? `partition ${partition}: ` : '';
      const ranges = offsets.map((each) => each[partition]);
      if (!ranges.every((range) => range !== undefined)) {
        notes.push(`not all loggers have partition ${partition}, so it was not compared`);
        continue;
      }
      const from = Math.max(...ranges.map(({ first }) => first));
      const to = Math.max(from, Math.min(...ranges.map(({ commit }) => commit)));
      if (to === from && ranges.some(({ commit }) => commit > 0))
        notes.push(`${where}there is no record that all loggers hold, so none was compared`);
      const add: Findings['add'] = (kind, text, evidence) => findings.add(kind, where + text, evidence);
      await compareAll(logs, { partition, from, to }, { add }, deadline);
      compared.push({ partition, from, to });
    }
    return reportOf(logs, compared, total > 1, findings, notes);
  } finally {
    await Promise.all(logs.map(({ client }) => client.close()));
  }
}

/** The offsets of each partition of a topic, at each logger. */
async function offsetsOf(
  topic: string,
  logs: readonly Log[],
  signal: AbortSignal,
): Promise<TopicInfo['partitions'][]> {
  const topics = await Promise.all(logs.map(({ client }) => client.topic(topic, { signal })));
  return topics.map(({ partitions }) => partitions);
}

interface Compared {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

async function compareAll(
  logs: readonly Log[],
  range: Compared,
  findings: Pick<Findings, 'add'>,
  deadline: () => AbortSignal,
): Promise<void> {
  let before: ReadRecord | null = null;
  const removed = new Removed();
  for (const log of logs) Object.assign(log, { held: [], next: range.from });
  for (let expected = range.from; ;) {
    if (logs.some((log) => log.held.length === 0 && log.next < range.to)) await fill(logs, range, deadline());
    const offset = Math.min(...logs.map(({ held }) => held.at(-1)?.offset ?? range.to));
    if (offset >= range.to) break;
    // Only a logger that has compacted may lack a record.
    const having = logs.filter(({ held, mayHaveGaps }) => !mayHaveGaps || held.at(-1)?.offset === offset);
    const present = having.filter(({ held }) => held.length > 0);
    const record = compare(
      present,
      having.every((log) => log.mayHaveGaps) ? offset : expected,
      before,
      findings,
    );
    removed.see(record, logs.find((log) => !having.includes(log))?.logger);
    for (const { held } of present) held.pop();
    before = record;
    expected = offset + 1;
  }
  const lost = await removed.unexplained((logs[0] as Log).client, range, deadline);
  for (const { record, logger } of lost)
    findings.add('lost', `${logger} lacks offset ${record.offset}, the last record of its key`, () => [
      { file: logger, line: record.offset, text: shown(record) },
    ]);
}

function logOf(logger: string, { token, ca, topic, onRetry, timeoutMs }: LiveOptions): Log {
  const options = {
    ...(token && { token }),
    ...(ca && { ca }),
    ...(topic !== undefined && { topic }),
    ...(onRetry && { onRetry }),
  };
  return {
    logger,
    client: new LogClient({ target: logger, maxTimeoutMs: timeoutMs, ...options }),
    held: [],
    next: 0,
    mayHaveGaps: false,
  };
}

interface Others {
  readonly others: readonly { readonly log: Log; readonly status: Status }[];
  /** The members that were not compared, with the reasons. */
  readonly notes: string[];
}

/** Returns none if several loggers were given: the user chose them. */
async function othersOf(named: readonly Status[], options: LiveOptions): Promise<Others> {
  const [one] = named;
  const notes: string[] = [];
  if (one === undefined || named.some(({ id }) => id !== one.id)) return { others: [], notes };
  const { loggers, signal, timeoutMs } = options;
  const limit = AbortSignal.any([signal, deadlineSignal(Math.min(timeoutMs, OTHERS_TIMEOUT_MS))]);
  const isSecure = loggers.some((url) => url.startsWith('https:'));
  const found = one.members
    .filter(({ id }) => id !== one.id)
    .map(async ({ id, api }) => {
      const skip = (why: string): null => {
        notes.push(`${id} was not compared: ${why}; name its URL too`);
        return null;
      };
      if (api === null) return skip('its address is not known');
      // If the user chose TLS, send neither the token nor records in the clear.
      if (isSecure && !api.startsWith('https:')) return skip(`${api} is not an https:// URL`);
      const log = logOf(api, options);
      try {
        return { log, status: await log.client.status({ signal: limit }) };
      } catch (error) {
        await log.client.close();
        signal.throwIfAborted();
        return skip(`${api}: ${messageOf(error)}`);
      }
    });
  return { others: (await Promise.all(found)).filter((other) => other !== null), notes };
}

/** Reads until every log holds a record, or has none left. */
async function fill(logs: readonly Log[], { partition, to }: Compared, signal: AbortSignal): Promise<void> {
  await Promise.all(
    logs.map(async (log) => {
      while (log.held.length === 0 && log.next < to) {
        const limit = Math.min(PAGE_ROWS, to - log.next);
        const {
          records,
          next,
          mayHaveGaps = false,
        } = await log.client.read({ offset: log.next, limit, partition, signal });
        Object.assign(log, { held: records.toReversed(), next, mayHaveGaps });
      }
    }),
  );
}

function compare(
  logs: readonly Log[],
  offset: number,
  before: ReadRecord | null,
  findings: Pick<Findings, 'add'>,
): ReadRecord {
  const [first, ...rest] = logs as [Log, ...Log[]];
  const record = first.held.at(-1) as ReadRecord;
  const evidence = (log: Log) => ({
    file: log.logger,
    line: offset,
    text: shown(log.held.at(-1) as ReadRecord),
  });
  if (record.offset !== offset)
    findings.add('hole', `offset ${record.offset} where ${offset} should be`, () => [evidence(first)]);
  for (const other of rest) {
    if (isDeepStrictEqual(other.held.at(-1), record)) continue;
    const same = isDeepStrictEqual(other.held.at(-1)?.value, record.value);
    findings.add(
      same ? 'record-changed' : 'two-values',
      `${first.logger} and ${other.logger} differ at offset ${offset}`,
      () => [evidence(first), evidence(other)],
    );
  }
  if (before && record.epoch < before.epoch)
    findings.add(
      'epoch-falls',
      `epoch ${before.epoch} before offset ${offset}, ${record.epoch} there`,
      () => [evidence(first)],
    );
  if (before && record.timestampMs < before.timestampMs)
    findings.add(
      'time-falls',
      `timestamp ${before.timestampMs} before offset ${offset}, ${record.timestampMs} there`,
      () => [evidence(first)],
    );
  return record;
}

const SHOWN_CHARACTERS = 80;

function shown({ offset, epoch, timestampMs, value }: ReadRecord): string {
  const text = value instanceof Uint8Array ? `base64:${Buffer.from(value).toString('base64')}` : value;
  const shownText = text === null ? 'no value' : JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
  return `offset ${offset}, epoch ${epoch}, timestamp ${timestampMs}: ${shownText}`;
}

function reportOf(
  logs: readonly Log[],
  compared: readonly Compared[],
  hasSeveral: boolean,
  findings: Findings,
  notes: readonly string[],
): Report {
  const { anomalies, counts } = findings;
  return {
    verdict: anomalies.length > 0 ? 'invalid' : notes.length > 0 ? 'unknown' : 'valid',
    anomalies,
    counts,
    summary: {
      files: [],
      appends: { ok: 0, refused: 0, unknown: 0 },
      unknownStored: 0,
      reads: 0,
      offsets: compared.reduce((sum, { from, to }) => sum + to - from, 0),
      finals: compared.flatMap(({ partition, from, to }) =>
        logs.map(({ logger }) => ({
          logger: hasSeveral ? `${logger}, partition ${partition}` : logger,
          from,
          to,
          complete: true,
        })),
      ),
      expired: 0,
      unread: 0,
    },
    notes,
  };
}
