// Searches in some lines, and again when the same logger has ten times as many.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { shown } from '../table.ts';
import { peakMiB, untilQuiet } from '../usage.ts';
import { LINE_SETS, type LineSet, writeLines } from './lines.ts';
import { asks, TOPIC, untilIndexed } from './loggers.ts';
import { allTimed, post, type Timed, textAt, WORKS } from './work.ts';

const ASKED = ['word', 'trace', 'range'] as const;

interface Stage {
  readonly megabytes: number;
  readonly works: Readonly<Record<(typeof ASKED)[number], Timed>>;
  readonly peakMiB: number;
}

export interface GrowthResult {
  readonly stages: readonly Stage[];
}

export async function growth(megabytes: number): Promise<GrowthResult> {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-growth-`);
  const [path, set] = [`${directory.path}/lines.ndjson`, LINE_SETS.pino as LineSet];
  const { traceId } = writeLines(path, set, megabytes);
  await using rig = await Rig.start({ members: 1, environment: { DLOG_TOPICS: TOPIC } });
  const leader = await rig.leader();
  const [url, pid] = [`${leader.api}/api/v1/topics/${TOPIC}`, leader.pid as number];
  await textAt(url, { method: 'PUT' });
  const { word, trace, range } = asks(leader.api, set, traceId);
  const stages: Stage[] = [];
  let posted = 0;
  for (const copies of [1, 10]) {
    for (; posted < copies; posted += 1) await post(path, `${url}/lines`);
    await untilIndexed(leader.api);
    await untilQuiet(rig.pids);
    const works = await allTimed({ word, trace, range }, pid);
    stages.push({ megabytes: copies * megabytes, works, peakMiB: peakMiB(pid) });
  }
  return { stages };
}

export const growthReport = ({ stages }: GrowthResult): Report => ({
  title: 'Search in ten times the lines',
  rows: stages.map(({ megabytes, works, peakMiB: peak }) => ({
    lines: `${shown(megabytes)} MB`,
    ...Object.fromEntries(ASKED.map((work) => [`${WORKS[work]}, ms`, works[work].ms])),
    'peak memory, MiB': peak,
  })),
  method:
    'Each search is the median of five. The same lines are sent ten times, so each search finds ten times as many.',
});
