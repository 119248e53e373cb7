// Formats whose lines vary as those of real clusters do. Several of their parts vary independently, so the index gets large dictionaries
// and many rare columns, which the formats of formats.ts spare it.
import type { Random } from '../../support/random.ts';
import type { Request } from './formats.ts';
import type { Message } from './programs.ts';

type Writer = (message: Message, time: string, request: Request, random: Random) => Message;

const NOUNS =
  `order cart item user search payment session image invoice refund parcel coupon review account tenant quota lease
  shard upload template campaign plan report export job queue index policy role route price stock`.split(
    /\s+/,
  );
const BROWSERS = [
  'Mozilla/5.0 (X11; Linux x86_64; rv:#.0) Gecko/20100101 Firefox/#.0',
  'Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/#.0.0.0 Safari/537.36',
  'Mozilla/5.0 (Linux; Android 15) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/#.0.0.0 Mobile Safari/537.36',
  'shop-app/#.2 (iPhone)',
  'curl/8.#.0',
];
const METHODS = ['GET', 'POST', 'PUT', 'DELETE'];
const STATUSES = [200, 200, 200, 201, 304, 404, 401, 429, 500, 503];
const CLIENTS = 50_000;
const STACK_FRAMES = 25;

const agentOf = (random: Random): string =>
  random.zipf(BROWSERS).replaceAll('#', `${100 + random.below(40)}`);
const digestOf = (random: Random): string => Array.from({ length: 8 }, () => random.hex()).join('');

/** A few clients send most requests. */
function clientOf(random: Random): string {
  const number = Math.imul(Math.floor(CLIENTS ** random.next()), 0x9e3779b1);
  return [20 + ((number >>> 24) % 180), (number >>> 16) & 0xff, (number >>> 8) & 0xff, number & 0xff].join(
    '.',
  );
}

function pathOf(random: Random): string {
  const id = random.chance(0.5) ? random.uuid() : random.below(1_000_000);
  const query = random.chance(0.3) ? `?sort=${random.zipf(NOUNS)}&page=${random.below(30)}` : '';
  return `/api/${random.zipf(NOUNS)}s/${id}${query}`;
}

/** The access log of ingress-nginx. */
const ingress: Writer = (_, time, { traceId }, random) => {
  const [day, month, year, clock] = new Date(time).toUTCString().slice(5).split(' ');
  const [status, sizeBytes, seconds] = [
    random.zipf(STATUSES),
    random.below(50_000),
    random.below(900) / 1000,
  ];
  const asked = `"${random.zipf(METHODS)} ${pathOf(random)} HTTP/2.0" ${status} ${sizeBytes} "-" "${agentOf(random)}"`;
  const upstream = `[web-${random.zipf(NOUNS)}-80] [] 10.42.${random.below(4)}.${random.below(80)}:8080`;
  const head = `${clientOf(random)} - - [${day}/${month}/${year}:${clock} +0000]`;
  return { level: null, text: `${head} ${asked} ${upstream} ${sizeBytes} ${seconds} ${status} ${traceId}` };
};

/** JSON with an object in it, and with ids under many names. */
const nested: Writer = ({ level, text }, time, { traceId, user }, random) => {
  const own = { [`${random.zipf(NOUNS)}_${random.zipf(['id', 'ref', 'key', 'owner'])}`]: random.uuid() };
  const req = {
    method: random.zipf(METHODS),
    url: pathOf(random),
    ip: clientOf(random),
    agent: agentOf(random),
  };
  const fields = { level: level ?? 'info', time, trace_id: traceId, user, ...own, req, msg: text };
  return { level: fields.level, text: JSON.stringify(fields) };
};

/** klog, as a controller writes it. A digest is longer than a trace id. */
const controller: Writer = ({ level, text }, time, { id }, random) => {
  const own = level === 'warn' || level === 'error' ? level : 'info';
  const head = `${own[0].toUpperCase()}${time.slice(5, 7)}${time.slice(8, 10)} ${time.slice(11, -1)}000       1`;
  const image = random.chance(0.2) ? ` image="sha256:${digestOf(random)}"` : '';
  const place = `${random.zipf(NOUNS)}.go:${100 + random.below(8)}`;
  return { level: own, text: `${head} ${place}] ${JSON.stringify(text)} reconcileID="${id}"${image}` };
};

/** Java's text, with a stack trace after each error. */
const java: Writer = ({ level, text }, time, { traceId }, random) => {
  const own = level ?? 'info';
  const first = random.below(NOUNS.length - STACK_FRAMES);
  const frames = NOUNS.slice(first, first + (own === 'error' ? STACK_FRAMES : 0)).map(
    (noun) => `\n\tat com.example.${noun}.Handler.handle(Handler.java:${10 * noun.length})`,
  );
  const head = `${time} ${own.toUpperCase()} 1 --- [exec-${random.below(10)}] [${traceId}]`;
  return { level: own, text: `${head} com.example.Service : ${text}${frames.join('')}` };
};

export const VARIED_FORMATS = { ingress, nested, controller, java };
