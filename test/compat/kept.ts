import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { ReleaseName } from '../support/releases.ts';

/** Lines of f669eaa that f2165e4 changed for good. This list never grows. */
const EXCUSED: readonly RegExp[] = [
  // In CHANGELOG.md.
  /^outcome-unknown 503$/,
  /^dlog transfer nobody: output\.error\.outcome: string$/,
  // Empty means all addresses, of IPv6 too.
  /_HOST is "0\.0\.0\.0" by default$/,
  // No program could listen on a name with a space.
  /_HOST=.* /,
  // A step of `npm run build`.
  /^npm run bundle:kubernetes$/,
  // A pattern describes these words. served.ts calls both.
  /query offset=(earliest|latest)$/,
];

/** A default that has grown: it keeps more backups, and deletes nothing sooner. In CHANGELOG.md. */
const LONGER_HISTORY = 'loggerSettings DLOG_BUCKET_HISTORY_MS is "3600000" by default';

/** Asserts that today's lines include the release's. `known` is a line that shows that the release was really examined. */
export function assertKept(
  name: ReleaseName,
  known: string,
  released: readonly string[],
  today: readonly string[],
): void {
  assert.ok(released.includes(known), `${name} has no "${known}" among ${released.join('\n')}`);
  const kept = new Set(today);
  const isExcused = (line: string): boolean =>
    line === LONGER_HISTORY || (name === 'f669eaa' && EXCUSED.some((pattern) => pattern.test(line)));
  assert.deepEqual(
    [...new Set(released)].filter((line) => !kept.has(line) && !isExcused(line)),
    [],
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
