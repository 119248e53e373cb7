// The bucket: backups of the log, which are also where records are read once they have left the volumes. Load this only for a
// logger or a command that has a bucket. docs/internals/bucket.md describes the objects.
//   - a backup: saver.ts, save.ts, uploads.ts, tidy-plan.ts, tidy.ts;
//   - reading: reader.ts, extents.ts, objects.ts;
//   - damage: probe.ts, repair.ts, stand-in.ts;
//   - deleting: sweep.ts, erasure.ts, erasure-sweep.ts;
//   - a restore: find.ts, lineage.ts, restore.ts; other logs beside this one: rivals.ts, dependents.ts.
export { type Backup, NewerBackup, partitionIn, readBackup, type SavedPartition } from './backup.ts';
export { Bucket } from './bucket.ts';
export { dependentsOf } from './dependents.ts';
export {
  backupsIn,
  choicesIn,
  described,
  describedBackup,
  type Found,
  findBackup,
  findUnrestored,
  foldersIn,
  heirsIn,
  listBackups,
  newestBackups,
  originsOf,
} from './find.ts';
export { folderOf, isFolder, sourceOf } from './keys.ts';
export { heirsOf, isBlank, isReplaced } from './lineage.ts';
export { Objects } from './objects.ts';
export type { BucketParts } from './parts.ts';
export { Reader } from './reader.ts';
export { seedOf } from './restore.ts';
export { type Meter, s3Stores } from './s3-store.ts';
export { damaged, isDamage, keepsVersions, type Store, type Stores } from './store.ts';
export { runsOf } from './tidy.ts';
