// The test suites that scripts/test.ts runs. package.json has a script for each.
import { globSync } from 'node:fs';

export interface Suite {
  /** Globs. */
  readonly files: string | readonly string[];
  readonly without?: readonly string[];
  /** Files that run at the same time. */
  readonly concurrency: number;
  readonly timeoutMs?: number;
  /** The tests start the bundled programs, which the image contains and which start faster than the sources. */
  readonly bundled?: true;
  /** A module whose `globalSetup` runs first. */
  readonly setup?: string;
  readonly reporter?: 'dot';
  /** For the processes of the tests, but not for the programs that they start. */
  readonly nodeOptions?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** What `--short` runs. */
  readonly short?: {
    readonly files: string;
    readonly environment?: Readonly<Record<string, string>>;
    /** A pattern of the names of tests that it leaves out. */
    readonly without?: string;
  };
}

const MINUTE_MS = 60_000;

/** V8 starts with a small heap and grows it by many collections, which take a seventh of the time of a short process. */
const ROOMY_HEAP = [
  '--min-semi-space-size=16',
  '--initial-old-space-size=256',
  '--external-memory-accounted-in-global-limit',
  '--single-threaded-gc',
];

/** `npm test` needs only Node and ends within four minutes. These unit tests need other programs, test the tools, or take long. */
const SLOW_UNITS = [
  'test/unit/{bench,faults}/**/*.test.ts',
  'test/unit/scripts/tools/*.test.ts',
  'test/unit/bucket/s3-store.test.ts',
  'test/unit/{api/loki,cli}/pod-logs.test.ts',
  'test/unit/api/{search-source,search-incident,request/access,loki/queries,loki/tail}.test.ts',
  'test/unit/cleaner/{size-expiry,merger}.test.ts',
  'test/unit/cli/{commands,kube/kube-loggers}.test.ts',
  'test/unit/search/costly.test.ts',
  'test/unit/log/{log-model,recovery/tail}.test.ts',
  'test/unit/peers/heartbeats.test.ts',
  'test/unit/verify/verify.test.ts',
];

/** They compare searches with a naive scan. `npm test` runs their first cases, and `npm run test:rest` all. */
export const SEARCH_MODELS = 'test/unit/search/{columns,engine,logql}.test.ts';

/** The files that a suite runs with these flags of scripts/test.ts. */
export function filesOf({ files, without = [], short }: Suite, flags: readonly string[] = []): string[] {
  const others = flags.flatMap((flag) => SUITES[/^--without=(.*)/.exec(flag)?.[1] ?? '']?.files ?? []);
  const excluded = globSync([...without, ...others]);
  const chosen = short && flags.includes('--short') ? short.files : files;
  return globSync(chosen).filter((file) => !excluded.includes(file));
}

export const SUITES: Readonly<Record<string, Suite>> = {
  default: {
    files: 'test/{unit,smoke}/**/*.test.ts',
    without: SLOW_UNITS,
    environment: { SEARCH_MODEL_RUNS: '4' },
    concurrency: 4,
    timeoutMs: 10 * MINUTE_MS,
    bundled: true,
    nodeOptions: ROOMY_HEAP,
  },
  rest: {
    files: ['test/{chart,compat,fuzz,integration,simulation}/**/*.test.ts', ...SLOW_UNITS, SEARCH_MODELS],
    // Each file may run a whole cluster. With more of them on two cores, leaders stall and are replaced.
    concurrency: 3,
    timeoutMs: 10 * MINUTE_MS,
    bundled: true,
    setup: 'test/support/prepare.ts',
    nodeOptions: ROOMY_HEAP,
  },
  fast: {
    files: 'test/unit/**/*.test.ts',
    concurrency: 4,
    bundled: true,
    reporter: 'dot',
    nodeOptions: ROOMY_HEAP,
  },
  integration: {
    files: 'test/integration/**/*.test.ts',
    concurrency: 2,
    timeoutMs: 10 * MINUTE_MS,
    bundled: true,
    setup: 'test/support/prepare.ts',
    nodeOptions: ROOMY_HEAP,
    // Today's loggers beside those of the releases, and the reference against a running logger.
    short: { files: 'test/integration/{upgrade/*,logger/references}.test.ts' },
  },
  simulation: { files: 'test/simulation/*.test.ts', concurrency: 2 },
  browser: { files: 'test/browser/*.test.ts', concurrency: 1, timeoutMs: 5 * MINUTE_MS, bundled: true },
  shells: { files: 'test/shells/*.test.ts', concurrency: 1 },
  install: { files: 'test/install/*.test.ts', concurrency: 1, timeoutMs: 15 * MINUTE_MS },
  kafka: {
    files: 'test/kafka/*.test.ts',
    concurrency: 1,
    bundled: true,
    // Kafka's own client, librdkafka, on which most others are built, and Streams, which uses the most of a broker.
    short: {
      files: 'test/kafka/{clients,definitions,streams}.test.ts',
      environment: { KAFKA_CLIENTS: 'Java,confluent' },
      without: 'without idempotence|WordCount',
    },
  },
  'ninety-days': {
    files: 'test/ninety-days/*.test.ts',
    concurrency: 1,
    bundled: true,
    // kafkajs 2.2.4 sets a timer with a negative delay.
    nodeOptions: ['--disable-warning=TimeoutNegativeWarning'],
    short: { files: 'test/ninety-days/*.test.ts', environment: { NINETY_DAYS: 'short' } },
  },
  shippers: { files: 'test/shippers/*.test.ts', concurrency: 1, bundled: true },
  monitoring: { files: 'test/monitoring/*.test.ts', concurrency: 1, bundled: true },
  engines: { files: 'test/engines/*.test.ts', concurrency: 1, bundled: true },
  skaffold: { files: 'test/skaffold/*.test.ts', concurrency: 1, timeoutMs: 25 * MINUTE_MS },
  compose: { files: 'test/compose/*.test.ts', concurrency: 1, timeoutMs: 25 * MINUTE_MS },
  release: { files: 'test/release/*.test.ts', concurrency: 1, timeoutMs: 25 * MINUTE_MS },
  e2e: {
    files: 'test/e2e/**/*.test.ts',
    concurrency: 1,
    timeoutMs: 20 * MINUTE_MS,
    bundled: true,
    // The README's install, a failover, access, and the upgrade from the last release. test/compat still opens the older ones' data.
    short: { files: 'test/e2e/readme.test.ts' },
  },
};
