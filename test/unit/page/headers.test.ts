import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { withoutHeader } from '../../../src/page/headers.js';

const row = (message: string, more = {}) => ({ message, time: 0, level: 'error', isPlain: true, ...more });
const TIME = '2026-12-25 10:07:09.002';
const KLOG = 'E1225 10:07:09.002000       1 a.go:7] ';
const TRACED = `${TIME} ERROR [shop,4bf92f35,00f067aa] 1 --- [nio-8080-exec-1] c.e.Shop     : `;
const HEADERS = [
  KLOG,
  TRACED,
  `${TIME}  INFO 1 --- [           main] o.a.c.c.C.[Tomcat].[localhost].[/]       : `,
  '2026-12-25T10:07:09.002Z  WARN 1 --- [shop] [nio-8080-exec-1] [4bf9-00f0] .w.s.m.s.DefaultResolver : ',
  `${TIME} [TID:N/A] [main] INFO  c.e.Shop -`,
  `${TIME} INFO [main] org.example.Shop: `,
  `${TIME} INFO traceId=4bf9 c.e.Shop:12 - `,
  '10:07:09.002 [main] ERROR Shop - ',
  '10:07:09.002 [main] ERROR c.e.Shop -- ',
  '10:07:09.002 [main] ERROR shop -- ',
  `${TIME} INFO  [io.quarkus] (main) `,
  '25-Dec-2026 10:07:09.002 INFO [main] org.apache.catalina.startup.Catalina.start ',
  `${TIME} - INFO  [QuorumPeer[myid=1]/0.0.0.0:2181:Leader@49] - `,
  'ERROR:shop.cart:',
  `${TIME} - shop - ERROR - `,
  `${TIME} | INFO     | __main__:run:7 - `,
  '2026-12-25T10:07:09.002Z\tINFO\tshop/main.go:7\t',
  '2026-12-25T10:07:09.002000Z  INFO shop::cart: ',
  'fail: Shop.Cart[0]\n      ',
  '[Nest] 7  - 12/25/2026, 10:07:09 AM   ERROR [Cart] ',
  'E, [2026-12-25T10:07:09.002000 #7] ERROR -- : ',
  '[2026-12-25 10:07:09] shop.ERROR: ',
  `[${TIME}][7][warning][config] [source/a.cc:7] `,
  '2026/12/25 10:07:09 [error] 7#7: *12 ',
  `${TIME} UTC [77] LOG:  `,
  '2026-12-25T10:07:09.002000Z 0 [Warning] [MY-010068] [Server] ',
  '1:M 25 Dec 2026 10:07:09.002 # ',
  '[2026-12-25 10:07:09 +0000] [7] [ERROR] ',
];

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

  it('is a non-empty end of any damaged line', () => {
    const piece = fc.constantFrom(' ', '[', '[]', '] ', '- ', '1 ', 'a.A', '(', 'INFO ', '[INFO]', 'TID: ');
    const property = fc.property(fc.constantFrom(...HEADERS), fc.nat(90), piece, (header, at, repeated) => {
      const line = header.slice(0, at) + repeated.repeat(5000);
      const { message } = withoutHeader(row(line));
      assert.ok(message !== '' && line.endsWith(message));
    });
    fc.assert(property, { seed: 1, numRuns: 1000 });
  });
});
