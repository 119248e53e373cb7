// Faults with which the trouble list would lose a verdict, or an alert.
import { mutantsOf, unit } from './faults.ts';

const COLLECTOR = 'src/pod-logs/search/trouble/collector.ts';
const VERDICTS = 'src/pod-logs/search/trouble/verdicts.ts';

const verdicts = unit('pod-logs/search/trouble-verdicts');

export const TROUBLE_MUTANTS = mutantsOf({
  'trouble: a provisional record replaces a more urgent one': [
    VERDICTS,
    '? held : newest',
    '? newest : newest',
    verdicts,
  ],
  'trouble: workloads of two kinds share their records': [
    VERDICTS,
    'names.findIndex(Boolean)',
    '-1',
    verdicts,
  ],
  'trouble: a filter by pod hides the newest record': [
    COLLECTOR,
    'this.#verdicts.read(true)',
    'this.#verdicts.read(false)',
    verdicts,
  ],
  'trouble: a replaced record of an old watcher returns': [
    VERDICTS,
    'other.timeMs < sinceMs',
    'false',
    verdicts,
  ],
  'trouble: the verdicts wait for the census': [
    COLLECTOR,
    '[...this.#verdicts.open, ...this.#found]',
    'this.#found',
    verdicts,
  ],
  'trouble: a warning hides critical requests': [
    COLLECTOR,
    "mayBeCritical ? 'critical' : 'warning'",
    "'warning'",
    verdicts,
  ],
  'trouble: a crash hides the errors before it': [COLLECTOR, 'afterMs > -MINUTE_MS && ', '', verdicts],
  "trouble: a crash loop's errors alert before it": [COLLECTOR, "later.kind === 'errors'", 'false', verdicts],
});
