import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Profile } from '../../../../src/consensus/peers/index.ts';
import { until } from '../../../support/until.ts';
import { bystander, Node, PROFILE } from './nodes.ts';
import { speak } from './speaker.ts';

const READS_10 = { profile: { ...PROFILE, maxFormat: 10 } };

test('a hello has the profile', async (t) => {
  const { a } = await bystander(t);
  assert.partialDeepStrictEqual((await speak(t, a)).heard[0], { profile: PROFILE });
});

test('a hello without a valid profile or a clock is refused', async (t) => {
  const { a } = await bystander(t);
  for (const change of [{ profile: undefined }, { profile: { maxFormat: 9 } }, { wallMs: undefined }])
    assert.equal((await speak(t, a, change)).refusal(), 'version');
});

test('a changed profile reaches the connected loggers', async (t) => {
  const { a, b } = await bystander(t);
  const heard: Profile[] = [];
  b.transport.onProfile((_, profile) => heard.push(profile));
  const profile = { ...PROFILE, defaultName: { name: 'logs', isAgreed: true } };
  a.transport.setProfile(profile);
  await until('it has arrived', () => heard.length > 0);
  assert.deepEqual(heard, [profile]);
});

test('a logger below the format level is refused', async (t) => {
  const { a } = await bystander(t);
  a.transport.requireFormat(10);
  assert.equal((await speak(t, a)).refusal(), 'too-old-for-the-log');
  assert.equal((await speak(t, a, READS_10)).refusal(), undefined);
});

test('when the level rises, only the links of older loggers are closed', async (t) => {
  const a = (await Node.create(t, 'a', { uid: 'uid-a' })).start();
  await speak(t, a, { id: 'b', uid: 'uid-b', ...READS_10 });
  const older = await speak(t, a);
  a.transport.requireFormat(10);
  await until('its link has ended', () => older.ended());
  assert.deepEqual(a.transport.connectedIds(), ['b']);
});
