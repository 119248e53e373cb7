// The level of a text line, where its head does not give it: that of a failure, of a PHP-FPM worker, or behind an escape sequence.
import { LEVELS, type Level } from '../../../common/contract/search.ts';
import { withoutColours, withoutEscapes } from './colours.ts';
import type { Entry } from './entry.ts';
import { isFailure } from './failures.ts';
import { addLayer, contextOf } from './layers.ts';
import { workerLineIn } from './php-fpm.ts';
import { USUAL_READING } from './reading.ts';
import { levelWithTrace } from './traces.ts';

/** A line has its level near its start. */
const ESCAPED_CHARS_MAX = 4096;

/** The level that this text would have as a line of its own. */
function levelOfLine(line: string): Level | null {
  const context = contextOf(0, USUAL_READING, null);
  addLayer(line, context);
  const { entry } = context;
  const found = levelWithTrace(entry.level, entry.message);
  return entry.syntax === null && isFailure(found, entry.message) ? 'error' : found;
}

/** The worker's level only raises that of the wrapper. So no alert on a level loses a line. */
function higherOf(level: Level | null, inner: Level | null): Level | null {
  if (level === null || inner === null) return level ?? inner;
  return LEVELS.indexOf(inner) > LEVELS.indexOf(level) ? inner : level;
}

function inferredLevelOf(level: Level | null, message: string): Level | null {
  if (level === null && message.includes('\u001b'))
    return levelOfLine(withoutEscapes(message.slice(0, ESCAPED_CHARS_MAX)));
  // PHP-FPM gives only these levels to the lines of its workers.
  const inner = level === null || level === 'info' || level === 'warn' ? workerLineIn(message) : null;
  if (inner !== null) return higherOf(level, levelOfLine(inner));
  return isFailure(level, message) ? 'error' : level;
}

/** The message without the space at the end of its line. Only lines that no shipper has wrapped still have that. */
export function trimmedMessageOf({ message, text }: Entry): string {
  const trimmed = message.trimEnd();
  return trimmed.length < message.length && withoutColours(text).endsWith(message) ? trimmed : message;
}

/** `message` is that of `trimmedMessageOf`. */
export function inferLevel(entry: Entry, message: string): void {
  entry.statedLevel = entry.level;
  const level = entry.syntax === null ? inferredLevelOf(entry.level, message) : entry.level;
  if (level !== entry.level && entry.values.includes(entry.message)) entry.level = level;
}
