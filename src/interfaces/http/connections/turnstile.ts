// Lets only some connections send their next request in each turn of the event loop. Node reads all that are ready, so with thousands of
// busy clients a turn would be long. Its requests would outlive the young generation, and new connections, of which a turn accepts only a
// few, would wait for seconds. A request that is not read yet waits in the kernel, and costs nothing.

export class Turnstile {
  readonly #perTurn: number;
  #left: number;
  /** First come, first served. Bounded by the number of connections. */
  readonly #waiting: (() => void)[] = [];

  constructor(perTurn: number) {
    this.#perTurn = perTurn;
    this.#left = perTurn;
  }

  /** False if the caller must `wait`. */
  pass(): boolean {
    if (this.#left === 0) return false;
    if (this.#left === this.#perTurn) setImmediate(this.#nextTurn);
    this.#left -= 1;
    return true;
  }

  /** Calls `resume` in a later turn. */
  wait(resume: () => void): void {
    this.#waiting.push(resume);
  }

  readonly #nextTurn = (): void => {
    this.#left = this.#perTurn;
    for (const resume of this.#waiting.splice(0, this.#perTurn)) if (this.pass()) resume();
  };
}
