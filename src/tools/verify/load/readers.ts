// The readers of a workload: one follows each logger, one reads the end of the log at random loggers, and one sends
// linearizable reads to the leader. They record every response and continue after any result.

import { pause } from '../../../common/lib/backoff.ts';
import { historyNow, type ReadCall } from '../history.ts';
import {
  type Answer,
  commitOnce,
  defaultTopicOnce,
  PAGE_ROWS,
  type ReadRequest,
  readOnce,
  Targets,
} from './calls.ts';
import type { Workload } from './types.ts';

const FOLLOW_WAIT_MS = 1000;
/** Pause between two reads, short compared to a takeover. */
const FOLLOW_PAUSE_MS = 20;
const LOCAL_PAUSE_MS = 50;
const LINEARIZABLE_PAUSE_MS = 100;
const FAILED_PAUSE_MS = 100;
/** Rows per read at the end of a log. */
const LOOK_ROWS = 20;
/** How far back a random read may start. */
const LOOK_BACK = 500;
/** How far below the last known commit offset a linearizable read starts. */
const LINEARIZABLE_BACK = 5;

/** A process that reads. Numbers its calls and records them. */
export class Reader {
  readonly process: string;
  readonly #workload: Workload;
  #calls = 0;

  constructor(role: string, workload: Workload) {
    this.process = `${workload.options.name}/${role}`;
    this.#workload = workload;
  }

