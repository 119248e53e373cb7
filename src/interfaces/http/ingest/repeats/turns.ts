/** Runs the tasks of each key one after another. A key takes memory only while it has a task. */
export class Turns {
  /** Each settles when the key's tasks so far have ended. */
  readonly #last = new Map<string, Promise<void>>();

  /** The task may call `endTurn` to let the next one start early. */
  async run<Result>(key: string, task: (endTurn: () => void) => Promise<Result>): Promise<Result> {
    const before = this.#last.get(key);
    const { promise, resolve: endTurn } = Promise.withResolvers<void>();
    this.#last.set(key, promise);
    try {
      await before;
      return await task(endTurn);
    } finally {
      endTurn();
      if (this.#last.get(key) === promise) this.#last.delete(key);
    }
  }
}
