// Faults in how the collector and the watcher of Events send their records.
import { type Faults, mutantsOf, unit } from './faults.ts';

const scenarios = unit('collector/collector');

const FAULTS: Faults = {
  'two of the collector’s requests with equal lines are equal': [
    'src/shipping/otlp.ts',
    'requestsMade += 1;',
    '',
    scenarios,
  ],
  'the leader forgets a collector’s last request': [
    'src/api/ingest/repeats/senders.ts',
    ' || digest === sender.lastDigest',
    '',
    unit('api/ingest/repeats'),
  ],
};

export const SHIPPING_MUTANTS = mutantsOf(FAULTS);
