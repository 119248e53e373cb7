// What a version answers to an input of the differential test. dlog runs in this process, since hundreds of starts would take minutes.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import type { LoggerProcess } from '../support/logger-process.ts';
import type { Input } from './generated.ts';
import { isKept } from './kept.ts';
import type { Version } from './versions.ts';

export interface Answer {
  /** `ok`, or the code of the error, for dlog with its exit code. */
  readonly outcome: string;
  /** The lines that a query finds, the rows that dlog prints, or the records that it stores. */
  readonly rows: readonly unknown[];
}

/** These depend on the state of the index, or are advice. A cursor is opaque. */
const INCIDENTAL = ['readBytes', 'searched', 'hints', 'cursor', 'follow'];
const SHOWN_CHARS = 400;

/** Lines of JSON are parsed, so that they may gain fields. */
export function rowsIn(text: string) {
  return (text.match(/.+/g) ?? []).map((line) => {
    try {
      return JSON.parse(line, (name, value) => (INCIDENTAL.includes(name) ? undefined : value));
    } catch {
      return line;
    }
  });
}

/** The queries are made of the lines in the default topic, which is listed first. */
async function search(api: string, q: string): Promise<Answer> {
  const [{ name }] = (await (await fetch(`${api}/api/v1/topics`)).json()).topics;
  const answer = await fetch(
    `${api}/api/v1/topics/${name}/search?${new URLSearchParams({ q, order: 'oldest', limit: '10000' })}`,
  );
  const rows = (await answer.text())
    .trimEnd()
    .split('\n')
    .map((row) => JSON.parse(row));
  if (!answer.ok) return { outcome: rows[0].code, rows: [] };
  assert.equal(rows.pop().end.complete, true, q);
  return { outcome: 'ok', rows: rows.map(({ value }) => value) };
}

/** `note` gets what dlog prints to stderr, except for its error. */
export async function dlog(
  { directory }: Version,
  api: string,
  args: readonly string[],
  note = (_text: string): unknown => null,
): Promise<Answer> {
  const load = (name: string) => import(pathToFileURL(join(directory, `src/cli/${name}.ts`)).href);
  const { parseArguments } = await load('arguments');
  const { run } = await load('run');
  const { failureOf } = await load('failures');
  const { RetryLog } = await load('retry-log');
  const chunks: Buffer[] = [];
  const pipe = {
    out: (text) => chunks.push(Buffer.from(text)) > 0,
    note,
    drained: async () => {},
    isScreen: false,
    isKeyboard: false,
    progress: null,
    confirm: null,
    input: Readable.from([]),
    signal: new AbortController().signal,
  };
  let outcome = 'ok';
  try {
    await run(parseArguments(['--url', api, ...args], {}), pipe);
  } catch (error) {
    const { code, exitCode } = failureOf(error, { retryLog: new RetryLog(), timeoutMs: 0, writes: false });
    outcome = `${code} ${exitCode}`;
  }
  return { outcome, rows: rowsIn(Buffer.concat(chunks).toString()) };
}

/** Its topic is deleted again, so that both versions search the same records. */
async function produce(version: Version, { api, dataDir }: LoggerProcess, { args, file }): Promise<Answer> {
  const path = join(dirname(dataDir), 'input');
  const topic = `${api}/api/v1/topics/produced`;
  await writeFile(path, file);
  assert.ok((await fetch(topic, { method: 'PUT' })).ok);
  const { outcome } = await dlog(version, api, [...args, '--topic', 'produced', '--file', path]);
  const stored = rowsIn(await (await fetch(`${topic}/log?offset=earliest`)).text());
  assert.ok((await fetch(topic, { method: 'DELETE' })).ok);
  return { outcome, rows: stored.map(({ key, value, headers }) => ({ key, value, headers })) };
}

export async function answerOf(version: Version, logger: LoggerProcess, input: Input): Promise<Answer> {
  if ('query' in input) return search(logger.api, input.query);
  if ('file' in input) return produce(version, logger, input);
  return dlog(version, logger.api, input.args);
}

/** Shows the outcomes, the flags that are set, and the first row that differs. */
export function describeChange(name: string, before: Answer, now: Answer): string {
  const changed = before.rows.findIndex((row, at) => !isKept(row, now.rows[at]));
  const at = changed === -1 ? before.rows.length : changed;
  function shown({ outcome, rows, ...flags }: Answer): string {
    const set = Object.keys(flags).filter((flag) => flags[flag]);
    const row = JSON.stringify(rows[at])?.slice(0, SHOWN_CHARS);
    return `${[outcome, ...set.sort()].join(', ')}, ${rows.length} rows; row ${at}: ${row}`;
  }
  return `${name}\n  before: ${shown(before)}\n  now:    ${shown(now)}`;
}
