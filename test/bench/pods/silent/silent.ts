// The README's install at the limit of partitions, while lines arrive: 1,000 namespaces write, and the others are silent, as a month of
// previews leaves them. Consumers, backups and searches run beside them. A shorter run puts the same pods into 40 namespaces.
// A step that fails costs only its own figures.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../../src/client/index.ts';
import { messageOf } from '../../../../src/common/errors.ts';
import { eventually } from '../../../support/eventually.ts';
import type { LoggerProcess } from '../../../support/logger-process.ts';
import { S3Server } from '../../../support/s3-server.ts';
import { strike } from '../../gaps.ts';
import { median } from '../../numbers.ts';
import { gaugeOf } from '../../search/loggers.ts';
import { sum } from '../../search/work.ts';
import { shown } from '../../table.ts';
import { measured, peakMiB, processorSeconds } from '../../usage.ts';
import { type TextOptions, textName } from '../workload.ts';
import { backupFigures } from './backups.ts';
import { Collectors } from './collectors.ts';
import { type Consumer, idleCores, startJava, startLibrdkafka } from './consumers.ts';
import { call, FILE_TOKEN, type Installation, install } from './installation.ts';
import type { Figures, SilentResult } from './report.ts';
import { pause, Searches } from './searches.ts';

/** The run with few namespaces, and the end of the other, in which one namespace is searched. */
const COMPARED_SECONDS = 40;
/** Most living namespaces get a line between two searches in all. */
const ALL_PAUSE_MS = 10_000;
const ONE_PAUSE_MS = 250;
const ONE_IN_A_ROW = 20;
/** As Prometheus does. */
const SCRAPE_MS = 30_000;
const POLL_MS = 2000;
const UNINDEXED_RECORDS = 20_000;
const CATCH_UP_MS = 20_000;
const AFTER_RESTART_MS = 2000;
/** These do not depend on the machine, so any of them fails the run. */
const NEVER = ['elections', 'failedBackups', 'orphans', 'outOfMemory'] as const;

interface Options extends TextOptions {
  readonly silent: number;
  readonly seconds: number;
  /** Takeovers. */
  readonly runs: number;
  readonly memoryMiB?: number;
  readonly log: (line: string) => void;
}

class Run {
  readonly figures: Figures = {};
  readonly failures: string[] = [];
  readonly #options: Options;
  readonly #installation: Installation;
  readonly #collectors: Collectors;
  readonly #searches: Searches;
  readonly #consumers: Consumer[] = [];
  /** Resident memory by logger, over all its processes. */
  readonly #peaksMiB = new Map<LoggerProcess, number>();
  #firstEpoch = 0;

  constructor(installation: Installation, options: Options, isFew: boolean) {
    this.#options = options;
    this.#installation = installation;
    this.#collectors = new Collectors(installation, options, isFew);
    this.#searches = new Searches(installation.rbac, options.log);
  }

