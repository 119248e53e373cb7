// The attacker's end of a connection: writes a damaged conversation and reads the responses as far as they
// can be parsed.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { FrameReader, MalformedFrame } from '../../../../src/consensus/peers/frames.ts';
import { type Hello, MAGIC, VERSION } from '../../../../src/consensus/peers/handshake.ts';
import { PROFILE } from '../../../unit/consensus/peers/nodes.ts';
import type { Part } from './frames.ts';

/** After this time, assume that no response will come or that the next step does not need it. */
const ANSWER_MS = 20;
/** The deadline for undamaged conversations, where the response must come even on a busy machine. */
const SURE_ANSWER_MS = 5000;
/** After one missing response, the others are unlikely to come either. */
const LATER_ANSWER_MS = 3;

/** Each piece takes a turn of the event loop, which slows the tests down. */
const PIECES_MAX = 4;

export const hello = (change: Partial<Hello> = {}): Hello => ({
  type: 'hello',
  magic: MAGIC,
  version: VERSION,
  cluster: 'fuzz',
  id: 'logger-1',
  uid: 'uid-9',
  peer: '127.0.0.1:1',
  boot: 'boot',
  kind: 'data',
  to: 'logger-0',
  beatPort: 1,
  wallMs: 1000,
  release: '0.12.0',
  profile: PROFILE,
  ...change,
});

export class Attacker {
  readonly socket: Socket;
  /** Types of the messages received. */
  readonly heard: string[] = [];
  readonly #reader = new FrameReader();
  #answerMs: number;
  #changed = Promise.withResolvers<void>();

  /** `to` is a port or an open connection. */
  constructor(to: number | Socket, isDamaged = true) {
    this.#answerMs = isDamaged ? ANSWER_MS : SURE_ANSWER_MS;
    this.socket = typeof to === 'number' ? connect(to, '127.0.0.1') : to;
    this.#reader.trust();
    this.socket.on('data', (chunk) => this.#read(chunk));
    // The other side may end the connection by a reset.
    this.socket.on('error', () => {});
    this.socket.on('close', () => this.#wake());
  }

  #read(chunk: Buffer): void {
    try {
      for (const { header } of this.#reader.read(chunk)) this.heard.push((header as { type: string }).type);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      throw new Error('the logger itself sent a malformed frame', { cause: error });
    }
    this.#wake();
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  /** Writes the parts, whole or `pieceBytes` at a time. */
  async say(parts: readonly Part[], pieceBytes: number): Promise<void> {
    for (const { bytes, answer, reset } of parts) {
      if (this.socket.destroyed) return;
      const before = this.heard.length;
      const step =
        pieceBytes === 0 ? bytes.length || 1 : Math.max(pieceBytes, Math.ceil(bytes.length / PIECES_MAX));
      for (let from = 0; from < bytes.length; from += step) {
        this.socket.write(bytes.subarray(from, from + step));
        if (pieceBytes > 0) await sleep(0);
      }
      if (answer !== null) await this.#hear(answer, before);
      if (reset) this.socket.resetAndDestroy();
    }
  }

  async #hear(answer: string, before: number): Promise<void> {
    const deadline = sleep(this.#answerMs);
    let late = false;
    void deadline.then(() => {
      late = true;
    });
    while (!late && !this.socket.destroyed && !this.heard.slice(before).includes(answer))
      await Promise.race([this.#changed.promise, deadline]);
    if (late) this.#answerMs = LATER_ANSWER_MS;
  }

  async end(): Promise<void> {
    if (this.socket.closed) return;
    this.socket.destroy();
    await once(this.socket, 'close');
  }
}
