// Ingest and searches of JSON lines that arrive in large bodies, beside VictoriaLogs. Fails if the two find different numbers.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import type { Report } from '../reports.ts';
import { type Row, shown } from '../table.ts';
import { LINE_SETS, type LineSet, type Written, writeLines } from './lines.ts';
import { type OwnFigures, oneLogger } from './loggers.ts';
import { LOGQL_WORKS, type LogqlFigures } from './logql.ts';
import { victoriaLogs } from './victoria-logs.ts';
import { type Figures, WORKS, type Work } from './work.ts';

export interface BulkOptions {
  readonly sets: readonly string[];
  readonly megabytes: number;
  /** Of appends, alone and again beside searches. */
  readonly seconds: number;
}

interface Run extends Written {
  readonly set: string;
  readonly own: OwnFigures;
  readonly peer: Figures;
}

export interface BulkResult {
  readonly runs: readonly Run[];
}

export async function bulk({ sets, megabytes, seconds }: BulkOptions): Promise<BulkResult> {
  const program = await findVictoriaLogs();
  const runs: Run[] = [];
  for (const name of sets) {
    using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-search-`);
    const [path, set] = [`${directory.path}/lines.ndjson`, LINE_SETS[name] as LineSet];
    const written = writeLines(path, set, megabytes);
    const own = await oneLogger(path, set, written, seconds);
    const peer = await victoriaLogs(program, path, set, written);
    for (const [work, what] of Object.entries(WORKS) as [Work, string][]) {
      const [ours, theirs] = [own.works[work].found, peer.works[work].found];
      if (ours !== theirs) throw new Error(`${what}: the logger finds ${ours}, and VictoriaLogs ${theirs}`);
    }
    runs.push({ set: name, ...written, own, peer });
  }
  return { runs };
}

export function bulkReport({ runs }: BulkResult): Report {
  const row = (figure: string, of: (run: Run) => readonly [own: number, peer?: number]): Row =>
    Object.assign(
      { figure },
      ...runs.map((run) => {
        const [own, peer] = of(run);
        return {
          [`${run.set}: logger`]: own,
          [`${run.set}: VictoriaLogs`]: peer,
          [`${run.set}: ratio`]: peer && own / peer,
        };
      }),
    );
  const both = (figure: string, of: (side: Figures, run: Run) => number): Row =>
    row(figure, (run) => [of(run.own, run), of(run.peer, run)]);
  const sizes = runs.map(
    ({ set, lines, sizeBytes }) => `${set} has ${shown(lines)} lines in ${shown(sizeBytes / 1e6)} MB`,
  );
  return {
    title: 'Search in JSON lines that arrived in large bodies',
    rows: [
      ...Object.entries(WORKS).map(([work, name]) =>
        both(`${name}, ms`, ({ works }) => works[work as Work].ms),
      ),
      ...Object.entries(LOGQL_WORKS).map(([work, name]) =>
        row(`${name}: LogQL's time over that of /search`, ({ own }) => {
          const { logql, search: direct } = own.logql[work as keyof LogqlFigures];
          return [logql.ms / direct.ms];
        }),
      ),
      both('ingest, until all is indexed, s', ({ ingestSeconds }) => ingestSeconds),
      both('on disk, share of the lines', ({ diskBytes }, { sizeBytes }) => diskBytes / sizeBytes),
      row('p99 of 1,000 appends a second, ms', ({ own }) => [own.p99Ms.alone]),
      row('the same beside four searches, ms', ({ own }) => [own.p99Ms.beside]),
      row('peak memory, MiB', ({ own }) => [own.peakMiB]),
    ],
    method: `Each search is the median of five; ${sizes.join(', and ')}.`,
  };
}
