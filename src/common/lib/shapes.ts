// Checks JSON values from other processes. A table holds a check for each field. Other fields are ignored, so later versions can add some.
import { parseHostPort } from './addresses.ts';

/** Ids, incarnations and addresses are shorter. */
const TEXT_CHARS_MAX = 1024;

export type Check = (value: unknown) => boolean;
type Fields = Readonly<Record<string, Check>>;
/** A check for every field of T. The compiler reports a missing one. */
export type FieldsOf<T> = { readonly [K in keyof T]-?: Check };

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The members of a JSON object. Any other text has none, so it fails the same checks as an object that lacks them. */
export function membersIn(json: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(json);
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

/** For offsets, epochs and counts: an integer of 0 or more that a JavaScript number holds exactly. */
export const whole = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;
export const positive: Check = (value) => whole(value) && (value as number) > 0;
export const flag: Check = (value) => typeof value === 'boolean';
export const finite: Check = (value) => Number.isFinite(value);
/** Milliseconds since 1970, within the range of Date. Negative if the clock is wrong. */
export const time: Check = (value) => finite(value) && Math.abs(value as number) <= 8.64e15;
export const text: Check = (value) =>
  typeof value === 'string' && value.length > 0 && value.length <= TEXT_CHARS_MAX;

export const hostPort: Check = (value) => text(value) && parseHostPort(value as string) !== null;

export const oneOf =
  (...choices: readonly (string | number)[]): Check =>
  (value) =>
    choices.includes(value as string | number);

export const nullable =
  (check: Check): Check =>
  (value) =>
    value === null || check(value);

export const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);

export const listOf =
  (check: Check, most: number): Check =>
  (value) =>
    Array.isArray(value) && value.length <= most && value.every(check);

export const object =
  (fields: Fields): Check =>
  (value) =>
    isObject(value) && badField(value, fields) === null;

/** The name of the first missing or invalid field; null if all are valid. */
export function badField(value: unknown, fields: Fields): string | null {
  if (!isObject(value)) return '(not an object)';
  for (const name in fields)
    if (!fields[name]!(Object.hasOwn(value, name) ? value[name] : undefined)) return name;
  return null;
}
