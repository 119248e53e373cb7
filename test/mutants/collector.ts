// Faults in the built-in collector's positions, queue and turns.
import { type Faults, mutantsOf, unit } from './faults.ts';

const COLLECTOR = 'src/collector/collector.ts';
const CONTAINER = 'src/collector/container.ts';
const QUEUE = 'src/collector/queue.ts';
const ROTATIONS = 'src/collector/rotations.ts';

const scenarios = unit('collector/collector');
const simulation = { tests: ['test/simulation/collector.test.ts'] };

const FAULTS: Faults = {
  'the collector’s position passes a held line': [
    CONTAINER,
    'this.#rotations.end, this.#heldFrom,',
    'this.#rotations.end,',
    simulation,
  ],
  'the collector repeats the other stream after a restart': [
    CONTAINER,
    'end > marks[part.stream]',
    'true',
    simulation,
  ],
  'the collector forgets that it reported a damaged line': [
    CONTAINER,
    'end > marks[DAMAGED] &&',
    '',
    scenarios,
  ],
  'the collector says nothing of a deleted pod’s unread lines': [
    CONTAINER,
    'if (bytes > 0)',
    'if (false)',
    scenarios,
  ],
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
  'the collector leaves a rotated file at once': [
    ROTATIONS,
    'nowMs - writtenMs >= ROTATION_GRACE_MS',
    'nowMs >= writtenMs',
    scenarios,
  ],
  'the collector gives up a file that has a compressed copy': [
    ROTATIONS,
    'original !== undefined',
    'false',
    scenarios,
  ],
  'the collector reads finished files again': [
    ROTATIONS,
    'return { files, done: this.#done };',
    'return { files, done: [] };',
    scenarios,
  ],
  'the collector orders files by their names': [
    'src/collector/open-all.ts',
    'one.seconds - other.seconds',
    '0',
    scenarios,
  ],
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

export const COLLECTOR_MUTANTS = mutantsOf(FAULTS);
