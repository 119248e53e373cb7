import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { headOf, parsePart } from '../../../../src/pod-logs/collector/format.ts';
import { checkDamagedFile, damagedFiles } from '../../../support/log-files.ts';
import { SEED } from '../../../support/random.ts';

const SECONDS = Date.parse('2026-01-31T12:00:00Z') / 1000;

function parsed(line: string) {
  const part = parsePart(Buffer.from(line));
  return part && [part.seconds - SECONDS, part.nanos, part.stream, part.isLast, part.bytes.toString()];
}

test('the lines of containerd, CRI-O and Docker', () => {
  assert.deepEqual(parsed('2026-01-31T12:00:00.12Z stdout F  a b '), [0, 120_000_000, 0, true, ' a b ']);
  assert.deepEqual(parsed('2026-01-31T14:00:01.000000007+02:00 stderr P a\r'), [1, 7, 1, false, 'a\r']);
  assert.deepEqual(parsed('2026-01-31T12:00:00Z stdout F a\r'), [0, 0, 0, true, 'a']);
  assert.deepEqual(parsed('2026-01-31T12:00:00Z stdout F'), [0, 0, 0, true, '']);
  assert.deepEqual(parsed('{"log":"é\\n","stream":"stderr","time":"2026-01-31T12:00:00.5Z"}'), [
    0,
    5e8,
    1,
    true,
    'é',
  ]);
  for (const line of ['', 'text', '2026-13-31T12:00:00Z stdout F a', '{"log":"a"}', '{'])
    assert.equal(parsed(line), null);
});

test('no damaged file stops a container, and none is read twice', async () => {
  await fc.assert(fc.property(damagedFiles, checkDamagedFile), {
    seed: SEED,
    numRuns: Number(process.env.RUNS ?? 100),
  });
});

test('the same second in another zone is another time, and no time is before 1970', () => {
  const secondsIn = (time: string) => parsed(`${time} stdout F a`)[0];
  assert.deepEqual(['2026-01-31T12:00:00Z', '2026-01-31T12:00:00+01:00'].map(secondsIn), [0, -3600]);
  assert.equal(secondsIn('1970-01-01T00:00:00+01:00'), -SECONDS);
});

test('a file has no head until its first line is complete, and then keeps it', () => {
  const headIn = (text: string) =>
    headOf({ read: (offset, length) => Buffer.from(text).subarray(offset, length) });
  const line = '2026-01-31T12:00:00Z stdout F a';
  assert.equal(headIn(line), null);
  assert.equal(headIn(`${line}\n`), headIn(`${line}\n${line}\n`));
  assert.match(headIn(line.padEnd(5000, 'a')), new RegExp(`^${SECONDS}:`));
  // Docker's time follows the text.
  const docker = (time: string) => `${JSON.stringify({ log: 'a'.repeat(16_384), stream: 'stdout', time })}\n`;
  assert.notEqual(headIn(docker('2026-01-31T12:00:00.1Z')), headIn(docker('2026-01-31T12:00:00.2Z')));
});
