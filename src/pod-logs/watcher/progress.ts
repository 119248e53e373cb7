// How far the lines of one watch are stored. A position alone cannot say that in the middle of a list, or while one topic is behind the
// others, so the later changes that are stored are remembered too. A change is known by its resourceVersion, which can exceed 2^53.

/** Beyond this, a restart repeats the further ones. */
const STORED_MAX = 100_000;

/** A place in the history of a watch. */
export interface Place {
  /** Empty before the end of the first list. */
  readonly position: string;
  /** When the cluster was at that position, if that is known. */
  readonly timeMs?: number | undefined;
}

export class Progress {
  #taken: Place;
  /** The changes and notices whose lines are not stored yet, oldest first, each with the place from which a watch yields it again. */
  readonly #unsent = new Map<bigint | symbol, Place>();
  #stored: Set<bigint>;

  /** Takes the `place` and the `storedSteps` of the previous watcher. */
  constructor(place: Place = { position: '' }, storedSteps: readonly bigint[] = []) {
    let version = 0n;
    this.#taken = place;
    this.#stored = new Set(storedSteps.map((step) => (version += step)));
  }

  /** The watch has yielded every change up to here. */
  get taken(): Place {
    return this.#taken;
  }

  /** The lines of all changes up to here are stored. */
  get place(): Place {
    return this.#unsent.values().next().value ?? this.#taken;
  }

  /** The stored changes after `place`, as differences, which compress well. */
  storedSteps(): bigint[] {
    const position = BigInt(this.place.position);
    const versions = [...this.#stored]
      .filter((one) => one > position)
      .sort((one, other) => Number(one - other));
    this.#stored = new Set(versions);
    return versions.map((version, at) => version - (versions[at - 1] ?? 0n));
  }

  /** Null if this change was taken before. Otherwise the result must be called once its lines are stored. */
  take(version: bigint): (() => void) | null {
    if (this.#stored.has(version) || this.#unsent.has(version)) return null;
    this.#unsent.set(version, this.#taken);
    return () => {
      this.#unsent.delete(version);
      if (this.#stored.size < STORED_MAX) this.#stored.add(version);
    };
  }

  /** Keeps `place` from moving on until the result is called. */
  hold(): () => void {
    const key = Symbol();
    this.#unsent.set(key, this.#taken);
    return () => void this.#unsent.delete(key);
  }

  /** Takes a position from `changesOf`, after the changes before it. */
  advance(position: string, timeMs = 0): void {
    if (position !== '')
      this.#taken = { position, timeMs: Math.max(this.#taken.timeMs ?? 0, timeMs) || undefined };
  }
}
