// The figures of silent.ts, beside their goals.
import type { Report } from '../../reports.ts';
import type { Cell } from '../../table.ts';
import { FEW, LIVING } from './collectors.ts';

interface Heading {
  readonly figure: string;
  readonly goal?: string;
  readonly hasRatio?: boolean;
  /** A count is not rounded. */
  readonly isCount?: boolean;
  /** Only the terminal shows it. */
  readonly isDiagnostic?: boolean;
}

const HEADINGS = {
  partitions: { figure: 'partitions', isCount: true },
  elections: { figure: 'elections', goal: 'none', isCount: true },
  backups: { figure: 'backups', isCount: true, isDiagnostic: true },
  failedBackups: { figure: 'failed backups', goal: 'none', isCount: true },
  orphans: { figure: 'orphaned objects', goal: 'none', isCount: true, isDiagnostic: true },
  outOfMemory: { figure: 'loggers that ended or exceeded the memory limit', goal: 'none', isCount: true },
  peakMiB: { figure: 'peak memory, MiB' },
  newestProcessorMs: { figure: 'the newest 100 of all namespaces, CPU ms', goal: '1,000' },
  newestProcessorFirstMs: { figure: 'the newest 100, first after a start', isDiagnostic: true },
  newestProcessorMaxMs: { figure: 'the newest 100 at worst, CPU ms' },
  oldestProcessorMs: {
    figure: 'the oldest 100 of all namespaces, CPU ms',
    goal: '1,000',
    isDiagnostic: true,
  },
  oldestProcessorFirstMs: { figure: 'the oldest 100, first after a start', isDiagnostic: true },
  oldestProcessorMaxMs: { figure: 'the oldest 100 at worst, CPU ms', isDiagnostic: true },
  oneMs: { figure: 'a search in one namespace, ms', goal: '1.3 ×', hasRatio: true },
  oneProcessorMs: { figure: 'the same, CPU ms', goal: '1.3 ×', hasRatio: true, isDiagnostic: true },
  screenMs: { figure: "a person's rows and histogram, ms", hasRatio: true },
  searches: { figure: 'searches', isCount: true },
  failedSearches: { figure: 'refused or incomplete searches', isCount: true },
  idleCores: { figure: "cores of the idle leader's main thread" },
  javaCores: { figure: 'more for an idle Java consumer', goal: '0.05', isDiagnostic: true },
  librdkafkaCores: { figure: 'more for an idle librdkafka consumer', goal: '0.05', isDiagnostic: true },
  lines: { figure: 'lines' },
  javaUnread: { figure: 'lines that Java has not read 20 s after the last' },
  librdkafkaUnread: { figure: 'the same for librdkafka' },
  takeoverMs: { figure: 'failover after SIGKILL, ms', goal: '1.5 ×', hasRatio: true },
  delayMaxMs: { figure: 'longest wait of a line for its acknowledgement, ms' },
  leaderCores: { figure: 'cores under load: the leader', isDiagnostic: true },
  allCores: { figure: 'the whole machine, with clients and S3 server', isDiagnostic: true },
} satisfies Record<string, Heading>;

/** Those of a step that has failed are missing. */
export type Figures = Partial<Record<keyof typeof HEADINGS, number>>;

interface Side {
  readonly seconds: number;
  readonly limitMiB: number;
  readonly figures: Figures;
  /** The names of the steps that have failed. */
  readonly failures: readonly string[];
}

export interface SilentResult {
  readonly text: string;
  readonly silent: number;
  readonly runs: number;
  readonly few: Side;
  readonly many: Side;
  readonly failed: number;
}

const exact = (count: number): string => count.toLocaleString('en');
const cell = (value: number | undefined, isCount = false): Cell =>
  isCount && value !== undefined ? exact(value) : value;

export function silentReport({ text, silent, runs, few, many }: SilentResult): Report {
  const failures = [...few.failures.map((name) => `${name} with ${FEW} namespaces`), ...many.failures];
  return {
    title: 'Living and silent namespaces',
    rows: Object.entries<Heading>(HEADINGS).map(([name, { figure, goal, hasRatio, isCount }]) => ({
      figure,
      [`${FEW} namespaces`]: cell(few.figures[name], isCount),
      [`${exact(LIVING)} living and ${exact(silent)} silent`]:
        cell(many.figures[name], isCount) ?? 'not measured',
      ratio: (hasRatio && many.figures[name] / few.figures[name]) || undefined,
      goal,
    })),
    diagnostics: Object.values<Heading>(HEADINGS)
      .filter(({ isDiagnostic }) => isDiagnostic)
      .map(({ figure }) => figure),
    method: [
      `One run of ${exact(many.seconds)} s, and ${few.seconds} s with ${FEW} namespaces, at 10 GB of ${text} a day.`,
      `The memory limit is ${many.limitMiB} MiB. Medians of all searches and of ${runs} failovers.`,
      ...(failures.length > 0 ? [`These steps failed: ${failures.join('; ')}.`] : []),
    ].join(' '),
  };
}
