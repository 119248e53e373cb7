// Which releases a logger connects to.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VERSION } from '../../../../src/common/version.ts';
import { bystander, PROFILE } from './nodes.ts';
import { speak } from './speaker.ts';

test('a hello names the release', async (t) => {
  const { a } = await bystander(t);
  assert.partialDeepStrictEqual((await speak(t, a)).heard[0], { release: VERSION });
});

for (const [release, expected] of [
  ['0.9.0', 'release-too-old'],
  ['0.11.12', 'release-too-old'],
  ['0.12.0', 'accepted'],
  ['0.12.1-rc.1', 'accepted'],
  ['0.100.0', 'accepted'],
  ['1.0.0', 'accepted'],
])
  test(`a logger of ${release} is ${expected}`, async (t) => {
    const { a } = await bystander(t);
    const { heard, refusal } = await speak(t, a, { release });
    assert.deepEqual([heard.length > 0, refusal() ?? 'accepted'], [true, expected]);
    assert.deepEqual(a.transport.tooOld, expected === 'accepted' ? [] : [{ id: 'stranger', release }]);
    assert.ok(a.links.has('uid-b'));
  });

for (const [what, change] of Object.entries({
  'no profile': { profile: undefined, wallMs: undefined },
  'an early profile': { profile: { maxFormat: 6 } },
  'the profile of 0.11.0': { profile: { ...PROFILE, rollbackFormat: 9, merges: true } },
}))
  test(`a hello with no release and ${what} is refused`, async (t) => {
    const { a } = await bystander(t);
    assert.equal((await speak(t, a, { release: undefined, ...change })).refusal(), 'release-too-old');
    assert.deepEqual(a.transport.tooOld, [{ id: 'stranger', release: 'before 0.12.0' }]);
  });

test('a refused logger is no longer reported once it is upgraded', async (t) => {
  const { a } = await bystander(t);
  assert.equal((await speak(t, a, { release: undefined })).refusal(), 'release-too-old');
  await speak(t, a, { release: '0.12.0', boot: 'next' });
  assert.deepEqual(a.transport.tooOld, []);
});
