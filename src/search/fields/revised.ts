// Corrects the level and the service of a text line. The index keeps the former ones too, because earlier versions share their columns.
import { LEVELS, type Level } from '../../contract/search.ts';
import { withoutEscapes } from './colours.ts';
import type { Entry } from './entry.ts';
import { isFailure } from './failures.ts';
import { addLayer, contextOf } from './layers.ts';
import { workerLineIn } from './php-fpm.ts';
import { USUAL_READING } from './reading.ts';
import { levelWithTrace } from './traces.ts';

/** A line has its level near its start. */
const ESCAPED_CHARS_MAX = 4096;

/** Whether an escape sequence may hide the level of this message. */
export const mayHideLevel = (level: Level | null, message: string): boolean =>
  level === null && message.includes('\u001b');

/** The level that this text would have as a line of its own. */
function levelOfLine(line: string): Level | null {
  const context = contextOf(0, USUAL_READING, null);
  addLayer(line, context);
  const { entry } = context;
  const found = levelWithTrace(entry.level, entry.message);
  return entry.syntax === null && isFailure(found, entry.message) ? 'error' : found;
}

/** The levels that PHP-FPM gives to the lines of its workers. */
export const mayWrapLevel = (level: string | null): boolean =>
  level === null || level === 'info' || level === 'warn';

/** The worker's level only raises that of the wrapper. So no alert on a level loses a line. */
function higherOf(level: Level | null, inner: Level | null): Level | null {
  if (level === null || inner === null) return level ?? inner;
  return LEVELS.indexOf(inner) > LEVELS.indexOf(level) ? inner : level;
}

/** It depends on nothing else, so blocks/outdated-levels.ts can call it for the messages of the index. */
export function revisedLevelOf(level: Level | null, message: string): Level | null {
  if (mayHideLevel(level, message)) return levelOfLine(withoutEscapes(message.slice(0, ESCAPED_CHARS_MAX)));
  const inner = mayWrapLevel(level) ? workerLineIn(message) : null;
  if (inner !== null) return higherOf(level, levelOfLine(inner));
  return isFailure(level, message) ? 'error' : level;
}

/** Each service that is corrected ends with one of these characters. */
export const SERVICE_END = String.raw`[,;.:)\]}']`;
const PUNCTUATED_SERVICE = new RegExp(`^(?:'([^']+)'${SERVICE_END}*|([^'([{]+?)${SERVICE_END}+)$`);

/** Removes the punctuation around a service that a pair within text has given, as in `paid service=cart, id=7`. */
function revisedServiceOf({ service, source, prose }: Entry): string | null {
  if (service === null || source?.names.service !== undefined || !prose.includes(`=${service}`))
    return service;
  const [, quoted, bare] = PUNCTUATED_SERVICE.exec(service) ?? [];
  return quoted ?? bare ?? service;
}

export function revise(entry: Entry): void {
  entry.formerLevel = entry.level;
  entry.formerService = entry.service;
  if (entry.syntax !== null) return;
  entry.service = revisedServiceOf(entry);
  const level = revisedLevelOf(entry.level, entry.message);
  // The index has only a message that is the value of a field.
  if (level !== entry.level && entry.values.includes(entry.message)) entry.level = level;
}
