// Builds a logger from its parts, and connects them. `build` shows their order: pod label, log, cluster (cluster.ts), service, reactions
// to the role (src/leadership), and the two front doors.

import { totalmem } from 'node:os';
import pino from 'pino';
import { ConfigError, loggerSettings, readConfig, unknownVariables } from '../common/config.ts';
import type { BucketStatus } from '../common/contract/index.ts';
import { limitGarbage } from '../common/engine.ts';
import { createKubernetes, type Kubernetes } from '../common/kubernetes/index.ts';
import { realClock } from '../common/lib/clock.ts';
import { jsonLog } from '../common/lib/json-log.ts';
import { createInstruments, type Instruments } from '../common/lib/metrics.ts';
import { asSettingError, EXIT_SOFTWARE, type Running } from '../common/lib/program.ts';
import { StartGrace } from '../common/lib/start-grace.ts';
import {
  adjustLimits,
  budgetOf,
  memoryWarning,
  plannedMemoryOf,
  retentionWarnings,
  segmentSizeOf,
} from '../common/limits.ts';
import { MemoryBudget } from '../common/memory/memory-budget.ts';
import type { Audit } from '../common/security/index.ts';
import { VERSION } from '../common/version.ts';
import type { HeartbeatThread } from '../consensus/peers/index.ts';
import { type Access, type ApiMetrics, createApi, knownHosts, loadOtlp } from '../interfaces/http/index.ts';
import { createLabelKeeper, reactToRole, reportLabel } from '../leadership/index.ts';
import type { Searches } from '../pod-logs/search/index.ts';
import { remoteShareOf } from '../pod-logs/topics/remote-share.ts';
import type { KeepSettings } from '../storage/cleaner/index.ts';
import { Operator, randomTopicId, Service } from '../storage/operations/index.ts';
import { accessOf, mayPrint, openingsOf } from './access.ts';
import { type Agreements, agree } from './agreements/index.ts';
import { keepSettingsOf } from './agreements/member-settings.ts';
import { auditOf, auditTopicIn } from './audit.ts';
import { Backups } from './backups.ts';
import { connectBucket, keepBucket } from './bucket.ts';
import { type Cluster, contextOf, type Die, joinCluster, type LoggerContext } from './cluster.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { isDeclared } from './declared-topics.ts';
import { Eraser } from './erasure.ts';
import { budgetsCheck, keptCheck } from './health/checks.ts';
import { Collectors } from './health/collectors.ts';
import { nodesCheck, remoteNodesCheck } from './health/nodes.ts';
import { HealthWatch } from './health/watch.ts';
import { kafkaProblems, kafkaWarnings, serveKafka } from './kafka.ts';
import { checksHostNames, withListenHosts } from './listeners.ts';
import { materialOf } from './material.ts';
import { budgetMetrics, cleaningMetrics } from './metrics/cleaning.ts';
import { createGauges, fileSystemOf } from './metrics/gauges.ts';
import { apiMetrics, createMetrics, kafkaMetrics, kubernetesHooks, onRecovered } from './metrics/metrics.ts';
import { watchStalls } from './metrics/stalls.ts';
import { RecentStats } from './metrics/stats.ts';
import { keepPlacement, type Placement } from './placement/index.ts';
import { Printer } from './printer.ts';
import { scrubberOf, scrubMetrics } from './scrub/index.ts';
import { indexCheck, memoryCheck, startSearches } from './search.ts';
import { prepareShutdown } from './shutdown.ts';
import { Storage, type StorageParts } from './storage.ts';
import { keepUp } from './upkeep.ts';

