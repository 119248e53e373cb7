// The token of the option `tokenFile`. The kubelet replaces the file by swapping a symbolic link, which a watch on the file would miss.
// A read for each request would slow appends down. So the file is read at most once a second, and after each rejected token.
import { messageOf } from '../common/errors.ts';
import { sendableTokensIn } from '../common/lib/token-file.ts';

const REREAD_MS = 1000;

export class RotatingToken {
  readonly #file: string;
  /** The last valid content of the file. Never empty. */
  #tokens: readonly string[] = [];
  /** One of `#tokens`. */
  #current = '';
  #readMs = 0;
  #problem: string | null = null;

  /** Throws a TypeError if the file is unusable. */
  constructor(file: string) {
    this.#file = file;
    this.#read();
    if (this.#problem !== null) throw new TypeError(this.#problem);
  }

  /** Why the last read failed; null if it succeeded. It never contains a token. */
  get problem(): string | null {
    return this.#problem;
  }

  current(): string {
    if (performance.now() - this.#readMs >= REREAD_MS) this.#read();
    return this.#current;
  }

  /**
   * Switches to a token that is not among `rejected`, and returns false if the file has none. During a rotation, a Secret has the old and
   * the new token, and the loggers may have an older or a newer version of it than this pod.
   */
  switchFrom(rejected: readonly string[]): boolean {
    this.#read();
    const other = this.#tokens.find((token) => !rejected.includes(token));
    if (other !== undefined) this.#current = other;
    return other !== undefined;
  }

  #read(): void {
    this.#readMs = performance.now();
    try {
      this.#tokens = sendableTokensIn(this.#file);
      this.#problem = null;
    } catch (error) {
      // The file may be in the middle of a replacement, so the last tokens stay in use.
      this.#problem = `the token file is unusable: ${messageOf(error)}`;
    }
    if (!this.#tokens.includes(this.#current)) this.#current = this.#tokens[0] ?? '';
  }
}
