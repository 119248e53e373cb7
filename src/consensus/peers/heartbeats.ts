// Controls the heartbeat thread from the main thread. With a separate thread, a main thread that is busy with requests neither looks dead to
// other loggers nor reads their heartbeats late. But a *stuck* main thread must look dead: it counts its activity in shared memory
// (turn-watch.ts), and without activity for `suspectMs` the heartbeat thread stops sending.
import type { MessagePort, Worker } from 'node:worker_threads';
import type { Heartbeat } from '../replica/index.ts';
import {
  type FromHeartbeatThread,
  type HeartbeatSettings,
  type HeartbeatTarget,
  sharedMs,
  type ToHeartbeatThread,
} from './heartbeat-messages.ts';
import { type HeartbeatThread, spawnHeartbeatThread } from './spawn-thread.ts';
import { TurnCounter, turnCounts } from './turn-watch.ts';
import type { TlsMaterial, WireLog, WireMetrics } from './types.ts';

/** The event loop's turns are counted at least this often per `suspectMs`. */
const TURNS_PER_SUSPECT = 4;

interface HeartbeatsOptions
  extends Pick<HeartbeatSettings, 'hello' | 'listen' | 'heartbeatMs' | 'suspectMs'> {
  /** See `TransportOptions`. */
  readonly thread: HeartbeatThread | undefined;
  readonly tls: (() => TlsMaterial) | null;
  readonly log: WireLog;
  readonly metrics: WireMetrics;
  received(uid: string, heartbeat: Heartbeat): void;
  /** See `TransportHandlers`. */
  clock(uid: string, wallMs: number, agoMs: number): void;
  /** Called several times per `suspectMs`, for periodic work. Sharing one timer wakes an idle processor less often. */
  turned(): void;
}

export class Heartbeats {
  /** Port of the heartbeat listener. */
  readonly port: number;
  readonly #worker: Worker;
  readonly #channel: MessagePort;
  readonly #tls: (() => TlsMaterial) | null;
  readonly #counter: TurnCounter;
  readonly #turnTimer: NodeJS.Timeout;
  #usedTls: TlsMaterial | null;
  #closing = false;

  /** Rejects if the heartbeat listener cannot listen. */
  static async start(options: HeartbeatsOptions): Promise<Heartbeats> {
    const { hello, listen, heartbeatMs, suspectMs } = options;
    const turns = turnCounts();
    const tls = options.tls?.() ?? null;
    const { worker, channel } = options.thread ?? spawnHeartbeatThread();
    const settings: HeartbeatSettings = { hello, listen, heartbeatMs, suspectMs, tls, turns };
    channel.postMessage(settings);
    try {
      const port = await listening(worker, channel);
      return new Heartbeats(worker, channel, port, settings, options);
    } catch (error) {
      await worker.terminate();
      throw error;
    }
  }

  private constructor(
    worker: Worker,
    channel: MessagePort,
    port: number,
    { turns, tls }: HeartbeatSettings,
    options: HeartbeatsOptions,
  ) {
    this.#worker = worker;
    this.#channel = channel;
    this.port = port;
    this.#tls = options.tls;
    this.#usedTls = tls;
    this.#counter = new TurnCounter(turns);
    const { suspectMs, turned } = options;
    const turn = (): void => {
      this.#counter.turn();
      turned();
    };
    this.#turnTimer = setInterval(turn, suspectMs / TURNS_PER_SUSPECT);
    channel.on('message', (message: FromHeartbeatThread) => this.#received(message, options));
    // Without heartbeats the other loggers consider this one dead, so it is better to exit and restart.
    worker.on('error', (cause) => {
      throw new Error('the heartbeat thread failed', { cause });
    });
    worker.on('exit', (code) => {
      if (!this.#closing) throw new Error(`the heartbeat thread ended by itself with code ${code}`);
    });
  }

  /** The main thread has handled an event. */
  stepped(): void {
    this.#counter.step();
  }

  set(heartbeat: Heartbeat): void {
    this.#post({ type: 'heartbeat', heartbeat });
  }

  setTargets(targets: readonly HeartbeatTarget[]): void {
    this.#post({ type: 'targets', targets });
  }

  /** Sends the certificates to the thread if they have changed. */
  renewTls(): void {
    const tls = this.#tls?.() ?? null;
    if (tls === null || tls === this.#usedTls) return;
    this.#usedTls = tls;
    this.#post({ type: 'tls', tls });
  }

  async close(): Promise<void> {
    this.#closing = true;
    clearInterval(this.#turnTimer);
    await this.#worker.terminate();
  }

  #post(message: ToHeartbeatThread): void {
    if (!this.#closing) this.#channel.postMessage(message);
  }

  #received(message: FromHeartbeatThread, { received, clock, metrics, log }: HeartbeatsOptions): void {
    if (this.#closing) return;
    switch (message.type) {
      case 'heartbeat':
        received(message.uid, message.heartbeat);
        break;
      case 'missed':
        metrics.heartbeatsMissed(message.id, message.count);
        break;
      case 'tls-failed':
        metrics.tlsFailed();
        break;
      case 'round-trip': {
        const { id, uid, ms, wallMs, atMs } = message.trip;
        metrics.roundTrip(id, ms);
        if (wallMs !== null) clock(uid, wallMs, sharedMs() - atMs);
        break;
      }
      case 'warning':
        log.warn(message.fields, message.text);
        break;
    }
  }
}

/** Waits for the thread's first message, which contains the port of its listener. */
function listening(worker: Worker, channel: MessagePort): Promise<number> {
  return new Promise((resolve, reject) => {
    worker.once('error', reject);
    channel.once('message', (message: FromHeartbeatThread) => {
      worker.off('error', reject);
      if (message.type === 'listening') resolve(message.port);
      else if (message.type === 'failed')
        reject(Object.assign(new Error(message.text), { code: message.code }));
      else reject(new Error(`the heartbeat thread began with ${message.type}`));
    });
  });
}
