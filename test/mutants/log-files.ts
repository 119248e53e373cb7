// Faults in how the collector reads a container's log files.
import { type Faults, mutantsOf, unit } from './faults.ts';

const CONTAINER = 'src/pod-logs/collector/container.ts';
const ROTATIONS = 'src/pod-logs/collector/rotations.ts';
const ASSEMBLER = 'src/pod-logs/collector/assembler.ts';
const UNFINISHED = 'src/pod-logs/collector/unfinished.ts';
const KEYS = 'src/pod-logs/collector/private-keys.ts';
const NODE_FILES = 'src/pod-logs/collector/node-files.ts';
const OPEN_ALL = 'src/pod-logs/collector/open-all.ts';
const FORMAT = 'src/pod-logs/collector/format.ts';
const GZIP = 'src/pod-logs/collector/gzip.ts';
const JOIN = 'src/pod-logs/collector/join.ts';

const rotations = unit('pod-logs/collector/rotations');
const unfinished = unit('pod-logs/collector/unfinished');
const keys = unit('pod-logs/collector/private-keys');
const format = unit('pod-logs/collector/format');
const joining = unit('pod-logs/collector/join');
const scenarios = unit('pod-logs/collector/collector');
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
    'if (end > mark)',
    'if (true)',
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
  'the collector orders files by their names': [OPEN_ALL, 'one.seconds - other.seconds', '0', scenarios],
  'the collector holds a growing line for ever': [
    ASSEMBLER,
    'ageOf(line.first) >=',
    'ageOf(this.#latest) >=',
    unfinished,
  ],
  'the collector holds a line of any size': [
    ASSEMBLER,
    'line.sizeBytes > LINE_MAX_BYTES',
    'false',
    unfinished,
  ],
  'the collector holds a cut line while parts follow': [
    ASSEMBLER,
    'silent.\n    this.#joiner?.flush();',
    'silent.',
    unfinished,
  ],
  'the collector cuts a prompt at its last word': [
    ASSEMBLER,
    'ageOf(part) < PARTS_WAIT_MS / 2',
    'true',
    unfinished,
  ],
  'the collector cuts a growing line within a word': [
    ASSEMBLER,
    'ageOf(part) < PARTS_WAIT_MS / 2',
    'false',
    unfinished,
  ],
  'the collector cuts a line in a backlog by its own clock': [
    CONTAINER,
    '(part) => msOf(this.#latest) - msOf(part)',
    '(part) => nowMs - part.readMs',
    unfinished,
  ],
  'the collector cuts a line that goes on in the next file': [
    CONTAINER,
    '!this.#rotations.isRotating',
    'true',
    unfinished,
  ],
  'the collector repeats the start of a part that it has cut': [
    CONTAINER,
    'mark > start + from',
    'false',
    unfinished,
  ],
  'the collector loses the rest of a part that it has cut': [
    UNFINISHED,
    'last.end - (last.to - at)',
    'last.end',
    unfinished,
  ],
  'the collector remembers every part of a line': [
    UNFINISHED,
    'this.#recent.shift()',
    'this.#recent.at(0)',
    unfinished,
  ],
  'the collector cuts between a name and its secret': [
    UNFINISHED,
    'mask(before) + mask(after) === mask(before + after)',
    'true',
    unfinished,
  ],
  'the collector cuts after a name whose secret is yet to come': [
    UNFINISHED,
    ' + ANY_SECRET',
    '',
    unfinished,
  ],
  'the collector cuts within a character': [
    UNFINISHED,
    'SPLIT_CHARACTER.exec(tail)?.[0].length ?? 0',
    '0',
    unfinished,
  ],
  'the collector keeps a string for each short line': [
    JOIN,
    'this.#rest.length === TEXTS_MAX',
    'false',
    unfinished,
  ],
  'the collector keeps a long line that it has passed on': [
    JOIN,
    'text.length > PREVIOUS_CHARS.max',
    'false',
    unfinished,
  ],
  'the collector awaits an error’s name through any number of lines': [
    JOIN,
    'name.parts >= NAME_PARTS_MAX',
    'false',
    joining,
  ],
  'the collector joins a Java message of any size': [
    JOIN,
    'message.bytes > MESSAGE_BYTES_MAX',
    'false',
    joining,
  ],
  'the collector forgets a private key in a restart': [
    CONTAINER,
    'saved?.inKey?.includes(stream) ?? false',
    'false',
    keys,
  ],
  'the collector forgets a private key whose lines it still holds': [
    ASSEMBLER,
    'this.#keyEnd > this.passedEnd',
    'false',
    keys,
  ],
  'the collector masks a certificate after an unfinished key': [KEYS, 'FENCE.test(line) ||', '', keys],
  'the mask of keys hides the name of a password': [KEYS, "? text : '***'", '? text : text', keys],
  'the collector never leaves an unfinished key': [KEYS, 'this.#otherLines > OTHER_LINES_MAX', 'false', keys],
  'the collector masks a word after an unfinished key': [KEYS, 'WORD_OR_NUMBER.test(found)', 'false', keys],
  'the collector continues in the middle of a long line of the file': [
    CONTAINER,
    'this.#long?.start ?? Infinity',
    'Infinity',
    rotations,
  ],
  'the collector continues in the middle of damage that has no notice': [
    CONTAINER,
    'this.#damage?.start ?? Infinity',
    'Infinity',
    rotations,
  ],
  'the collector reports no damage at the end of a file': [
    CONTAINER,
    'else this.#reportDamage();',
    '',
    rotations,
  ],
  'the collector continues a long line in the next file': [
    CONTAINER,
    'if (isFileEnd) this.#long = null;',
    '',
    rotations,
  ],
  'the collector continues a long line after a gap': [
    CONTAINER,
    'this.flush(true);\n    this.#long = null;',
    'this.flush(true);',
    rotations,
  ],
  'the collector joins the lines around a gap': [
    CONTAINER,
    'this.flush(true);\n    this.#long = null;',
    'this.#long = null;',
    rotations,
  ],
  'the collector drops a deleted pod’s unfinished line': [
    CONTAINER,
    'this.flush(true);\n    this.#rotations.close();',
    'this.#rotations.close();',
    rotations,
  ],
  'the collector does not count held lines as unread': [CONTAINER, ' + this.heldChars,', ',', rotations],
  'the collector reports lines as lost that it has read after a restart': [
    CONTAINER,
    'this.#rotations.isFound ? 0 :',
    'false ? 0 :',
    rotations,
  ],
  'the collector forgets the unread bytes of files that are gone': [
    CONTAINER,
    '!this.#rotations.isFound && this.#saved !== undefined',
    'false',
    rotations,
  ],
  'the collector saves a position without its notice': [
    CONTAINER,
    'position(): Position {\n    this.#reportLosses();',
    'position(): Position {',
    rotations,
  ],
  'the collector gives a notice the present time': [CONTAINER, ' || UNKNOWN_SECONDS', '', rotations],
  'the collector takes zeros for the start of a long line': [
    ROTATIONS,
    'linesBytes = zerosAtStart(bytes)',
    'linesBytes = 0',
    rotations,
  ],
  'the collector takes zeros in a long line for damage': [ROTATIONS, ' && !log.isInLine', '', rotations],
  'the collector takes the live file for a finished one': [ROTATIONS, 'one.name === null ||', '', rotations],
  'the collector forgets finished files that a listing misses': [
    ROTATIONS,
    'added.at(-1)?.name !== null',
    'false',
    rotations,
  ],
  'the collector forgets a finished file that is being renamed': [
    ROTATIONS,
    'SPARE_HEADS = 3',
    'SPARE_HEADS = 0',
    rotations,
  ],
  'the collector remembers all finished files': [ROTATIONS, 'listed.has(id) ||', 'true ||', rotations],
  'the collector misses files that come and go between polls': [
    ROTATIONS,
    'added.length > 1',
    'false',
    rotations,
  ],
  'the collector reports a file as lost that it has read': [ROTATIONS, 'loss.bytes !== 0', 'true', rotations],
  'the collector takes a compressed file for read': [ROTATIONS, 'file.isCompressed ? 1 : 0', '0', rotations],
  'the collector keeps marks beyond a file’s end': [ROTATIONS, 'Math.min(mark, limit)', 'mark', rotations],
  'the collector keeps an offset beyond a file’s end': [
    ROTATIONS,
    'Math.min(saved.from, limit)',
    'saved.from',
    scenarios,
  ],
  'the collector gives up the live file after a read error': [
    ROTATIONS,
    'if (!isComplete) throw error;',
    '',
    scenarios,
  ],
  'the collector takes missing files for found': [
    ROTATIONS,
    'saved !== undefined && all.length === 0',
    'false',
    rotations,
  ],
  'the collector opens a file twice': [
    OPEN_ALL,
    'opened.some((other) => isSameFile(one, other))',
    'false',
    rotations,
  ],
  'the collector leaves files open after a failed search': [
    OPEN_ALL,
    'for (const { file } of opened) file.close();',
    '',
    rotations,
  ],
  'the collector reads a file without a time first': [OPEN_ALL, ' || seconds;', ';', rotations],
  'the collector misses Docker’s files while their link is renamed': [
    NODE_FILES,
    'renamed === null ?',
    'true ?',
    rotations,
  ],
  'the collector orders Docker’s files from the newest': [
    NODE_FILES,
    'other - one',
    'one - other',
    rotations,
  ],
  'the collector takes any error for a missing file': [
    NODE_FILES,
    'MISSING.includes((error as NodeJS.ErrnoException).code)',
    'true',
    rotations,
  ],
  'the collector reuses the listing of a directory that has just changed': [
    NODE_FILES,
    'Date.now() - stats.ctimeMs > SETTLED_MS',
    'true',
    rotations,
  ],
  'the collector reuses the listing of a changed directory': [
    NODE_FILES,
    ' && known.changedMs === stats?.ctimeMs',
    '',
    rotations,
  ],
  'the collector does not see that a file is deleted': [NODE_FILES, 'nlink === 0', 'false', rotations],
  'the collector inflates any amount in one turn': [GZIP, 'this.#outputEnd > skipEnd', 'false', rotations],
  'the collector cannot go back in a compressed file': [
    GZIP,
    ' || offset < this.#outputOffset',
    '',
    rotations,
  ],
  'the collector ignores damage in a compressed file': [GZIP, 'this.#failure = error;', '', scenarios],
  'the collector identifies a file by an incomplete line': [
    FORMAT,
    '(end < 0 && bytes.length < length)',
    'false',
    format,
  ],
  'the collector identifies Docker’s file without its time': [
    FORMAT,
    'isDocker && !bytes?.includes(LINE_FEED)',
    'false',
    format,
  ],
  'the collector ignores a change of the time zone': [FORMAT, ' || zone !== latest.zone', '', format],
};

export const LOG_FILE_MUTANTS = mutantsOf(FAULTS);
