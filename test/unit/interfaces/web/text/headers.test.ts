import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { withoutHeader } from '../../../../../src/interfaces/web/text/headers.ts';
import { checkHeader, damagedLines, HEADERS, KLOG, TIME, TRACED } from '../../../../support/page-texts.ts';
import { SEED } from '../../../../support/random.ts';

const row = (message: string, more = {}) => ({ message, time: 0, level: 'error', isPlain: true, ...more });

describe('a row without its header', () => {
  for (const header of HEADERS)
    it(`begins with the message: ${JSON.stringify(header)}`, () => {
      for (const message of ['sync failed', '[pay][order 7] card : declined - twice'])
        assert.equal(withoutHeader(row(header + message)).message, message);
    });

  for (const message of [
    'java.io.IOException: closed',
    'config.yaml: not found',
    'Login - failed',
    'missing: bean c.e.Shop - giving up',
  ])
    it(`keeps a message that only looks like a logger's name: ${message}`, () =>
      assert.equal(withoutHeader(row(`${TIME} ERROR ${message}`)).message, message));

  it('keeps a header that is all there is, or alone has the level', () => {
    assert.equal(withoutHeader(row(KLOG)).message, KLOG);
    assert.equal(withoutHeader(row(`${TRACED}a`, { level: undefined })).message, `${TRACED}a`);
  });

  it('keeps its highlights on their words', () =>
    assert.deepEqual(withoutHeader(row(`${KLOG}sync failed`, { highlights: [[43, 49]] })).highlights, [
      [5, 11],
    ]));

  it('names the logger, and a match within the header', () => {
    const at = TRACED.indexOf('4bf92f35');
    assert.deepEqual(withoutHeader(row(`${TRACED}failed`, { highlights: [[at, at + 8]] })).fields, [
      { name: 'logger', value: 'c.e.Shop' },
      { name: 'header', value: '4bf92f35', highlights: [[0, 8]] },
    ]);
  });

  it('is a non-empty end of any damaged line, and shows its match', () =>
    fc.assert(fc.property(damagedLines, checkHeader), { seed: SEED, numRuns: 1000 }));
});
