import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mirrorsIn } from '../../../../../src/tools/local-cluster/tools/debian.ts';

test('mirrorsIn finds the mirrors in the output of apt, without security archives', () => {
  const uris = [
    "'http://packages.example/apt/dists/stable/InRelease' packages.example_apt_dists_stable_InRelease 0 ",
    "'http://mirror.example/debian/dists/bookworm/InRelease' a 0 ",
    "'http://mirror.example/debian/dists/bookworm-updates/InRelease' b 0 ",
    "'http://mirror.example/debian-security/dists/bookworm-security/InRelease' c 0 ",
  ].join('\n');
  assert.deepEqual(mirrorsIn(uris), ['http://mirror.example/debian', 'http://packages.example/apt']);
  assert.deepEqual(mirrorsIn(''), []);
});
