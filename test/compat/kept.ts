import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { lostIn } from './breaks.ts';

/**
 * Asserts that today's lines of a list include the last release's, except for the listed breaks. `known` is a line that shows that the
 * release was really examined.
 */
export function assertKept(
  list: string,
  known: string,
  released: readonly string[],
  today: readonly string[],
): void {
  assert.ok(released.includes(known), `The release has no "${known}" among ${released.join('\n')}`);
  const missing = [...new Set(released).difference(new Set(today))];
  const patterns = lostIn(list);
  assert.deepEqual(
    missing.filter((line) => !patterns.some((pattern) => pattern.test(line))),
    [],
  );
  for (const pattern of patterns)
    assert.ok(
      missing.some((line) => pattern.test(line)),
      `breaks.ts lists ${pattern}, but no such line is gone.`,
    );
}

/** Later versions may add fields, but no items. */
export function withFieldsOf(model: unknown, value: unknown): unknown {
  if (typeof model !== 'object' || model === null || typeof value !== 'object' || value === null)
    return value;
  if (Array.isArray(value)) return value.map((item, at) => withFieldsOf(Reflect.get(model, at), item));
  return Object.fromEntries(
    Object.entries(model).map(([name, inner]) => [name, withFieldsOf(inner, Reflect.get(value, name))]),
  );
}

export const isKept = (before: unknown, now: unknown): boolean =>
  isDeepStrictEqual(before, withFieldsOf(before, now));