/** Starts a logger; resolves when it serves its API. Rejects with ConfigError for a wrong configuration. */
export async function startLogger(
  environment: NodeJS.ProcessEnv,
  thread?: HeartbeatThread,
): Promise<Running> {
  const { config, warnings } = adjustLimits(withListenHosts(readConfig(loggerSettings, environment)));
  const problems = kafkaProblems(config);
  if (problems.length > 0) throw new ConfigError(problems);
  warnings.push(...kafkaWarnings(config));
  const stdout = pino.destination({ fd: 1, sync: false });
  const out = jsonLog(config, stdout);
  const die: Die = (exitCode, reason) => {
    out.fatal({ event: 'fatal' }, reason);
    stdout.flushSync();
    process.exit(exitCode);
  };
  for (const warning of [...unknownVariables(environment), ...warnings]) out.warn(warning);
  const memory = planMemory(config, out);
  await using building = new AsyncDisposableStack();
  building.defer(() => stdout.flushSync());
  building.use(memory.sockets);
  const stop = await build({ config, out, stdout, die, thread, memory }, building);
  const built = building.move();
  return {
    async stop(reason) {
      out.info({ event: 'stopping' }, `Stopping: ${reason}`);
      await stop();
      await built.disposeAsync();
    },
  };
}

/** Fits the budget, the socket buffers and the garbage collector to the container's limit. */
function planMemory(config: LoggerContext['config'], out: LoggerContext['out']): MemoryBudget {
  // Without a limit, Node reports 0 or 2⁶⁴.
  const reportedBytes = process.constrainedMemory() || Infinity;
  const limitBytes = reportedBytes <= totalmem() ? reportedBytes : Infinity;
  const warning = memoryWarning(config, Math.min(limitBytes, totalmem()));
  if (warning !== null) out.warn(warning);
  const plannedBytes = plannedMemoryOf(config.maxPendingBytes, limitBytes);
  const memory = new MemoryBudget(budgetOf(plannedBytes));
  // The warning does not depend on a limit, because a sandbox may hide that too.
  if (config.limitSocketBuffers && process.platform === 'linux' && !memory.limitSockets(limitBytes))
    out.warn(
      { event: 'socket-buffers-unlimited' },
      'The kernel does not report socket buffers in /proc, as under gVisor, so stalled readers can exceed a memory limit. DLOG_LIMIT_SOCKET_BUFFERS=false turns off this warning',
    );
  memory.spareBytes = limitGarbage(plannedBytes, limitBytes, () => memory.sockets?.heldBytes ?? 0);
  return memory;
}

/** Returns the function that ends leadership in an orderly way. Call it before the parts are closed. */
async function build(
  {
    config,
    out,
    stdout,
    die,
    thread,
    memory,
  }: Pick<LoggerContext, 'config' | 'out' | 'stdout' | 'die' | 'thread' | 'memory'>,
  stack: AsyncDisposableStack,
): Promise<() => Promise<void>> {
  const instruments = createInstruments({ version: VERSION, node: process.version });
  const metrics = createMetrics(instruments);
  watchStalls(instruments, memory.arbiters, out);
  const recent = new RecentStats();
  const kubernetes = createKubernetes(config, kubernetesHooks(metrics, out));
  stack.defer(() => kubernetes.stop());
  const label = createLabelKeeper(kubernetes.api, {
    podName: config.podName,
    resyncMs: config.labelResyncMs,
    hooks: reportLabel(metrics, out),
    confirmLeadership: (): Promise<void> => cluster.replicated.confirmLeadership(),
  });
  stack.defer(() => label.stop());
  // Start this first, because the label of an earlier container may still be on the pod.
  await label.start();
  const material = await materialOf(config, out, metrics, stack);
  const opened = await dataDirectoryOf({ config, out, die, metrics, recent }, stack);
  const grace = new StartGrace(out);
  if (opened.log.epochs.length > 0) grace.end();
  const health = new HealthWatch({
    id: config.id,
    out,
    record: (warning) => label.record(warning),
    nowMs: realClock.now,
    wallMs: realClock.wall,
  });
  const context = contextOf({
    config,
    out,
    stdout,
    die,
    thread,
    opened,
    metrics,
    recent,
    memory,
    material,
    grace,
    health,
  });
  const bucket = await connectBucket(context, instruments, stack);
  const cluster = await joinCluster(context, { label, seed: bucket?.seed }, stack);
  const { election, transport, replicated } = cluster;
  const rename = (to: string): Promise<void> => service.topics.renameDefault(to);
  const keeps = keepSettingsOf(config, bucket?.url, process.env);
  const agreements = await agree(
    { config, out, log: opened.log, transport, replicated, keeps, rename },
    stack,
  );
  const storage = storageOf(context, replicated, agreements, keeps, stack);
  const service = serviceOf(context, kubernetes, cluster, agreements, {
    appends: storage.appends,
    budgetProblem: storage.budgetProblem,
    bucket: () => bucketStatus(),
    ...keepPlacement(context, kubernetes, cluster, agreements, stack),
  });
  const defaultTopic = (): string => agreements.defaultTopic.name;
  const backups: Backups = new Backups(context, cluster, bucket, () => bucketStatus());
  const wantedBelow = (): number => backups.wantedBelow;
  const bucketStatus = keepBucket(context, bucket, {
    storage,
    instruments,
    defaultTopic,
    wantedBelow,
    replicaState: () => replicated.state,
  });
  cleaningMetrics(instruments, storage.cleaner);
  budgetMetrics(instruments, service);
  const scrubber = await scrubberOf(context, cluster, stack);
  scrubMetrics(instruments, scrubber);
  health.add(keptCheck(storage.cleaner));
  health.add(budgetsCheck(() => storage.budgetProblem(service.topics.all)));
  replicated.onRole(reactToRole({ label, catalog: election.catalog, metrics, out, after: realClock.after }));
  await serve({ context, instruments, kubernetes, cluster, service, backups, storage }, stack);
  replicated.start();
  for (const job of [...storage.jobs(), ...scrubber.jobs]) storage.runner.start(job);
  keepUp(context, kubernetes, cluster, service, agreements, stack);
  out.info(
    {
      event: 'started',
      api: context.apiUrl,
      peer: context.self.peer,
      uid: context.self.uid,
      version: VERSION,
      node: process.version,
    },
    `Started: API at ${context.apiUrl}, log positions ${opened.log.first} to ${opened.log.end}`,
  );
  return prepareShutdown({
    config,
    service,
    backups,
    appends: storage.appends,
    replicated,
    api: kubernetes.api,
    label,
    wantedMembers: kubernetes.wantedMembers,
    clock: realClock,
    out,
  });
}

