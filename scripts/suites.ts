// The table of test suites. scripts/test.ts runs one, and package.json has a script for each. scripts/tiers.ts makes the steps of
// .ci/run, the jobs of GitHub's workflows and the table in docs/internals/testing.md from it.
import { globSync } from 'node:fs';
import { bufferOptions } from '../src/common/engine.ts';
import type { Tool } from './tools/installed.ts';

/** Each tier includes the ones before it. */
export const TIERS = ['npm test', 'landing', 'release'] as const;
export type Tier = (typeof TIERS)[number];

/**
 * When .ci/run starts a suite. `first` runs beside the builds of the images. `local` needs no lab, and `cluster` needs its nodes or its Docker. `idle` only
 * computes, so in the landing tier it gets what the others leave. `alone` measures times on the cluster, so nothing runs beside it.
 */
export const LANES = ['first', 'local', 'idle', 'cluster', 'alone'] as const;
export type Lane = (typeof LANES)[number];

/** All of a suite, or its short form. */
export interface Form {
  /** What it tests, for docs/internals/testing.md. */
  readonly about: string;
  /** On two cores, once the tests have fetched their programs. */
  readonly minutes: number;
  /** What must be installed. */
  readonly tools: readonly Tool[];
}

export interface Suite {
  /** How the tiers run it. A suite without this only combines the files of others. */
  readonly whole?: Form & { readonly tier: Tier; readonly lane: Lane; readonly flags?: readonly string[] };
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
  /** What `--short` runs. It stands for the suite in the landing tier, unless that has no time for it. */
  readonly short?: Form & {
    readonly isInNoTier?: true;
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
  ...bufferOptions(),
  '--single-threaded-gc',
];

/** `npm test` needs only Node and takes about five minutes on two slow cores. These unit tests need other programs, test the tools, or take long. */
const SLOW_UNITS = [
  'test/unit/{bench,faults}/**/*.test.ts',
  'test/unit/scripts/tools/*.test.ts',
  'test/unit/scripts/attempts.test.ts',
  'test/unit/storage/bucket/s3-store.test.ts',
  'test/unit/{interfaces/http/loki,cli}/pod-logs.test.ts',
  'test/unit/interfaces/http/{search-source,search-incident,ways-in,request/access,loki/queries,loki/tail}.test.ts',
  'test/unit/storage/cleaner/{size-expiry,merger}.test.ts',
  'test/unit/cli/{commands,kube/kube-loggers}.test.ts',
  'test/unit/pod-logs/search/costly.test.ts',
  'test/unit/storage/log/{log-model,recovery/tail}.test.ts',
  'test/unit/consensus/peers/heartbeats.test.ts',
  'test/unit/tools/verify/verify.test.ts',
];

/** They compare searches with a naive scan. `npm test` runs their first cases, and `npm run test:rest` all. */
export const SEARCH_MODELS = 'test/unit/pod-logs/search/{columns,engine,logql}.test.ts';

/** The files that a suite runs with these flags of scripts/test.ts. */
export function filesOf({ files, without = [], short }: Suite, flags: readonly string[] = []): string[] {
  const others = flags.flatMap((flag) => SUITES[/^--without=(.*)/.exec(flag)?.[1] ?? '']?.files ?? []);
  const excluded = globSync([...without, ...others]);
  const chosen = short && flags.includes('--short') ? short.files : files;
  return globSync(chosen).filter((file) => !excluded.includes(file));
}

/** The suites of a lane run in this order. */
export const SUITES: Readonly<Record<string, Suite>> = {
  default: {
    whole: {
      about: 'unit tests, a short simulation and one real cluster',
      tier: 'npm test',
      lane: 'first',
      minutes: 5,
      tools: [],
    },
    files: 'test/{unit,smoke}/**/*.test.ts',
    without: SLOW_UNITS,
    environment: { SEARCH_MODEL_RUNS: '4' },
    concurrency: 4,
    timeoutMs: 10 * MINUTE_MS,
    bundled: true,
    nodeOptions: ROOMY_HEAP,
  },
  rest: {
    whole: {
      about:
        'the chart, compatibility with the last release and with the data of all releases, damaged input, and the slow unit tests',
      tier: 'landing',
      lane: 'first',
      flags: ['--without=simulation', '--without=integration'],
      minutes: 7,
      tools: ['BusyBox', 'Go', 'kcat', 'pip'],
    },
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
  simulation: {
    whole: {
      about: 'protocol and service in simulated time, and crashes after each disk operation',
      tier: 'landing',
      lane: 'idle',
      minutes: 3,
      tools: [],
    },
    files: 'test/simulation/*.test.ts',
    concurrency: 2,
  },
  integration: {
    whole: {
      about: 'real processes, a real Consul and an S3 server',
      tier: 'release',
      lane: 'local',
      minutes: 14,
      tools: ['HAProxy', 'kcat', 'pip'],
    },
    files: 'test/integration/**/*.test.ts',
    concurrency: 2,
    timeoutMs: 10 * MINUTE_MS,
    bundled: true,
    setup: 'test/support/prepare.ts',
    nodeOptions: ROOMY_HEAP,
    short: {
      about: 'mixed-version clusters, and the manual against a running logger',
      minutes: 3,
      tools: ['kcat', 'pip'],
      files: 'test/integration/{upgrade/*,logger/references,stack/closed-pages}.test.ts',
    },
  },
  kafka: {
    whole: {
      about:
        'eight Kafka clients, Streams, Connect, MirrorMaker, Spring Boot, rsyslog, and the tests of franz-go and kafka-python',
      tier: 'release',
      lane: 'local',
      minutes: 30,
      tools: ['Go', 'JDK', 'kcat', 'Maven', 'pip'],
    },
    files: 'test/kafka/*.test.ts',
    concurrency: 1,
    bundled: true,
    short: {
      about: 'the Java client, librdkafka and Kafka Streams',
      minutes: 2,
      tools: ['JDK', 'Maven', 'pip'],
      files: 'test/kafka/{clients,definitions,streams}.test.ts',
      environment: { KAFKA_CLIENTS: 'Java,confluent' },
      without: 'without idempotence|WordCount',
    },
  },
  browser: {
    whole: {
      about: 'the web UI',
      tier: 'release',
      // Not beside the cluster's suites: when they change a link of the machine, Chromium aborts its requests.
      lane: 'local',
      minutes: 7,
      tools: ['Chromium'],
    },
    files: 'test/browser/*.test.ts',
    concurrency: 1,
    timeoutMs: 5 * MINUTE_MS,
    bundled: true,
    short: {
      about: 'the cluster status, the trouble list and pod logs in the web UI',
      minutes: 2,
      tools: ['Chromium'],
      files: 'test/browser/{status-page,changes,pods}.test.ts',
    },
  },
  shippers: {
    whole: {
      about:
        'the built-in collector, its masks and Events, the switch to it, and the recipes for other shippers',
      tier: 'release',
      lane: 'local',
      minutes: 7,
      tools: ['Alertmanager', 'Go', 'HAProxy', 'kcat', 'pip', 'syslog-ng'],
    },
    files: 'test/shippers/*.test.ts',
    concurrency: 1,
    bundled: true,
    short: {
      about: 'the built-in collector masks secrets, and its lines are stored once and in order',
      minutes: 1,
      tools: [],
      files: 'test/shippers/{mask,order}.test.ts',
    },
  },
  monitoring: {
    whole: {
      about: 'metrics, alerts and the dashboard, with Prometheus, Alertmanager and vmalert',
      tier: 'release',
      lane: 'local',
      minutes: 4,
      tools: ['Alertmanager'],
    },
    files: 'test/monitoring/*.test.ts',
    concurrency: 1,
    bundled: true,
    short: {
      about: "the dashboard's queries, with promtool and a real Prometheus",
      minutes: 1,
      tools: [],
      files: 'test/monitoring/{dashboard,stack}.test.ts',
    },
  },
  shells: {
    whole: {
      about: 'the completion of `dlog`',
      tier: 'release',
      lane: 'local',
      minutes: 1,
      tools: ['fish', 'zsh'],
    },
    files: 'test/shells/*.test.ts',
    concurrency: 1,
  },
  install: {
    whole: {
      about: 'the package from a tarball and from git, and a clone without development dependencies',
      tier: 'release',
      lane: 'local',
      minutes: 7,
      tools: [],
    },
    files: 'test/install/*.test.ts',
    concurrency: 1,
    timeoutMs: 15 * MINUTE_MS,
  },
  engines: {
    whole: {
      about: 'Spark and DuckDB read the exported table. They are a download of 1.2 GB',
      tier: 'release',
      lane: 'local',
      minutes: 5,
      tools: ['JDK', 'Maven', 'pip'],
    },
    files: 'test/engines/*.test.ts',
    concurrency: 1,
    bundled: true,
  },
  'ninety-days': {
    whole: {
      about: '[real loggers on a fast clock](#ninety-days)',
      tier: 'release',
      lane: 'local',
      minutes: 95,
      tools: ['pip'],
    },
    files: 'test/ninety-days/*.test.ts',
    concurrency: 1,
    bundled: true,
    // kafkajs 2.2.4 sets a timer with a negative delay.
    nodeOptions: ['--disable-warning=TimeoutNegativeWarning'],
    short: {
      about: 'every sixth day up to day 48, with few namespaces',
      minutes: 3,
      tools: ['pip'],
      files: 'test/ninety-days/*.test.ts',
      isInNoTier: true,
      environment: { NINETY_DAYS: 'short' },
    },
  },
  e2e: {
    whole: {
      about: 'the chart with each of its features, and how pods start and stop',
      tier: 'release',
      lane: 'cluster',
      minutes: 85,
      tools: ['Kubernetes', 'Alertmanager', 'Go', 'HAProxy', 'JDK', 'Maven', 'pip', 'Rust'],
    },
    files: 'test/e2e/**/*.test.ts',
    concurrency: 1,
    timeoutMs: 30 * MINUTE_MS,
    bundled: true,
    short: {
      about:
        'the README install and the plain one, a failover, access, and an upgrade from the last release with a rollback',
      minutes: 9,
      tools: ['Kubernetes', 'Go'],
      files: 'test/e2e/{plain,readme,upgrade}.test.ts',
    },
  },
  scenarios: {
    whole: {
      about:
        'the alerts on 15 faults and 15 harmless events, also through a drain, a reboot and a restart of the watcher',
      tier: 'release',
      lane: 'cluster',
      minutes: 33,
      tools: ['Kubernetes', 'Alertmanager', 'BusyBox'],
    },
    files: 'test/scenarios/*.test.ts',
    concurrency: 1,
    timeoutMs: 45 * MINUTE_MS,
  },
  skaffold: {
    whole: {
      about:
        'the Kubernetes tutorial, and `skaffold dev` through edits, a syntax error and deleted pods. It uses port 8080',
      tier: 'release',
      lane: 'cluster',
      minutes: 12,
      tools: ['Kubernetes', 'Docker', 'Skaffold'],
    },
    files: 'test/skaffold/*.test.ts',
    concurrency: 1,
    timeoutMs: 25 * MINUTE_MS,
  },
  compose: {
    whole: {
      about: '`docker compose up`, through failovers and a rebuild. It uses the ports of `npm start`',
      tier: 'release',
      lane: 'cluster',
      minutes: 4,
      tools: ['Docker'],
    },
    files: 'test/compose/*.test.ts',
    concurrency: 1,
    timeoutMs: 25 * MINUTE_MS,
  },
  release: {
    whole: {
      about: 'a release in a local registry, and the install and alert guides in an empty folder',
      tier: 'release',
      lane: 'cluster',
      minutes: 5,
      tools: ['Kubernetes', 'Docker', 'docker-registry', 'Skopeo'],
    },
    files: 'test/release/*.test.ts',
    concurrency: 1,
    timeoutMs: 25 * MINUTE_MS,
  },
  maintenance: {
    whole: {
      about:
        "[200 random steps of maintenance](#maintenance), a deleted Node, and the manual's steps for a lost Consul quorum",
      tier: 'release',
      lane: 'alone',
      minutes: 85,
      tools: ['Kubernetes', 'Go'],
    },
    files: 'test/maintenance/*.test.ts',
    concurrency: 1,
    bundled: true,
    short: {
      about: 'one short seed: a drain, a stall, a power failure and an uncordon',
      minutes: 4,
      tools: ['Kubernetes', 'Go'],
      files: 'test/maintenance/sequences.test.ts',
      environment: { SEQUENCES: '8783:4' },
    },
  },
  // Its script starts this file itself, which has flags of its own.
  faults: {
    whole: {
      about: 'one fault of each kind',
      tier: 'release',
      lane: 'alone',
      flags: ['--short'],
      minutes: 45,
      tools: ['Kubernetes', 'Go'],
    },
    files: 'test/faults/main.ts',
    concurrency: 1,
  },
};
