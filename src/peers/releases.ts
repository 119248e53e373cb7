// Decides whether another logger's release is one that this logger works with, and remembers those that are too old.
import { LRUCache } from 'lru-cache';
import { messageOf } from '../errors.ts';
import { askRelease } from './ask-release.ts';
import type { Hello } from './handshake.ts';
import { PEERS_MAX, REFUSED_KEPT_MS } from './limits.ts';
import { isProfile } from './profile.ts';
import type { OldLogger, WireLog } from './types.ts';

/** The release before this one. */
export const OLDEST_RELEASE = '0.11.0';

function isTooOld(release: string): boolean {
  const numbers = release.split('.').map((part) => Number.parseInt(part, 10));
  const differences = OLDEST_RELEASE.split('.').map((part, at) => (numbers[at] ?? 0) - Number(part));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}

export class Releases {
  readonly #log: Pick<WireLog, 'warn'>;
  /** The releases of processes whose hello names none, by their `boot`. Null while the question is open. */
  readonly #asked = new LRUCache<string, { release: string | null }>({ max: PEERS_MAX });
  /** By id. */
  readonly #refused = new LRUCache<string, OldLogger>({ max: PEERS_MAX, ttl: REFUSED_KEPT_MS });

  constructor(log: Pick<WireLog, 'warn'>) {
    this.#log = log;
  }

  /** The loggers that are too old, and have lately tried to connect or been dialled. */
  get tooOld(): OldLogger[] {
    return [...this.#refused.values()].sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  /** Null if the sender is recent enough, and `later` until that is known. */
  judge(hello: Hello): 'release-too-old' | 'later' | null {
    const { id, profile } = hello;
    // A hello from before 0.7.0 has no `rollbackFormat`, so there is no need to ask.
    if (hello.release === undefined && !(isProfile(profile) && profile.rollbackFormat !== undefined))
      return this.#refuse({ id, release: 'before 0.7.0' });
    const release = hello.release ?? this.#askedRelease(hello);
    if (release === null) return 'later';
    if (isTooOld(release)) return this.#refuse({ id, release });
    this.#refused.delete(id);
    return null;
  }

  #refuse(logger: OldLogger): 'release-too-old' {
    this.#refused.set(logger.id, logger);
    return 'release-too-old';
  }

  /** In doubt the logger counts as 0.11.0, because a rolling upgrade must work where loggers cannot reach each other's API. */
  #askedRelease({ id, boot, api = '' }: Hello): string | null {
    const known = this.#asked.get(boot);
    if (known !== undefined) return known.release;
    const asked: { release: string | null } = { release: null };
    this.#asked.set(boot, asked);
    askRelease(api).then(
      (release) => {
        asked.release = release;
      },
      (error: unknown) => {
        asked.release = OLDEST_RELEASE;
        const text = `The API of ${id} did not give its version, so this logger assumes ${OLDEST_RELEASE}`;
        this.#log.warn({ peer: id, api, error: messageOf(error) }, text);
      },
    );
    return null;
  }
}
