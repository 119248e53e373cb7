// A block's file consists of sections that are read by position. Each has a CRC, and is compressed if that pays.
//
// File calls are synchronous: this thread may wait, and libuv's pool is left to the syncs of the log.

import { closeSync, openSync, readSync } from 'node:fs';
import { crc32c, zstdCompressSync } from 'node:zlib';
import { paramsOf, type Tuning, unzstd, zstdIfSmall } from '../../../common/lib/zstd.ts';

/** It is compressed if the two sizes differ. Neither counts the CRC. */
export type Section = readonly [at: number, storedBytes: number, plainBytes: number];

export const CRC_BYTES = 4;
/** To start zstd takes as long as to read many times this much. */
const COMPRESSED_BYTES_MIN = 768;

const PARAMETERS = {
  text: { level: 6 },
  // Short matches among few different bytes are chance, and cost more than the bytes do.
  codes: { level: 1, minMatch: 7 },
  // An address is four bytes.
  numbers: { level: 3, minMatch: 4 },
} as const;
/** A block that is not final is compressed again when it is joined. */
const INTERIM_PARAMETERS = { ...PARAMETERS, text: { level: 1 } };

const compressed = (plain: Uint8Array, tuning: Tuning): Buffer =>
  zstdIfSmall(plain, tuning) ??
  zstdCompressSync(plain, { params: paramsOf(tuning), pledgedSrcSize: plain.length });

/** The file is missing, cut off or changed. */
export class DamagedBlock extends Error {
  /** The bytes that were wanted. */
  readonly at: number;
  readonly sizeBytes: number;

  constructor(message: string, at: number, sizeBytes: number, cause?: unknown) {
    super(message, { cause });
    this.at = at;
    this.sizeBytes = sizeBytes;
  }
}

/** With the position in it, the CRC also shows a section that was looked for in the wrong place. */
const crcOf = (bytes: Uint8Array, at: number): number => crc32c(bytes, at + 1);

export function sealed(bytes: Uint8Array, at: number): Buffer {
  const whole = Buffer.allocUnsafe(CRC_BYTES + bytes.length);
  whole.writeUInt32LE(crcOf(bytes, at));
  whole.set(bytes, CRC_BYTES);
  return whole;
}

export class SectionWriter {
  readonly chunks: Uint8Array[] = [];
  readonly #parameters: Record<keyof typeof PARAMETERS, Tuning>;
  /** Where the next section begins. */
  at: number;

  constructor(at: number, isFinal = true) {
    this.#parameters = isFinal ? PARAMETERS : INTERIM_PARAMETERS;
    this.at = at;
  }

  add(plain: Uint8Array, kind: keyof typeof PARAMETERS | 'plain'): Section {
    const packed =
      kind === 'plain' || plain.length < COMPRESSED_BYTES_MIN
        ? plain
        : compressed(plain, this.#parameters[kind]);
    const stored = packed.length < 0.95 * plain.length ? packed : plain;
    const section: Section = [this.at, stored.length, plain.length];
    this.chunks.push(sealed(stored, this.at));
    this.at += CRC_BYTES + stored.length;
    return section;
  }
}

/** Small sections are mostly read one after another. */
const READ_BYTES_MIN = 2048;
const NO_BYTES = Buffer.alloc(0);

/** Opens its file at the first read. All reads throw DamagedBlock. */
export class SectionReader implements Disposable {
  readonly #path: string;
  #descriptor: number | null = null;
  #latest = { at: 0, bytes: NO_BYTES };

  constructor(path: string) {
    this.#path = path;
  }

  [Symbol.dispose](): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  unchecked(at: number, sizeBytes: number): Buffer {
    const from = at - this.#latest.at;
    if (from >= 0 && from + sizeBytes <= this.#latest.bytes.length)
      return this.#latest.bytes.subarray(from, from + sizeBytes);
    try {
      this.#descriptor ??= openSync(this.#path, 'r');
      const bytes = Buffer.allocUnsafe(Math.max(sizeBytes, READ_BYTES_MIN));
      this.#latest = { at, bytes: bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, at)) };
      if (this.#latest.bytes.length >= sizeBytes) return bytes.subarray(0, sizeBytes);
    } catch (cause) {
      throw new DamagedBlock(`${this.#path} cannot be read`, at, sizeBytes, cause);
    }
    throw new DamagedBlock(`${this.#path} is cut off`, at, sizeBytes);
  }

  read([at, storedBytes, plainBytes]: Section): Buffer {
    const whole = this.unchecked(at, CRC_BYTES + storedBytes);
    const stored = whole.subarray(CRC_BYTES);
    if (crcOf(stored, at) !== whole.readUInt32LE(0))
      throw new DamagedBlock(`${this.#path} has a wrong CRC`, at, whole.length);
    if (storedBytes === plainBytes) return stored;
    return unzstd(stored, plainBytes, plainBytes);
  }
}
