// Faults in the collector's queue and turns.
import { type Faults, mutantsOf, unit } from './faults.ts';

const COLLECTOR = 'src/collector/collector.ts';
const QUEUE = 'src/collector/queue.ts';

const scenarios = unit('collector/collector');
const simulation = { tests: ['test/simulation/collector.test.ts'] };

const FAULTS: Faults = {
  'the collector’s queue applies positions that its snapshot has replaced': [
    QUEUE,
    'if (number > this.#through) this.#apply',
    'this.#apply',
    scenarios,
  ],
  'the collector’s queue removes positions that no snapshot has': [
    QUEUE,
    'if (number <= this.#through) this.#store',
    'this.#store',
    simulation,
  ],
  'the collector’s queue keeps a stored request': [
    QUEUE,
    'this.#store.truncate(nameOf(batch.number), batch.sizeBytes - settled.bytes);',
    '',
    simulation,
  ],
  'the collector’s queue sends a damaged request': [QUEUE, 'crc32(body) === listed.crc', 'true', scenarios],
  'the collector reads on while its disk is full': [
    COLLECTOR,
    'this.#failed !== null || lane.sizeBytes >= this.#limits.batchBytes',
    'false',
    scenarios,
  ],
  'the collector lets a flood fill the queue': [
    COLLECTOR,
    'queue.batchesOf(header) < BATCHES_AHEAD',
    'true',
    scenarios,
  ],
  'the collector takes an unlisted directory for deleted': [
    COLLECTOR,
    'unlisted.push(start);',
    '',
    scenarios,
  ],
  'the collector reads before it knows the pod': [
    COLLECTOR,
    'if (!source.isIdentified) return;',
    '',
    scenarios,
  ],
};

export const COLLECTOR_MUTANTS = mutantsOf(FAULTS);
