// Loggers that store pods' lines as the README's install does: in the compact form.
import { setTimeout as sleep } from 'node:timers/promises';
import { Rig } from '../rig.ts';
import { untilMerged } from '../search/arrival.ts';
import { gaugeOf } from '../search/loggers.ts';
import { diskBytesOf, textAt } from '../search/work.ts';
import { diskWrittenBytes, processorSeconds, untilQuiet } from '../usage.ts';
import { send } from './requests.ts';

/** What the collector sends to. */
export const BY_NAMESPACE = 'pods.{namespace}';
/** The topic pattern that searches use. */
export const ALL_TOPICS = 'pods*';

/** The newest lines of each topic wait until they fill a block. */
const TAIL_RECORDS = 20_000;
const INDEXING_MAX_MS = 1_200_000;
const POLL_MS = 250;

export async function startLoggers(members: number, environment = {}): Promise<Rig> {
  // A run lasts minutes, so its last lines must not wait as long as usual to be merged.
  const rig = await Rig.start({
    members,
    environment: { DLOG_MERGE_AFTER_MS: '10s', DLOG_PRINT_RECORDS: 'false', ...environment },
  });
  await textAt(`${(await rig.leader()).api}/api/v1/topics/pods`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ settings: { 'otlp.format': 'line', 'budget.bytes': '-1' } }),
  });
  return rig;
}

export async function untilUnindexedBelow(
  api: string,
  records = TAIL_RECORDS,
  pollMs = POLL_MS,
): Promise<void> {
  for (const endMs = performance.now() + INDEXING_MAX_MS; performance.now() < endMs; await sleep(pollMs)) {
    const metrics = await textAt(`${api}/metrics`);
    if (gaugeOf(metrics, 'search_index_bytes') > 0 && gaugeOf(metrics, 'search_unindexed_records') < records)
      return;
  }
  throw new Error('the lines were not indexed');
}

/** Until the batches are merged, and the loggers are idle. */
export async function untilSettled(rig: Rig): Promise<void> {
  await untilMerged((await rig.leader()).api);
  await untilQuiet(rig.pids);
}

export interface Ingested {
  /** Until every logger has indexed the lines. */
  readonly ingestSeconds: number;
  /** The leader's, and all below too, until the batches are also merged. */
  readonly ingestProcessorSeconds: number;
  readonly diskBytes: number;
  readonly indexBytes: number;
  readonly writtenBytes: number;
}

export async function ingest(
  rig: Rig,
  topic: string,
  requests: readonly Buffer[],
  isNamed = true,
): Promise<Ingested> {
  const leader = await rig.leader();
  const [{ api, dataDir }, pid] = [leader, leader.pid as number];
  const [fromMs, fromSeconds] = [performance.now(), processorSeconds(pid)];
  await send(`${api}/v1/logs`, topic, requests, { isNamed });
  await Promise.all(rig.loggers.apis.map((one) => untilUnindexedBelow(one)));
  const ingestSeconds = (performance.now() - fromMs) / 1000;
  await untilSettled(rig);
  return {
    ingestSeconds,
    ingestProcessorSeconds: processorSeconds(pid) - fromSeconds,
    diskBytes: diskBytesOf(dataDir),
    indexBytes: diskBytesOf(`${dataDir}/search`),
    writtenBytes: diskWrittenBytes(pid),
  };
}
