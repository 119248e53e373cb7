// Faults that let one client, or a silent bucket, stop the others.
import { mutantsOf, unit } from './faults.ts';

const ARBITER = 'src/common/memory/arbiter.ts';
const ADMISSION = 'src/storage/operations/admission.ts';
const RESPONSES = 'src/interfaces/kafka/response-memory.ts';

const arbiter = unit('common/memory/arbiter');
const admission = unit('storage/operations/admission');
const kafka = unit('interfaces/kafka/stalled');

export const STALL_MUTANTS = mutantsOf({
  'a client that has left still gets memory': [
    RESPONSES,
    'if (this.#leaving.aborted) return false;',
    '',
    kafka,
  ],
  'a client that leaves just before it gets memory keeps it': [
    RESPONSES,
    'wait(attempt, this.#leaving)',
    'wait(attempt, new AbortController().signal)',
    kafka,
  ],
  'a closed connection keeps the memory of its response': [
    'src/interfaces/kafka/responder.ts',
    '    this.hurry();\n    this.release();\n',
    '    this.hurry();\n',
    kafka,
  ],
  'connections behind the next turn wait for ever': [
    'src/interfaces/http/connections/turnstile.ts',
    'if (this.pass()) resume();',
    'resume();',
    unit('interfaces/http/connections/turnstile'),
  ],
  'a wait has no deadline': [ARBITER, 'waiter.leftMs -= POLL_MS;', '', arbiter],
  'a client that makes progress is evicted': [
    ARBITER,
    'return movedBytes - last.movedBytes > PROGRESS_PART * held;',
    'return false;',
    arbiter,
  ],
  'small appends have no room beside stalled ones': [ADMISSION, ' - headroom)', ')', admission],
  'requests that have partly arrived wait for each other': [
    ADMISSION,
    'missingBytes(wholeBytes, hasArrived, this.held,',
    'missingBytes(this.#sizeBytes, hasArrived, this.held,',
    admission,
  ],
  'large requests ignore a shortage of memory': [ADMISSION, 'COPIES * sizeBytes', '-1', admission],
  'batches of appends that timed out count for nothing': [
    ADMISSION,
    'this.#log.unwrittenBytes',
    '0',
    admission,
  ],
  'all readers wait for a silent bucket': [
    'src/storage/bucket/silence.ts',
    'this.#isSilent = this.#calls > 0;',
    '',
    unit('storage/bucket/silence'),
  ],
});
