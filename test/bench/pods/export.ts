// `dlog bucket export --format parquet` of pods' lines, from and to a real S3 server on this machine, by one worker and by two.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { paginateListObjectsV2 } from '@aws-sdk/client-s3';
import { LogClient } from '../../../src/client/index.ts';
import { BUCKET, S3Server } from '../../support/s3-server.ts';
import type { Report } from '../reports.ts';
import { built, imageEnvironment } from '../rig.ts';
import { shown } from '../table.ts';
import { PRINTING_USAGE } from '../usage.ts';
import { requestsOf, send } from './requests.ts';
import { BY_NAMESPACE, startLoggers } from './store.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, one) => sum + one, 0);

export async function tableExport(options: TextOptions) {
  const workload = new Workload(options);
  const s3 = await S3Server.start();
  try {
    const url = s3.newUrl();
    await fill(await requestsOf(workload.polls(options.megabytes)), {
      ...s3.environment,
      DLOG_BUCKET_URL: url,
    });
    const runs = [await run(s3, url, 1), await run(s3, url, 2)];
    if (runs.some(({ records }) => records !== workload.lines)) throw new Error('the table lacks lines');
    return { text: textName(options), textBytes: workload.textBytes, runs };
  } finally {
    await s3.close();
  }
}

async function fill(requests: readonly Buffer[], environment: Record<string, string>): Promise<void> {
  await using rig = await startLoggers(1, environment);
  const { api } = await rig.leader();
  await send(`${api}/v1/logs`, BY_NAMESPACE, requests);
  await using client = new LogClient({ target: api });
  await client.backup();
}

async function run(s3: S3Server, url: string, workers: number) {
  const Prefix = `table-${workers}/`;
  const env = { ...imageEnvironment(join(built(), '../../..')), ...s3.environment };
  const node = [...PRINTING_USAGE, join(built(), '../../cli/main.js')];
  const command = ['bucket', 'export', url, '--format=parquet', `--to=s3://${BUCKET}/${Prefix}`, '--json'];
  const fromMs = performance.now();
  const results = await Promise.all(
    Array.from({ length: workers }, async (_, index) => {
      const words = [...node, ...command, `--worker=${index}/${workers}`];
      const { stdout, stderr } = await promisify(execFile)(process.execPath, words, { env });
      return { ...JSON.parse(stdout), ...JSON.parse(stderr) };
    }),
  );
  const seconds = (performance.now() - fromMs) / 1000;
  const pages = await Array.fromAsync(
    paginateListObjectsV2({ client: s3.client }, { Bucket: BUCKET, Prefix }),
  );
  return {
    workers,
    seconds,
    records: sumOf(results.map(({ records }) => records)),
    processorSeconds: results.map((result): number => result.seconds),
    peakMiB: Math.max(...results.map(({ peakMiB }) => peakMiB)),
    tableBytes: sumOf(pages.flatMap(({ Contents = [] }) => Contents.map(({ Size = 0 }) => Size))),
  };
}

export function exportReport({ text, textBytes, runs }: Awaited<ReturnType<typeof tableExport>>): Report {
  return {
    title: 'Export to Parquet',
    rows: runs.map(({ workers, seconds, processorSeconds, peakMiB, tableBytes }) => ({
      workers,
      seconds,
      "share of one worker's time": seconds / runs[0].seconds,
      'processor time of the busiest, s': Math.max(...processorSeconds),
      'MB/s for each core': textBytes / 1e6 / sumOf(processorSeconds),
      'peak memory, MiB': peakMiB,
      'table, share of the text': tableBytes / textBytes,
    })),
    method: `${shown(textBytes / 1e6)} MB of ${text} in eight topics. SeaweedFS runs on the same cores.`,
  };
}