  async read(
    logger: string,
    offset: ReadCall['offset'],
    limit: number,
    {
      consistency = 'local',
      waitMs = 0,
      group,
    }: Partial<Pick<ReadRequest, 'consistency' | 'waitMs' | 'group'>> = {},
  ): Promise<Answer> {
    const { http, path, recorder, options } = this.#workload;
    const start = historyNow();
    const asked = { logger, consistency, offset, ...(group !== undefined && { group }) };
    const answer = await readOnce(http, { ...asked, path, limit, waitMs, timeoutMs: options.callTimeoutMs });
    const { process } = this;
    recorder.read({ process, call: this.#calls++, start, end: historyNow(), ...asked, ...answer });
    return answer;
  }

  /** Commits an offset of the consumer group that is named after this process. */
  async commit(logger: string, topic: string, offset: number): Promise<void> {
    const { http, recorder, options } = this.#workload;
    const { process } = this;
    const start = historyNow();
    const asked = { group: process, offset };
    const answer = await commitOnce(http, logger, {
      ...asked,
      topic,
      partition: options.partition ?? 0,
      timeoutMs: options.callTimeoutMs,
    });
    recorder.line({
      type: 'commit',
      process,
      call: this.#calls++,
      start,
      end: historyNow(),
      ...asked,
      ...answer,
    });
  }
}

/** The offset for the next read. */
function nextOffset(next: number, { records, code, first }: Answer): number {
  const last = records.at(-1);
  if (last) return last[0] + 1;
  return code === 'offset-gone' && first !== undefined ? Math.max(next, first) : next;
}

/** Reads everything from `base` on from one logger, as it is committed. */
export async function follow(
  reader: Reader,
  logger: string,
  base: number,
  ending: AbortSignal,
): Promise<void> {
  for (let next = base; !ending.aborted;) {
    const answer = await reader.read(logger, next, PAGE_ROWS, { waitMs: FOLLOW_WAIT_MS });
    next = nextOffset(next, answer);
    await pause(answer.outcome === 'ok' ? FOLLOW_PAUSE_MS : FAILED_PAUSE_MS, ending);
  }
}

/** Reads the end of the log at a random logger, repeatedly. */
export async function look(
  reader: Reader,
  loggers: readonly string[],
  base: number,
  ending: AbortSignal,
): Promise<void> {
  const commits = new Map<string, number>();
  while (!ending.aborted) {
    const logger = loggers[Math.floor(Math.random() * loggers.length)] as string;
    const known = commits.get(logger) ?? base;
    const offset = Math.max(base, known - Math.floor(Math.random() * LOOK_BACK));
    const { commit } = await reader.read(logger, offset, LOOK_ROWS);
    if (commit !== null) commits.set(logger, commit);
    await pause(LOCAL_PAUSE_MS, ending);
  }
}

/** Reads the newest records from the leader. */
export async function readNewest(
  reader: Reader,
  urls: readonly string[],
  base: number,
  ending: AbortSignal,
): Promise<void> {
  const targets = new Targets(urls);
  for (let known = base; !ending.aborted;) {
    const offset = Math.max(base, known - LINEARIZABLE_BACK);
    const { commit, outcome } = await reader.read(targets.current, offset, LOOK_ROWS, {
      consistency: 'linearizable',
    });
    if (commit !== null) known = Math.max(known, commit);
    if (outcome !== 'ok') targets.failed();
    await pause(LINEARIZABLE_PAUSE_MS, ending);
  }
}

/** Reads everything from `base` on as a consumer group. It keeps no position, so each read shows the offset that the leader has. */
export async function consume(
  reader: Reader,
  { http, options }: Workload,
  base: number,
  ending: AbortSignal,
): Promise<void> {
  const targets = new Targets(options.targets);
  const how = { consistency: 'linearizable', waitMs: FOLLOW_WAIT_MS, group: reader.process } as const;
  let topic = options.topic ?? null;
  while (!ending.aborted) {
    topic ??= await defaultTopicOnce(http, targets.current, options.callTimeoutMs);
    const { records, outcome } = await reader.read(targets.current, base, PAGE_ROWS, how);
    const last = records.at(-1);
    if (last && topic !== null) await reader.commit(targets.current, topic, last[0] + 1);
    if (outcome !== 'ok') targets.failed();
    await pause(outcome === 'ok' ? FOLLOW_PAUSE_MS : FAILED_PAUSE_MS, ending);
  }
}

// The final read, which ends a recording: every logger is read up to the leader's commit offset. Only after this can a
// record be called lost.

const RETRY_MS = 200;
const WAIT_MS = 1000;

interface Committed {
  readonly commit: number;
  /** When the call that returned it began. */
  readonly start: number;
}

/** Gets the commit offset from the leader. Null if `signal` aborts first. */
export async function committedNow(
  { http, path, options: { targets: urls, callTimeoutMs: timeoutMs } }: Workload,
  signal: AbortSignal,
): Promise<Committed | null> {
  const targets = new Targets(urls);
  while (!signal.aborted) {
    const start = historyNow();
    const { commit, outcome } = await readOnce(http, {
      logger: targets.current,
      path,
      consistency: 'linearizable',
      offset: 'latest',
      limit: 1,
      waitMs: 0,
      timeoutMs,
    });
    if (outcome === 'ok' && commit !== null) return { commit, start };
    targets.failed();
    await pause(RETRY_MS, signal);
  }
  return null;
}

/**
 * Reads every logger to its end, or the leader if no loggers are given. For each, a line records how far the read got.
 */
export async function finalRead(workload: Workload, base: number, signal: AbortSignal): Promise<void> {
  const { options, recorder } = workload;
  const began = historyNow();
  const target = await committedNow(workload, signal);
  const hasLoggers = options.loggers.length > 0;
  // Without URLs of single loggers, any of them may answer, so read from the leader.
  const consistency = hasLoggers ? 'local' : 'linearizable';
  await Promise.all(
    (hasLoggers ? options.loggers : options.targets.slice(0, 1)).map(async (logger, index) => {
      const reader = new Reader(`final-${index}`, workload);
      const page = (offset: number) =>
        reader.read(logger, offset, PAGE_ROWS, { consistency, waitMs: WAIT_MS });
      const result = target
        ? await readWhole(page, base, target.commit, signal)
        : { from: base, to: base, complete: false, reason: 'no leader reported the commit offset' };
      const start = target?.start ?? began;
      recorder.line({ type: 'final', process: reader.process, logger, start, end: historyNow(), ...result });
    }),
  );
}

async function readWhole(
  page: (offset: number) => Promise<Answer>,
  base: number,
  end: number,
  signal: AbortSignal,
) {
  let from = base;
  let next = base;
  let last = '';
  while (next < end && !signal.aborted) {
    const answer = await page(next);
    if (answer.code === 'offset-gone' && next > from)
      return {
        from,
        to: next,
        complete: false,
        reason: 'retention deleted records before the final read reached them',
      };
    const at = nextOffset(next, answer);
    if (next === from && answer.records.length === 0) from = at;
    next = at;
    last = answer.code ?? (answer.outcome === 'ok' ? `commit ${answer.commit}` : answer.outcome);
    if (answer.outcome !== 'ok') await pause(RETRY_MS, signal);
  }
  if (next >= end) return { from, to: next, complete: true };
  return { from, to: next, complete: false, reason: `no more than ${next} of ${end} in time; last: ${last}` };
}
