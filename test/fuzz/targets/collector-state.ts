// The files of the OpenTelemetry Collector, which the built-in collector imports.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { Bolt } from '../../../src/pod-logs/collector/switch/bolt.ts';
import { knownFilesIn, requestsIn } from '../../../src/pod-logs/collector/switch/state.ts';
import { recordedNode } from '../../support/switching.ts';
import { pure, target } from '../target.ts';

const READ_MAX_BYTES = 200 * 1024 * 1024;

interface Damage {
  readonly read: number;
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** Most of a file is the text of lines, so each damage is near the start of something that is read. */
export const stateDamages = fc.tuple(
  fc.constantFrom('receiver_filelog_pods', 'exporter_otlp_http_pods_logs'),
  fc.array(
    fc.record({ read: fc.nat(), at: fc.nat(150), bytes: fc.uint8Array({ minLength: 1, maxLength: 4 }) }),
    { minLength: 1, maxLength: 3 },
  ),
);

/** Returns the offsets that it has read. */
function readAll(name: string, file: Buffer): number[] {
  const offsets = new Set<number>();
  let readBytes = 0;
  try {
    const bolt = new Bolt((offset, length) => {
      assert.ok(Number.isSafeInteger(offset) && offset >= 0);
      offsets.add(offset);
      readBytes += length;
      assert.ok(readBytes <= READ_MAX_BYTES);
      return file.subarray(offset, offset + length);
    });
    if (name.startsWith('receiver'))
      for (const { key, offset } of knownFilesIn(bolt)) assert.ok(typeof key === 'string' && offset >= 0);
    else for (const { entries } of requestsIn(bolt, undefined)) assert.ok(entries.length <= file.length);
  } catch (error) {
    if (error instanceof assert.AssertionError) throw error;
  }
  return [...offsets];
}

let recorded: Map<string, Buffer> | undefined;
const offsetsByName = new Map<string, number[]>();

export function checkDamagedState([name, damages]: [string, Damage[]]): void {
  recorded ??= recordedNode();
  const file = Buffer.from(recorded.get(`state/node-1/${name}`));
  if (!offsetsByName.has(name)) offsetsByName.set(name, readAll(name, file));
  const offsets = offsetsByName.get(name);
  for (const { read, at, bytes } of damages)
    Buffer.from(bytes).copy(file, offsets[read % offsets.length] + at);
  readAll(name, file);
}

export const collectorState = target({
  name: 'collector-state',
  about: "the pages, positions and queued requests in the OpenTelemetry Collector's files",
  shortCases: 20,
  cases: stateDamages,
  open: pure(checkDamagedState),
});
