// Decides whether another logger's release is one that this logger works with, and remembers those that are too old.
import { LRUCache } from 'lru-cache';
import type { Hello } from './handshake.ts';
import { PEERS_MAX, REFUSED_KEPT_MS } from './limits.ts';
import type { OldLogger } from './types.ts';

/** The release before this one. */
export const OLDEST_RELEASE = '0.12.0';

function isTooOld(release: string): boolean {
  const numbers = release.split('.').map((part) => Number.parseInt(part, 10));
  const differences = OLDEST_RELEASE.split('.').map((part, at) => (numbers[at] ?? 0) - Number(part));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}

export class Releases {
  /** By id. */
  readonly #refused = new LRUCache<string, OldLogger>({ max: PEERS_MAX, ttl: REFUSED_KEPT_MS });

  /** The loggers that are too old, and have lately tried to connect or been dialled. */
  get tooOld(): OldLogger[] {
    return [...this.#refused.values()].sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  /** Null if the sender is recent enough. */
  judge({ id, release }: Hello): 'release-too-old' | null {
    if (release === undefined) return this.#refuse({ id, release: 'before 0.12.0' });
    if (isTooOld(release)) return this.#refuse({ id, release });
    this.#refused.delete(id);
    return null;
  }

  #refuse(logger: OldLogger): 'release-too-old' {
    this.#refused.set(logger.id, logger);
    return 'release-too-old';
  }
}
