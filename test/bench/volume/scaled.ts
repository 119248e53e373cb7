// What shows only after a log has turned over, and is therefore measured on one logger with a small volume.
import { globSync, statSync } from 'node:fs';
import { eventually } from '../../support/eventually.ts';
import { appendFiller, createPodsTopic, deliver, metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import { S3Server } from '../../support/s3-server.ts';
import { requestsOf } from '../pods/requests.ts';
import { untilUnindexedBelow } from '../pods/store.ts';
import { Workload } from '../pods/workload.ts';
import { Rig } from '../rig.ts';
import { sum } from '../search/work.ts';
import { diskWrittenBytes } from '../usage.ts';
import type { Setting } from './cluster.ts';
import { prefill } from './prefill.ts';

export const SCALED_VOLUME_BYTES = 256 * 2 ** 20;
/** So much text turns the log over. */
const TURN_MEGABYTES = 60;

async function sendText(api: string, workload: Workload, megabytes: number): Promise<void> {
  for (let sent = 0; sent < megabytes; sent += 1) {
    const waiting = (await requestsOf(workload.polls(workload.textBytes / 1e6 + 1))).values();
    const sendAs = async (node: number): Promise<void> => {
      for (const body of waiting) await deliver([api], body, `node-${node}`);
    };
    await Promise.all([0, 1, 2, 3].map(sendAs));
  }
}

/** For each byte of text in the small requests of 10 GB a day: what a full logger writes, what its log gets, and the cleaner's part. */
export async function writtenShares(
  { samples, logs }: Setting,
  main: string,
  {
    volumeBytes = SCALED_VOLUME_BYTES,
    budgetBytes = volumeBytes / 2,
    turnMegabytes = TURN_MEGABYTES,
    pollMs,
  } = {},
) {
  await using rig = await Rig.start({ main, members: 1, ...onVolumesOf(volumeBytes) });
  await prefill(rig, samples, volumeBytes, { filledBytes: budgetBytes });
  rig.loggers.all[0].start();
  const { api, pid, dataDir } = await rig.leader();
  const workload = new Workload({ megabytes: 2 * turnMegabytes, logs, pollMs });
  /** Also of those that are deleted by now. */
  const segmentSizes = new Map<string, number>();
  const afterTurn = async () => {
    for (let sent = 0; sent < turnMegabytes; sent += 1) {
      await sendText(api, workload, 1);
      for (const path of globSync(`${dataDir}/log/*.log`)) {
        const stats = statSync(path, { throwIfNoEntry: false });
        if (stats !== undefined) segmentSizes.set(path, stats.size);
      }
    }
    const logged = sum([...segmentSizes.values()]);
    const { packed_bytes_total: packed, kept_bytes: kept } = await metricsAt(api);
    return { text: workload.textBytes, written: diskWrittenBytes(pid), logged, packed, kept };
  };
  const first = await afterTurn();
  const second = await afterTurn();
  const shareOf = (name: 'written' | 'logged' | 'packed'): number =>
    (second[name] - first[name]) / (second.text - first.text);
  return {
    written: shareOf('written'),
    logged: shareOf('logged'),
    packed: shareOf('packed'),
    keptBytes: second.kept,
  };
}

/** From the last of 2 MB of new lines until all have an index. */
export async function secondsToIndexWithBucket({ logs }: Setting): Promise<number> {
  await using ends = new AsyncDisposableStack();
  const s3 = ends.adopt(await S3Server.start(), (server) => server.close());
  const bucket = { ...s3.environment, DLOG_BUCKET_URL: s3.newUrl() };
  const rig = ends.use(await Rig.start({ members: 1, ...onVolumesOf(SCALED_VOLUME_BYTES, bucket) }));
  const { api } = await rig.leader();
  await createPodsTopic(api, -1);
  await appendFiller(api, SCALED_VOLUME_BYTES);
  await sendText(api, new Workload({ megabytes: 2, logs }), 2);
  const fromMs = performance.now();
  await eventually(
    'the indexer sees the lines',
    async () => (await metricsAt(api)).search_unindexed_records > 0,
  );
  await untilUnindexedBelow(api, 1);
  return (performance.now() - fromMs) / 1000;
}
