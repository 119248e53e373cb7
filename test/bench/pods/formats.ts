// How the programs in the pods write a message: as text, JSON, logfmt, or a web server's access log.
import type { Random } from '../../support/random.ts';
import type { Message } from './programs.ts';
import { VARIED_FORMATS } from './varied-formats.ts';

export type Format = 'text' | 'json' | 'logfmt' | 'access' | keyof typeof VARIED_FORMATS;

/** By the rank of a deployment, in turns. */
export const FORMATS: readonly Format[] = ['text', 'json', 'logfmt', 'access', 'json', 'text'];
export const FORMATS_OF_A_WEEK: readonly Format[] = [
  'text',
  'json',
  'ingress',
  'logfmt',
  'nested',
  'java',
  'controller',
];

/** The request that a pod is serving. It lasts for a few lines. */
export interface Request {
  readonly traceId: string;
  readonly id: string;
  readonly user: string;
}

const USERS = 50_000;
const METHODS = ['GET', 'GET', 'GET', 'GET', 'POST', 'PUT'];
const ROUTES = ['orders', 'carts', 'items', 'users', 'search', 'payments', 'sessions', 'images'];
const AGENTS = [
  'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0',
  'Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148',
  'okhttp/4.12.0',
  'kube-probe/1.34',
];

export const requestOf = (random: Random): Request => ({
  traceId: Array.from({ length: 4 }, () => random.hex()).join(''),
  id: random.uuid(),
  user: `u${random.below(USERS)}`,
});

/** `time` is in ISO's form. A message in the format `text` has its time and level already. */
export function formatted(
  format: Format,
  message: Message,
  time: string,
  request: Request,
  random: Random,
): Message {
  if (format === 'text') return message;
  if (format !== 'json' && format !== 'logfmt' && format !== 'access')
    return VARIED_FORMATS[format](message, time, request, random);
  const level = message.level ?? 'info';
  const status = random.chance(0.02) ? 500 : 200;
  const ms = random.below(1 + random.below(200));
  const { traceId, id, user } = request;
  if (format === 'json') {
    const fields = {
      trace_id: traceId,
      span_id: random.hex() + random.hex(),
      request_id: id,
      user,
      status,
      ms,
    };
    return { level, text: JSON.stringify({ level, time, msg: message.text, ...fields }) };
  }
  if (format === 'logfmt') {
    const fields = `request_id=${id} status=${status} duration=${ms}ms`;
    return { level, text: `ts=${time} level=${level} msg=${JSON.stringify(message.text)} ${fields}` };
  }
  const [day, month, year, clock] = new Date(time).toUTCString().slice(5).split(' ');
  const client = `10.${random.below(4)}.${random.below(256)}.${random.below(256)}`;
  const target = `${random.pick(METHODS)} /api/${random.zipf(ROUTES)}/${random.below(100_000)} HTTP/1.1`;
  const answer = `${status} ${random.below(20_000)} "-" "${random.zipf(AGENTS)}"`;
  return {
    level: null,
    text: `${client} - - [${day}/${month}/${year}:${clock} +0000] "${target}" ${answer}`,
  };
}
