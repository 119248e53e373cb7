// Prints the last half hour of three made-up services, each in another format. See get-started.md.
const SECONDS = 1800;
const PINO_LEVELS = { info: 30, warn: 40, error: 50 };

const pino = (time, level, msg, fields) =>
  JSON.stringify({ level: PINO_LEVELS[level], time, name: 'checkout', msg, ...fields });

const logfmt = (time, level, msg, { order, ms }) =>
  `time=${new Date(time).toISOString()} level=${level.toUpperCase()} service=payments msg="${msg}" order=${order} ms=${ms}`;

const ecs = (time, level, message, fields) =>
  JSON.stringify({
    '@timestamp': new Date(time).toISOString(),
    'log.level': level,
    service: { name: 'checkout-v2' },
    message,
    ...fields,
  });

const now = Date.now();
for (let second = 0; second < SECONDS; second += 1) {
  const time = now - (SECONDS - second) * 1000;
  const fails = second % 200 === 190;
  const fields = { order: 1000 + second, ms: fails ? 5000 : 20 + ((second * 37) % 180) };
  if (fails) {
    console.log(logfmt(time, 'warn', 'the bank timed out', fields));
    console.log(pino(time, 'error', `payment failed for order ${fields.order}`, fields));
  } else {
    console.log(logfmt(time, 'info', 'card charged', fields));
    console.log(pino(time, 'info', 'order placed, no error', fields));
  }
  if (second % 60 === 0) console.log(ecs(time, 'error', 'cart not found', { cart: second }));
}
