// The checks by which an erasure of lines survives races, failures and unusual records. erasure.ts has the rules of all erasures.
import { mutantsOf, unit } from './faults.ts';

const REQUEST = 'src/logger/erasure-lines.ts';
const OUTCOME = 'src/logger/erasure-request.ts';
const ERASER = 'src/logger/erasure.ts';
const FORMAT = 'src/storage/log/format/erasure.ts';
const START = 'src/storage/cleaner/erasure.ts';
const OVERWRITING = 'src/storage/cleaner/overwriting.ts';
const PACKER = 'src/storage/cleaner/packer.ts';
const BATCH = 'src/storage/cleaner/erased-batch.ts';
const REMAINS = 'src/pod-logs/topics/erased-line.ts';
const STAND_IN = 'src/storage/bucket/stand-in.ts';
const SWEEP = 'src/storage/bucket/erasure-sweep.ts';
const EXPORT = 'src/pod-logs/export/export.ts';
const ROWS = 'src/pod-logs/export/erasure.ts';
const SURVEY = 'src/pod-logs/export/line-survey.ts';

const lines = unit('logger/erasure-lines');
const logger = unit('logger/erasure');
const batch = unit('storage/cleaner/erased-batch');
const bucket = unit('storage/bucket/line-erasure');
const origins = unit('storage/bucket/erasure-sweep');
const table = unit('pod-logs/export/line-erasure');

