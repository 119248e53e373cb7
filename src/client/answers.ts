// Reads and validates the loggers' responses. The logger may run another version, or a proxy may have responded in its place, so
// every member is checked before use. Log records arrive as NDJSON and are parsed as they come, which bounds the memory.

import { linesIn } from '../common/lib/lines.ts';
import { badField, type Check, isObject, whole } from '../common/lib/shapes.ts';
import type { TextOrBytes } from '../common/lib/text.ts';
import { type HttpResponse, headerOf, readBody } from './http.ts';

const MAX_ANSWER_BYTES = 1024 * 1024;
/** Fits the largest record that a logger can be configured to accept: a control character takes six bytes, and each header some more. */
export const MAX_ROW_BYTES = 448 * 1024 * 1024;

/** A 2xx response without the expected content. */
export class AnswerError extends Error {
  override readonly name = 'AnswerError';
}

/** A check for each member that a response must have. Other members are ignored. */
export type ShapeOf<T> = { readonly [Name in keyof T]?: (value: unknown) => boolean };

/** The base URL without a trailing slash; null if the value is not a base URL. */
export const baseUrl = (api: unknown): string | null =>
  typeof api === 'string' && /^https?:\/\//.test(api) && URL.canParse(api) ? api.replace(/\/$/, '') : null;

/** Throws AnswerError with the message `problem` if `text` is not JSON. */
export function parsedJson(text: string, problem: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new AnswerError(problem, { cause });
  }
}

/** Reads a JSON object that has at least the members of `shape`. */
export async function objectOf<T>(
  response: HttpResponse,
  shape: ShapeOf<T>,
  maxBytes = MAX_ANSWER_BYTES,
): Promise<T> {
  const text = (await readBody(response, maxBytes)).toString('utf8');
  const value = parsedJson(text, 'the response is not JSON');
  if (!isObject(value)) throw new AnswerError('the response is not a JSON object');
  const wrong = badField(value, shape as Readonly<Record<string, Check>>);
  if (wrong !== null) throw new AnswerError(`the field ${wrong} of the response is missing or invalid`);
  return value as T;
}

/** A record read from the log. Key and value are strings if they are valid UTF-8, otherwise bytes. */
export interface ReadRecord {
  readonly offset: number;
  /** Set by the leader, in milliseconds since 1970. */
  readonly timestampMs: number;
  /** The time that its producer gave it. Only a topic with CreateTime keeps that. */
  readonly createTimeMs?: number;
  readonly epoch: number;
  readonly key: TextOrBytes | null;
  /** Null for a record without a value. Kafka's clients may append some. */
  readonly value: TextOrBytes | null;
  readonly headers: readonly { readonly key: string; readonly value: TextOrBytes | null }[];
}

export interface ReadResult {
  readonly records: readonly ReadRecord[];
  /** The commit offset when the response began: every record below it was committed. */
  readonly commit: number;
  /** The offset to read next. */
  readonly next: number;
  /** Set if compaction may have removed records before `next`. Otherwise their offsets are consecutive. */
  readonly mayHaveGaps?: true;
}

export const tooLong = (): Error => new AnswerError(`a row has more than ${MAX_ROW_BYTES} bytes`);

/**
 * Reads the records of a response. `offset` is the first one expected; null if the logger chose it. Stops early, after a complete row,
 * at `maxBytes` or when the connection breaks: reading continues at `next`.
 */
export async function rowsOf(
  response: HttpResponse,
  offset: number | null,
  maxBytes: number,
): Promise<ReadResult> {
  const commit = numberIn(response, 'log-commit');
  const announced = numberIn(response, 'log-next-offset');
  if (offset !== null && announced < offset)
    throw new AnswerError(`the response goes back from offset ${offset} to ${announced}`);
  const mayHaveGaps = headerOf(response, 'log-gaps') === 'true';
  const records: ReadRecord[] = [];
  let next = offset;
  let readBytes = 0;
  try {
    for await (const { bytes, ended } of linesIn(response.body, MAX_ROW_BYTES, tooLong)) {
      if (!ended) break;
      const record = recordOf(bytes.toString('utf8'));
      if (next !== null && (mayHaveGaps ? record.offset < next : record.offset !== next))
        throw new AnswerError(`the response has offset ${record.offset} where ${next} was expected`);
      records.push(record);
      next = record.offset + 1;
      readBytes += bytes.length;
      if (readBytes >= maxBytes) break;
    }
  } catch (error) {
    if (records.length === 0 || error instanceof AnswerError) throw error;
  }
  // Continuing at the announced offset would skip the missing records for good.
  if (records.length === 0 && offset !== null && announced !== offset && !mayHaveGaps)
    throw new AnswerError(`the response has no rows from offset ${offset} to ${announced}`);
  const result = { records, commit, next: records.length === 0 || next === null ? announced : next };
  return mayHaveGaps ? { ...result, mayHaveGaps } : result;
}

function numberIn(response: HttpResponse, name: string): number {
  const value = Number(headerOf(response, name) ?? Number.NaN);
  if (!whole(value)) throw new AnswerError(`the response has no ${name}`);
  return value;
}

export function recordOf(line: string, parsed = parsedJson(line, 'a row is not JSON')): ReadRecord {
  const row = (parsed ?? {}) as Record<string, unknown>;
  const { offset, timestamp, createTime, epoch, headers = [] } = row;
  const value = field(row, 'value', 'base64');
  if (!whole(offset) || !whole(timestamp) || !whole(epoch) || value === undefined || !areHeaders(headers))
    throw new AnswerError(`a row is not a record: ${line.slice(0, 200)}`);
  return {
    offset,
    timestampMs: timestamp,
    ...(whole(createTime) && { createTimeMs: createTime }),
    epoch,
    key: field(row, 'key', 'keyBase64') ?? null,
    value,
    headers: headers.map((header) => ({ key: header.key, value: field(header, 'value', 'base64') ?? null })),
  };
}

const areHeaders = (value: unknown): value is { readonly key: string }[] =>
  Array.isArray(value) && value.every((header) => isObject(header) && typeof header.key === 'string');

function field(
  row: Readonly<Record<string, unknown>>,
  text: string,
  base64: string,
): TextOrBytes | null | undefined {
  if (typeof row[text] === 'string' || row[text] === null) return row[text];
  return typeof row[base64] === 'string' ? Buffer.from(row[base64], 'base64') : undefined;
}
