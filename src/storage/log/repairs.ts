// What an operator can do to the data directory of a stopped logger.

import { type Disk, vouched } from './disk/disk.ts';
import { LOG_DIRECTORY, QUARANTINE_PREFIX, REPLACED_PREFIX, STATE_FILE } from './disk/files.ts';
import { type Identity, loadState, saveState } from './disk/state-file.ts';
import { LogDamagedError } from './failures.ts';
import { FormatFile, readFormat } from './format/format-file.ts';
import { type RecoveredLog, recover } from './recovery/recover.ts';
import { lastEpoch } from './segments/epochs.ts';

interface Stopped {
  readonly disk: Disk;
  /** An existing data directory that no logger uses. */
  readonly directory: string;
}

/** Rejects with DirectoryLockedError while a logger uses the directory, and with an Error if it has no readable state. */
async function withState<T>({ disk, directory }: Stopped, work: (state: Identity) => Promise<T>): Promise<T> {
  // Check this before locking, because the lock creates files in any directory.
  await readFormat(disk, directory);
  const names = await disk.list(directory);
  if (!names.includes(STATE_FILE))
    throw new Error(`${directory} has no state file, so it is not a data directory`);
  const lock = await disk.lock(directory);
  try {
    const state = await loadState(disk, directory);
    if (typeof state === 'string')
      throw new Error(
        `the state file in ${directory} is ${state}: without it a logger starts as a new member`,
      );
    return await work(state);
  } finally {
    await lock.release();
  }
}

/**
 * Gives the data directory a new uid, durably, and keeps its log and promise. A copy has an old promise and an old log. It
 * must not be taken for the logger it was copied from, which may have promised and acknowledged more since (rule 6). With a
 * new uid it is a new member with a head start: it counts once it has caught up, or when an operator says so.
 */
export function renewIdentity(
  options: Stopped & {
    readonly randomUuid: () => string;
    /** Called after all checks, with the directory locked. If it rejects, nothing changes. */
    readonly approve?: (state: Identity) => Promise<void>;
  },
): Promise<{ formerUid: string; uid: string }> {
  return withState(options, async ({ uid: formerUid, value }) => {
    await options.approve?.({ uid: formerUid, value });
    const uid = options.randomUuid();
    // List the copy among the members under its new uid, so that an operator can rebuild a lost register from it.
    const members = value.members.map((member) => (member.uid === formerUid ? { ...member, uid } : member));
    await saveState(options.disk, options.directory, { uid, value: { ...value, members } });
    return { formerUid, uid };
  });
}

export interface Unquarantined {
  /** The uid that the members know this logger by. It has it again. */
  readonly uid: string;
  /** The folder that the log came from. */
  readonly folder: string;
  /** Log offsets. */
  readonly first: number;
  readonly end: number;
}

/**
 * Takes an intact log back out of quarantine, with the uid that the members still have for the logger `id`. Its promise went
 * with the old state file, and nothing proves that this is the last log of that uid. So the logger is uncertain (rule 2): it
 * elects only together with all other members, until it has caught up with a leader. After a crash, call it again.
 */
export function unquarantine(options: Stopped & { readonly id: string }): Promise<Unquarantined> {
  const { disk, directory, id } = options;
  return withState(options, async (state) => {
    const names = await disk.list(directory);
    const hasLog = names.includes(LOG_DIRECTORY);
    const folder = onlyQuarantine(directory, names);
    const uid = memberUid(state, id);
    if (hasLog && state.value.members.some((member) => member.uid === state.uid))
      throw new Error(
        'this logger is a member again with its new log, which the other members rely on: start it without restoring the quarantined log',
      );
    const log = await intactLog(disk, directory, folder);
    const move = async (from: string, to: string): Promise<void> => {
      await disk.rename(`${directory}/${from}`, `${directory}/${to}`);
      await vouched(disk.syncDirectory(directory));
    };
    // In this order, the old uid never has the new log.
    if (hasLog) await move(LOG_DIRECTORY, `${REPLACED_PREFIX}${state.uid}`);
    const { upperBound: _ofReplacedLog, ...kept } = state.value;
    const value = { ...kept, ...promiseFor(log, state), uncertain: true } as const;
    await saveState(disk, directory, { uid, value });
    await move(folder, LOG_DIRECTORY);
    const format = new FormatFile(disk, directory, await readFormat(disk, directory));
    format.raise(log.level);
    await format.storeIfRoom();
    return { uid, folder, first: log.segments.first.base, end: log.end };
  });
}

function onlyQuarantine(directory: string, names: readonly string[]): string {
  const folders = names.filter((name) => name.startsWith(QUARANTINE_PREFIX));
  const [folder] = folders;
  if (folder === undefined) throw new Error(`${directory} has no log in quarantine`);
  if (folders.length > 1)
    throw new Error(
      `${directory} has several logs in quarantine: rename all but one of ${folders.join(', ')}`,
    );
  return folder;
}

function memberUid({ value: { members } }: Identity, id: string): string {
  const member = members.find((one) => one.id === id);
  if (member !== undefined) return member.uid;
  throw new Error(
    members.length === 0
      ? 'this logger knows no members: start it once, so that it reads them from Consul'
      : `${id} is not a member: the members are ${members.map((one) => one.id).join(', ')}`,
  );
}

async function intactLog(disk: Disk, directory: string, folder: string): Promise<RecoveredLog> {
  try {
    // An odd tail needs no note of its own: the logger is uncertain anyway.
    const log = await recover(disk, `${directory}/${folder}`, async () => {});
    await log.mark.close();
    return log;
  } catch (error) {
    if (!(error instanceof LogDamagedError)) throw error;
    throw new Error(`the log in ${folder} is damaged, so it stays there: ${error.message}`, { cause: error });
  }
}

/** A log never has an epoch above the promise. No candidate has this incarnation, so the epoch cannot be promised again. */
function promiseFor({ epochs }: RecoveredLog, { value }: Identity): object {
  const promisedEpoch = lastEpoch(epochs);
  return promisedEpoch > value.promisedEpoch ? { promisedEpoch, promisedIncarnation: 'unknown' } : {};
}