export const LINE_ERASURE_MUTANTS = mutantsOf({
  'line erasure: a partition that does not exist is accepted': [
    REQUEST,
    'one === undefined && stored.has',
    'false && stored.has',
    lines,
  ],
  'line erasure: the id of another topic is accepted': [
    REQUEST,
    '?.name !== topic',
    '?.name === null',
    lines,
  ],
  'line erasure: the audit log is accepted': [REQUEST, 'one.settings.isAudit', 'false', lines],
  'line erasure: a topic without lines is accepted': [
    REQUEST,
    "one.settings.otlpFormat !== 'line'",
    'false',
    lines,
  ],
  'line erasure: the next offset is accepted': [REQUEST, 'offset >= commit', 'offset > commit', lines],
  'line erasure: an empty list marks its partition as rewritten': [
    REQUEST,
    'if (offsets.length === 0) continue;',
    '',
    lines,
  ],
  'line erasure: the real id of the default topic is not recognized': [
    REQUEST,
    "topicId === defaultId ? 'default' : topicId",
    'topicId',
    lines,
  ],
  'line erasure: an offset counts twice': [REQUEST, 'offset !== sorted[at - 1]', 'true', lines],
  'line erasure: an uncommitted request is overlooked': [
    REQUEST,
    'erasureIn(atEnd)',
    'erasureIn(log.tables.committed)',
    lines,
  ],
  'line erasure: a failed one is not repeated': [REQUEST, "outcome === 'failed' || ", '', origins],
  'line erasure: a folder that is named during the erasure is ignored': [
    REQUEST,
    "outcome === 'running' && lacksFolder",
    'false',
    origins,
  ],
  'line erasure: an earlier failed one is not taken over': [REQUEST, ': !topic.isDone', ': false', lines],
  'line erasure: an earlier finished one is repeated': [REQUEST, ': !topic.isDone', ': true', lines],
  'line erasure: a topic stays done when it gets new lines': [
    REQUEST,
    'isDone: _, ...topic',
    '...topic',
    lines,
  ],
  'line erasure: the lines of a running one are forgotten': [
    REQUEST,
    "outcome === 'running' || hasSkippedLines",
    'hasSkippedLines',
    lines,
  ],
  'line erasure: any number of lines is accepted': [
    REQUEST,
    'countOf(kept) > LINE_ERASURE_LIMITS.lines',
    'false',
    lines,
  ],
  'line erasure: it is done before the bucket is swept': [
    OUTCOME,
    ' || (hasBucket && remaining === undefined)',
    '',
    bucket,
  ],
  'line erasure: a deposed leader plans it': [
    ERASER,
    'await this.#parts.replicated.confirmLeadership();',
    '',
    lines,
  ],
  'line erasure: a deposed leader accepts it': [
    ERASER,
    'await replicated.confirmLeadership();\n    const surveyed',
    'const surveyed',
    lines,
  ],
  'line erasure: a request during the survey of the bucket is lost': [
    ERASER,
    'const survey = surveyed ? await storage.bucket?.survey(surveyed, lost) : null;\n    const { id, topics } = this.#lineRequest({ lines, lost });',
    'const { id, topics } = this.#lineRequest({ lines, lost });\n    const survey = surveyed ? await storage.bucket?.survey(surveyed, lost) : null;',
    lines,
  ],
  'line erasure: it needs the bucket without a lost folder': [ERASER, 'lost.length > 0 && ', '', lines],
  'line erasure: a member reports an earlier erasure as this one': [
    ERASER,
    'request?.id === this.#cleanedId',
    'this.#cleanedId >= 0',
    lines,
  ],
  'line erasure: a volume with old segments counts as clean': [
    ERASER,
    'segments.some((name) => Number.parseInt(name, 10) < below) || ',
    '',
    logger,
  ],
  'line erasure: a volume with an old index counts as clean': [
    ERASER,
    ' || !searches.hasErased(id)',
    '',
    logger,
  ],
  'line erasure: the index is rebuilt before the lines are overwritten': [
    FORMAT,
    'request === erasure?.id && !erasure?.hasOverwrittenLines',
    'false',
    lines,
  ],
  'line erasure: a later erasure brings back the old index': [
    FORMAT,
    'request === erasure?.id && !erasure?.hasOverwrittenLines',
    '!erasure?.hasOverwrittenLines',
    lines,
  ],
  'line erasure: forgotten lines bring back the old index': [
    FORMAT,
    "lines?.[id ?? ''] !== undefined",
    "lines?.[id ?? '']",
    lines,
  ],
  'line erasure: a new request continues where the last one paused': [
    START,
    'this.#open?.id !== id || ',
    'this.#open === null || ',
    lines,
  ],
  'line erasure: a leader that was deposed meanwhile reports it as done': [
    START,
    'if (replicated.role.epoch !== epoch) return;',
    '',
    lines,
  ],
  'line erasure: a pause counts as the end': [
    START,
    'if (!(await this.#overwrite(partition, open, pace))) return;',
    'await this.#overwrite(partition, open, pace);',
    lines,
  ],
  'line erasure: it does not pause': [START, 'if (!pace.mayWrite()) return false;', '', lines],
  'line erasure: it continues in a topic that was deleted': [
    START,
    ' || partitionIdIn(log.tables.committed, place) !== id',
    '',
    lines,
  ],
  'line erasure: it skips the first batch': [
    START,
    'done === undefined ? 0 : nextLine(lines, done)',
    'nextLine(lines, done ?? 0)',
    lines,
  ],
  'line erasure: its packs leave a gap': [
    START,
    'Math.min(wanted, Math.max(first, committed.packedBelow))',
    'wanted',
    lines,
  ],
  'line erasure: a pack ignores lines that begin a batch': [OVERWRITING, '>= from)', '> from)', lines],
  'line erasure: a pack overwrites the line before': [OVERWRITING, 'from) < to', 'from) <= to', lines],
  'line erasure: a pack that has only overwritten lines is dropped': [
    PACKER,
    'draft.isThinned || draft.isOverwritten',
    'draft.isThinned',
    lines,
  ],
  'line erasure: it takes the space that frees segments': [
    PACKER,
    'order.merging || order.overwriting)',
    'order.merging)',
    lines,
  ],
  'line erasure: a tombstone gets a value': [BATCH, ' && !record.isTombstone', '', batch],
  'line erasure: the next line loses the fields that it shared': [
    BATCH,
    'isErased || written !== read',
    'isErased',
    batch,
  ],
  'line erasure: a batch grows without a limit': [BATCH, ' || growth.bytes > GROWTH_MAX_BYTES', '', batch],
  'line erasure: a line in a large batch takes the source of the line before': [
    BATCH,
    'isErased && labels === read && ',
    'isErased && written !== null && ',
    batch,
  ],
  'line erasure: any text stays as the stream': [
    REMAINS,
    "['stdout', 'stderr', 'event'].some((name) => name === stream)",
    'stream',
    batch,
  ],
  'line erasure: any member named resource stays': [REMAINS, ' || !isObject(resource.attributes)', '', batch],
  'line erasure: a Loki entry keeps members of its text': [REMAINS, 'hasHeaders ? ERASED : ', '', batch],
  'line erasure: an earlier backup with the text stands in for a lost one': [
    STAND_IN,
    ' && !overwritten.has(id)',
    '',
    bucket,
  ],
  'line erasure: a backup stands in after a sweep that left copies': [
    STAND_IN,
    'erasure.remaining?.length !== 0',
    'erasure.remaining === undefined',
    bucket,
  ],
  'line erasure: a backup stands in after an earlier erasure that failed': [
    STAND_IN,
    ': !isDone',
    ': false',
    bucket,
  ],
  'line erasure: no backup stands in after a finished erasure': [
    STAND_IN,
    'erasure.remaining?.length !== 0',
    'true',
    bucket,
  ],
  'line erasure: the backup is not told of it': [
    'src/storage/bucket/saver.ts',
    'erasureIn(this.#parts.log.tables.atEnd),',
    '',
    unit('storage/bucket/repair'),
  ],
  'line erasure: an origin with the lines is overlooked': [
    SWEEP,
    '(decodeOffsets(lines)[0] ?? 0) < endOf(id)',
    'false',
    bucket,
  ],
  'line erasure: an origin without the lines is reported': [
    SWEEP,
    '(decodeOffsets(lines)[0] ?? 0) < endOf(id)',
    'true',
    bucket,
  ],
  'line erasure: an origin keeps the objects with the lines': [SWEEP, ', ...topic.lines }', ' }', origins],
  'line erasure: a new file of the table gets the lines': [
    'src/pod-logs/export/rows.ts',
    'if (this.#erased.has(records.offsetAt(place))) continue;',
    '',
    table,
  ],
  'line erasure: a file that another log owns is rewritten': [
    ROWS,
    'parts.mayErase(file) && owns',
    'owns',
    table,
  ],
  'line erasure: every worker rewrites a file': [ROWS, ' && owns(worker, id, file.from));', ');', table],
  'line erasure: a file is clean for all later erasures': [ROWS, 'log.linesErasedBy(id)', '0', table],
  'line erasure: a file that could not be read counts as clean': [
    ROWS,
    'noteDamage(error);',
    'noteDamage(error);\n      clean.push(name);',
    table,
  ],
  'line erasure: a damaged file keeps the others from being cleaned': [
    ROWS,
    'noteDamage(error);',
    'noteDamage(error);\n      break;',
    table,
  ],
  'line erasure: a file that loses all its rows stays': [
    ROWS,
    'if (kept === 0) await parts.remove(file);',
    '',
    table,
  ],
  'line erasure: an overtaken export trusts its list of clean files': [
    ROWS,
    'parts.looksAgain ? [] : ',
    '',
    table,
  ],
  'line erasure: an export that only erases ignores a later erasure': [
    EXPORT,
    'return await this.#eraseLate();',
    'return;',
    table,
  ],
  'line erasure: an export looks for a later erasure only once': [
    EXPORT,
    'await this.#erase(true);',
    'return await this.#erase(true);',
    table,
  ],
  'line erasure: a survey misses the rows of a file that was merged meanwhile': [
    SURVEY,
    'if (stored === null) isComplete = false;',
    'if (stored === null) continue;',
    table,
  ],
  "line erasure: a survey reads another log's files": [
    SURVEY,
    'file.log === log.folder || Object.hasOwn(log.backup.sources, file.log)',
    'true',
    table,
  ],
  'line erasure: a survey finds lines of the audit log by a prefix': [
    SURVEY,
    'log.isAudit(name) ? one === name : ',
    '',
    table,
  ],
  'line erasure: a survey skips the day before lines whose time is ahead': [
    SURVEY,
    ' + AHEAD_MS_MAX',
    '',
    table,
  ],
  'line erasure: a survey ignores that a takeover is needed': [
    SURVEY,
    'if (needsTakeover(file))',
    'if (false)',
    table,
  ],
  'line erasure: a survey returns more lines than an erasure takes': [
    SURVEY,
    'if (excess !== null)',
    'if (false)',
    table,
  ],
  'line erasure: a survey takes undone rows for erased ones': [
    SURVEY,
    'log.isUndone(file) ? [] : ',
    '',
    table,
  ],
});
