// Faults in the search index that is kept in the bucket: a wrong writer, or blocks that describe other records than the log has.
import { mutantsOf, unit } from './faults.ts';

const BUCKET = 'src/storage/bucket/bucket.ts';
const OBJECTS = 'src/storage/bucket/index-objects.ts';
const ARCHIVE = 'src/pod-logs/search/blocks/archive.ts';
const ARCHIVER = 'src/pod-logs/search/indexer/archiver.ts';
const objects = unit('storage/bucket/index-objects');
const archive = unit('pod-logs/search/archive');

export const BUCKET_INDEX_MUTANTS = mutantsOf({
  "a restored log uses its original's later index": [
    OBJECTS,
    'untilMs: timeMs',
    'untilMs: last.timeMs',
    objects,
  ],
  "a search ignores the time of an index's backup": [ARCHIVE, 'lastLogMs < untilMs && ', '', archive],
  "a restored log uses its original's compacted index": [ARCHIVE, 'records === to - from', 'true', archive],
  "followers write the bucket's index": [BUCKET, 'isWriter = this.#leads && ', 'isWriter = ', objects],
  "a deposed leader goes on writing the bucket's index": [OBJECTS, '!last?.isWriter', '!last', objects],
  "a follower's thread uploads blocks": [ARCHIVER, 'if (!place.isWriter) return this.#pause();', '', archive],
  'a leader writes the index of a backup that is not its own': [
    BUCKET,
    'this.#ownBackup?.url === parts.settings.url',
    'true',
    objects,
  ],
  "an index is written into another log's folder": [
    OBJECTS,
    ' || folderOf(last.backup) !== folder',
    '',
    objects,
  ],
  "a restored log sweeps its original's index": [
    ARCHIVER,
    'if (object.folder === folder) await this.#parts.calls.writeArchive(folder,',
    'await this.#parts.calls.writeArchive(object.folder,',
    archive,
  ],
  'a block is uploaded before its records': [
    ARCHIVER,
    '!stays || lastLogMs >= place.untilMs',
    '!stays',
    archive,
  ],
  "a gap's block is uploaded before its backup": [
    ARCHIVER,
    ' || built.head.lastLogMs >= place.untilMs',
    '',
    archive,
  ],
  'a block is swept while some of its records live': [
    ARCHIVER,
    'object.to <= first && current',
    'object.from < first && current',
    archive,
  ],
  'a cut listing of the index counts as complete': [OBJECTS, 'left > 0', 'true', objects],
  'an index with other times bounds a period': [ARCHIVE, 'Number(times) !== TIMES_VERSION', 'false', archive],
  'an index of another version is read': [ARCHIVE, 'versions === VERSIONS', 'true', archive],
  'fetched blocks fill the volume': [ARCHIVE, 'fetched.limitTo(cacheBytes);', '', archive],
});
