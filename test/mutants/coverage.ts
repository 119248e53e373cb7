// Answers that lack matches, and do not say so.
import { mutantsOf, unit } from './faults.ts';

const COVERAGE = 'src/interfaces/http/search/coverage.ts';
const BY_TIME = 'src/pod-logs/search/scan/by-time.ts';
const STATES = 'src/pod-logs/search/scan/pod-states.ts';

const states = unit('pod-logs/search/pod-states');
const endings = unit('interfaces/http/search-endings');
const rebuild = unit('pod-logs/search/full-volume');

export const COVERAGE_MUTANTS = mutantsOf({
  'a count that gets no further never ends': [
    'src/common/display/continued.ts',
    ' || setbacks > SETBACKS_MAX',
    '',
    unit('common/display/continued'),
  ],
  'a count outlasts a given --timeout': [
    'src/cli/arguments.ts',
    "parsed.getOptionValueSourceWithGlobals('timeout') !== 'default'",
    'false',
    unit('cli/commands/counting'),
  ],
  'an answer with unread records is complete': [
    COVERAGE,
    'progress.searched === progress.total && ',
    '',
    rebuild,
  ],
  'a count that skipped records is complete': [
    'src/interfaces/http/search/routes.ts',
    'complete: coverage.complete',
    'complete: scope.gap === null',
    unit('interfaces/http/search-cut-short'),
  ],
  'an answer with early rows is complete': [COVERAGE, ' && !lacksRecords', '', rebuild],
  'a search becomes exact again after an early page': [
    COVERAGE,
    "'ended' : 'early'",
    "'ended' : 'exact'",
    endings,
  ],
  'a search never ends after an early page': [COVERAGE, 'endsAgain || ', '', endings],
  'the first page without a topic is complete': [COVERAGE, " && gap !== 'first'", '', endings],
  'a search without a topic never ends': [COVERAGE, "gap !== 'first'", "gap === 'none'", endings],
  "Loki's lines wait for the index until their timeout": [
    'src/interfaces/http/search/run.ts',
    'indexWaitMs - elapsedMs',
    'timeoutMs - elapsedMs',
    endings,
  ],
  'a cursor passes a gap that only its likely bound rules out': [
    BY_TIME,
    'next.boundMs === sureMs',
    'true',
    rebuild,
  ],
  'few rows do not wait for the older records': [
    BY_TIME,
    'performance.now() >= this.#hurryAtMs',
    'true',
    rebuild,
  ],
  "a member of a line passes for a pod's state": [STATES, 'isOnlyState(entry));', 'true);', states],
  'the rows of the index trust an imitated state': [STATES, 'mask, codes, UNSURE', 'mask, codes, NO', states],
  'a summary trusts an imitated state': [STATES, 'marks.codes, UNSURE', 'marks.codes, NO', states],
  "a member of a line passes for LogQL's error": [
    'src/pod-logs/search/logql/row.ts',
    "name === ERROR ? 'stage' : ",
    '',
    states,
  ],
  'the times of an abandoned round are skipped': [
    'src/interfaces/http/search/run.ts',
    'this.#rounds.abandon()',
    '{}',
    rebuild,
  ],
});
