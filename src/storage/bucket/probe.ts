// Shows a wrong bucket, key or prefix on every logger, before that logger leads or is asked for old records. Stores charge for each
// request, so a probe that has succeeded is repeated seldom.
import { FIRST_BYTE } from './objects.ts';
import type { BucketParts } from './parts.ts';
import { damaged, unavailable } from './store.ts';

const LEADER_MS = 2 * 60_000;
const FOLLOWER_MS = 30 * 60_000;

/** The last backup, if this log has made it. */
export interface OwnBackup {
  readonly url: string;
  readonly folder: string;
  readonly backup: string;
}

export class Probe {
  readonly #parts: Pick<BucketParts, 'settings' | 'stores' | 'clock'>;
  /** Of the last success. */
  #last: { readonly atMs: number; readonly folder: string | undefined } | null = null;

  constructor(parts: Pick<BucketParts, 'settings' | 'stores' | 'clock'>) {
    this.#parts = parts;
  }

  async run(own: OwnBackup | null, leads: boolean): Promise<void> {
    const { clock } = this.#parts;
    const last = this.#last;
    const isKnown = last !== null && last.folder === own?.folder;
    if (isKnown && clock.now() - last.atMs < (leads ? LEADER_MS : FOLLOWER_MS)) return;
    this.#last = null;
    await this.#ask(own, leads, isKnown);
    this.#last = { atMs: clock.now(), folder: own?.folder };
  }

  /** A listing needs another permission than a read, but downloads up to 1,000 names. */
  async #ask(own: OwnBackup | null, leads: boolean, hasListed: boolean): Promise<void> {
    const { settings, stores } = this.#parts;
    const store = stores(settings.url);
    if (own !== null && hasListed && (await store.get(own.backup, FIRST_BYTE)) !== null) return;
    let isEmpty = true;
    for await (const _ of store.list(own ? `${own.folder}/backups/` : '')) {
      isEmpty = false;
      break;
    }
    if (own === null) return;
    // Only the leader is sure which backup is the last.
    if (leads && own.url === settings.url && (await store.get(own.backup, FIRST_BYTE)) === null)
      throw damaged(store, own.backup, 'is missing');
    if (isEmpty)
      throw unavailable(`${settings.url} has no backup of this log, which was last saved to ${own.url}`);
  }
}
