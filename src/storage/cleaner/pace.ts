// How fast compaction, merging and reclaiming rewrite records. While there is space they are gentle: short turns of the event loop,
// small packs, and rests between them, because other appends wait behind both.

import type { Clock } from '../../common/lib/clock.ts';
import { LoopShare, loopShare } from '../../common/lib/loop-share.ts';
import type { Share } from '../../common/lib/turns.ts';
import type { Packer } from './packer.ts';
import type { CleanerParts } from './parts.ts';

/** A rewrite never rests so much that it reads less than this multiple of what clients append. Otherwise it might never catch up. */
const LEAD = 4;
const REST_MAX_MS = 1000;
/** After this long without an append, a rest would help nobody. */
const QUIET_MS = 1000;

export interface Pressure {
  /** Appends will soon be refused for lack of space, and rewriting can free some. */
  isPressed(): boolean;
  /** With a bucket, rewriting waits while this much is not uploaded. */
  readonly unsavedMaxBytes: number;
}

export interface Pace extends Pick<Pressure, 'isPressed'> {
  share(): Share;
  /** False if the work must pause before its next pack. */
  mayWrite(): boolean;
  /** Call it after each step, with what that has read apart from packs. */
  rest(readBytes?: number): Promise<void>;
}

export class Pacer {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #gentleShare: Share;
  /** By clients, since the process began. */
  appendedBytes = 0;

  constructor(parts: CleanerParts, packer: Packer, clock: Pick<Clock, 'now' | 'after'>) {
    this.#clock = clock;
    this.#parts = parts;
    this.#packer = packer;
    this.#gentleShare = new LoopShare(undefined, undefined, parts.sizes.gentleTurnMs);
  }

  /** For one round. Rewriting frees nothing by itself, so it waits for the uploads or the reclaiming that do. */
  round({ isPressed, unsavedMaxBytes }: Pressure): Pace {
    const { log, sizes } = this.#parts;
    const writtenBytes = this.#packer.writtenBytes;
    return {
      share: () => (isPressed() ? loopShare : this.#gentleShare),
      isPressed,
      rest: this.#resting(isPressed),
      mayWrite: () => {
        const { bucket } = log.tables.committed;
        if (bucket !== null) return !log.isTight && log.bytesFrom(bucket.savedBelow) < unsavedMaxBytes;
        const roundMaxBytes = Math.max(4 * sizes.packBytes, log.heldBackBytes / 4);
        return !log.isTight || this.#packer.writtenBytes - writtenBytes < roundMaxBytes;
      },
    };
  }

  #resting(isPressed: Pressure['isPressed']): Pace['rest'] {
    const clock = this.#clock;
    let { appendedBytes } = this;
    let { inputBytes } = this.#packer;
    let appendedMs = -Infinity;
    let beganMs = clock.now();
    /** What the rewrite must read to regain its lead. */
    let behindBytes = 0;
    return async (readBytes = 0) => {
      const nowMs = clock.now();
      if (this.appendedBytes > appendedBytes) appendedMs = nowMs;
      const stepBytes = readBytes + this.#packer.inputBytes - inputBytes;
      behindBytes = Math.max(0, behindBytes + LEAD * (this.appendedBytes - appendedBytes) - stepBytes);
      appendedBytes = this.appendedBytes;
      inputBytes = this.#packer.inputBytes;
      const restMs = Math.min(REST_MAX_MS, this.#parts.sizes.restFactor * (nowMs - beganMs));
      if (restMs > 0 && behindBytes === 0 && nowMs - appendedMs < QUIET_MS && !isPressed())
        await new Promise<void>((resume) => clock.after(restMs, resume));
      beganMs = clock.now();
    };
  }
}
