// The local stack: Consul, loggers and a producer as processes on this machine. It starts them, restarts those that end, learns
// from the loggers' log lines which one leads, and stops everything.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../common/errors.ts';
import { asSettingError } from '../../common/lib/program.ts';
import { ManagedProcess, type Program } from './child.ts';
import { membersIn, ownConsul, runningConsul, type StackConsul } from './consul.ts';
import { runDemo } from './demo.ts';
import { type Emit, meaningOf, type ReadyEvent, type StackEvent } from './events.ts';
import type { StackFlags } from './flags.ts';
import {
  apiOf,
  busyPorts,
  kafkaOf,
  type Layout,
  layoutOf,
  loggerEnvironment,
  openData,
  producerEnvironment,
  removeData,
  type StackData,
} from './layout.ts';
import { takeoverOf } from './logger-api.ts';
import { POD_LOGS_TOPIC } from './pod-logs.ts';
import { clientFor, producerTokenEnvironment } from './tokens.ts';

const PRODUCER = 'producer';
const RESTART_MS = 1_000;
const START_TIMEOUT_MS = 60_000;
const TRANSFER_TIMEOUT_MS = 5_000;
const LAST_LINES = 8;
const LAST_LINE_CHARS = 500;

/** The stack cannot start. The message says why and what to do. */
export class StackError extends Error {
  override readonly name = 'StackError';
}

export class Stack {
  readonly #flags: StackFlags;
  readonly #out: Emit;
  readonly #loggers = new Map<string, ManagedProcess>();
  readonly #restarts = new Set<NodeJS.Timeout>();
  /** Of each process, to explain why it ended during the start. */
  readonly #lastLines = new Map<string, readonly string[]>();
  readonly #serving = new Set<string>();
  readonly #startFailed = Promise.withResolvers<never>();
  readonly #allServe = Promise.withResolvers<void>();
  readonly #stopped = new AbortController();
  #layout: Layout | null = null;
  #data: StackData | null = null;
  #consul: Promise<StackConsul> | null = null;
  #producer: ManagedProcess | null = null;
  /** Null if the last known leader has ended. */
  #leaderId: string | null = null;
  #previousLeaderId: string | null = null;
  #epoch = 0;
  /** Events before `ready`, which are emitted after it. Null from then on. */
  #held: StackEvent[] | null = [];
  #stopping: Promise<void> | null = null;

  constructor(flags: StackFlags, out: Emit) {
    this.#flags = flags;
    this.#out = out;
    this.#startFailed.promise.catch(() => undefined); // after the start, nothing waits for this promise
  }

