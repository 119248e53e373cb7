// Writes the topics in a bucket as a table of Parquet files, without a logger. Load this only for that command.
// docs/reference/export.md describes the table.
//   - export.ts: one run of one worker;
//   - files.ts: the names of the files, which are the only state;
//   - saved-log.ts: what the bucket knows about a log;
//   - takeovers.ts: which log may remove which files;
//   - rows.ts, columns.ts: the content of a file;
//   - erasure.ts, stored-file.ts, erasure-survey.ts: removing erased rows, and looking for them;
//   - line-survey.ts, row-entries.ts: applying a query to the rows, for an erasure of single lines;
//   - folder.ts: a table on a disk.
export { surveyTable, type TableSurvey } from './erasure-survey.ts';
export { type Exported, type ExportOptions, expiredFiles, exportTable } from './export.ts';
export { folderAt } from './folder.ts';
export {
  copiesOfLines,
  findLines,
  foldersOfLines,
  type LineSearch,
  type LivingPartition,
} from './line-survey.ts';
export { hasTableFiles, planTakeovers, type Takeover, takeOver } from './takeovers.ts';
