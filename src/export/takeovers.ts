// Who may remove a table's files. A file's name has the log that wrote it, and that log owns it. A restored log looks the same as a trial
// beside its original, so it gets the original's files only through a takeover, which a person orders. An empty file records each one.
import type { Stores } from '../bucket/index.ts';
import { fileAt } from './files.ts';
import type { Place } from './folder.ts';
import { currentLogs, SavedLog } from './saved-log.ts';

/** Engines skip folders whose names begin with an underscore. */
const FOLDER = '_takeovers/';

const keyOf = (from: string, to: string): string => `${FOLDER}${from}.${to}`;

async function takeoversIn(place: Place): Promise<{ readonly from: string; readonly to: string }[]> {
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

export interface TakenOver {
  readonly release: string;
  readonly log: string;
  /** The logs that it was restored from, as far as the table has their files. */
  readonly from: readonly string[];
}

/** Gives each log at the source the files of the logs that it was restored from, and its own if another log had taken them. */
export async function* takeOverTable(options: {
  readonly stores: Stores;
  readonly source: string;
  readonly cluster: string | undefined;
  readonly place: Place;
}): AsyncGenerator<TakenOver, void, void> {
  const { stores, source, cluster, place } = options;
  for (const found of await currentLogs(stores, source, cluster)) {
    const log = await SavedLog.open(stores, found);
    const writers = new Set<string>();
    for await (const name of place.list('', true)) {
      const file = fileAt(name);
      if (file !== null && log.continues(file) && file.log !== log.folder) writers.add(file.log);
    }
    for (const { from, to } of await takeoversIn(place))
      if (from === log.folder || (writers.has(from) && to !== log.folder))
        await place.remove(keyOf(from, to));
    for (const from of writers) await place.put(keyOf(from, log.folder), Buffer.alloc(0));
    yield { release: log.backup.cluster, log: log.folder, from: [...writers] };
  }
}
