// How dlog tail prints a record: as its value, as a line for people, as JSON, or by the template of --format.

import { styleText } from 'node:util';
import type { FoundRecord, ReadRecord } from '../client/index.ts';
import { fieldsNamed } from '../common/display/line.ts';
import { oneLine, type TextOrBytes } from '../common/lib/text.ts';
import { jsonLine } from './output.ts';

/** It names its partition if its topic has several. */
export type PrintedRecord = ReadRecord & Partial<FoundRecord>;
type Print = (record: PrintedRecord) => TextOrBytes;

const sizeOf = (field: TextOrBytes | null): string => String(field === null ? -1 : Buffer.byteLength(field));

/** What each letter after a % stands for. The letters are those of rpk, except for the time. */
export const FORMAT_FIELDS: Readonly<Record<string, readonly [meaning: string, print: Print]>> = {
  o: ['offset', ({ offset }) => String(offset)],
  p: ['partition', ({ partition = 0 }) => String(partition)],
  t: ['time, such as 2026-01-31T12:00:00.000Z', ({ timestampMs }) => timeOf(timestampMs)],
  T: ['time in milliseconds since 1970', ({ timestampMs }) => String(timestampMs)],
  C: [
    "producer's time in milliseconds since 1970, or -1 without one",
    ({ createTimeMs = -1 }) => String(createTimeMs),
  ],
  k: ['key', ({ key }) => key ?? ''],
  v: ['value', ({ value }) => value ?? ''],
  h: [
    'headers, such as a=1,b=2',
    ({ headers }) =>
      joined(
        headers.flatMap(({ key, value }, at) => [
          at === 0 ? key : `,${key}`,
          ...(value === null ? [] : ['=', value]),
        ]),
      ),
  ],
  K: ['size of the key in bytes, or -1 without a key', ({ key }) => sizeOf(key)],
  V: ['size of the value in bytes, or -1 without a value', ({ value }) => sizeOf(value)],
  e: ['epoch', ({ epoch }) => String(epoch)],
  '%': ['%', () => '%'],
};

/** A template's fixed texts and fields. */
export type Template = readonly (string | (Print & { readonly field?: string }))[];

/** Whether it has a `%{name}`, which only the rows of a search can fill. */
export const namesFields = (template: Template = []): boolean =>
  template.some((part) => typeof part !== 'string' && part.field !== undefined);

/** Empty if the line lacks the field. The values of an array are joined by commas. */
function fieldText(record: PrintedRecord, name: string): TextOrBytes {
  if (name === 'level' || name === 'service' || name === 'message') return record[name] ?? '';
  const values = fieldsNamed({ fields: record.fields, source: record.source }, name).map(
    ({ value }) => value,
  );
  return values.length === 0 && name === 'line' ? (record.line ?? record.value ?? '') : values.join();
}

/** Throws Error for an unknown field. The template ends with a newline, unless it ends with another control character. */
export function templateOf(format: string): Template {
  const parts = format.split(/%(\{[^{}]+\}|.?)/su).map((part, at) => {
    if (at % 2 === 0) return part;
    const name = /^\{(.+)\}$/s.exec(part)?.[1];
    if (name !== undefined)
      return Object.assign((record: PrintedRecord) => fieldText(record, name), { field: name });
    const field = Object.hasOwn(FORMAT_FIELDS, part) ? FORMAT_FIELDS[part] : undefined;
    if (field === undefined)
      throw new Error(`Unknown field %${part}: expected %${Object.keys(FORMAT_FIELDS).join(', %')}.`);
    return field[1];
  });
  return /[\n\r\t\0]$/.test(format) ? parts : [...parts, '\n'];
}

export interface PrintOptions {
  readonly json: boolean;
  /** Null for the value alone. */
  readonly template: Template | null;
  /** True if stdout is a terminal. */
  readonly isScreen: boolean;
}

export function printerOf({ json, template, isScreen }: PrintOptions): Print {
  if (json) return (record) => jsonLine(rowOf(record));
  if (template !== null)
    return (record) =>
      joined(
        template.map((part) => {
          if (typeof part === 'string') return part;
          return isScreen ? shown(part(record)) : part(record);
        }),
      );
  // The unchanged bytes, for a file or another program. An empty line for a record without a value.
  return isScreen ? lineOf : ({ value }) => joined([value ?? '', '\n']);
}

const joined = (parts: readonly TextOrBytes[]): TextOrBytes =>
  parts.every((part) => typeof part === 'string')
    ? parts.join('')
    : Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));

/** Without control characters, which could change the state of the terminal. */
const shown = (field: TextOrBytes): string =>
  typeof field === 'string' ? oneLine(field) : `base64 ${Buffer.from(field).toString('base64')}`;

/** Offset, time, key and value. As bytes, because a terminal's `out` removes the escape sequences of texts. */
function lineOf({ partition, offset, timestampMs, key, value }: PrintedRecord): Uint8Array {
  const position = `${partition === undefined ? '' : `${partition}:`}${offset}  ${timeOf(timestampMs)}  ${key === null ? '' : `${shown(key)}  `}`;
  return Buffer.from(
    `${styleText('dim', position)}${value === null ? styleText('dim', 'no value') : shown(value)}\n`,
  );
}

/** As --since accepts it. */
const timeOf = (timestampMs: number): string => new Date(timestampMs).toISOString();

/** A row as in the API (docs/reference/api.md). */
export function rowOf(record: PrintedRecord): object {
  const { partition, offset, timestampMs, epoch, createTimeMs, key, value, headers } = record;
  const keyed = key === null ? {} : bytesOrText(key, 'key', 'keyBase64');
  return {
    partition,
    offset,
    timestamp: timestampMs,
    epoch,
    createTime: createTimeMs,
    ...keyed,
    ...bytesOrText(value, 'value', 'base64'),
    ...(headers.length > 0 && {
      headers: headers.map((header) => ({
        key: header.key,
        ...bytesOrText(header.value, 'value', 'base64'),
      })),
    }),
  };
}

const bytesOrText = (value: ReadRecord['value'], text: string, base64: string): object =>
  value instanceof Uint8Array ? { [base64]: Buffer.from(value).toString('base64') } : { [text]: value };