/** Opens the log, and warns if retention does not fit the volume. */
async function dataDirectoryOf(
  { config, out, die, metrics, recent }: Pick<LoggerContext, 'config' | 'out' | 'die' | 'metrics' | 'recent'>,
  stack: AsyncDisposableStack,
): Promise<DataDirectory> {
  const opening = openDataDirectory({
    directory: config.dataDir,
    segmentSizeBytes: segmentSizeOf(config),
    retentionBytes: config.retentionBytes,
    out,
    onSync: (seconds) => {
      metrics.fsyncDuration.observe(seconds);
      recent.synced(seconds);
    },
    onRecovered: onRecovered(metrics),
    onFatal: (error) => die(EXIT_SOFTWARE, `The log cannot continue: ${error.message}`),
  });
  const opened = await asSettingError('DLOG_DATA_DIR', opening);
  stack.defer(() => opened.log.close());
  const { sizeBytes } = await fileSystemOf(config.dataDir);
  for (const warning of retentionWarnings(config, sizeBytes, opened.log.tables.guardsDeletion))
    out.warn(warning);
  return opened;
}

function storageOf(
  { config, out, opened, metrics, recent }: LoggerContext,
  replicated: Cluster['replicated'],
  { format, profiles }: Agreements,
  own: KeepSettings,
  stack: AsyncDisposableStack,
): Storage {
  const ending = stack.adopt(new AbortController(), (controller) => controller.abort());
  const parts: StorageParts = {
    log: opened.log,
    replicated,
    clock: realClock,
    limits: config,
    own,
    members: () => profiles.keepSettings,
    mergeAfterMs: () => (config.merge === 'false' ? null : config.mergeAfterMs),
    formatObstacle: (level) => format.obstacle(level),
    report: (level, text) => out[level]({ event: 'storage' }, text),
    onAppended: (records, bytes) => {
      metrics.records.inc(records);
      metrics.bytes.inc(bytes);
      recent.stored(bytes);
    },
  };
  const storage = new Storage(parts, ending.signal);
  // Not at once: the driver is in the middle of a step. After a failure, the job of the same name tries again and reports it.
  replicated.onRole(() => queueMicrotask(() => void storage.raiseFormat().catch(() => {})));
  return storage;
}

