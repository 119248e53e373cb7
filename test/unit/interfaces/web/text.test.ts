// Texts of the status page that depend on what the API returned.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { changeText } from '../../../../src/interfaces/web/cluster/leadership.ts';
import { growth, quorum } from '../../../../src/interfaces/web/cluster/members.ts';
import { laidOut } from '../../../../src/interfaces/web/format.ts';

describe('the banner after a change of the leader', () => {
  const earlier = { epoch: 4, leader: 'logger-0', time: 0 };
  const latest = { epoch: 5, leader: 'logger-1', time: 100_000 };
  const known = { ...latest, reason: 'connection-lost', withoutLeaderMs: 47, withoutWritesMs: 61 };

  it('says who leads, why, and how long that took', () =>
    assert.equal(
      changeText([known, earlier], 112_400),
      'Leader changed 12 s ago: logger-0 → logger-1 (connection lost). No leader for 47 ms, writes resumed after 61 ms.',
    ));

  it('omits what is not known yet', () => {
    const short = 'Leader changed 0 s ago: logger-0 → logger-1.';
    const unknown = { ...latest, reason: null, withoutLeaderMs: null, withoutWritesMs: null };
    assert.equal(changeText([unknown, earlier], 99_900), short);
    assert.equal(changeText([unknown, { ...earlier, leader: null }], 100_000)?.includes('→'), false);
  });

  it('shows a reason that this page does not know', () =>
    assert.match(changeText([{ ...known, reason: 'new-code' }, earlier], 100_000) ?? '', /\(new code\)/));

  it('ends after a minute, and does not appear for the first leader', () => {
    assert.equal(changeText([known, earlier], 160_001), null);
    assert.equal(changeText([known], 100_000), null);
    assert.equal(changeText([], 100_000), null);
    assert.equal(changeText([{ ...known, leader: null }, earlier], 100_000), null);
  });
});

describe('members', () => {
  const cases: [number, number, string][] = [
    [3, 3, 'writes survive one more loss'],
    [2, 3, 'one more loss stops writes'],
    [1, 3, 'writes are stopped: they need 2 members'],
    [5, 5, 'writes survive 2 more losses'],
    [3, 4, 'one more loss stops writes'],
    [1, 1, 'one more loss stops writes'],
  ];
  for (const [connected, members, words] of cases)
    it(`${connected} of ${members}: ${words}`, () => assert.equal(quorum(connected, members).more, words));

  it('that are connected may not count yet, which the leader knows', () => {
    assert.equal(quorum(3, 3, 0).more, 'one more loss stops writes');
    assert.equal(quorum(3, 3, null).more, 'writes survive one more loss');
  });

  it('have the rate at which their logs grew over the last polls', () => {
    assert.equal(growth('a', 100, 1000), null);
    assert.equal(growth('a', 150, 2000), 50);
    assert.equal(growth('a', 350, 3000), 125);
    assert.equal(growth('b', 9, 3000), null, 'each has its own');
    assert.equal(growth('a', 10, 4000), 0, 'a truncated log does not shrink');
    assert.equal(growth('a', null, 5000), null);
    assert.equal(growth('a', 400, 6000), null, 'begins again after its end was unknown');
  });
});

describe('JSON in a record', () => {
  it('is indented without changing a value', () =>
    assert.equal(
      laidOut('{"b":12345678901234567890,"1":[1.0,{"x":"a\\"{,}"}],"e":{},"f":[ ]}'),
      '{\n  "b": 12345678901234567890,\n  "1": [\n    1.0,\n    {\n      "x": "a\\"{,}"\n    }\n  ],\n  "e": {},\n  "f": []\n}',
    ));

  for (const text of ['plain', '{"a":', '17', 'null', '"text"', '', null])
    it(`does not include ${JSON.stringify(text)}`, () => assert.equal(laidOut(text), null));
});
