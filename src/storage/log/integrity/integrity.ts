// What a log offers for finding and repairing damage while it runs: checks of its segments, the places where reads have failed, and copies
// for other members. logger/scrub decides when to use them.

import { LoggerError } from '../../../common/errors.ts';
import { readWhole, segmentFile } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import type { LogOffset } from '../types.ts';
import { type CheckParts, nullIfDamage, SegmentCheck, settledBelow, type Wanted } from './segment-check.ts';

/** A read fails as a whole if one of its batches is damaged. The first batch alone may still be intact. */
const COPY_SIZES_BYTES = [512 * 1024, 16 * 1024, 1];

export class Integrity {
  readonly #parts: CheckParts;

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  /** Batches below it are committed and durable. Only these are checked, repaired or copied. */
  get settledBelow(): LogOffset {
    return settledBelow(this.#parts);
  }

  /** Begins a check of the segment that holds `offset`, or of the first one, up to `until`. */
  check(offset: LogOffset, until = this.#parts.writer.syncedEnd): SegmentCheck {
    const { segments, first } = this.#parts.content;
    return new SegmentCheck(this.#parts, segments.holding(Math.max(offset, first)), until);
  }

  /** The bases of the segments in which reads have met damage since the last call. Null stands for an unknown segment. */
  takeSuspects(): (LogOffset | null)[] {
    const { suspects } = this.#parts.reader;
    const bases = [...suspects];
    suspects.clear();
    return bases;
  }

  /** Sets `DurableLog.damage`, unless it is set. */
  noteDamage(problem: string): void {
    this.#parts.reader.noteDamage(new LogDamagedError(problem));
  }

  /** Resets `DurableLog.damage`, unless a read has failed since `takeSuspects`. */
  noteIntact(): void {
    const { reader } = this.#parts;
    if (reader.suspects.size === 0) reader.damage = null;
  }

  /** Null if this log does not have it, or has it damaged too. */
  async copyOf({ kind, offset }: Wanted): Promise<Buffer | null> {
    const { disk, directory, content, reader } = this.#parts;
    const below = this.settledBelow;
    if (offset < content.first || offset > below) return null;
    if (kind === 'producers')
      return await readWhole(disk, `${directory}/${segmentFile(offset, kind)}`).catch(nullIfDamage);
    for (const maxBytes of COPY_SIZES_BYTES) {
      try {
        return Buffer.concat(await reader.read(offset, { maxBytes, below }));
      } catch (error) {
        if (!(error instanceof LoggerError)) throw error;
      }
    }
    return null;
  }
}
