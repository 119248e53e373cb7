// Answers that lack matches, and do not say so.
import { mutantsOf, unit } from './faults.ts';

const COVERAGE = 'src/api/search/coverage.ts';
const BY_TIME = 'src/search/scan/by-time.ts';

const rebuild = unit('search/full-volume');

export const COVERAGE_MUTANTS = mutantsOf({
  'an answer with unread records is complete': [COVERAGE, 'run.isComplete && ', '', rebuild],
  'an answer with early rows is complete': [COVERAGE, '!lacksRecords && ', '', rebuild],
  'a cursor passes a gap that only its likely bound rules out': [
    BY_TIME,
    ' && next.boundMs === sureMs',
    '',
    rebuild,
  ],
  'few rows do not wait for the older records': [
    BY_TIME,
    'performance.now() >= this.#hurryAtMs',
    'true',
    rebuild,
  ],
  'the times of an abandoned round are skipped': [
    'src/api/search/run.ts',
    'this.#rounds.abandon()',
    '{}',
    rebuild,
  ],
});
