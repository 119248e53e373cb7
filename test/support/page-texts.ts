// Texts for the page's parsers of headers and of pasted times, and what must hold for any text. Unit tests and fuzz targets share them.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { withoutHeader } from '../../src/interfaces/web/text/headers.ts';
import { timeIn } from '../../src/interfaces/web/text/pasted-time.ts';
import { cutsOfMessage } from '../../src/interfaces/web/text/shortening.ts';

export const TIME = '2026-12-25 10:07:09.002';
export const KLOG = 'E1225 10:07:09.002000       1 a.go:7] ';
export const TRACED = `${TIME} ERROR [shop,4bf92f35,00f067aa] 1 --- [nio-8080-exec-1] c.e.Shop     : `;
export const HEADERS = [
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

export const TIME_DEFAULTS = { isUtc: true, nowMs: Date.parse('2026-01-31T15:00:00Z') };
/** Each with its time in 2026, in UTC. */
export const TIMES = [
  ['2026-01-31 14:02', '01-31T14:02'],
  ['2026-01-31', '01-31T00:00'],
  ['Started: 2026-01-31 14:02:03.456789 +0100 CET', '01-31T13:02:03.456'],
  ['"startsAt":"2026-01-31T14:02:03-05:30","endsAt":"2026-01-31T23:00:00Z"', '01-31T19:32:03'],
  ['2026-01-31 14:02:03,456 - INFO - due at 16:00', '01-31T14:02:03.456'],
  ['2026-01-31 14:02:03.456 UTC+1', '01-31T13:02:03.456'],
  ['10.1.2.3 - - [31/Jan/2026:14:02:03 +0200] "GET /"', '01-31T12:02:03'],
  ['Sat, 31 Jan 2026 14:02:03 GMT', '01-31T14:02:03'],
  ['Sat Jan 31 14:02:03 CET 2026', '01-31T13:02:03'],
  ['January 30th, 2026 at 2:02 PM (PST)', '01-30T22:02'],
  ['Jan  3 14:02:03 web sshd[7]: closed', '01-03T14:02:03'],
  ['E0130 14:02:03.456000       1 a.go:7] failed', '01-30T14:02:03.456'],
  ['{"level":30,"time":1769868123456}', '01-31T14:02:03.456'],
  ['1769868123', '01-31T14:02:03'],
  ['14:02', '01-31T14:02'],
  ['23:50', '01-30T23:50'],
];

const PIECES = [
  ...' []()-+:.,/|\t\n019TZé',
  '[]',
  '] ',
  '- ',
  '1 ',
  'a.A',
  'INFO ',
  '[INFO]',
  'TID: ',
  'Feb',
  ' PM',
];

/** Long repeats of one piece reveal an expression that backtracks. */
const edit = fc.record({
  at: fc.nat(100),
  removed: fc.nat(2),
  added: fc.oneof({ weight: 4, arbitrary: fc.constantFrom('', ...PIECES) }, fc.string({ unit: 'binary' })),
  times: fc.constantFrom(1, 1, 1, 2, 40, 5000),
});

const damaged = (texts: readonly string[]) =>
  fc.tuple(fc.constantFrom(...texts), fc.array(edit, { maxLength: 3 })).map(([whole, edits]) => {
    let text = whole;
    for (const { at, removed, added, times } of edits) {
      const from = at % (text.length + 1);
      text = text.slice(0, from) + added.repeat(times) + text.slice(from + removed);
    }
    return text;
  });

export const damagedLines = fc.record({
  line: damaged(HEADERS.map((header) => `${header}sync failed`)),
  matchAt: fc.nat(120),
});

/** The row keeps the end of its line, and still shows what matched. */
export function checkHeader({ line, matchAt }): void {
  const from = matchAt % line.length;
  const to = Math.min(line.length, from + 3);
  const row = { message: line, time: 0, level: 'error', isPlain: true, highlights: [[from, to]] };
  const { message, highlights, fields = [] } = withoutHeader(row);
  assert.ok(message !== '' && line.endsWith(message));
  const headerLength = line.length - message.length;
  assert.ok(headerLength === 0 || /^\S/.test(message));
  const marked = [{ value: message, highlights }, ...fields].flatMap(({ value, highlights = [] }) =>
    highlights.map(([start, end]) => value.slice(start, end)),
  );
  assert.deepEqual(marked.filter(Boolean), [
    line.slice(to > headerLength ? Math.max(from, headerLength) : from, to),
  ]);
}

export const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
export const SPAN_ID = '00f067aa0ba902b7';
export const UUID = '38101a0b-2096-447d-96ea-a692162415ae';
/** The context that programs print before a message, in layouts that are not known headers. Each with what a row shows of it. */
export const PREFIXES = [
  [`c.e.Shop#52 TraceID: ${TRACE_ID} SpanID: ${SPAN_ID} `, 'c.e.Shop#52 TraceID: 4bf9…4736 … '],
  [
    `com.example.shop.orders.OrderService [${TRACE_ID},${SPAN_ID}] `,
    'com…OrderService [4bf9…4736,00f0…02b7] ',
  ],
  [
    `exec-1 | trace_id=${TRACE_ID} span_id=${SPAN_ID} request=${UUID} | `,
    'exec-1 | trace_id=4bf9…4736 span_id=00f0…02b7 … ',
  ],
  [
    `2931 nova.compute.manager [req-${UUID} ${TRACE_ID} - - -] [instance: ${UUID}] `,
    '2931 nova.compute.manager … ',
  ],
  [`{traceId=${TRACE_ID}} (01ARZ3NDEKTSV4RRFFQ69G5FAV) `, '{traceId=4bf9…4736} (01AR…5FAV) '],
  [`sha256:${TRACE_ID}${TRACE_ID} `, 'sha256:4bf9…4736 '],
  ['[dd.trace_id=7297060562345904886] ', '[dd.trace_id=7297…4886] '],
  [
    '[orders-consumer-group-for-the-northern-warehouses-0-C-1] Shop.Orders.Api.Controllers.Checkout ',
    '… Shop.Orders.Api.Controllers.Checkout ',
  ],
];

export const damagedPrefixes = fc.record({
  line: damaged(PREFIXES.map(([prefix]) => `${prefix}sync failed`)),
  matchAt: fc.nat(120),
});

/** Cuts are in order, inside the line and apart from each other, and never hide a match. */
export function checkCuts({ line, matchAt }): void {
  const start = matchAt % line.length;
  const end = Math.min(line.length, start + 3);
  let at = -1;
  for (const { from, to } of cutsOfMessage({ text: line, highlights: [[start, end]] })) {
    assert.ok(at < from && from < to && to <= line.length);
    assert.ok(to <= start || from >= end);
    at = to;
  }
}

export const damagedTimes = damaged(TIMES.map(([text]) => text));

/** The page writes a time that it has read into its field, and must read the same from there. */
export function checkTime(text: string): void {
  const ms = timeIn(text, TIME_DEFAULTS);
  if (ms === null) return;
  assert.ok(Number.isInteger(ms));
  const written = new Date(ms).toISOString().replace('T', ' ').slice(0, -1);
  assert.equal(timeIn(written, TIME_DEFAULTS), ms);
}
