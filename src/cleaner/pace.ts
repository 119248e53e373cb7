// How fast compaction and merging rewrite records. While there is space they are gentle: short turns of the event loop and small packs,
// because other appends wait behind both.

import { LoopShare, loopShare } from '../lib/loop-share.ts';
import type { Share } from '../lib/turns.ts';
import type { Packer } from './packer.ts';
import type { CleanerParts } from './parts.ts';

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
}

export class Pacer {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly #gentleShare: Share;

  constructor(parts: CleanerParts, packer: Packer) {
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
      mayWrite: () => {
        const { bucket } = log.tables.committed;
        if (bucket !== null) return !log.isTight && log.bytesFrom(bucket.savedBelow) < unsavedMaxBytes;
        const roundMaxBytes = Math.max(4 * sizes.packBytes, log.heldBackBytes / 4);
        return !log.isTight || this.#packer.writtenBytes - writtenBytes < roundMaxBytes;
      },
    };
  }
}
