// Who may remove a table's files. A file's name has the log that wrote it, and that log owns it. A restored log looks the same as a trial
// beside its original, so it gets the original's files only through a takeover, which a person orders. An empty file records each one.
import type { Stores } from '../../storage/bucket/index.ts';
import { fileAt } from './files.ts';
import type { Place } from './folder.ts';
import { currentLogs, SavedLog } from './saved-log.ts';

/** Engines skip folders whose names begin with an underscore. */
const FOLDER = '_takeovers/';

/** Records that the log `to` owns the files of the log `from`. */
interface Marker {
  readonly from: string;
  readonly to: string;
}

const keyOf = (from: string, to: string): string => `${FOLDER}${from}.${to}`;

async function takeoversIn(place: Place): Promise<Marker[]> {
  const all = [];
  for await (const name of place.list(FOLDER)) {
    const [, from, to] = /^(log-[\da-f-]+)\.(log-[\da-f-]+)$/.exec(name) ?? [];
    if (from && to) all.push({ from, to });
  }
  return all;
}

export interface Ownership {
  /** The logs whose files this one may remove. */
  readonly owned: ReadonlySet<string>;
  /** The log that has taken over its own files. */
  readonly successor: string | undefined;
}

export async function ownershipOf(place: Place, log: string): Promise<Ownership> {
  const all = await takeoversIn(place);
  return {
    owned: new Set([log, ...all.filter(({ to }) => to === log).map(({ from }) => from)]),
    successor: all.find(({ from }) => from === log)?.to,
  };
}

export interface Takeover {
  readonly release: string;
  readonly log: string;
  /** The logs that it was restored from, as far as the table has their files. */
  readonly from: readonly string[];
  /** Both are empty if the takeover has happened already. */
  readonly added: readonly Marker[];
  readonly removed: readonly Marker[];
}

export async function hasTableFiles(place: Place): Promise<boolean> {
  for await (const name of place.list('', true)) if (fileAt(name) !== null) return true;
  return false;
}

/** Only reads. Each log at the source would get the files of the logs that it was restored from, and its own if another log had taken them. */
export async function planTakeovers(options: {
  readonly stores: Stores;
  readonly source: string;
  readonly cluster: string | undefined;
  readonly place: Place;
}): Promise<Takeover[]> {
  const { stores, source, cluster, place } = options;
  const markers = await takeoversIn(place);
  const takeovers: Takeover[] = [];
  for (const found of await currentLogs(stores, source, cluster)) {
    const log = await SavedLog.open(stores, found);
    const writers = new Set<string>();
    for await (const name of place.list('', true)) {
      const file = fileAt(name);
      if (file !== null && log.continues(file) && file.log !== log.folder) writers.add(file.log);
    }
    const { owned } = await ownershipOf(place, log.folder);
    takeovers.push({
      release: log.backup.cluster,
      log: log.folder,
      from: [...writers],
      added: [...writers].filter((from) => !owned.has(from)).map((from) => ({ from, to: log.folder })),
      removed: markers.filter(
        ({ from, to }) => from === log.folder || (writers.has(from) && to !== log.folder),
      ),
    });
  }
  return takeovers;
}

export async function takeOver(place: Place, { added, removed }: Takeover): Promise<void> {
  for (const { from, to } of removed) await place.remove(keyOf(from, to));
  for (const { from, to } of added) await place.put(keyOf(from, to), Buffer.alloc(0));
}
