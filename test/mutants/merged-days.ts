// Faults that lose or misplace rows when the export merges the files of a day.
import { mutantsOf, unit } from './faults.ts';

const MERGE = 'src/pod-logs/export/merge.ts';
const merge = unit('pod-logs/export/merge');

export const MERGED_DAYS_MUTANTS = mutantsOf({
  'a merged day loses the rows that compaction has removed': [
    MERGE,
    'rows.count < end - from',
    'false',
    merge,
  ],
  'a merged day loses the rows that have expired': [MERGE, ' && from >= partition.start', '', merge],
  "a day's files are removed before the merged one is written": [
    MERGE,
    'rows[Symbol.dispose]();',
    'for (const file of parts) await remove(file);',
    merge,
  ],
  'a merged file replaces more files than it holds': [MERGE, 'to <= end', 'true', merge],
  'a day is merged before it is over': [MERGE, 'date < until', 'true', merge],
  'a day with damage counts as merged': [MERGE, 'if (!isComplete) return;', '', merge],
});
