// The options of dlog produce, and what it sends: texts of the command line, or what stdin or a file contains, split as they say.
// Input is read only as fast as it is consumed.

import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { addAbortSignal, type Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { Option } from '@commander-js/extra-typings';
import { ClientError, type Sendable } from '../../client/index.ts';
import { recordOfLine } from '../../common/contract/elements.ts';
import { isJson, splitJson } from '../../common/contract/json-scanner.ts';
import { LoggerError } from '../../common/errors.ts';
import { linesIn } from '../../common/lib/lines.ts';
import { textIn } from '../../common/lib/text-input.ts';
import { atOnce } from '../../common/lib/turns.ts';
import { BODY_MAX_BYTES } from '../../common/limits.ts';
import type { CommandContext } from '../context.ts';
import { examples, type OptionsOf, type Parent, partitionOption, topicOption } from '../definition.ts';
import { all, delimiter, header, utf8 } from '../option-values.ts';

/** Fits the largest record in base64. */
const MAX_JSON_BYTES = 2 * BODY_MAX_BYTES;
/** These fields are no part of the record. They are allowed so that rows of dlog tail can be sent. */
const SET_BY_LEADER = ['partition', 'offset', 'timestamp', 'epoch'];
const CR = 0x0d;
const OPEN_BRACE = 0x7b;
const HEAD_BYTES = 1023;

export const produceCommand = (dlog: Parent) =>
  dlog
    .command('produce')
    .summary('append records from arguments, a file or stdin')
    .description(
      `Appends each argument as a record. Without arguments, or with -, appends each line of stdin. Every record is stored exactly once and in order, even if the leader changes. Stops at the first record that is rejected, and fails if no record is acknowledged within --timeout.

Lines end with LF or CR LF, which is not part of the record. A byte order mark is removed, and UTF-16 input that begins with one is converted to UTF-8. If --file is a single JSON array that contains objects or spans several lines, each element becomes a record. A compressed file or an archive is rejected. --whole and --delimiter turn off this handling of arrays, compressed files and archives. All other bytes are sent unchanged, even if they are not valid UTF-8. A record of more than 64 MiB is rejected as record-too-large.

With --non-blocking, dlog keeps reading until its input ends, so it never blocks or breaks the program that writes to the pipe. It truncates long lines and skips blank lines. During an outage, it buffers up to 16 MiB, and then drops further lines and reports the loss.`,
    )
    .argument('[text...]', 'records to append, or -')
    .option('--file <file>', 'read this file instead of stdin')
    .addOption(topicOption())
    .addOption(
      partitionOption(
        'the partition of each --json-input row, or else 0; required with a key if the topic has several partitions',
      ),
    )
    .addOption(new Option('--key <key>', 'key to set on every record').argParser(utf8))
    .addOption(
      new Option('--header <key=value>', 'header to add to every record; repeatable').argParser(all(header)),
    )
    .addOption(
      new Option(
        '--key-delimiter <text>',
        'separator between the key and the value in each record, such as :',
      )
        .argParser(delimiter)
        .conflicts('key'),
    )
    .addOption(
      new Option(
        '--delimiter <text>',
        'separator between records, instead of line endings: \\0, \\t, \\n\\n or any text',
      ).argParser(delimiter),
    )
    .addOption(new Option('--whole', 'append the whole input as one record').conflicts('delimiter'))
    .addOption(
      new Option(
        '--json-input',
        'read each line as a JSON record with its key, headers and partition, in the format of dlog tail --json',
      ).conflicts(['key', 'header', 'keyDelimiter', 'delimiter', 'whole']),
    )
    .addOption(
      new Option(
        '--non-blocking',
        'when piping the log of a program, drop lines instead of failing or blocking the program',
      ).conflicts(['file', 'key', 'header', 'keyDelimiter', 'delimiter', 'whole', 'jsonInput']),
    )
    .addHelpText(
      'after',
      examples(
        "dlog produce 'a first record'",
        'dlog produce --key meter-7 --header unit=kWh 1042',
        'dlog produce --file events.log',
        'my-server 2>&1 | dlog produce --non-blocking',
        'dlog tail --from earliest --json | dlog produce --json-input --url http://other:8080',
      ),
    );

export type ProduceOptions = OptionsOf<typeof produceCommand>;

export interface Part {
  readonly record: Sendable;
  /** The partition that its row names, unless --partition overrides that. */
  readonly partition?: number | undefined;
  /** Its position in the input, from 1 on. */
  readonly number: number;
  /** Its size in the input. */
  readonly bytes: number;
}

/** The records of a file that is JSON as a whole. None for other files, most of which it does not load. */
async function jsonValuesIn(file: string, refuse: (problem: string) => Error): Promise<Buffer[]> {
  const read = (end: number): Promise<Buffer> => buffer(textIn(createReadStream(file, { end }), refuse));
  // A pipe has no size, and can be read only once.
  const { size } = await stat(file);
  const head = size > 0 ? (await read(HEAD_BYTES)).toString() : '';
  if (size > BODY_MAX_BYTES && /^\s*\[\s*\n/.test(head))
    throw refuse("is a JSON array that is too large: split it into lines with jq -c '.[]'");
  if (size > BODY_MAX_BYTES || !/^\s*(\[\s*([[{"]|[\d.-]+\s*,)|\{\s*\n)/.test(head)) return [];
  const [text, values] = [await read(size), [] as Buffer[]];
  if (atOnce(isJson(text))) atOnce(splitJson(text, (value) => values.push(value)));
  // A line such as `[1798621201,"a",1]` is one row of a log, whether or not the file has a second one yet.
  const isRow = values.some((value) => value[0] !== OPEN_BRACE) && !text.toString().trim().includes('\n');
  return isRow ? [] : values;
}

export class ProduceInput {
  readonly #options: ProduceOptions;
  readonly #texts: readonly string[];
  readonly #stdin: Readable;

  constructor({ invocation, terminal }: CommandContext<ProduceOptions>) {
    this.#options = invocation.options;
    this.#texts = invocation.operands.filter((text) => text !== '-');
    this.#stdin = terminal.input as Readable;
  }

  /** True if dlog reads stdin. */
  get isStdin(): boolean {
    return this.#options.file === undefined && this.#texts.length === 0;
  }

  /** Where the part with this number is, for messages. */
  placeOf(number: number): string {
    const { file = 'stdin', whole, delimiter } = this.#options;
    if (this.#texts.length > 0) return `text ${number}`;
    return whole ? file : `${delimiter === undefined ? 'line' : 'record'} ${number} of ${file}`;
  }

  /** `over` aborts when nothing more will be sent, so that dlog does not wait for further input. */
  async *parts(over: AbortSignal): AsyncGenerator<Part> {
    if (this.#texts.length > 0) {
      let number = 0;
      for (const text of this.#texts) {
        number += 1;
        yield { record: this.#recordOf(text, number), number, bytes: Buffer.byteLength(text) };
      }
      return;
    }
    const { file, whole, jsonInput, delimiter } = this.#options;
    const refuse = (problem: string): Error => this.#invalid(`${file ?? 'stdin'} ${problem}`);
    const values = file && !whole && !delimiter && !jsonInput ? await jsonValuesIn(file, refuse) : [];
    for (const [at, value] of values.entries())
      yield { record: this.#recordOf(value, at + 1), number: at + 1, bytes: value.length };
    if (values.length > 0) return;
    // The signal also ends a wait for input.
    const input = addAbortSignal(over, file === undefined ? this.#stdin : createReadStream(file));
    const text = textIn(input, refuse, delimiter !== undefined);
    if (whole) yield await this.#wholeOf(input);
    else if (jsonInput) yield* this.#jsonIn(text);
    // Records between zero bytes may be anything but text.
    else yield* this.#linesIn(delimiter?.includes('\0') ? input : text, delimiter);
  }

  async #wholeOf(input: Readable): Promise<Part> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of input as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > BODY_MAX_BYTES) throw this.#tooLong(1, BODY_MAX_BYTES);
      chunks.push(chunk);
    }
    return { record: this.#recordOf(Buffer.concat(chunks, bytes), 1), number: 1, bytes };
  }

  async *#linesIn(input: AsyncIterable<Buffer>, delimiter: string | undefined): AsyncGenerator<Part> {
    const between = Buffer.from(delimiter ?? '\n');
    const tooLong = (number: number) => this.#tooLong(number, BODY_MAX_BYTES);
    let number = 0;
    for await (const { bytes, ended } of linesIn(input, BODY_MAX_BYTES, tooLong, between)) {
      number += 1;
      const isCrLf = delimiter === undefined && ended && bytes.at(-1) === CR;
      const text = isCrLf ? bytes.subarray(0, -1) : bytes;
      // An empty line has no key, so it is no record.
      if (text.length === 0 && this.#options.keyDelimiter !== undefined) continue;
      yield { record: this.#recordOf(text, number), number, bytes: bytes.length + between.length };
    }
  }

  /** Each line is a record in JSON, as in the API. Empty lines are skipped, as there. */
  async *#jsonIn(input: AsyncIterable<Buffer>): AsyncGenerator<Part> {
    const tooLong = (number: number) => this.#tooLong(number, MAX_JSON_BYTES);
    let number = 0;
    for await (const { bytes } of linesIn(input, MAX_JSON_BYTES, tooLong)) {
      number += 1;
      const place = this.placeOf(number);
      if (!isUtf8(bytes)) throw this.#invalid(`${place} is not UTF-8`);
      const text = bytes.toString('utf8');
      if (text.trim() === '') continue;
      const record = this.#recordInJson(bytes, place);
      yield { record, partition: this.#partitionInJson(text, place), number, bytes: bytes.length + 1 };
    }
  }

  /** `line` is a valid record. */
  #partitionInJson(line: string, place: string): number | undefined {
    if (this.#options.partition !== undefined) return undefined;
    const { partition } = JSON.parse(line);
    if (partition === undefined || (Number.isSafeInteger(partition) && partition >= 0)) return partition;
    throw this.#invalid(`${place} has a "partition" that is not a whole number from 0`);
  }

  #recordInJson(line: Buffer, place: string): Sendable {
    try {
      return recordOfLine(line, place, SET_BY_LEADER);
    } catch (error) {
      throw error instanceof LoggerError ? this.#invalid(error.message, error) : error;
    }
  }

  /** The record with the key and the headers that the options give. */
  #recordOf(text: string | Buffer, number: number): Sendable {
    const { key, header: headers, keyDelimiter } = this.#options;
    if (keyDelimiter !== undefined) {
      const bytes = Buffer.from(text);
      const at = bytes.indexOf(keyDelimiter);
      if (at === -1) throw this.#invalid(`${this.placeOf(number)} does not contain the --key-delimiter`);
      const value = bytes.subarray(at + Buffer.byteLength(keyDelimiter));
      return { key: bytes.subarray(0, at), value, ...(headers && { headers }) };
    }
    if (key === undefined && headers === undefined) return text;
    return { value: text, ...(key !== undefined && { key }), ...(headers && { headers }) };
  }

  #invalid(message: string, cause?: unknown): ClientError {
    return new ClientError('invalid-record', message, { outcome: 'refused', cause });
  }

  #tooLong(number: number, maxBytes: number): ClientError {
    const message = `${this.placeOf(number)} has more than ${maxBytes} bytes, the maximum`;
    return new ClientError('record-too-large', message, { outcome: 'refused' });
  }
}
