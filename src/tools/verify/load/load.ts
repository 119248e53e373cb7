// The workload: producers, appenders and readers run at the same time and record every call; the final read follows. It
// continues when the log is unavailable: calls are then refused or unknown.
import { accessOf, Http, inPartition, pathOfTopic, ROOT } from '../../../client/internal.ts';
import { VERSION } from '../../../common/version.ts';
import { HISTORY_VERSION, historyNow, type SummaryLine } from '../history.ts';
import { committedNow, consume, finalRead, follow, look, Reader, readNewest } from './readers.ts';
import { Recorder, type Sink } from './recorder.ts';
import type { LoadOptions, LoggerAccess, Workload } from './types.ts';
import { append, produce } from './writers.ts';

const CONNECT_TIMEOUT_MS = 1000;
const MS_PER_SECOND = 1000;

/**
 * Runs until `signal` aborts or the time is over. Resolves after the final read with the summary, which is also the
 * last line of the history. Rejects if the history cannot be written.
 */
export async function load(
  options: LoadOptions,
  sink: Sink,
  signal: AbortSignal,
  access: LoggerAccess = {},
): Promise<SummaryLine> {
  const http = new Http(CONNECT_TIMEOUT_MS, accessOf(access));
  const recorder = new Recorder(sink);
  const path = inPartition(
    `${options.topic === undefined ? ROOT : pathOfTopic(options.topic)}/log`,
    options.partition ?? 0,
  );
  const ending = new AbortController();
  const end = (): void => ending.abort();
  signal.addEventListener('abort', end, { once: true });
  if (signal.aborted) end();
  try {
    return await record({ options, access, http, path, recorder }, ending);
  } finally {
    signal.removeEventListener('abort', end);
    await http.close();
  }
}

async function record(workload: Workload, ending: AbortController): Promise<SummaryLine> {
  const { options, recorder } = workload;
  const start = historyNow();
  const begin = await committedNow(workload, ending.signal);
  const base = options.base ?? begin?.commit ?? null;
  const { name, ...settings } = options;
  recorder.line({
    type: 'history',
    version: HISTORY_VERSION,
    name,
    started: historyNow(),
    base,
    settings: { program: VERSION, ...settings },
  });
  const timer =
    options.seconds === null ? null : setTimeout(() => ending.abort(), options.seconds * MS_PER_SECOND);
  if (base !== null) await runAll(workload, base, ending);
  if (timer) clearTimeout(timer);
  if (base !== null && options.finalTimeoutMs > 0)
    await finalRead(workload, base, AbortSignal.timeout(options.finalTimeoutMs));
  const summary = recorder.summary(start, historyNow());
  recorder.line(summary);
  return summary;
}

/** If one process fails, which only a fault of the recorder causes, the others stop too. */
async function runAll(workload: Workload, base: number, ending: AbortController): Promise<void> {
  const { name, loggers, targets, producers, appenders, groups = 0 } = workload.options;
  const reader = (role: string) => new Reader(role, workload);
  const { signal } = ending;
  const running = [
    ...times(producers, (index) => produce(workload, `${name}/producer-${index}`, signal)),
    ...times(appenders, (index) => append(workload, `${name}/appender-${index}`, signal)),
    ...times(groups, (index) => consume(reader(`group-${index}`), workload, base, signal)),
    ...loggers.map((logger, index) => follow(reader(`follower-${index}`), logger, base, signal)),
    ...(loggers.length > 0 ? [look(reader('local-0'), loggers, base, signal)] : []),
    readNewest(reader('linearizable-0'), targets, base, signal),
  ];
  const settled = await Promise.allSettled(
    running.map((one) =>
      one.catch((error: unknown) => {
        ending.abort();
        throw error;
      }),
    ),
  );
  const failed = settled.find((result) => result.status === 'rejected');
  if (failed) throw failed.reason;
}

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));
