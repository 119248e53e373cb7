// Faults in finding and repairing damage.
import { type Faults, mutantsOf, unit } from './faults.ts';

const CHECK = 'src/storage/log/integrity/segment-check.ts';
const INTEGRITY = 'src/storage/log/integrity/integrity.ts';
const SCRUBBER = 'src/logger/scrub/scrubber.ts';
const FITNESS = 'src/leadership/fitness.ts';

const scrubber = unit('logger/scrub/scrubber');
const fitness = unit('leadership/fitness');

const FAULTS: Faults = {
  'a repair takes a batch of another epoch': [CHECK, 'epochAt(epochs, end)', 'header.epoch', scrubber],
  'a repair is not synced': [CHECK, 'await vouched(file.datasync());', '', scrubber],
  'a repair brings a deleted segment back': [CHECK, 'if (this.#isGone) return false;', '', scrubber],
  'a repair on a full disk ends the log': [CHECK, 'isNoSpace(error) || ', '', scrubber],
  'batches are repaired before their commit': [
    CHECK,
    'Math.min(writer.commit, writer.syncedEnd)',
    'writer.syncedEnd',
    scrubber,
  ],
  'a member with damage nearby gives no copy': [INTEGRITY, ', 16 * 1024, 1]', ']', scrubber],
  'damage that a read meets waits for the next check': [
    SCRUBBER,
    '    this.#takeSuspects();\n',
    '',
    scrubber,
  ],
  'damage is forgotten before its repair': [SCRUBBER, 'this.#repairs.size === 0 && ', '', scrubber],
  'each start begins the check again': [SCRUBBER, 'progress.value.remaining ?? ', '', scrubber],
  'a start forgets damage': [SCRUBBER, 'of parts.progress.value.damaged)', 'of [])', scrubber],
  'the check reads as fast as it can': [SCRUBBER, 'after(restMs, ', 'after(0, ', scrubber],
  'a leader with damage hands over to a member with damage': [
    FITNESS,
    '!damaged.includes(id)',
    'true',
    fitness,
  ],
};

export const SCRUB_MUTANTS = mutantsOf(FAULTS);
