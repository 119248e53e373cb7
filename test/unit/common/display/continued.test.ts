import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { continued } from '../../../../src/common/display/continued.ts';

const tally = (searched: number, cursor?: string) => ({
  complete: searched === 100,
  matches: searched,
  searched,
  total: 100,
  cursor,
});
const refusal = (code: string) => Object.assign(new Error(code), { code });

/** The answers repeat. */
async function follow(answers, options = {}) {
  const asked = [];
  const parts = [];
  const ask = async ({ cursor = '-', timeoutMs }) => {
    const answer = answers[asked.length % answers.length];
    assert.ok(asked.push(`${cursor} ${timeoutMs / 1000}`) < 100, 'it must end');
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const onPart = (part) => parts.push(part.matches);
  const { matches } = await continued(ask, { firstMs: 2000, stepMaxMs: 30_000, onPart, ...options });
  return { matches, asked, parts };
}

describe('a count that takes several requests', () => {
  it('follows each cursor, and adds nothing up', async () =>
    assert.deepEqual(await follow([tally(10, 'a'), tally(60, 'b'), tally(100)]), {
      matches: 100,
      asked: ['- 2', 'a 2', 'b 2'],
      parts: [10, 60],
    }));

  it('keeps its numbers while another logger begins again', async () => {
    const again = Array.from({ length: 20 }, (_, at) => tally(at, 'b'));
    const { matches, parts } = await follow([tally(60, 'a'), ...again, tally(100)]);
    assert.deepEqual([matches, new Set(parts)], [100, new Set([60])]);
  });

  it('asks for longer if each request begins again, and then ends with its best answer', async () => {
    const { matches, asked } = await follow([tally(20, 'a'), tally(10, 'a')]);
    assert.deepEqual([matches, asked.at(-1)], [20, 'a 30']);
  });

  it('ends with an incomplete answer that has no cursor', async () =>
    assert.deepEqual(await follow([tally(5, 'a'), tally(70), tally(100)]), {
      matches: 70,
      asked: ['- 2', 'a 2'],
      parts: [5],
    }));

  it('passes a refusal on', () =>
    assert.rejects(follow([tally(5, 'a'), refusal('too-many-requests')]), { code: 'too-many-requests' }));

  it('ends at its time limit, at its sample, and if only topics are missing', async () => {
    assert.deepEqual((await follow([tally(5, 'a')], { limitMs: 1 })).asked, ['- 0.001']);
    assert.deepEqual((await follow([tally(5, 'a')], { sample: 5 })).asked, ['- 2']);
    assert.deepEqual((await follow([{ ...tally(100), complete: false }])).asked, ['- 2']);
  });
});
