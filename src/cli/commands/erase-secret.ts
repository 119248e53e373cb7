// The text of dlog erase --containing-file. It stays in this module: callers get only tests for it.
import type { Terminal } from '../context.ts';
import { CliError } from '../failures.ts';
import { linesOfFile, type SecretLine } from './erase-secret-file.ts';

export type Contains = (text: string) => boolean;

export interface Secret {
  /** Whether a text contains a line of any file. */
  readonly contains: Contains;
  /** Whether it contains a value from such a line, as `hunter2` is one from `PASSWORD=hunter2`. Undefined if no line has values. */
  readonly containsValue: Contains | undefined;
  /** Files count from 1, in the order of the options. */
  readonly lines: readonly { readonly file: number; readonly line: number }[];
  /** The indexes of the `lines` that a text contains. */
  readonly linesIn: (text: string) => number[];
}

type Part = Pick<SecretLine, 'text' | 'isWord'>;

/** For JSON in a string of JSON, and so on. */
const ESCAPE_DEPTH = 4;
const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g;
const URL_ESCAPES = /(?:%[\da-f]{2})+/gi;
/** Years, ports and `true` are shorter. */
const VALUE_CHARS_MIN = 6;
const BEFORE_VALUES = /["'=:]/;
const BETWEEN_VALUES = /[\s"'=:@,;&]/;

/** Rejects if a file is unusable, or if `query`, which is sent to the loggers, contains the secret. */
export async function readSecret(
  files: readonly string[],
  query: string,
  terminal: Terminal,
  isVerbatim = false,
): Promise<Secret> {
  const lines: (SecretLine & { readonly file: number })[] = [];
  for (const [at, path] of files.entries()) {
    const name = files.length > 1 ? `file ${at + 1} of --containing-file` : 'the file of --containing-file';
    for (const line of await linesOfFile(path, name, isVerbatim, terminal))
      lines.push({ ...line, file: at + 1 });
  }
  // A search ignores case, and a query has escapes of its own.
  const inQuery = testFor(lines.map((line) => ({ ...line, text: line.text.toLowerCase() })));
  if ([query, query.replace(/\\(.)/gs, '$1')].some((text) => inQuery(text.toLowerCase())))
    throw new CliError('usage', 'the query contains the text of --containing-file, so it was not sent', {
      hint: 'a proxy may log the query: select the lines by their workload or by other words',
    });
  const values = isVerbatim ? [] : lines.flatMap(valuesOf);
  const tests = lines.map(testOf);
  return {
    contains: testFor(lines),
    containsValue: values.length > 0 ? testFor(values) : undefined,
    lines: lines.map(({ file, number }) => ({ file, line: number })),
    linesIn: (text) => formsOf(text).flatMap((form) => tests.flatMap((test, at) => (test(form) ? at : []))),
  };
}

function valuesOf({ text }: Part): Part[] {
  const at = text.search(BEFORE_VALUES);
  const values = at < 0 ? [] : text.slice(at).split(BETWEEN_VALUES);
  return values.flatMap((value) => (value.length < VALUE_CHARS_MIN ? [] : { text: value, isWord: false }));
}

function testOf({ text: part, isWord }: Part): Contains {
  if (!isWord) return (text) => text.includes(part);
  const word = new RegExp(String.raw`(?<![\w+/])${RegExp.escape(part)}(?![\w+/])`);
  return (text) => word.test(text);
}

const decoded = (escapes: string): string => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString();

/** The text, and what each level of JSON's escapes and then those of a URL stand for. */
function formsOf(given: string): string[] {
  const forms = [given];
  for (let text = given; forms.length <= ESCAPE_DEPTH && text.includes('\\'); forms.push(text))
    text = text.replace(ESCAPE, (escaped) => JSON.parse(`"${escaped}"`));
  const last = forms.at(-1) as string;
  return last.includes('%') ? [...forms, last.replace(URL_ESCAPES, decoded)] : forms;
}

function testFor(parts: readonly Part[]): Contains {
  const tests = parts.map(testOf);
  return (text) => formsOf(text).some((form) => tests.some((test) => test(form)));
}
