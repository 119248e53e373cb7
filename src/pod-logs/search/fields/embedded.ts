// The members of JSON objects within a line of text, as in `info: served {"status":503}`.
//
// These *embedded* fields are not among an entry's names and values. So they give no level, time or source, and only a query that names
// one sees it. Each word of their names and values is a word of the message. So the words of an outdated block can rule out a value.
import { SOURCE_NAMES } from '../../../common/contract/search.ts';
import { isLetterAt } from '../words.ts';
import { type Fields, readMembers } from './json.ts';
import { EXTRACTED } from './source.ts';

export const NO_FIELDS: Fields = { names: [], values: [] };

/** How an object with members begins. */
const OBJECT_START = /\{[ \t\r\n]*"/;
/** Monolog writes two. */
const OBJECTS_MAX = 4;

/** The names, and the parents of names, that a logger or a shipper gives. */
const RESERVED = new RegExp(
  String.raw`^(?:${SOURCE_NAMES.join('|')}|level|time|message|msg|log|headers|attributes|resource|k8s|dlog)(?=\.|$)`,
);

export const isReserved = (name: string): boolean => RESERVED.test(name);

/** The names of internal fields begin with \0. */
export const mayBeEmbedded = (field: string): boolean =>
  field !== '' && field[0] !== '\0' && !RESERVED.test(field);

/** Doubles the backslash of each escape that could give a new word, such as `\u00eb` or `\nat`. The value then has it as written. */
export function withWordsKept(text: string): string {
  if (!text.includes('\\')) return text;
  return text.replace(/\\(.)/g, (written, letter: string, at: number) => {
    const changesWord = letter === 'u' || ('bfnrt'.includes(letter) && isLetterAt(text, at + 2));
    return changesWord ? `\\${written}` : written;
  });
}

const isBlankAt = (text: string, at: number): boolean => at >= text.length || text.charCodeAt(at) <= 0x20;

/** Of the objects that begin in the first line, and stand between blanks. Later lines are a trace, which may quote source code. */
export function embeddedIn(message: string): Fields {
  // The parser of JSON removes colours, which would join words.
  if (!message.includes('{') || !OBJECT_START.test(message) || message.includes('\u001b')) return NO_FIELDS;
  const text = withWordsKept(message);
  const lineEnd = text.includes('\n') ? text.indexOf('\n') : text.length;
  const fields: Fields = { names: [], values: [] };
  for (let end = 0, objects = 0; objects < OBJECTS_MAX; objects += 1) {
    const open = end + text.slice(end).search(OBJECT_START);
    if (open < end || open > lineEnd) break;
    const members: Fields = { names: [], values: [] };
    end = readMembers(text, open, members);
    // The next brace would be within the broken object.
    if (end < 0) break;
    if ((open === 0 || isBlankAt(text, open - 1)) && isBlankAt(text, end)) addMembers(members, fields);
  }
  return fields;
}

function addMembers({ names, values }: Fields, fields: Fields): void {
  for (const [at, written] of names.entries()) {
    const name = written.replace(RESERVED, `$&${EXTRACTED}`);
    if (!mayBeEmbedded(name)) continue;
    fields.names.push(name);
    fields.values.push(values[at] as string);
  }
}
