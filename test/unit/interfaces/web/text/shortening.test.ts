import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { cutsOfMessage } from '../../../../../src/interfaces/web/text/shortening.ts';
import {
  checkCuts,
  damagedPrefixes,
  PREFIXES,
  SPAN_ID,
  TRACE_ID,
  UUID,
} from '../../../../support/page-texts.ts';
import { SEED } from '../../../../support/random.ts';

function shown(text: string, match?: string): string {
  const highlights = match === undefined ? [] : [[text.indexOf(match), text.indexOf(match) + match.length]];
  const cuts = cutsOfMessage({ text, highlights });
  return cuts.reduceRight((rest, { from, to }) => `${rest.slice(0, from)}…${rest.slice(to)}`, text);
}

describe('the shortened text of a row', () => {
  for (const [prefix, short] of PREFIXES)
    it(`shows the message after ${prefix}`, () => {
      for (const message of [
        'sync failed',
        '[Card was declined][order 7]',
        'java.io.IOException: closed',
        '支付失败',
      ])
        assert.equal(shown(prefix + message), short + message);
    });

  for (const text of [
    'org.springframework.dao.DataIntegrityViolationException: duplicate key',
    'cannot reach payments.production.svc.cluster.local after 0.12345678901234567 s',
    'AbstractSingletonProxyFactoryBean2 uses TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    '[proxy] chrome.exe - downloads.eu-west.example.com:443 open through proxy',
    '10.1.2.3 - - "GET /catalog/items/shoes/running/women?page=2&size=40 HTTP/1.1" 200 17 "-" "curl"',
  ])
    it(`is the whole of ${text}`, () => assert.equal(shown(text), text));

  it('keeps every pair of a line that has no other message', () => {
    const pairs = 'method=GET path=/catalog/items/shoes status=500 duration=35ms error="no stock"';
    assert.equal(shown(`request=${UUID} ${pairs}`), `request=3810…15ae ${pairs}`);
  });

  it('keeps an id whole if a part of it matches, and cuts other context instead', () => {
    const text = `c.e.Shop#52 TraceID: ${TRACE_ID} SpanID: ${SPAN_ID} sync failed`;
    assert.equal(shown(text, '4bf9'), `… TraceID: ${TRACE_ID} … sync failed`);
    assert.equal(shown(text, SPAN_ID), `c.e.Shop#52 … SpanID: ${SPAN_ID} sync failed`);
  });

  it('never hides the match of a damaged line', () =>
    fc.assert(fc.property(damagedPrefixes, checkCuts), { seed: SEED, numRuns: 1000 }));
});
