// The names of objects (docs/internals/bucket.md). A log writes only into its own folder. Each name has the stamp of the backup that
// wrote it, and no stamp is used twice, so nothing is overwritten.

const FOLDER = 'log-\\d{8}-[0-9a-f]{12}';
const STAMP = '\\d{12}-\\d{10}-[0-9a-f]{6}';
const IS_FOLDER = new RegExp(`^${FOLDER}$`);
const HAS_STAMP = new RegExp(`^${STAMP}(?=[-.])`);
const SOURCE = new RegExp(`^(.+?)(?:/(${FOLDER})(?:/backups/(${STAMP})\\.json\\.gz)?)?/*$`);

/** `random` has at least 12 hexadecimal digits. */
export const newFolder = (nowMs: number, random: string): string =>
  `log-${new Date(nowMs).toISOString().slice(0, 10).replaceAll('-', '')}-${random.slice(0, 12)}`;

/** The start of the day on which a folder was taken. */
export const dayOf = (folder: string): number =>
  Date.parse(folder.replace(/^log-(\d{4})(\d\d)(\d\d).*/, '$1-$2-$3'));

export const isFolder = (name: string): boolean => IS_FOLDER.test(name);
export const folderOf = (key: string): string => key.slice(0, key.indexOf('/'));

/** Stamps compare as texts: by the leader's epoch, then by its count of attempts. */
export const newStamp = (epoch: number, attempt: number, random: string): string =>
  `${String(epoch).padStart(12, '0')}-${String(attempt).padStart(10, '0')}-${random.slice(0, 6)}`;

/** Null if a logger did not write this object. */
export const stampOf = (key: string): string | null =>
  HAS_STAMP.exec(key.slice(key.lastIndexOf('/') + 1))?.[0] ?? null;

export const backupKey = (folder: string, stamp: string): string => `${folder}/backups/${stamp}.json.gz`;
/** Of the second copy of a backup. Null for other keys. */
export const copyKeyOf = (key: string): string | null =>
  key.startsWith(`${folderOf(key)}/backups/`) ? `${folderOf(key)}/shared/${stampOf(key)}.backup` : null;
export const progressKey = (folder: string, stamp: string): string => `${folder}/shared/${stamp}.progress`;
export const pinKey = (folder: string, holder: string): string => `${folder}/pins/${holder}.json.gz`;
export const sharedFolder = (folder: string): string => `${folder}/shared/`;
export const partitionFolder = (folder: string, id: string): string => `${folder}/partitions/${id}/`;
export const isShared = (key: string): boolean => key.startsWith('/shared/', key.indexOf('/'));

/** What a URL names: a bucket's prefix, a log's folder in it, or one backup. */
export interface Source {
  readonly url: string;
  readonly folder: string | null;
  readonly backup: string | null;
}

export function sourceOf(text: string): Source {
  const [, url = text, folder = null, stamp] = SOURCE.exec(text) ?? [];
  return { url, folder, backup: folder && stamp ? backupKey(folder, stamp) : null };
}
