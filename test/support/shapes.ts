// What must hold between a line's shape and the parser.
import assert from 'node:assert/strict';
import { ByteView } from '../../src/pod-logs/search/byte-view.ts';
import { type Origin, originOf } from '../../src/pod-logs/search/fields/origin.ts';
import { compactEntryOf } from '../../src/pod-logs/search/fields/parse.ts';
import { USUAL_READING } from '../../src/pod-logs/search/fields/reading.ts';
import {
  holeBounds,
  learnShape,
  MISSES_PER_ATTEMPT,
  shapeOf,
} from '../../src/pod-logs/search/indexer/shapes.ts';

export const SHAPED_LINES = [
  '{"level":"info","time":"2026-01-31T12:00:00Z","msg":"paid 4711","ms":-1.5e3,"ok":true,"err":null}',
  '{"level": 30, "req": {"url": "/cart", "tags": ["new", 7], "none": {}}, "message": "done", "empty": ""}',
  '{"pod":"forged","stream":"orders","service":"other","status":503}',
  '{"msg":"first","msg":"second","@t":"2026-01-31T12:00:00Z"}',
  'ts=2026-01-31T12:00:00Z level=debug msg="card 12 declined" empty= url=/a?b=c',
  `msg=started  digest=${'ab12'.repeat(10)}`,
  '{"ts":1580306777.04728,"caller":"x.go:1","msg":"Failed to sync","err":"timeout"}',
];

export const originFor = (service: string, fields = {}): Origin =>
  originOf({
    key: null,
    fields: Buffer.from(JSON.stringify(fields)),
    resource: Buffer.from(
      JSON.stringify({ resource: { attributes: { 'k8s.pod.name': 'cart-0', 'service.name': service } } }),
    ),
  });

const parsed = (origin: Origin, line: string) => compactEntryOf(line, origin, 0, null, USUAL_READING);

let services = 0;

/** Lets the indexer learn the line's shape, by default for a new service. */
export function teach(line: string, origin = originFor(`service-${services++}`)): Origin {
  const entry = parsed(origin, line);
  for (let miss = 0; miss < MISSES_PER_ATTEMPT; miss += 1) learnShape(origin, entry);
  return origin;
}

/** Returns whether the line has a shape. If so, that gives the same as the parser. */
export function checkShape(origin: Origin, line: Buffer): boolean {
  const shape = shapeOf(origin, new ByteView(line), 0, line.length);
  if (shape === null) return false;
  const { sample, fields, messageHole } = shape;
  const values = [...sample.values];
  for (const [hole, field] of fields.entries())
    values[field] = line.toString('latin1', holeBounds[2 * hole], holeBounds[2 * hole + 1]);
  const text = String(line);
  assert.deepEqual(parsed(origin, text), {
    ...sample,
    source: origin.source,
    values,
    text,
    line: text,
    message: values[fields[messageHole]] ?? text,
    jsonLines: sample.jsonLines.map(() => text),
    textLines: sample.textLines.map(() => text),
  });
  return true;
}
