// Reads a compressed log file in bounded steps. Node's zlib is synchronous only for whole files, which can have gigabytes.
import { Gunzip } from 'fflate';
import type { OpenFile } from './files.ts';

/** Deflate can expand its input a thousand times. */
const INPUT_BYTES = 1024;
/** For one call that only skips to its offset. */
const SKIP_MAX_BYTES = 4 * 1024 * 1024;
const NO_BYTES = Buffer.alloc(0);

export class GzipFile implements OpenFile {
  readonly inode: number;
  readonly isCompressed = true;
  readonly #file: OpenFile;
  #inflater: Gunzip | null = null;
  #inputOffset = 0;
  /** The output from `#outputOffset` on, which is kept because the caller reads an incomplete line again. */
  #output: Uint8Array[] = [];
  #outputOffset = 0;
  #outputEnd = 0;
  #hasEnded = false;
  #failure: unknown = null;

  constructor(file: OpenFile) {
    this.#file = file;
    this.inode = file.inode;
  }

  /** A damaged file throws only after all lines before the damage have been read. */
  read(offset: number, length: number): Buffer | null {
    if (this.#inflater === null || offset < this.#outputOffset) this.#restart();
    const skipEnd = this.#outputEnd + SKIP_MAX_BYTES;
    while (!this.#hasEnded && this.#outputEnd < offset + length) {
      if (this.#outputEnd <= offset) {
        this.#output = [];
        this.#outputOffset = this.#outputEnd;
        if (this.#outputEnd > skipEnd) return null;
      }
      this.#inflate();
    }
    const rest = Buffer.concat(this.#output).subarray(offset - this.#outputOffset);
    this.#output = [rest];
    this.#outputOffset = this.#outputEnd - rest.length;
    if (this.#failure !== null && rest.length < length && !rest.includes('\n')) throw this.#failure;
    // Thousands of files may be open after a look at their start.
    if (offset === 0) this.#release();
    return rest.subarray(0, length);
  }

  stat(): ReturnType<OpenFile['stat']> {
    return this.#file.stat();
  }

  close(): void {
    this.#file.close();
  }

  #release(): void {
    this.#inflater = null;
    this.#output = [];
  }

  #restart(): void {
    this.#inflater = new Gunzip((bytes) => {
      this.#output.push(bytes);
      this.#outputEnd += bytes.length;
    });
    this.#inputOffset = 0;
    this.#output = [];
    this.#outputOffset = 0;
    this.#outputEnd = 0;
    this.#hasEnded = false;
    this.#failure = null;
  }

  #inflate(): void {
    // A copy, because the inflater keeps the end of its input.
    const input = Uint8Array.from(this.#file.read(this.#inputOffset, INPUT_BYTES) ?? NO_BYTES);
    this.#inputOffset += input.length;
    this.#hasEnded = input.length === 0;
    try {
      this.#inflater?.push(input, this.#hasEnded);
    } catch (error) {
      this.#hasEnded = true;
      this.#failure = error;
    }
  }
}
