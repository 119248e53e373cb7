// Collected lines that each hide a random marker, and the checks of what an erasure of single lines leaves of them.
import assert from 'node:assert/strict';
import { podOf } from './collected-lines.ts';
import { formsOf } from './erasure.ts';
import type { CollectedLine } from './ingest.ts';
import type { Random } from './random.ts';

const MARKERS = /[a-p]{14}zq/g;
const ERASED = '[erased]';
/** Every line has one of the words `wave0` to `wave7`, by which a query can choose it. */
const WAVES = 8;

export interface MarkedLine extends CollectedLine {
  readonly marker: string;
  readonly wave: string;
}

const pair = (key: string, stringValue: string) => ({ key, value: { stringValue } });
const stream = (name: string) => pair('log.iostream', name);

/** The places of a marker. The last two give records in OTLP's JSON form. */
const PLACES = [
  (marker, wave) => ({ line: `level=info msg="paid in ${wave}" token=${marker}` }),
  (marker, wave) => ({ line: JSON.stringify({ level: 'error', msg: `refused in ${wave}`, token: marker }) }),
  (marker, wave) => ({ line: `Error: failed in ${wave}\n    at login (${marker}.js:1:1)` }),
  (marker, wave) => ({
    line: `request in ${wave}`,
    more: { attributes: [stream('stderr'), pair('token', marker)] },
  }),
  (marker, wave) => ({ line: `named in ${wave}`, more: { severityNumber: 13, eventName: marker } }),
  (marker, wave) => ({
    line: JSON.stringify({
      level: 'warn',
      msg: `Failed: ${wave} ${marker}`,
      object: 'Pod/a',
      reason: 'Failed',
    }),
    more: { attributes: [stream('event')] },
  }),
  (marker, wave) => ({
    line: '',
    more: { body: { kvlistValue: { values: [pair('msg', `map in ${wave}`), pair('token', marker)] } } },
  }),
  (marker, wave) => ({
    line: `early in ${wave}`,
    more: { timeUnixNano: '5000000', attributes: [stream('stderr'), pair('token', marker)] },
  }),
];

/** Runs of lines share a pod and a place, because a compact line omits the labels that the line before it has. */
export function markedLines(random: Random, namespace: string, count: number, nowMs: number): MarkedLine[] {
  let [resource, place] = [podOf(namespace, 'cart-0'), random.pick(PLACES)];
  return Array.from({ length: count }, () => {
    if (random.chance(0.15)) resource = podOf(namespace, `cart-${random.below(3)}`);
    if (random.chance(0.4)) place = random.pick(PLACES);
    const marker = `${String.fromCharCode(...Array.from({ length: 14 }, () => 97 + random.below(16)))}zq`;
    const wave = `wave${random.below(WAVES)}`;
    const nanos = BigInt(nowMs) * 1_000_000n + BigInt(random.below(1e6));
    // With the digits, a few thousand compressed lines are large enough to be merged.
    const { line, more } = place(marker, `${wave} ${random.bytes(32).toString('hex')}`);
    return { resource, nanos, marker, wave, line, more: { observedTimeUnixNano: String(nanos), ...more } };
  });
}

/** For each marker in these files or objects, the name of one that has it. */
export async function markersIn(entries: Iterable<[string, Buffer]>): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const [name, bytes] of entries)
    for (const form of await formsOf(bytes))
      for (const [marker] of form.toString('latin1').matchAll(MARKERS)) found.set(marker, name);
  return found;
}

/** The living markers show that the scan can read the stored forms. */
export function assertMarkers(
  found: Map<string, string>,
  erased: Iterable<string>,
  living: Iterable<string>,
) {
  const left = [...erased].flatMap((marker) =>
    found.has(marker) ? `${marker} in ${found.get(marker)}` : [],
  );
  assert.deepEqual(left.slice(0, 5), [], `${left.length} erased markers remain`);
  const missing = [...living].filter((marker) => !found.has(marker));
  assert.deepEqual(missing.slice(0, 5), [], `the scan misses ${missing.length} living markers`);
}

/** A record whose key, value and headers are text. Its other members, such as the offset and the log time, never change. */
export interface TextRecord {
  readonly offset: number;
  readonly value: string;
  readonly headers?: readonly { readonly key: string; readonly value: string }[];
}

const KEPT = ['time', 'observedTime', 'service', 'resource', 'scope'];
const streamOf = ({ attributes }) => ({ attributes: { 'log.iostream': attributes['log.iostream'] } });

/** The JSON is parsed, because the order of its members is not promised. */
function parsed({ value, headers = [], ...rest }: TextRecord) {
  const named = Object.fromEntries(headers.map((header) => [header.key, header.value]));
  return headers.length === 0
    ? { ...rest, json: JSON.parse(value) }
    : { ...rest, ...named, value, 'otlp.fields': JSON.parse(named['otlp.fields']) };
}

/** An erased line keeps its offset, its time and its source, and nothing else. */
function assertErased(actual: TextRecord, original: TextRecord): void {
  const before = parsed(original);
  if ('json' in before) {
    const kept = Object.entries(before.json).filter(([name]) => KEPT.includes(name));
    const json = { ...Object.fromEntries(kept), ...streamOf(before.json), message: ERASED };
    assert.deepEqual(parsed(actual), { ...before, json });
  } else
    assert.deepEqual(parsed(actual), {
      ...before,
      value: ERASED,
      'otlp.fields': streamOf(before['otlp.fields']),
    });
}

/** Both lists begin at the same offset. */
export function assertRecords(
  actual: readonly TextRecord[],
  originals: readonly TextRecord[],
  isErased: (offset: number) => boolean,
): void {
  assert.equal(actual.length, originals.length, 'records in all');
  for (const [at, original] of originals.entries())
    if (isErased(original.offset)) assertErased(actual[at], original);
    else assert.deepEqual(actual[at], original);
}