/** The service behind the APIs, and the printer that follows the same log. */
function serviceOf(
  { config, self, out, stdout, opened, metrics, recent, health, memory }: LoggerContext,
  kubernetes: Kubernetes,
  { election, replicated, history, reports, label, transport }: Cluster,
  { defaultTopic, profiles }: Agreements,
  given: Pick<Storage, 'appends' | 'budgetProblem'> &
    Placement & { readonly bucket: () => BucketStatus | null },
): Service {
  if (config.printRecords)
    new Printer({
      log: opened.log,
      replicated,
      out,
      stdout,
      linesPerSecond: config.printRate,
      hides: (topic) =>
        !mayPrint(config, topic ?? defaultTopic.name, topic === undefined) ||
        (topic !== undefined && topic === auditTopicIn(opened.log)?.name),
      recordBytes: config.recordLimitBytes,
      now: realClock.now,
      after: realClock.after,
      soon: realClock.soon,
      onPrinted: (count) => metrics.printed.inc(count),
    });
  return new Service({
    id: config.id,
    uid: self.uid,
    cluster: config.cluster,
    version: VERSION,
    log: opened.log,
    replicated,
    clock: realClock,
    calls: transport.calls,
    limits: config,
    memory,
    newTopicId: randomTopicId,
    shareOf: remoteShareOf,
    defaultPartitions: () => profiles.defaultPartitions(config.defaultPartitions),
    autoCreateTopics: config.autoCreateTopics,
    warn: (fields, text) => out.warn(fields, text),
    operator: new Operator(replicated, kubernetes.enabled && config.statefulSet !== '', () => {
      const { reachable, error } = election.reachable();
      return reachable && election.registerReadable ? null : (error ?? 'Consul does not answer');
    }),
    recent,
    members: () => reports.members,
    volumes: () => reports.volumes,
    history,
    consul: () => election.reachable(),
    registerReadable: () => election.registerReadable,
    label: () => label.state(),
    damage: () => opened.log.damage,
    warnings: () => [...health.warnings, ...reports.warnings],
    ...given,
    defaultTopic,
    format: () => opened.log.format,
    onRead: (records) => metrics.recordsRead.inc(records),
  });
}

interface Served {
  readonly context: LoggerContext;
  readonly instruments: Instruments;
  readonly kubernetes: Kubernetes;
  readonly cluster: Cluster;
  readonly service: Service;
  readonly backups: Backups;
  readonly storage: Storage;
}

