import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseMoment } from '../../../../src/common/lib/moments.ts';
import { fixedPeriod, searchOf, viewIn } from '../../../../src/interfaces/web/view.ts';

it('leaves the defaults out of the address', () => {
  assert.equal(searchOf(viewIn('')), '');
});

it('reads from the address what it wrote there', () => {
  const view = {
    topic: 'orders',
    q: 'a&b=#c +"d"',
    since: '7d',
    until: '',
    live: false,
    order: 'oldest',
    sort: '',
    show: 'statistics',
    stat: 'p95',
    field: 'ms',
    share: '',
    among: '',
    zone: 'utc',
    by: ['a,b', 'c'],
    columns: ['d'],
  };
  assert.deepEqual(viewIn(searchOf(view)), view);
  const sorted = { ...view, order: 'lowest', sort: 'd', stat: 'share', field: '', share: 'status:>=500' };
  assert.deepEqual(viewIn(searchOf(sorted)), sorted);
});

it('shows the column that it sorts by, and drops a choice that lacks its field or query', () => {
  assert.partialDeepStrictEqual(viewIn('?order=highest&sort=ms'), { columns: ['ms'], live: false });
  assert.equal(searchOf(viewIn('?order=highest&stat=share')), '');
  assert.equal(searchOf(viewIn('?sort=ms&share=a')), '');
});

it('is not live in a range that has an end, or from the oldest on', () => {
  assert.equal(viewIn('?order=oldest').live, false);
  assert.equal(viewIn('?until=2026-01-31').live, false);
});

it('fixes a period at the times that the API reads in it', () => {
  const nowMs = Date.UTC(2026, 0, 31, 12);
  const read = (text, at) => parseMoment(text, { nowMs: at, zone: 'utc' });
  for (const time of [
    '5m',
    '1h30m',
    '1.5d',
    '250ms',
    '999999999d',
    'now',
    '0',
    '1769860800',
    '2026-01-31T11:00',
  ]) {
    const { since, until } = fixedPeriod({ since: time, until: time }, nowMs);
    assert.deepEqual(
      [read(since, 2 * nowMs), read(until, 2 * nowMs)],
      [read(time, nowMs), read(time, nowMs)],
      time,
    );
  }
  assert.deepEqual(fixedPeriod({ since: 'all', until: '' }, nowMs), {
    since: 'all',
    until: '2026-01-31T12:00:00.000Z',
  });
});

it("counts the ages in an alert's link from its time", () => {
  assert.partialDeepStrictEqual(viewIn('?since=15m&at=1769860800'), {
    since: '2026-01-31T11:45:00.000Z',
    until: '2026-01-31T12:00:00.000Z',
    live: false,
  });
  assert.deepEqual(viewIn('?since=15m&at=soon'), viewIn('?since=15m'));
});
