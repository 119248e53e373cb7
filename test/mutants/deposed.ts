// Faults that let a logger act as the leader after it was deposed between two awaits.
import { mutantsOf, unit } from './faults.ts';

const BUCKET = 'src/storage/bucket/bucket.ts';
const LABELS = 'src/leadership/label-keeper.ts';
const PLACEMENT = 'src/logger/placement/keeper.ts';

const backups = unit('logger/backups');
const jobs = unit('storage/bucket/jobs');
const labels = unit('leadership/label-keeper');
const placement = unit('logger/placement/keeper');

export const DEPOSED_MUTANTS = mutantsOf({
  'deposed: it evicts a pod': [
    PLACEMENT,
    '(await confirmWhole()) && leads()',
    'await confirmWhole()',
    placement,
  ],
  'deposed: it keeps its candidate for an eviction': [
    PLACEMENT,
    'else this.#candidate = null;',
    '',
    placement,
  ],
  'deposed: it sweeps the folder of a rival': [
    BUCKET,
    'if (await hasRival(this.#parts))',
    'if ((await hasRival(this.#parts)) && this.#leads)',
    jobs,
  ],
  'deposed: its sweep takes a folder': [
    BUCKET,
    'if (this.#leads) await this.#saver',
    'await this.#saver',
    jobs,
  ],
  'deposed: its backup takes a folder': [
    BUCKET,
    '!this.#leads || replicated.role.epoch',
    'replicated.role.epoch',
    jobs,
  ],
  'deposed: it trusts the search for a rival of its former epoch': [
    BUCKET,
    ' || replicated.role.epoch !== epoch',
    '',
    jobs,
  ],
  'deposed: it waits for a backup on demand': [
    'src/logger/backups.ts',
    "if (replicated.role.kind !== 'leader') throw new LoggerError('not-leader');",
    "if (replicated.role.kind !== 'leader') break;",
    backups,
  ],
  'deposed: it confirms a backup on demand': [
    'src/logger/backups.ts',
    'await replicated.confirmLeadership();',
    '',
    backups,
  ],
  'deposed: it labels the pods that it was reading': [
    LABELS,
    'this.#patchAll(patches, signal)',
    'this.#patchAll(patches, signal.aborted ? this.#ended.signal : signal)',
    labels,
  ],
  'deposed: it continues with its labels': [
    LABELS,
    'this.#setInSync(false);\n    this.#interrupt.abort();',
    'this.#setInSync(false);',
    labels,
  ],
});
