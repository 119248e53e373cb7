// Faults in what makes scans fast and fair, each with the test that must find it. owners.ts has the keys of their caches.
import { type Faults, mutantsOf, unit } from './faults.ts';

const AUTOMATON = 'src/common/regexp/automaton.ts';
const NEEDLES = 'src/pod-logs/search/records/needle-search.ts';
const SIEVE = 'src/pod-logs/search/records/sieve.ts';
const SCHEDULER = 'src/pod-logs/search/thread/scheduler.ts';

const sieve = unit('pod-logs/search/records/sieve');
const verdicts = unit('pod-logs/search/scan/verdicts');
const scheduler = unit('pod-logs/search/thread/scheduler');
const long = unit('interfaces/http/search-long');

const FAULTS: Faults = {
  'scan: a stored clock hides a needle': [NEEDLES, 'isStored ? clock', 'false ? clock', sieve],
  'scan: a needle begins where its sampled run does': [
    NEEDLES,
    'bytes, start - before)',
    'bytes, start)',
    sieve,
  ],
  'scan: a page without one text passes all line filters': [
    'src/pod-logs/search/logql/line-filters.ts',
    'else if (!stage.isNegated) return NO;',
    'else return stage.isNegated ? YES : NO;',
    sieve,
  ],
  'scan: a colour hides a match': [SIEVE, 'page.contains(cell, one)', 'false', sieve],
  'scan: a run lacks the escape before it': [AUTOMATON, 'start - 2', 'start - 1', sieve],
  'scan: the letter of an escape is in no pair': [
    'src/common/regexp/program.ts',
    "letters.join('')",
    "''",
    sieve,
  ],
  'scan: an escape hides a match': [AUTOMATON, 'code === BACKSLASH || ', '', sieve],
  'scan: a match in a name decides its line': [
    'src/pod-logs/search/filter/values.ts',
    'OUTSIDE_NAMES.test(line)',
    'true',
    sieve,
  ],
  'scan: the table has no bound': [AUTOMATON, 'this.#states.length === STATES_MAX', 'false', sieve],
  "scan: a topic's pattern cuts no word": [SIEVE, "cutsWords ? 'anywhere' : 'words'", "'words'", sieve],
  'scan: a line outside the period is remembered as no match': [
    'src/pod-logs/search/scan/walk.ts',
    'if (isTested) known',
    'known',
    verdicts,
  ],
  'scan: a plan changes the remembered verdicts': [
    'src/pod-logs/search/scan/block-plan.ts',
    'copyOfMask(known)',
    'known',
    verdicts,
  ],
  'scan: callers share verdicts': ['src/pod-logs/search/scan/verdicts.ts', 'name + caller', 'name', verdicts],
  'scan: verdicts outlive an erasure': [
    'src/pod-logs/search/thread/engine.ts',
    'update.erasure !== this.#erasure',
    'false',
    verdicts,
  ],
  'scan: a long search does not give way': [SCHEDULER, 'while (this.#mustPause)', 'while (false)', scheduler],
  'scan: a search without a cursor gives way for long': [
    SCHEDULER,
    'job.pausedMs < PAUSE_SHARE * job.limitMs',
    'true',
    scheduler,
  ],
  'scan: one caller takes all long searches': [
    SCHEDULER,
    'own.length >= LONG_SEARCHES.ofCaller',
    'false',
    scheduler,
  ],
  'scan: a long search keeps the room of wide ones': [
    'src/pod-logs/search/host/searches.ts',
    'isWide && this.#openRanges.areWanted',
    'false',
    unit('pod-logs/search/searches'),
  ],
  'scan: a costly group that nothing needs fails the search': [
    'src/pod-logs/search/filter/named-groups.ts',
    "error.code !== 'query-too-costly'",
    'true',
    unit('pod-logs/search/costly'),
  ],
  'scan: continued patterns are sampled': [
    'src/interfaces/http/search/request.ts',
    'common.isContinued ?',
    'false ?',
    long,
  ],
  'scan: two slices of a search run at once': [
    'src/interfaces/http/search/run.ts',
    'this.#pending ??=',
    'this.#pending =',
    long,
  ],
};

export const SCAN_MUTANTS = mutantsOf(FAULTS);
