// Parses a line of a history and checks its fields. An error names the file, the line and what is wrong.

import { createReadStream } from 'node:fs';
import { messageOf } from '../../common/errors.ts';
import { linesIn } from '../../common/lib/lines.ts';
import { type Check, finite, flag, isObject, nullable, oneOf, text, whole } from '../../common/lib/shapes.ts';
import { textIn } from '../../common/lib/text-input.ts';
import {
  type AppendCall,
  HISTORY_VERSION,
  type HistoryLine,
  type ReadCall,
  type ReadRow,
} from './history.ts';

export class HistoryError extends Error {
  override readonly name = 'HistoryError';
}

type Fields = Readonly<Record<string, unknown>>;
const isTime: Check = (value) => finite(value) && (value as number) >= 0;
const isOutcome = oneOf('ok', 'refused', 'unknown');
const isString: Check = (value) => typeof value === 'string';
const isList: Check = Array.isArray;
const isStrings: Check = (value) => Array.isArray(value) && value.every(isString);
const isOffset: Check = (value) => value === 'earliest' || value === 'latest' || whole(value);

const CALL = { process: text, call: whole, start: isTime, end: nullable(isTime), outcome: isOutcome };

/** The required fields of each type of line. */
const REQUIRED: Readonly<Record<HistoryLine['type'], Readonly<Record<string, Check>>>> = {
  history: { version: whole, name: text, started: isTime, base: nullable(whole), settings: isObject },
  sends: { process: text, start: isTime, from: whole, to: whole },
  append: { ...CALL, values: isStrings },
  read: {
    ...CALL,
    logger: text,
    consistency: oneOf('local', 'linearizable'),
    offset: isOffset,
    records: isList,
    commit: nullable(whole),
  },
  commit: { ...CALL, group: text, offset: whole },
  final: {
    process: text,
    logger: text,
    start: isTime,
    end: isTime,
    from: whole,
    to: whole,
    complete: flag,
  },
  event: { time: isTime, text: isString },
  summary: { start: isTime, end: isTime, appends: isObject, reads: isObject, gaps: isList },
};

const OPTIONAL: Readonly<Record<string, Check>> = {
  offset: isOffset,
  count: whole,
  epoch: whole,
  producer: text,
  group: text,
  code: text,
  attempts: whole,
  first: whole,
  forgets: isStrings,
};

/** `where` is the file and line for error messages. Throws HistoryError. */
function parseLine(text: string, where: string): HistoryLine {
  let fields: unknown;
  try {
    fields = JSON.parse(text);
  } catch (cause) {
    throw new HistoryError(`${where}: this is not JSON: ${messageOf(cause)}`, { cause });
  }
  const refuse = (what: string): never => {
    throw new HistoryError(`${where}: ${what}`);
  };
  if (!isObject(fields)) return refuse('this is not a JSON object');
  const line = fields as Fields;
  const type = line.type;
  if (typeof type !== 'string' || !Object.hasOwn(REQUIRED, type))
    return refuse(
      `the type of this line is ${JSON.stringify(type)}, not one of ${Object.keys(REQUIRED).join(', ')}`,
    );
  checkFields(line, REQUIRED[type as HistoryLine['type']], type, refuse);
  const known = line as unknown as HistoryLine;
  if (known.type === 'append') checkAppend(known, refuse);
  else if (known.type === 'read') checkRead(known, refuse);
  else if (known.type === 'history' && known.version !== (HISTORY_VERSION as number))
    refuse(`this history is of version ${known.version}, this program reads version ${HISTORY_VERSION}`);
  return known;
}

function checkFields(
  line: Fields,
  required: Readonly<Record<string, Check>>,
  type: string,
  refuse: (what: string) => never,
): void {
  for (const name in required) {
    const value = line[name];
    if (value === undefined) refuse(`a line of type ${type} without ${JSON.stringify(name)}`);
    if (!required[name]?.(value)) refuse(`${JSON.stringify(name)} is ${shown(value)}`);
  }
  for (const name in OPTIONAL) {
    const value = line[name];
    if (value !== undefined && !OPTIONAL[name]?.(value)) refuse(`${JSON.stringify(name)} is ${shown(value)}`);
  }
  const { start, end } = line as { start?: number; end?: number | null };
  if (start !== undefined && typeof end === 'number' && end < start) refuse('it ends before it starts');
}

function checkAppend(
  { outcome, end, offset, count, epoch, values }: AppendCall,
  refuse: (what: string) => never,
) {
  if (values.length === 0) refuse('an append without values');
  if (end === null && outcome !== 'unknown')
    refuse(`an append that never ended, but is ${JSON.stringify(outcome)}`);
  if (outcome === 'ok' && !(whole(offset) && whole(count) && whole(epoch)))
    refuse('an append that is ok must have "offset", "count" and "epoch"');
}

function checkRead({ records, end, outcome }: ReadCall, refuse: (what: string) => never): void {
  if (end === null && outcome !== 'unknown')
    refuse(`a read that never ended, but is ${JSON.stringify(outcome)}`);
  for (const row of records)
    if (!isRow(row)) refuse(`a record read is ${shown(row)}, not [offset, value, epoch]`);
}

function isRow(row: unknown): row is ReadRow {
  if (!Array.isArray(row) || row.length < 3 || row.length > 4) return false;
  const [offset, value, epoch, timestampMs = 0] = row;
  return whole(offset) && typeof value === 'string' && whole(epoch) && isTime(timestampMs);
}

const SHOWN_CHARACTERS = 80;
const shown = (value: unknown): string => JSON.stringify(value).slice(0, SHOWN_CHARACTERS);

// Reads the lines of a history file with their numbers. Memory use is limited by the longest line. The last line may be
// incomplete, because its recorder may have been killed while writing it.

const MAX_LINE_BYTES = 64 * 1024 * 1024;

interface NumberedLine {
  readonly number: number;
  readonly line: HistoryLine;
}

/**
 * Iterates over the lines of a file, or of `input` for `-`. Throws HistoryError. Calls `onCutOff` for an incomplete
 * last line.
 */
export async function* linesOf(
  path: string,
  input: NodeJS.ReadableStream,
  onCutOff: (number: number) => void,
): AsyncGenerator<NumberedLine> {
  let number = 0;
  const bytesIn = path === '-' ? (input as AsyncIterable<Buffer | string>) : createReadStream(path);
  const decoded = textIn(bytesIn, (problem) => new HistoryError(`${path} ${problem}`));
  const tooLong = (at: number): Error =>
    new HistoryError(`${path}:${at}: the line has more than ${MAX_LINE_BYTES} bytes`);
  for await (const { bytes, ended } of linesIn(decoded, MAX_LINE_BYTES, tooLong)) {
    number += 1;
    const json = bytes.toString('utf8');
    if (number > 1 && json.trim() === '') continue;
    const line = parsed(json, `${path}:${number}`, ended);
    if (line === null) return onCutOff(number);
    if (number === 1 && line.type !== 'history')
      throw new HistoryError(`${path}:1: a history begins with a line of type history, not ${line.type}`);
    yield { number, line };
  }
  if (number === 0) throw new HistoryError(`${path}: the file is empty`);
}

/** Null for an incomplete last line. */
function parsed(text: string, where: string, isWhole: boolean): HistoryLine | null {
  try {
    return parseLine(text, where);
  } catch (error) {
    if (!isWhole && error instanceof HistoryError && error.cause instanceof SyntaxError) return null;
    throw error;
  }
}