  /** Resolves when everything runs and every logger serves. After a rejection with StackError, call `stop`. */
  async start(): Promise<void> {
    const { data, consul: consulUrls, rate } = this.#flags;
    const layout = await layoutOf(this.#flags);
    const busy = await busyPorts(layout, this.#flags);
    if (busy.length > 0)
      throw new StackError(
        `ports in use by another process: ${busy.join(', ')}. Choose others with --base-port` +
          (consulUrls === null ? ', or use a running Consul with --consul.' : '.'),
      );
    this.#data = await asSettingError('--data', openData(data, consulUrls !== null));
    this.#consul = this.#startConsul(layout, this.#data);
    const { urls } = await this.#consul;
    this.#layout = layout;
    this.#checkMembers(await membersIn(urls, this.#data.cluster));
    if (this.#stopping) throw new StackError('stopped during startup');
    this.#note(`starting ${layout.loggers.length} ${layout.loggers.length === 1 ? 'logger' : 'loggers'}`);
    const around = { layout, ...this.#data, consulUrls: urls };
    for (const place of layout.loggers) {
      const logger = this.#process(place.id, 'logger', loggerEnvironment(place, around));
      this.#loggers.set(place.id, logger);
      logger.start();
    }
    if (rate > 0) {
      const environment = {
        ...producerEnvironment(around, rate, this.#data.producerId),
        ...producerTokenEnvironment(),
      };
      this.#producer = this.#process(PRODUCER, PRODUCER, environment);
      this.#producer.start();
    }
    await this.#untilAllServe();
    this.#open(this.#ready(layout, this.#data, await this.#consul));
    if (this.#flags.demo) void this.#runDemo(layout);
  }

  /** Stops all processes, the producer first, and removes temporary data. Resolves when all have ended. */
  stop(reason: string): Promise<void> {
    this.#stopping ??= this.#stop(reason);
    return this.#stopping;
  }

  /** Sends SIGKILL to all loggers and the producer, without waiting. */
  killAll(): void {
    for (const each of this.#processes()) each.kill();
  }

  killLeader(): void {
    const leader = this.#leading();
    if (leader?.pid == null) return void this.#note('there is no leader to kill');
    this.#emit({ event: 'killed', id: leader.id, pid: leader.pid });
    leader.kill();
  }

  /** Freezes the leader, or resumes the logger that is frozen. */
  togglePause(): void {
    const frozen = [...this.#loggers.values()].find(({ paused }) => paused);
    const target = frozen ?? this.#leading();
    if (target?.pid == null) return void this.#note('there is no leader to freeze');
    this.#emit({ event: frozen ? 'resumed' : 'paused', id: target.id, pid: target.pid });
    if (frozen) target.resume();
    else target.pause();
  }

  async transfer(): Promise<void> {
    const place = this.#layout?.loggers.find(({ id }) => id === this.#leaderId);
    if (!place) return void this.#note('there is no leader that could transfer leadership');
    try {
      await using client = await clientFor('operate', apiOf(place));
      const { to, epoch } = await client.transfer({ signal: AbortSignal.timeout(TRANSFER_TIMEOUT_MS) });
      this.#emit({ event: 'transfer', id: place.id, to, epoch });
    } catch (error) {
      this.#note(`leadership was not transferred: ${messageOf(error)}`);
    }
  }

  async #runDemo({ loggers }: Layout): Promise<void> {
    try {
      await runDemo(loggers.map(apiOf), (message) => this.#note(message), this.#stopped.signal);
    } catch (error) {
      if (!this.#stopping) this.#note(`the demo logs have stopped: ${messageOf(error)}`);
    }
  }

  /** Kept data may belong to more loggers than this stack has. They count in majorities all the same. */
  #checkMembers(members: readonly string[]): void {
    const { nodes, data } = this.#flags;
    const absent = members.filter((id) => !this.#layout?.loggers.some((logger) => logger.id === id));
    if (absent.length === 0) return;
    const needed = Math.floor(members.length / 2) + 1;
    const why = `the log in ${data} has ${members.length} members, and a leader needs ${needed} of them`;
    const remove = `To have fewer, start ${needed} and remove the others with \`dlog members remove\`.`;
    if (members.length - absent.length < needed)
      throw new StackError(
        `--nodes ${nodes} is not enough: ${why}.\nStart with --nodes ${members.length}. ${remove}`,
      );
    this.#note(`${why}; not started: ${absent.join(', ')}`);
  }

  async #startConsul(layout: Layout, { directory, cluster, temporary }: StackData): Promise<StackConsul> {
    const { consul } = this.#flags;
    try {
      if (consul !== null) return await runningConsul(consul, temporary ? cluster : null);
      this.#note('starting Consul');
      return await ownConsul(directory, layout.consulPort, (line) => this.#note(line));
    } catch (error) {
      throw new StackError(messageOf(error), { cause: error });
    }
  }

  #process(id: string, program: Program, environment: Record<string, string>): ManagedProcess {
    const made: ManagedProcess = new ManagedProcess(id, program, environment, {
      onLine: (line, stream) => this.#onLine(id, line, stream),
      onExit: (code, signal) => this.#onExit(made, code, signal),
    });
    return made;
  }

  #onLine(id: string, line: string, stream: 'stdout' | 'stderr'): void {
    const { event, leads, started } = meaningOf(id, line, stream);
    const last = this.#lastLines.get(id) ?? [];
    this.#lastLines.set(id, [...last, line.slice(0, LAST_LINE_CHARS)].slice(-LAST_LINES));
    // The demo's records would push the banner off the screen.
    const isOfDemo = this.#flags.demo && event.event === 'record' && event.topic === POD_LOGS_TOPIC;
    if (leads !== null && leads > this.#epoch) this.#onLeader(id, leads);
    else if (!isOfDemo) this.#emit(event);
    if (started) this.#serving.add(id);
    if (this.#serving.size === this.#loggers.size + (this.#producer ? 1 : 0)) this.#allServe.resolve();
  }

  #onLeader(id: string, epoch: number): void {
    const previous = this.#previousLeaderId;
    this.#leaderId = id;
    this.#previousLeaderId = id;
    this.#epoch = epoch;
    this.#emit({ event: 'leader', id, epoch });
    if (previous !== null) void this.#explainTakeover(id, epoch, previous);
  }

  async #explainTakeover(id: string, epoch: number, previous: string): Promise<void> {
    const place = this.#layout?.loggers.find((logger) => logger.id === id);
    const takeover = place && (await takeoverOf(apiOf(place), epoch));
    if (!takeover?.reason || epoch !== this.#epoch || this.#stopping) return;
    const { reason, withoutLeaderMs, withoutWritesMs } = takeover;
    this.#emit({ event: 'takeover', id, epoch, previous, reason, withoutLeaderMs, withoutWritesMs });
  }

  #onExit(ended: ManagedProcess, code: number | null, signal: string | null): void {
    const { id } = ended;
    this.#emit({ event: 'exit', id, code, signal });
    const led = this.#leaderId === id;
    if (led) this.#leaderId = null;
    if (this.#stopping) return;
    if (led) this.#emit({ event: 'note', message: 'no leader (connection closed)' });
    const last = (this.#lastLines.get(id) ?? []).map((line) => `\n  ${line}`).join('');
    const how = signal ?? `code ${code}`;
    this.#startFailed.reject(
      new StackError(`${id} exited during startup, with ${how}${last && `. Its last output:${last}`}`),
    );
    const timer = setTimeout(() => {
      this.#restarts.delete(timer);
      this.#startAgain(ended);
    }, RESTART_MS);
    this.#restarts.add(timer);
  }

  #startAgain(ended: ManagedProcess): void {
    try {
      this.#emit({ event: 'restarted', id: ended.id, pid: ended.start() });
    } catch (error) {
      this.#note(messageOf(error));
    }
  }

  async #untilAllServe(): Promise<void> {
    const late = sleep(START_TIMEOUT_MS, undefined, { ref: false }).then(() => {
      throw new StackError(`not all processes were ready after ${START_TIMEOUT_MS / 1000} s`);
    });
    await Promise.race([this.#allServe.promise, this.#startFailed.promise, late]);
  }

  #ready(layout: Layout, { directory, cluster }: StackData, consul: StackConsul): ReadyEvent {
    const pidOf = (process: ManagedProcess | undefined): number => process?.pid ?? 0;
    return {
      event: 'ready',
      loggers: layout.loggers.map((place) => ({
        id: place.id,
        pid: pidOf(this.#loggers.get(place.id)),
        api: apiOf(place),
        kafka: kafkaOf(place),
      })),
      producer: this.#producer && {
        pid: pidOf(this.#producer),
        url: apiOf({ apiPort: layout.producerPort }),
      },
      consul: { pid: consul.pid, address: consul.urls.join(',') },
      cluster,
      data: directory,
    };
  }

  async #stop(reason: string): Promise<void> {
    this.#stopped.abort();
    for (const timer of this.#restarts) clearTimeout(timer);
    this.#open({ event: 'stopping', reason });
    await this.#producer?.stop();
    await Promise.all([...this.#loggers.values()].map((logger) => logger.stop()));
    await this.#stopConsul();
    if (this.#data) await removeData(this.#data);
    this.#emit({ event: 'stopped' });
  }

  async #stopConsul(): Promise<void> {
    const consul = await this.#consul?.catch(() => null); // a failed start was already reported
    try {
      await consul?.stop();
    } catch (error) {
      this.#note(`Consul: ${messageOf(error)}`);
    }
  }

  #leading(): ManagedProcess | undefined {
    return this.#loggers.get(this.#leaderId ?? '');
  }

  #processes(): ManagedProcess[] {
    return [...this.#loggers.values(), ...(this.#producer ? [this.#producer] : [])];
  }

  #note(message: string): void {
    this.#out({ event: 'note', message });
  }

  #emit(event: StackEvent): void {
    if (this.#held) this.#held.push(event);
    else this.#out(event);
  }

  /** Emits `first`, and then the events that were held back. */
  #open(first: StackEvent): void {
    const held = this.#held ?? [];
    this.#held = null;
    this.#out(first);
    for (const event of held) this.#out(event);
  }
}
