// Faults in how the collector reads a container's log files.
import { type Faults, mutantsOf, unit } from './faults.ts';

const CONTAINER = 'src/collector/container.ts';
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
};

export const LOG_FILE_MUTANTS = mutantsOf(FAULTS);
