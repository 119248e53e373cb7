// What shows only after a log has turned over, and is therefore measured on one logger with a small volume.
import { eventually } from '../../support/eventually.ts';
import { appendFiller, createPodsTopic, deliver, metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import { S3Server } from '../../support/s3-server.ts';
import { requestsOf } from '../pods/requests.ts';
import { untilUnindexedBelow } from '../pods/store.ts';
import { Workload } from '../pods/workload.ts';
import { Rig } from '../rig.ts';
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

/** For each byte of text in the small requests of 10 GB a day: all that a full logger writes, and the cleaner's part of that. */
export async function writtenShares({ samples, logs }: Setting, main: string) {
  await using rig = await Rig.start({ main, members: 1, ...onVolumesOf(SCALED_VOLUME_BYTES) });
  await prefill(rig, samples, SCALED_VOLUME_BYTES);
  rig.loggers.all[0].start();
  const { api, pid } = await rig.leader();
  const workload = new Workload({ megabytes: 2 * TURN_MEGABYTES, logs });
  const afterTurn = async () => {
    await sendText(api, workload, TURN_MEGABYTES);
    const { packed_bytes_total: packed, kept_bytes: kept } = await metricsAt(api);
    return { text: workload.textBytes, written: diskWrittenBytes(pid), packed, kept };
  };
  const first = await afterTurn();
  const second = await afterTurn();
  const shareOf = (name: 'written' | 'packed'): number =>
    (second[name] - first[name]) / (second.text - first.text);
  return { written: shareOf('written'), packed: shareOf('packed'), keptBytes: second.kept };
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
