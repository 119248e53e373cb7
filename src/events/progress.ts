// How far the lines of one watch are stored. A position alone cannot say that in the middle of a list, or while one topic is behind the
// others, so the later changes that are stored are remembered too. A change is known by its resourceVersion.

/** Beyond this, a restart repeats the further ones. */
const STORED_MAX = 100_000;

export class Progress {
  /** The watch has yielded every change up to here. Empty before the end of the first list. */
  #taken: string;
  /** The changes whose lines are not stored yet, oldest first, each with the position from which a watch yields it again. */
  readonly #unsent = new Map<number, string>();
  #stored: Set<number>;

  /** Takes the `position` and the `storedSteps` of the previous watcher. */
  constructor(position = '', storedSteps: readonly number[] = []) {
    let version = 0;
    this.#taken = position;
    this.#stored = new Set(storedSteps.map((step) => (version += step)));
  }

  /** The lines of all changes up to here are stored. */
  get position(): string {
    return this.#unsent.values().next().value ?? this.#taken;
  }

  /** The stored changes after `position`, as differences, which compress well. */
  storedSteps(): number[] {
    const position = Number(this.position);
    const versions = [...this.#stored].filter((one) => one > position).sort((one, other) => one - other);
    this.#stored = new Set(versions);
    return versions.map((version, at) => version - (versions[at - 1] ?? 0));
  }

  /** False if this change was taken before. Otherwise `settle` must follow. */
  take(version: number): boolean {
    if (this.#stored.has(version) || this.#unsent.has(version)) return false;
    this.#unsent.set(version, this.#taken);
    return true;
  }

  settle(version: number): void {
    this.#unsent.delete(version);
    if (this.#stored.size < STORED_MAX) this.#stored.add(version);
  }

  /** Takes a position from `changesOf`, after the changes before it. */
  advance(position: string): void {
    if (position === '') return;
    // A cluster that was restored from a backup uses its versions again.
    if (Number(position) < Number(this.#taken)) this.#stored.clear();
    this.#taken = position;
  }
}