  async measure(hasIdleStep: boolean): Promise<void> {
    const { rig, backUp, restartToday } = this.#installation;
    await this.#step('lines of ten days ago', () => this.#collectors.sendPast(this.#options.silent));
    await this.#step('their index and backup', () => Promise.all([this.#untilIndexed(), backUp()]));
    await this.#step('the restart', async () => {
      await restartToday();
      this.#firstEpoch = await this.#epoch();
      await this.#collectors.sendBacklog(this.#options.megabytes);
    });
    await this.#step('the start of the consumers', async () => {
      this.#consumers.push(await startJava(rig.brokers.join()));
      this.#consumers.push(await startLibrdkafka(rig.brokers.join(), 'earliest'));
    });
    await this.#step('the steady load', () => this.#steadyLoad());
    await this.#step('reading to the end', () => this.#readToTheEnd());
    await this.#step('the last backup', () => this.#lastBackup());
    if (hasIdleStep) await this.#step('idle consumers', () => this.#idleConsumers());
    await this.#step('counting elections', async () => {
      this.figures.elections = (await this.#epoch()) - this.#firstEpoch;
    });
    await Promise.all(this.#consumers.map((consumer) => consumer.kill()));
    await this.#step('takeovers', () => this.#takeovers());
  }

  /** Prints the figures that the step has changed, so that they outlast an interrupted run. */
  async #step(name: string, work: () => Promise<unknown>): Promise<void> {
    const before = { ...this.figures };
    try {
      await work();
    } catch (error) {
      this.failures.push(name);
      this.#options.log(`${name} has failed: ${messageOf(error)}`);
    }
    this.#noteMemory();
    const changed = Object.entries(this.figures).filter(([figure, value]) => before[figure] !== value);
    this.#options.log(
      `after ${name}: ${changed.map(([figure, value]) => `${figure} ${shown(value)}`).join(', ')}`,
    );
  }

  #noteMemory(): void {
    const { rig, limitMiB } = this.#installation;
    const peakOf = (logger: LoggerProcess): number => this.#peaksMiB.get(logger) ?? 0;
    for (const logger of rig.loggers.all)
      if (logger.pid !== null) this.#peaksMiB.set(logger, Math.max(peakOf(logger), peakMiB(logger.pid)));
    this.figures.peakMiB = Math.max(...this.#peaksMiB.values());
    this.figures.outOfMemory = rig.loggers.all.filter((one) => !one.running || peakOf(one) > limitMiB).length;
  }

  async #epoch(): Promise<number> {
    const leader = await this.#installation.leader();
    return (await eventually('the leader answers', () => leader.status())).epoch;
  }

  async #untilIndexed(): Promise<void> {
    for (const api of this.#installation.rig.loggers.apis)
      await eventually('the lines are indexed', async () => {
        const metrics = await call(`${api}/metrics`);
        this.figures.partitions = gaugeOf(metrics, 'partitions');
        const hasBegun = gaugeOf(metrics, 'search_index_bytes') > 0;
        const isIndexed = hasBegun && gaugeOf(metrics, 'search_unindexed_records') < UNINDEXED_RECORDS;
        return isIndexed || sleep(POLL_MS);
      });
  }

  async #steadyLoad(): Promise<void> {
    const { rig } = this.#installation;
    const leader = await rig.leader();
    const [follower, timed] = rig.loggers.others(leader);
    const signal = AbortSignal.timeout(1000 * this.#options.seconds);
    const { result, usage } = await measured([leader.pid as number], () =>
      Promise.allSettled([
        this.#collectors.run(signal),
        this.#searches.runPeople([leader, follower], signal),
        this.#timeSearches(timed, signal),
        this.#scrape(signal),
      ]),
    );
    const { samples, screensMs, asked, failed } = this.#searches;
    for (const [name, some] of Object.entries(samples)) {
      if (some.length === 0) continue;
      this.figures[`${name}Ms`] = median(some.map(({ ms }) => ms));
      this.figures[`${name}ProcessorMs`] = median(some.map(({ processorMs }) => processorMs));
      this.figures[`${name}ProcessorFirstMs`] = some[0].processorMs;
      this.figures[`${name}ProcessorMaxMs`] = Math.max(...some.map(({ processorMs }) => processorMs));
    }
    Object.assign(this.figures, {
      searches: asked,
      failedSearches: failed,
      screenMs: median(screensMs),
      delayMaxMs: this.#collectors.delayMaxMs,
      leaderCores: usage.cores.servers,
      allCores: usage.cores.servers + usage.cores.client + usage.cores.other,
    });
    for (const one of result) if (one.status === 'rejected') throw one.reason;
  }

  async #timeSearches(logger: LoggerProcess, signal: AbortSignal): Promise<void> {
    const comparedFromMs = performance.now() + 1000 * (this.#options.seconds - COMPARED_SECONDS);
    const timeAll = async (): Promise<void> => {
      await this.#searches.time(logger, 'newest');
      await this.#searches.time(logger, 'oldest');
    };
    while (performance.now() < comparedFromMs) {
      await timeAll();
      await sleep(Math.max(0, Math.min(ALL_PAUSE_MS, comparedFromMs - performance.now())));
    }
    this.#collectors.isComparing = true;
    await Promise.all([this.#searches.warmUp(logger), pause(ALL_PAUSE_MS, signal)]);
    do {
      for (let done = 0; done < ONE_IN_A_ROW; done += 1) {
        await this.#searches.time(logger, 'one');
        await sleep(ONE_PAUSE_MS);
      }
      await timeAll();
    } while (!signal.aborted);
  }

  /** Prints the progress. */
  async #scrape(signal: AbortSignal): Promise<void> {
    const { log } = this.#options;
    for (await pause(SCRAPE_MS, signal); !signal.aborted; await pause(SCRAPE_MS, signal)) {
      this.#noteMemory();
      const read = this.#consumers.map(({ id, lines }) => `${id} has ${lines}`);
      const { newest, oldest } = this.#searches.samples;
      const searches = [newest, oldest].map((some) => shown(some.at(-1)?.processorMs ?? '?'));
      log(
        `${this.#collectors.acknowledgedLines} lines, ${read.join(', ')}; newest and oldest ${searches.join(' and ')} ms`,
      );
      for (const logger of this.#installation.rig.loggers.all)
        log(`  ${logger.id}: ${await stateOf(logger).catch(messageOf)}`);
    }
  }

  #unreadBy({ lines }: Consumer): number {
    return Math.max(0, this.#collectors.acknowledgedLines - lines);
  }

  async #readToTheEnd(): Promise<void> {
    const [java, librdkafka] = this.#consumers;
    const endMs = performance.now() + CATCH_UP_MS;
    while (this.#unreadBy(java) + this.#unreadBy(librdkafka) > 0 && performance.now() < endMs)
      await sleep(POLL_MS);
    this.figures.lines = this.#collectors.acknowledgedLines;
    this.figures.javaUnread = this.#unreadBy(java);
    this.figures.librdkafkaUnread = this.#unreadBy(librdkafka);
  }

  /** A librdkafka that is behind would not be idle for minutes, so one that starts at the end replaces it. */
  async #currentLibrdkafka(): Promise<Consumer> {
    const [, former] = this.#consumers;
    if (this.#unreadBy(former) === 0) return former;
    await former.kill();
    const consumer = await startLibrdkafka(this.#installation.rig.brokers.join(), 'latest');
    this.#consumers[1] = consumer;
    await eventually('librdkafka reads new lines', async () => {
      await this.#collectors.sendOneLine();
      await sleep(POLL_MS);
      return consumer.lines > 0;
    });
    return consumer;
  }

  async #lastBackup(): Promise<void> {
    const { backUp, keys } = this.#installation;
    let hasSucceeded = false;
    try {
      await backUp();
      hasSucceeded = true;
    } finally {
      Object.assign(this.figures, backupFigures(await keys(), this.#firstEpoch, hasSucceeded));
    }
  }

  async #idleConsumers(): Promise<void> {
    const pid = (await this.#installation.leader()).pid as number;
    const [java] = this.#consumers;
    const isJavaIdle = java.running && this.#unreadBy(java) === 0;
    const withJava = await idleCores(pid, this.#consumers, java);
    await java.kill();
    const alone = await idleCores(pid, this.#consumers);
    this.figures.idleCores = alone;
    if (isJavaIdle) this.figures.javaCores = withJava - alone;
    const librdkafka = await this.#currentLibrdkafka();
    const withLibrdkafka = await idleCores(pid, this.#consumers, librdkafka);
    if (librdkafka.running) this.figures.librdkafkaCores = withLibrdkafka - alone;
  }

  /** The median time without an acknowledgement after the leader is killed, while the collectors send. */
  async #takeovers(): Promise<void> {
    const { rig } = this.#installation;
    const producer = new Producer({ target: rig.loggers.apis, token: FILE_TOKEN });
    const acksMs: number[] = [];
    const gapsMs: number[] = [];
    const ending = new AbortController();
    const produce = async (): Promise<void> => {
      for (; !ending.signal.aborted; await sleep(2)) {
        await producer.send('a line');
        acksMs.push(performance.now());
      }
      await producer.close();
    };
    const sending = Promise.allSettled([produce(), this.#collectors.run(ending.signal)]);
    try {
      while (gapsMs.length < this.#options.runs) {
        const leader = await rig.leader();
        await sleep(AFTER_RESTART_MS);
        this.#noteMemory();
        gapsMs.push(await strike(acksMs, () => leader.kill()));
        this.#options.log(`a takeover took ${gapsMs.at(-1)} ms`);
        this.figures.takeoverMs = median(gapsMs);
        leader.start();
      }
    } finally {
      ending.abort();
    }
    await sending;
  }
}

async function stateOf(logger: LoggerProcess): Promise<string> {
  const { role, epoch, warnings = [] } = JSON.parse(await call(`${logger.api}/api/v1/status`));
  const metrics = await call(`${logger.api}/metrics`);
  const requests = metrics.matchAll(/^\w+_bucket_requests_total\{operation="(\w+)"\} ([1-9]\d*)/gm);
  return [
    `${role} in epoch ${epoch}`,
    `${shown(processorSeconds(logger.pid as number))} processor seconds`,
    `peak ${shown(peakMiB(logger.pid as number))} MiB`,
    `${gaugeOf(metrics, 'search_unindexed_records')} unindexed`,
    ...requests.map(([, operation, count]) => `${count} ${operation}`),
    ...warnings.map(({ code }) => code),
  ].join(', ');
}

export async function silent(options: Options): Promise<SilentResult> {
  const startMs = performance.now();
  const s3 = await S3Server.startCold();
  await using _ = { [Symbol.asyncDispose]: () => s3.close() };
  const side = async (isFew: boolean, seconds: number) => {
    const log = (line: string): void =>
      options.log(
        `${Math.round((performance.now() - startMs) / 1000)} s, ${isFew ? 'few' : 'many'}: ${line}`,
      );
    await using stack = new AsyncDisposableStack();
    const installation = await install(stack, s3, options.memoryMiB);
    const run = new Run(installation, { ...options, seconds, log }, isFew);
    await run.measure(!isFew);
    return { seconds, limitMiB: installation.limitMiB, figures: run.figures, failures: run.failures };
  };
  const few = await side(true, Math.min(options.seconds, COMPARED_SECONDS));
  const many = await side(false, options.seconds);
  const failed = sum(
    [few, many].flatMap(({ failures, figures }) => [
      failures.length,
      ...NEVER.map((name) => figures[name] ?? 0),
    ]),
  );
  return { text: textName(options), silent: options.silent, runs: options.runs, few, many, failed };
}
