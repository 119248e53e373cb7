// The README's install with full volumes, beside the last release.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Engine } from '../../../src/pod-logs/search/thread/engine.ts';
import { lastRelease } from '../../support/releases.ts';
import { textName } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { built } from '../rig.ts';
import { type Row, shown } from '../table.ts';
import { emptyTakeoverMs, fullCluster } from './cluster.ts';
import type { FillOptions } from './fill.ts';
import { secondsBesideArchive } from './long-archive.ts';
import { makeSamples } from './samples.ts';
import { SCALED_VOLUME_BYTES, secondsToIndexWithBucket, writtenShares } from './scaled.ts';

const MiB = 2 ** 20;
const ARCHIVE_COST = "what 99,000 blocks in the bucket add to an hour's count, s";

export async function fullVolume(options: FillOptions) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const former = await lastRelease();
  const formerMain = join(former.directory, 'dist/logger/main.js');
  const { Engine: FormerEngine } = await former.import('search/thread/engine.ts');
  const main = built();
  const setting = { ...options, samples: await makeSamples(directory.path, options.logs) };
  const [block] = setting.samples[0].blocks;
  return {
    text: textName(options),
    volumeBytes: options.volumeBytes,
    ...(await fullCluster(setting, formerMain)),
    emptyTakeoverMs: await emptyTakeoverMs(setting),
    archive: {
      former: await secondsBesideArchive(FormerEngine, block),
      today: await secondsBesideArchive(Engine, block),
    },
    writes: { former: await writtenShares(setting, formerMain), today: await writtenShares(setting, main) },
    bucketSeconds: await secondsToIndexWithBucket(setting),
  };
}

export function fullVolumeReport(run: Awaited<ReturnType<typeof fullVolume>>): Report {
  const { former, today, archive, writes, wiped, upgrade } = run;
  const row = (figure: string, result?: number, goal?: number, before?: number): Row => ({
    figure,
    result,
    'last release': before,
    goal,
  });
  const asked = (figure: string, name: keyof typeof today, goal?: number): Row =>
    row(`${figure}, s`, today[name], goal, former[name]);
  const limit =
    run.kills === undefined ? 'Without root, memory has no limit' : 'A control group limits each to 512 MiB';
  return {
    title: 'Full volumes',
    rows: [
      asked("the last hour's rows, histogram and sidebar", 'screen', 1),
      asked("the whole volume's histogram", 'histogram'),
      asked('that histogram again', 'histogramAgain', 1),
      asked("the whole volume's sidebar", 'sidebar', 4),
      asked('that sidebar again', 'sidebarAgain', 2),
      asked('the count of a common word', 'word', 10),
      row(ARCHIVE_COST, archive.today, 0.2, archive.former),
      row('a wiped logger is ready, s by the clock', wiped.catchUp),
      row('its newest 100 at that moment, s', wiped.newest, 3),
      row('its index is whole, further s by the clock', wiped.rebuild),
      row('an upgraded logger is ready, s by the clock', upgrade.ready),
      row(
        'requests repeated during upgrade and catch-up',
        upgrade.failures.length + wiped.failures.length,
        0,
      ),
      row('failover, ms by the clock', run.takeoverMs),
      row('failover ÷ that of an empty log', run.takeoverMs / run.emptyTakeoverMs, 1.5),
      row('peak memory, MiB', run.peakMiB),
      row('loggers out of memory', run.kills, 0),
      row('bytes written ÷ text', writes.today.written, 2, writes.former.written),
      row('of those, for merging and reclaiming', writes.today.packed, undefined, writes.former.packed),
      row('with a bucket, new lines are indexed, s by the clock', run.bucketSeconds, 60),
    ],
    method: `Three loggers with volumes of ${shown(run.volumeBytes / MiB)} MiB hold ${shown(run.textBytes / 1e9)} GB of ${run.text} in ${shown(run.blocks)} blocks, and get 10 GB a day. ${limit}. Other times are CPU time. The last three rows are from one logger with ${SCALED_VOLUME_BYTES / MiB} MiB.`,
    diagnostics: ['last release', ARCHIVE_COST],
  };
}