/** Starts the listeners for clients, and the gauges that show their connections. */
async function serve(
  { context, instruments, kubernetes, cluster, service, backups, storage }: Served,
  stack: AsyncDisposableStack,
): Promise<void> {
  const { config, out, opened, metrics, material } = context;
  const { election, transport, replicated } = cluster;
  const access = await accessOf(context, service, stack);
  const audit = auditOf(context, cluster, storage.appends, stack);
  const searches = startSearches(
    {
      dataDir: config.dataDir,
      log: opened.log,
      service,
      transport,
      instruments,
      out,
      archive: storage.archive,
    },
    stack,
  );
  context.health.add(memoryCheck(searches), indexCheck(context.config.id, searches));
  storage.getsLines = (id) => searches.getsLines(id ?? service.topics.default.topicId);
  const eraser = new Eraser({ ...cluster, context, service, searches, storage });
  storage.runner.start({ name: 'Erasure on this volume', everyMs: 1000, work: eraser.cleanVolume });
  const leads = (): boolean => replicated.role.kind === 'leader';
  const nodes = nodesCheck(
    kubernetes.api,
    config.collectedNodes,
    leads,
    realClock.now,
    config.collectedTaints,
  );
  const remoteNodes = remoteNodesCheck(leads, realClock.now);
  const collectors = new Collectors({
    epoch: () => (replicated.role.kind === 'leader' ? replicated.role.epoch : null),
    clusters: () => [...(config.collectedNodes === '' ? [] : [null]), ...(access?.tokens().clusters ?? [])],
    localNodes: () => nodes.silences().map(([name]) => name),
    dateMs: Date.now,
  });
  context.health.add(collectors.withWatchers(nodes, 'local'), collectors.withWatchers(remoteNodes, 'remote'));
  storage.runner.start({
    name: 'The list of collectors',
    everyMs: 1000,
    work: async () => collectors.refresh(),
  });
  const remoteHeardMs = new Map<string, number>();
  const hear: ApiMetrics['onAppend'] = (sample) => {
    const { node, cluster: remote, remoteNode, remoteNodes: listed } = sample;
    collectors.hear(sample);
    if (node) nodes.hear(node);
    if (remote && listed) return remoteNodes.list(remote, listed);
    if (remote) remoteHeardMs.set(remote, Date.now());
    if (remote && remoteNode) remoteNodes.hear(remote, remoteNode);
  };
  // A new leader would otherwise stop for this when the collectors reach it.
  if (config.collectedNodes !== '') await loadOtlp();
  const onKubeletProbe = (): void => cluster.routing.probed();
  const unheard = () => collectors.unheard();
  const unwatched = () => collectors.unwatched();
  const api = apiOf(
    context,
    { onKubeletProbe, unheard, unwatched, service, searches, backups, eraser, audit },
    access,
    hear,
  );
  createGauges(instruments, {
    log: opened.log,
    replicated,
    admission: service.admission,
    kubernetes,
    label: cluster.label,
    routing: cluster.routing,
    election,
    api,
    groups: service.groups,
    history: cluster.history,
    nodes,
    remoteNodes,
    remoteClusters: () =>
      (access?.tokens().clusters ?? []).map((name) => [name, remoteHeardMs.get(name) ?? 0]),
    criticalNodes: () => service.cluster.status().criticalNodes ?? [],
    disk: () => fileSystemOf(config.dataDir),
    nowMs: realClock.now,
  });
  stack.defer(() => api.close(config.shutdownTimeoutMs / 4));
  await asSettingError('DLOG_API_PORT', api.listen({ host: config.apiHost, port: config.apiPort }));
  if (context.kafka !== null) {
    const kafka = await serveKafka({
      config,
      addresses: context.kafka,
      log: opened.log,
      replicated,
      service,
      transport,
      tokens: access?.tokens ?? null,
      reviews: access?.reviews,
      audit,
      tls: material.apiTls,
      disk: () => fileSystemOf(config.dataDir),
      out,
      metrics: { ...kafkaMetrics(metrics), onAppend: onAppend(context) },
    });
    stack.defer(() => kafka.close(config.shutdownTimeoutMs / 4));
  }
}

/** For appends over either protocol. */
function onAppend({ metrics, recent }: LoggerContext, hear?: ApiMetrics['onAppend']): ApiMetrics['onAppend'] {
  const { onAppend: count } = apiMetrics(metrics);
  return (sample) => {
    count(sample);
    if (sample.code === 'ok') recent.appended(sample.seconds);
    if (sample.code === 'ok') hear?.(sample);
  };
}

function apiOf(
  context: LoggerContext,
  parts: {
    readonly service: Service;
    readonly searches: Searches;
    readonly backups: Backups;
    readonly eraser: Eraser;
    readonly audit: Audit;
    readonly onKubeletProbe: () => void;
    readonly unheard: Collectors['unheard'];
    readonly unwatched: Collectors['unwatched'];
  },
  access: Access | null,
  hear: ApiMetrics['onAppend'],
): ReturnType<typeof createApi> {
  const { config, out, metrics, material, apiUrl } = context;
  const { registry } = metrics;
  return createApi({
    ...parts,
    access,
    openings: () =>
      openingsOf(
        config,
        parts.service.topics.all.map(({ name }) => name),
      ),
    tls: material.apiTls,
    leaderTrust: material.leaderTrust,
    hosts: checksHostNames(config) ? knownHosts(apiUrl, config.apiHostNames) : null,
    isDeclared: (topic) => isDeclared(config, topic),
    limits: {
      bodyBytes: config.bodyLimitBytes,
      recordBytes: config.recordLimitBytes,
      pendingBytes: config.maxPendingBytes,
      readers: config.maxReaders,
    },
    log: out,
    metrics: { ...apiMetrics(metrics), onAppend: onAppend(context, hear) },
    metricsText: async () => ({ contentType: registry.contentType, body: await registry.metrics() }),
    version: VERSION,
  });
}
