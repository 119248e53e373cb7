// Lines for the tests of the built-in collector's Joiner, and the rules that hold for any of them.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { Joiner } from '../../src/pod-logs/collector/join.ts';
import type { Line } from '../../src/pod-logs/collector/line.ts';

const FIXTURES = new URL('../fixtures/', import.meta.url);
const REAL_LINES = ['traces', 'frameworks'].flatMap((folder) =>
  readdirSync(new URL(folder, FIXTURES))
    .flatMap((name) => readFileSync(new URL(`${folder}/${name}`, FIXTURES), 'utf8').split('\n'))
    .filter((line) => !line.startsWith('=====')),
);

/** A line with the number `at` is one byte of its log. */
export const lineAt = (text: string, at: number, micros = 0): Line => ({
  text,
  seconds: 1_800_000_000 + Math.floor(micros / 1e6),
  nanos: 1000 * (micros - 1e6 * Math.floor(micros / 1e6)),
  start: at,
  end: at + 1,
});

const texts = fc.oneof(
  fc.tuple(fc.nat(REAL_LINES.length), fc.nat(12)).map(([at, count]) => REAL_LINES.slice(at, at + count)),
  fc
    .tuple(fc.constantFrom('', ' ', '  ', '\t'), fc.constantFrom(...REAL_LINES), fc.nat(80))
    .map(([indent, line, length]) => [indent + line.slice(0, length)]),
  fc.string({ unit: 'binary', maxLength: 20 }).map((text) => [text.replaceAll('\n', '')]),
);

/** Pieces of real output, each with the time since the one before it. */
export const writes = fc.array(
  fc.record({
    texts,
    gapMicros: fc.constantFrom(0, 0, 0, 60, 2000, 300_000, 1_200_000, 1_700_000, 2_500_000, 10e6, -5e6),
    follows: fc.boolean(),
  }),
  { maxLength: 30 },
);
type Writes = typeof writes extends fc.Arbitrary<infer T> ? T : never;

/** Live, the Joiner hears of each silence. In a backlog it has only the times. */
function recordsOf(all: Writes, isLive: boolean): Line[] {
  const lines: Line[] = [];
  const records: Line[] = [];
  const joiner = new Joiner((record) => records.push(record));
  let micros = 0;
  for (const { texts, gapMicros, follows } of all.filter((one) => one.texts.length > 0)) {
    for (let ms = 500; isLive && ms < gapMicros / 1000; ms += 500) joiner.idle(ms);
    micros += gapMicros;
    for (const [at, text] of texts.entries()) {
      lines.push(lineAt(text, lines.length, micros));
      joiner.add(lines.at(-1), follows || at > 0);
      const sent = records.at(-1)?.end ?? 0;
      assert.equal(joiner.heldFrom, sent < lines.length ? sent : Infinity);
      const held = lines.slice(sent).reduce((sum, line) => sum + line.text.length, 0);
      assert.ok(joiner.heldChars >= held && joiner.heldChars <= held + lines.length - sent);
    }
  }
  joiner.idle(3000);
  assert.deepEqual([joiner.heldFrom, joiner.heldChars], [Infinity, 0]);
  let next = 0;
  for (const { text, seconds, nanos, start, end } of records) {
    const own = lines.slice(next, end).map((line) => line.text);
    assert.deepEqual({ text, seconds, nanos, start, end }, { ...lines[next], text: own.join('\n'), end });
    next = end;
  }
  assert.equal(next, lines.length);
  return records;
}

/** Each line is in exactly one record, in order, and a backlog gives the same records as live lines. */
export function checkJoining(all: Writes): void {
  assert.deepEqual(recordsOf(all, false), recordsOf(all, true));
}
