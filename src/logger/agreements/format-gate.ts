// Decides whether the leader may raise the format level. It may unless that would lock out a logger that is known to need the
// present one. A member that this logger has never seen is no obstacle, or one dead machine would stop every new feature. That
// is safe: the majority that elected the leader was connected to it, so it is known to read the new level.
import { FORMAT_MIN } from '../../storage/log/index.ts';
import type { PeerNotes } from './peer-notes.ts';

export interface FormatGateParts {
  readonly log: { readonly format: number };
  readonly notes: Pick<PeerNotes, 'value' | 'set'>;
  /** Ids. A connected logger may be about to become a member. */
  readonly members: () => readonly string[];
  readonly connected: () => readonly string[];
}

export class FormatGate {
  readonly #parts: FormatGateParts;

  constructor(parts: FormatGateParts) {
    this.#parts = parts;
  }

  /** The connected logger `id` reads up to `maxFormat`. */
  heard(id: string, maxFormat: number): void {
    const { notes } = this.#parts;
    const ids = this.#ids();
    const kept = [...notes.value.maxFormats].filter(([other]) => ids.has(other));
    notes.set({ maxFormats: new Map(kept).set(id, maxFormat) });
  }

  /** Why the log cannot rise to `level`; null if it can, or has. */
  obstacle(level: number): string | null {
    const { log, notes, connected } = this.#parts;
    for (const id of this.#ids()) {
      const maxFormat = notes.value.maxFormats.get(id) ?? level;
      // A logger is locked out already if it cannot read the log, or what this version writes. Its note may also be from before an upgrade.
      if (maxFormat >= level || maxFormat < Math.max(log.format, FORMAT_MIN)) continue;
      const needs = `this operation needs log format ${level}, but ${id}`;
      return connected().includes(id)
        ? `${needs} runs a version that reads only up to ${maxFormat}: upgrade it`
        : `${needs} could read only up to ${maxFormat} when it was last connected: start it with this version, or remove it from the members`;
    }
    return null;
  }

  #ids(): Set<string> {
    return new Set([...this.#parts.members(), ...this.#parts.connected()]);
  }
}
