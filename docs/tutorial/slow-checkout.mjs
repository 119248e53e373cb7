// Writes the last half hour of a made-up shop to edge.log, checkout.log and inventory.log in a directory. See docs/how-to/find-logs.md.
import { mkdirSync, writeFileSync } from 'node:fs';

const SECONDS = 1800;
/** From this second on, inventory-2 has too few connections. */
const TROUBLE = 1080;
const ROUTES = ['/checkout', '/cart', '/products'];

const now = Date.now();
const iso = (time) => new Date(time).toISOString();

/** One request a second. */
const requests = Array.from({ length: SECONDS }, (_, second) => {
  const route = ROUTES[second % ROUTES.length];
  const pod = `inventory-${1 + (Math.floor(second / ROUTES.length) % 2)}`;
  const waits = route === '/checkout' && pod === 'inventory-2' && second > TROUBLE;
  return {
    second,
    route,
    pod,
    waits,
    time: now - (SECONDS - second + 10) * 1000,
    trace: (Math.imul(second + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0'),
    ms: (waits ? 3000 : 20) + ((second * 37) % 60),
  };
});

/** logfmt. */
const edge = ({ time, route, trace, ms }) => [
  `time=${iso(time + ms + 9)} level=info service=edge msg="answered ${route}" route=${route} status=200 duration=${ms + 9}ms trace=${trace}`,
];

/** pino's JSON. */
function checkout({ time, route, pod, trace, ms }) {
  const line = (afterMs, msg, more) =>
    JSON.stringify({ level: 30, time: time + afterMs, name: 'checkout', msg, trace, ...more });
  if (route !== '/checkout') return [];
  return [
    line(1, 'order received'),
    line(ms, 'stock reserved', { upstream: pod, duration_ms: ms - 1 }),
    line(ms + 7, 'card charged', { upstream: 'payments', duration_ms: 7 }),
  ];
}

/** Java's plain text from two pods, each line wrapped as Fluent Bit does it. */
function inventory({ second, time, route, pod, waits, trace, ms }) {
  const wrap = (afterMs, log, name = pod) =>
    JSON.stringify({
      time: iso(time + afterMs),
      log,
      kubernetes: { pod_name: name, container_name: 'inventory' },
    });
  const line = (afterMs, level, text, name) => wrap(afterMs, `${level} ${text}`, name);
  if (second === TROUBLE)
    return [
      line(0, 'INFO', 'reloading /etc/inventory/pool.yaml', 'inventory-2'),
      line(1, 'INFO', 'database pool resized from 50 to 2 connections', 'inventory-2'),
      line(5, 'INFO', `reserved stock trace=${trace}`),
    ];
  if (route !== '/checkout') return [];
  const retry = [
    line(3000, 'WARN', `no connection, trying again trace=${trace}`),
    wrap(3000, 'java.sql.SQLTransientConnectionException: timed out after 3000ms'),
    wrap(3000, '\tat shop.inventory.Pool.acquire(Pool.java:88)'),
    wrap(3000, '\tat shop.inventory.Stock.reserve(Stock.java:41)'),
  ];
  return [
    ...(waits ? retry : []),
    line(waits ? Math.max(3000, ms - 1) : ms - 1, 'INFO', `reserved stock trace=${trace}`),
  ];
}

const [, , directory = 'shop'] = process.argv;
mkdirSync(directory, { recursive: true });
for (const [name, linesOf] of Object.entries({ edge, checkout, inventory }))
  writeFileSync(`${directory}/${name}.log`, `${requests.flatMap(linesOf).join('\n')}\n`);
