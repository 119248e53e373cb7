// The data of the watcher's ConfigMap. It must hold no text of a record, because its readers may lack access to the logs, and an erasure
// does not reach it.
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';

export type Saved = {
  /** The positions of the watches. */
  readonly events?: string;
  readonly pods?: string;
  readonly jobs?: string;
  /** When the cluster was at the position `events`. */
  readonly eventsTime?: string;
  /** An `Ahead`, compressed. */
  readonly ahead?: string;
};

/** The stored changes after the positions. They count only with these positions. */
interface Ahead {
  readonly positions: readonly [events: string, pods: string];
  readonly stored: { readonly events: bigint[]; readonly pods: bigint[] };
}

/** A ConfigMap holds 1 MiB. */
const AHEAD_CHARS_MAX = 700 * 1024;

/** TypeScript lacks the types for the source text of JSON, which keeps all digits of a number. */
const { rawJSON } = JSON as unknown as { rawJSON: (text: string) => unknown };
const writeExactly = (_: string, value: unknown): unknown =>
  typeof value === 'bigint' ? rawJSON(String(value)) : value;
const readExactly = (_: string, value: unknown, context?: { source: string }): unknown =>
  typeof value === 'number' ? BigInt(context?.source ?? value) : value;

/** Empty if it does not fit. The next watcher then repeats those changes. */
export function packed(ahead: Ahead): string {
  const text = zstdCompressSync(Buffer.from(JSON.stringify(ahead, writeExactly))).toString('base64');
  return text.length <= AHEAD_CHARS_MAX ? text : '';
}

export function unpacked({ events = '', pods = '', ahead }: Saved): Ahead | null {
  if (!ahead) return null;
  const all: Ahead = JSON.parse(zstdDecompressSync(Buffer.from(ahead, 'base64')).toString(), readExactly);
  // Stored data: watchers up to 0.10.0 moved the positions, and left `ahead` unchanged.
  return all.positions[0] === events && all.positions[1] === pods ? all : null;
}

/** Returns a function that writes the present data, unless the ConfigMap has that already. */
export function saverOf(
  read: () => Saved | undefined,
  write: (value: Saved) => Promise<void>,
): () => Promise<void> {
  let saving = Promise.resolve();
  let lastSaved = '';
  async function save(): Promise<void> {
    const value = read();
    if (value === undefined || JSON.stringify(value) === lastSaved) return;
    // A call that fails may have changed the ConfigMap.
    lastSaved = '';
    await write(value);
    lastSaved = JSON.stringify(value);
  }
  // One at a time, so that an earlier position cannot overwrite the last one.
  return () => (saving = saving.then(save, save));
}
