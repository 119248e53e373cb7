// The last hour of a shop whose checkout was slow for some minutes, in three formats.

const HOUR_MS = 3_600_000;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

interface Moment {
  readonly at: number;
  readonly time: number;
  readonly isOutage: boolean;
}

/** In waves, as traffic comes. */
function moments(length: number): Moment[] {
  const nowMs = Date.now();
  return Array.from({ length }, (_, at) => {
    const share = at / length;
    const time = Math.round(nowMs - HOUR_MS * (1 - share) + 60_000 * Math.sin(share * 8 * Math.PI));
    return { at, time, isOutage: share > 0.63 && share < 0.74 };
  });
}

const pick = <T>(at: number, all: readonly T[]): T => all[((at * 7919) % 101) % all.length] as T;

export const pinoLines = (): string[] =>
  moments(3000).map(({ at, time, isOutage }) => {
    const trace = (Math.imul(at, 2_654_435_761) >>> 0).toString(16).padStart(8, '0');
    const order = 48_000 + at;
    if (at % (isOutage ? 3 : 499) === 0) {
      const err = { type: 'TimeoutError', message: 'payments.internal:443 timed out' };
      const duration = `${2000 + ((at * 37) % 1500)}ms`;
      return JSON.stringify({
        level: 50,
        time,
        name: 'checkout',
        msg: 'payment failed',
        order,
        duration,
        err,
        trace,
      });
    }
    if (at % 23 === 0)
      return JSON.stringify({ level: 40, time, name: 'billing', msg: 'retrying the invoice', order, trace });
    const name = pick(at, ['gateway', 'cart', 'gateway', 'catalog', 'checkout']);
    const route = pick(at + 1, ['/cart', '/orders', '/products', '/products']);
    const duration = `${5 + ((at * 37) % 180)}ms`;
    return JSON.stringify({ level: 30, time, name, msg: 'request completed', route, duration, trace });
  });

/** Logback's, with stack traces that arrive as many lines. */
export const javaLines = (): string[] =>
  moments(900).flatMap(({ at, time, isOutage }) => {
    const start = (level: string): string =>
      `${new Date(time).toISOString().replace('T', ' ').slice(0, -1)} ${level} [http-nio-8080-exec-${1 + (at % 9)}]`;
    if (at % (isOutage ? 4 : 149) === 0)
      return [
        `${start('ERROR')} c.e.shop.OrderService - Order ${7000 + at} failed`,
        'java.sql.SQLTransientConnectionException: HikariPool-1 - Connection is not available, request timed out after 30000ms',
        '\tat com.zaxxer.hikari.pool.HikariPool.createTimeoutException(HikariPool.java:696)',
        '\tat com.example.shop.OrderService.place(OrderService.java:87)',
        'Caused by: java.net.ConnectException: Connection refused',
        '\t... 42 common frames omitted',
      ];
    if (at % 17 === 0)
      return `${start('WARN ')} o.h.engine.jdbc.spi.SqlExceptionHelper - Slow query took ${900 + at} ms: select o.id, o.customer_id, o.total, o.created_at from orders o where o.customer_id = ? and o.state in (?, ?, ?) order by o.created_at desc`;
    return `${start('INFO ')} c.e.shop.OrderService - Order ${7000 + at} placed with ${1 + (at % 5)} items`;
  });

/** nginx's combined format. */
export const accessLines = (): string[] =>
  moments(2000).map(({ at, time, isOutage }) => {
    const [year, month, day, clock] = new Date(time).toISOString().split(/[-T.]/);
    const when = `${day}/${MONTHS[Number(month) - 1]}/${year}:${clock} +0000`;
    const request = pick(at, [
      'GET /products?page=2',
      'GET /api/cart',
      'POST /api/checkout',
      'GET /static/app.js',
    ]);
    const status = at % (isOutage ? 2 : 97) === 0 ? 502 : pick(at + 2, [200, 200, 200, 200, 200, 304, 404]);
    const agent = pick(at + 5, [
      'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0',
      'curl/8.9.1',
    ]);
    return `203.0.113.${at % 40} - - [${when}] "${request} HTTP/1.1" ${status} ${157 + ((at * 613) % 9000)} "-" "${agent}"`;
  });
