// Measures how long appends are interrupted when the leader fails. One producer sends one record at a time, each `pauseMs` after the
// last acknowledgement. After all runs, the log is compared with the acknowledged records.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../src/client/index.ts';
import { LoadGenerator } from '../../src/tools/load/index.ts';
import { eventually } from '../support/eventually.ts';
import { S3Server } from '../support/s3-server.ts';
import { type Beside, BusyWork } from './busy-work.ts';
import { FAILOVER_RECORD_BYTES, type FailoverOptions, type Gaps, gapsOf, strike } from './gaps.ts';
import { Stack } from './stack.ts';

export interface FailoverResult extends Gaps {
  readonly work: 'failover';
  readonly acknowledged: number;
  /** Requests that were neither acknowledged nor redirected, by the reason for the retry. */
  readonly failedRequests: Readonly<Record<string, number>>;
  readonly lost: number;
  readonly repeated: number;
  readonly misplaced: number;
  readonly beside?: Beside;
}

const CLOSE_MS = 5000;
const STOPPED_MS = 30_000;
const READ_PAGE_MS = 30_000;

export async function failover(options: FailoverOptions): Promise<FailoverResult> {
  const stack = await Stack.start([]);
  return await measure(stack, options).finally(() => stack.stop());
}

/** Each leader fails while it compacts and uploads, and while the loggers are searched. */
export async function busyFailover(options: FailoverOptions): Promise<FailoverResult> {
  await using ends = new AsyncDisposableStack();
  const s3 = ends.adopt(await S3Server.start(), (server) => server.close());
  const environment = { ...s3.environment, DLOG_BUCKET_URL: s3.newUrl(), DLOG_BUCKET_BACKUP_MS: '500' };
  const stack = ends.adopt(await Stack.start([], environment), (started) => started.stop());
  await stack.inSync();
  const work = ends.use(await BusyWork.start(stack.apis));
  const result = await measure(stack, options, (leader) => work.untilBusy(stack.loggerOf(leader).api));
  return { ...result, beside: work.done };
}

async function measure(
  stack: Stack,
  options: FailoverOptions,
  untilBusy = async (_leader: string): Promise<void> => {},
): Promise<FailoverResult> {
  const { signal, pauseMs } = options;
  const acksMs: number[] = [];
  const failedRequests: Record<string, number> = {};
  const producer = new Producer({
    target: stack.apis,
    onRetry: ({ reason }) => {
      failedRequests[reason] = (failedRequests[reason] ?? 0) + 1;
    },
  });
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes: FAILOVER_RECORD_BYTES,
    onAcknowledged: () => acksMs.push(performance.now()),
  });
  const ending = new AbortController();
  try {
    await stack.inSync();
    const sending = generator.send({ pauseMs, seconds: Number.POSITIVE_INFINITY, signal: ending.signal });
    const gaps = await gapsOf(options, async () => {
      const leader = await stack.inSync();
      await untilBusy(leader);
      return strike(acksMs, () => leaveAndReturn(stack, leader, signal));
    });
    ending.abort();
    await sending;
    const { records, ...checked } = await generator.readBack(producer.client, () =>
      AbortSignal.timeout(READ_PAGE_MS),
    );
    return { work: 'failover', ...gaps, acknowledged: records, failedRequests, ...checked };
  } finally {
    ending.abort();
    await producer.close({ signal: AbortSignal.timeout(CLOSE_MS) });
  }
}

async function leaveAndReturn(stack: Stack, id: string, signal: FailoverOptions['signal']): Promise<void> {
  const pid = stack.pidOf(id);
  process.kill(pid, signal);
  if (signal === 'SIGSTOP') {
    await sleep(STOPPED_MS);
    process.kill(pid, 'SIGCONT');
  } else await eventually(`${id} is started again`, () => stack.pidOf(id) !== pid);
  await stack.inSync();
}
