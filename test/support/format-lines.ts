// One event at noon in each format that searches know. It is an error, unless the values beside it say otherwise.
export const NOON = '2026-01-31T12:00:00Z';
export const NOON_MS = Date.parse(NOON);

const json = JSON.stringify;
const NANOS = '2026-01-31T12:00:00.000000123Z';
const SECONDS = NOON_MS / 1000;
const INNER = json({ level: 'error', time: NOON, msg: 'no stock', item: 7 });
const ACCESS = '10.0.0.5 - ann [31/Jan/2026:13:00:00 +0100] "GET /cart?id=7 HTTP/1.1" 502 157';
const REQUEST = { client: '10.0.0.5', method: 'GET', path: '/cart?id=7' };
const SAID = { message: 'no stock' };

export const FORMAT_LINES: Record<string, [line: string, expected?: object]> = {
  "Apache's common log": [ACCESS, { ...REQUEST, level: null, user: 'ann', status: '502', bytes: '157' }],
  'a combined log with its host': [
    `shop.test:443 ${ACCESS} "http://a.test/" "curl \\"8\\"" "10.9.9.9"`,
    { ...REQUEST, level: null, vhost: 'shop.test:443', referer: 'http://a.test/', forwarded_for: '10.9.9.9' },
  ],
  'an access log of a bad request': [
    '::1 - - [31/Jan/2026:12:00:00 +0000] "\\x16\\x03" 400 -',
    { level: null, status: '400' },
  ],
  'ingress-nginx': [
    `${ACCESS} "-" "curl/8" 80 0.250 [shop-web-80] [] 10.1.0.2:80 157 0.250 502 abc`,
    { level: null, user_agent: 'curl/8', request_time: '0.250', upstream: 'shop-web-80', request_id: 'abc' },
  ],
  'ingress-nginx after a retry': [
    `${ACCESS} "-" "curl/8" 80 0.250 [shop-web-80] [] 10.1.0.2:80, 10.1.0.3:80 0, 157 0.001, 0.249 502, 502 abc`,
    { level: null, request_time: '0.250' },
  ],
  Traefik: [
    `${ACCESS} "-" "-" 7 "web@kubernetes" "http://10.1.0.2:80" 250ms`,
    { ...REQUEST, level: null, router: 'web@kubernetes', duration: '250ms' },
  ],
  'Traefik without a route': [
    `${ACCESS.replace('502 157', '- -')} "-" "-" 7 "-" "-" 0ms`,
    { ...REQUEST, level: null, duration: '0ms' },
  ],
  "Traefik's JSON": [
    json({
      DownstreamStatus: 502,
      Duration: 250_000_000,
      RequestCount: 7,
      level: 'info',
      msg: '',
      time: NOON,
    }),
    { level: 'info' },
  ],
  "Traefik's own log": [`${NOON} ERR no stock providerName=kubernetes`],
  "Envoy's default": [
    `[${NOON}] "GET /cart?id=7 HTTP/2" 200 - 0 157 250 249 "10.9.9.9" "curl/8" "abc" "shop" "10.1.0.2:80"`,
    { level: null, bytes: '157', duration: '250', host: 'shop', upstream_host: '10.1.0.2:80' },
  ],
  Istio: [
    `[${NOON}] "GET /cart?id=7 HTTP/1.1" 504 UT response_timeout - "-" 0 24 250 - "-" "curl/8" "abc" "shop" "10.1.0.2:80" outbound|80||shop 10.1.0.9:4000 10.96.0.4:80 10.0.0.5 - default`,
    {
      ...REQUEST,
      level: null,
      response_flags: 'UT',
      response_code_details: 'response_timeout',
      duration: '250',
      upstream: 'outbound|80||shop',
    },
  ],
  "Istio's JSON": [
    json({ start_time: NOON, response_code: 200, response_flags: '-', duration: 250 }),
    { level: null },
  ],
  "Istio's own log": ['2026-01-31T12:00:00.000123Z\terror\txdsproxy\tno stock'],
  "Envoy's own log": ['[2026-01-31 12:00:00.000][1][error][main] [source/server/server.cc:9] no stock'],
  HAProxy: [
    '10.0.0.5 [31/Jan/2026:12:00:00.000] www~ shop/web1 0/0/1/-1/250 504 157 - - sH-- 1/1/0/0/0 0/0 {a.test} "GET /cart?id=7 HTTP/1.1"',
    {
      ...REQUEST,
      level: null,
      frontend: 'www',
      backend: 'shop',
      status: '504',
      duration: '250',
      termination_state: 'sH--',
    },
  ],
  "HAProxy's log of TCP, through syslog": [
    'Jan 31 12:00:00 lb haproxy[9]: 10.0.0.5:7 [31/Jan/2026:12:00:00.000] db db/pg1 0/0/250 212 -- 1/1/0/0/0 0/0',
    { level: null, server: 'pg1', duration: '250', bytes: '212' },
  ],
  uvicorn: [
    '2026-01-31 12:00:00,000 INFO:     10.0.0.5 - "GET /cart?id=7 HTTP/1.1" 500 Internal Server Error',
    { ...REQUEST, level: 'info', status: '500' },
  ],
  "Rust's tracing": [
    '2026-01-31T12:00:00.000123Z ERROR request{id=7}:add: shop::cart: no stock item=7',
    { span: 'request{id=7}:add:', target: 'shop::cart', item: '7' },
  ],
  "Rust's tracing without a span": [
    '2026-01-31T12:00:00.000123Z  WARN shop: no stock',
    { level: 'warn', target: 'shop' },
  ],
  "Rust's tracing as JSON": [json({ timestamp: NOON, level: 'ERROR', fields: SAID, target: 'shop' }), SAID],
  "Kubernetes' JSON": [json({ ts: NOON_MS + 0.123, caller: 'a/b.go:7', msg: 'no stock' }), SAID],
  "Kubernetes' JSON with an error": [json({ ts: SECONDS + 0.0001, err: 'timeout', msg: 'no stock' })],
  "Kubernetes' JSON with a verbosity": [
    json({ ts: NOON_MS + 0.123, caller: 'a/b.go:7', msg: 'retry', v: 2, err: 'timeout' }),
    { level: 'info' },
  ],
  'go-kit without a level': [json({ ts: NOON, caller: 'b.go:7', msg: 'done', err: null }), { level: null }],
  CloudNativePG: [
    json({
      level: 'info',
      ts: NOON,
      logger: 'postgres',
      msg: 'record',
      record: { error_severity: 'ERROR', ...SAID },
    }),
    SAID,
  ],
  "nginx's access log through syslog": [
    `<190>Jan 31 12:00:09 web nginx: ${ACCESS}`,
    { ...REQUEST, level: 'info', service: 'nginx' },
  ],
  Envoy: [`[${NOON}] "GET /cart HTTP/2" 503 UF 0 91`, { level: null, status: '503' }],
  "nginx's error log": [
    '2026/01/31 12:00:00 [error] 9#9: *5 no stock, client: 10.0.0.5, server: shop, request: "GET /cart?id=7 HTTP/1.1", host: "a.test"',
    { ...REQUEST, server: 'shop', host: 'a.test' },
  ],
  'Apache 2.2': ['[Sat Jan 31 12:00:00 2026] [error] [client 10.0.0.5] no stock', { client: '10.0.0.5' }],
  'Apache 2.4': [
    '[Sat Jan 31 12:00:00.000123 2026] [proxy_http:error] [pid 9:tid 8] (104)Reset: [client 10.0.0.5:7] AH01102: no stock',
    { module: 'proxy_http', pid: '9', client: '10.0.0.5:7', code: 'AH01102' },
  ],
  'RFC 3164': ['<27>Jan 31 12:00:00 web shop[9]: no stock', { hostname: 'web', service: 'shop', pid: '9' }],
  "syslog's files": ['Jan 31 12:00:00 web sshd(pam_unix)[9]: error: no stock', { service: 'sshd' }],
  "rsyslog's files": ['2026-01-31T13:00:00.000123+01:00 web shop[9]: ERROR no stock', { service: 'shop' }],
  'RFC 5424': [`<27>1 ${NOON} web shop 9 - [a@1 item="7"] no stock`, { service: 'shop', item: '7' }],
  'JSON in RFC 5424': [`<14>1 - web shop - - - \ufeff${INNER}`, { ...SAID, service: 'shop' }],
  journald: [
    json({
      __REALTIME_TIMESTAMP: `${NOON_MS}000`,
      PRIORITY: '3',
      SYSLOG_IDENTIFIER: 'shop',
      MESSAGE: 'no stock',
    }),
    { ...SAID, service: 'shop' },
  ],
  klog: ['E0131 12:00:00.000123       1 cart.go:42] "no stock" item=7', { source: 'cart.go:42', item: '7' }],
  'glog with a year': ['E20260131 12:00:00.000123 77 cart.cc:42] no stock'],
  PostgreSQL: [
    '2026-01-31 04:00:00.000 PST [9] ann@shop ERROR:  no stock',
    { pid: '9', user: 'ann', database: 'shop' },
  ],
  'PostgreSQL with an offset': ['2026-01-31 15:00:00 +03 [9] LOG:  ready', { level: 'info' }],
  'PostgreSQL on RDS': ['2026-01-31 12:00:00 UTC:10.0.0.5(7):ann@shop:[9]:ERROR:  no stock', { pid: '9' }],
  'PostgreSQL as JSON': [
    json({ timestamp: '2026-01-31 13:00:00.000 CET', error_severity: 'ERROR', ...SAID }),
    SAID,
  ],
  MySQL: ['2026-01-31T12:00:00.000123Z 0 [ERROR] [MY-010119] [Server] no stock', { code: 'MY-010119' }],
  MariaDB: ['260131 12:00:00 [Note] ready', { level: 'info' }],
  MongoDB: [json({ t: { $date: '2026-01-31T12:00:00.000+00:00' }, s: 'E', msg: 'no stock' }), SAID],
  'MongoDB as text': ['2026-01-31T12:00:00.000+0000 E  STORAGE  [conn1] no stock', { component: 'STORAGE' }],
  Redis: ['1:M 31 Jan 2026 12:00:00.000 # no stock', { level: 'warn' }],
  Log4j: ['2026-01-31 12:00:00,000 ERROR [main] a.Cart: no stock', { thread: 'main', logger: 'a.Cart' }],
  Logback: [
    '2026-01-31 12:00:00.000 [pool 1] ERROR a.Cart - no stock',
    { thread: 'pool 1', logger: 'a.Cart' },
  ],
  "Log4j's JSON layout": [json({ instant: { epochSecond: SECONDS }, level: 'ERROR', ...SAID })],
  'Log4j with the level first': ['[ERROR] 2026-01-31 12:00:00.000 [main] Cart - no stock'],
  'Log4j with a compact date': ['260131 120000 148 ERROR a.Cart: no stock'],
  'Spring Boot': [
    `${NOON} ERROR 1 --- [shop] [   main] a.Cart   : no stock`,
    { service: 'shop', thread: 'main' },
  ],
  Tomcat: ['31-Jan-2026 12:00:00.000 SEVERE [main] a.Cart.add no stock'],
  'java.util.logging': ['Jan 31, 2026 12:00:00 PM a.Cart add', { level: null }],
  Elasticsearch: ['[2026-01-31T12:00:00,000][ERROR][o.e.Cart] [node] no stock'],
  Monolog: [
    '[2026-01-31T12:00:00.000123+00:00] shop.ERROR: no stock {"level":"INFO"} []',
    { channel: 'shop' },
  ],
  'Monolog as JSON': [json({ ...SAID, level: 400, level_name: 'ERROR', datetime: NOON })],
  PHP: ['[31-Jan-2026 13:00:00 Europe/Berlin] PHP Fatal error:  no stock', { level: 'fatal' }],
  GELF: [json({ version: '1.1', short_message: 'no stock', timestamp: SECONDS + 0.0001, level: 3 }), SAID],
  Serilog: ['2026-01-31 13:00:00.000 +01:00 [ERR] no stock'],
  "Serilog's compact JSON": [json({ '@t': NOON, '@mt': 'no stock', '@l': 'Error' }), SAID],
  "Serilog's JSON": [
    json({ Timestamp: NOON, Level: 'Error', MessageTemplate: 'no {X}', RenderedMessage: 'no stock' }),
    SAID,
  ],
  '.NET': ['2026-01-31 12:00:00 fail: Shop.Cart[0]', { logger: 'Shop.Cart' }],
  structlog: ['2026-01-31 12:00:00 [error    ] no stock   item=7', { item: '7' }],
  Ruby: ['E, [2026-01-31T12:00:00.000123 #9] ERROR -- : no stock'],
  logrus: [`ERRO[${NOON}] no stock`],
  logcat: ['01-31 12:00:00.000  1702  2395 E Cart: no stock'],
  ClickHouse: ['2026.01.31 12:00:00.000123 [ 9 ] {} <Error> Cart: no stock'],
  Windows: ['2026-01-31 12:00:00, Error                 CBS    no stock'],
  Telegraf: [`${NOON} E! no stock`],
  Squid: [`${SECONDS}.000 12 10.0.0.5 TCP_MISS/200`, { level: null }],
  'seconds before their date': [`- ${SECONDS} 2026.01.31 R02 RAS KERNEL ERROR no stock`],
  "grep's output": ['logs/shop.log:2026-01-31 12:00:00 ERROR no stock', { file: 'logs/shop.log' }],
  "Go's time as a string": [json({ time: '2026-01-31 13:00:00.0001 +0100 CET m=+0.1', level: 'error' })],
  VictoriaLogs: [json({ _time: NOON, _msg: 'no stock', level: 'error' }), SAID],
  'a map as the body of OTLP': [
    json({ body: JSON.parse(INNER), observedTime: '2026-02-01T00:00:00Z' }),
    SAID,
  ],
  'kubectl logs --timestamps': [`${NANOS} {"level":"error","msg":"no stock"}`, SAID],
  'text after kubectl logs --timestamps': [`${NANOS} E0131 07:00:00.000123 1 a.go:1] no stock`],
  'kubectl logs --prefix': [
    `[pod/web-1/shop] ${INNER}`,
    { ...SAID, pod: 'web-1', service: 'shop', item: '7' },
  ],
  'both prefixes of kubectl': [`[pod/web-1/shop] ${NANOS} level=error msg="no stock"`, SAID],
  'docker compose logs': [
    `\u001b[36mshop-1  | \u001b[0m${INNER}`,
    { ...SAID, container: 'shop-1', service: 'shop' },
  ],
  'text in docker compose logs': ['db  | 2026-01-31 12:00:00 UTC [9] ERROR:  no stock', { service: 'db' }],
  'a level before a bar': ['error | 2026-01-31 12:00:00 | no stock', { service: null }],
  'an access log in Docker': [json({ log: `${ACCESS}\n`, time: NOON }), { ...REQUEST, level: null }],
};
