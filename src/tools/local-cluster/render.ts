// Renders events as lines for a terminal: the time, the process, and what happened. Each process has its own colour.
import { styleText } from 'node:util';
import { grouped, oneLine } from '../../common/lib/text.ts';
import { ERROR_LEVEL, type ReadyEvent, type StackEvent, WARN_LEVEL } from './events.ts';

type Style = Parameters<typeof styleText>[0];

const LOGGER_STYLES = ['cyan', 'green', 'magenta', 'blue', 'yellow', 'cyanBright', 'greenBright'] as const;
const NAME_WIDTH = 9;
/** Acknowledgements are only shown if they took longer or several attempts: otherwise the record's line is enough. */
const SLOW_MS = 250;
const MAX_VALUE_CHARS = 200;
/** Of the time and the name before each text. */
const PREFIX_CHARS = 12 + 2 + NAME_WIDTH + 1;
/** dlog tries the next URL while a logger restarts. More URLs would not fit into a line. */
const DLOG_URLS = 2;

export const KEYS = 'k kill the leader · t transfer leadership · p freeze or resume · q quit';

export interface RenderOptions {
  readonly colour: boolean;
  /** Whether keys are read, and therefore explained. */
  readonly keys: boolean;
  /** Show every line of the processes, not only warnings and errors. */
  readonly verbose: boolean;
  /** The command that runs dlog in any directory. */
  readonly dlog?: string;
  /** Width of the terminal, to which records are cut. */
  readonly columns?: () => number;
  readonly now?: () => Date;
}

/** Returns the text of an event, which is empty for events that are not shown. A record may stand for `records` of them, as the last. */
export type Render = (event: StackEvent, records?: number) => string;

export function renderer({
  colour,
  keys,
  verbose,
  dlog = 'dlog',
  columns = () => Number.POSITIVE_INFINITY,
  now = () => new Date(),
}: RenderOptions): Render {
  const paint: Paint = (style, text) => (colour ? styleText(style, text, { validateStream: false }) : text);
  const line = (id: string, text: string): string => {
    const time = now().toTimeString().slice(0, 8) + now().toISOString().slice(19, 23);
    return `${paint('dim', time)}  ${paint(styleOf(id), id.padEnd(NAME_WIDTH))} ${text}\n`;
  };
  let stopping = false;
  return (event, records = 1) => {
    if (event.event === 'ready') return banner(event, paint, keys, dlog);
    stopping ||= event.event === 'stopping';
    if (!verbose && !isNews(event, stopping)) return '';
    const shown =
      event.event === 'record'
        ? recordText(event, records, columns() - PREFIX_CHARS, paint)
        : textOf(withSafeTexts(event), paint);
    return shown === null ? '' : line('id' in event ? event.id : 'stack', shown);
  };
}

/** Names and messages come from other processes, and may repeat what their clients have sent. */
const withSafeTexts = <Event extends StackEvent>(event: Event): Event =>
  Object.fromEntries(
    Object.entries(event).map(([name, value]) => [name, typeof value === 'string' ? oneLine(value) : value]),
  ) as Event;

type LogEvent = Extract<StackEvent, { event: 'log' }>;

/** Whether to show an event without `--verbose`. While everything is stopped, warnings are expected. */
function isNews(event: StackEvent, stopping: boolean): boolean {
  if (event.event === 'exit') return !stopping || (event.code !== 0 && event.signal !== 'SIGTERM');
  if (event.event !== 'log') return true;
  return event.level >= ERROR_LEVEL || (event.level >= WARN_LEVEL && !event.attempt && !stopping);
}

function styleOf(id: string): Style {
  const number = /^logger-(\d+)$/.exec(id)?.[1];
  return number === undefined ? 'gray' : (LOGGER_STYLES[Number(number) % LOGGER_STYLES.length] ?? 'gray');
}

type Paint = (style: Style, text: string) => string;

type RecordEvent = Extract<StackEvent, { event: 'record' }>;

function textOf(event: Exclude<StackEvent, ReadyEvent | RecordEvent>, paint: Paint): string | null {
  switch (event.event) {
    case 'leader':
      return paint(['bold', 'green'], `★ leads in epoch ${event.epoch}`);
    case 'takeover':
      return paint('green', takeoverText(event));
    case 'sent':
      return sentText(event, paint);
    case 'log':
      return logText(event, paint);
    case 'exit':
      return event.code === 0
        ? paint('dim', 'ended')
        : paint(['bold', 'red'], `✗ ended (${event.signal ?? `code ${event.code}`})`);
    case 'restarted':
      return `started again, pid ${event.pid}`;
    case 'killed':
      return paint(['bold', 'red'], `SIGKILL to pid ${event.pid}`);
    case 'paused':
      return paint(['bold', 'yellow'], `SIGSTOP to pid ${event.pid}: frozen until you press p again`);
    case 'resumed':
      return paint(['bold', 'yellow'], `SIGCONT to pid ${event.pid}: resumed`);
    case 'transfer':
      return paint('bold', `transfers leadership to ${event.to}, epoch ${event.epoch}`);
    case 'note':
      return event.message;
    case 'stopping':
      return `stopping: ${event.reason}`;
    case 'stopped':
      return 'all processes have exited';
  }
}

const CAUSES: Readonly<Record<string, string>> = {
  transfer: 'transferred leadership',
  shutdown: 'was stopped',
  unfit: 'handed over',
  'connection-lost': 'lost: connection closed',
  silent: 'lost: no heartbeats',
  'stepped-down': 'gave up leadership',
};

function takeoverText({
  previous,
  reason,
  withoutLeaderMs,
  withoutWritesMs,
}: Extract<StackEvent, { event: 'takeover' }>): string {
  const writes = withoutWritesMs === null ? 'writes again' : `writes again after ${withoutWritesMs} ms`;
  const leaderless = withoutLeaderMs === null ? '' : `, no leader for ${withoutLeaderMs} ms`;
  return `${writes}${leaderless} (${previous} ${CAUSES[reason] ?? reason})`;
}

/** Fits into `columns`, because wrapped records would fill the screen. */
function recordText(
  { topic, partition, offset, value, base64 }: RecordEvent,
  records: number,
  columns: number,
  paint: Paint,
): string {
  const count = records === 1 ? '' : `… ${grouped(records)} records up to `;
  const position = `${count}${oneLine(topic ?? '')}${partition === undefined ? '' : `/${partition}`}#${offset} `;
  const text = base64 ? `base64 ${value}` : value;
  const room = Math.max(1, Math.min(MAX_VALUE_CHARS, columns - position.length));
  return paint('dim', position) + oneLine(text.length > room ? `${text.slice(0, room - 1)}…` : text);
}

function sentText(event: Extract<StackEvent, { event: 'sent' }>, paint: Paint): string | null {
  const { message, attempts, ms } = event;
  if (attempts === 1 && ms < SLOW_MS) return null;
  const tried = attempts === 1 ? '' : ` and ${attempts} attempts`;
  return paint('yellow', `${message} took ${Math.round(ms)} ms${tried}`);
}

function logText({ level, message }: LogEvent, paint: Paint): string {
  if (level >= ERROR_LEVEL) return paint('red', message);
  return paint(level >= WARN_LEVEL ? 'yellow' : 'dim', message);
}

function banner(
  { loggers, producer, consul, data }: ReadyEvent,
  paint: Paint,
  keys: boolean,
  dlog: string,
): string {
  const row = (name: string, address: string, more = ''): string =>
    `  ${paint(styleOf(name), name.padEnd(NAME_WIDTH))} ${oneLine(address)}${paint('dim', more)}\n`;
  const pidOf = (pid: number | null): string => (pid === null ? '' : `  pid ${pid}`);
  const urls = loggers.slice(0, DLOG_URLS).map(({ api }) => api);
  return [
    `\n  Status page: ${paint(['bold', 'underline'], `${urls[0]}/`)}\n\n`,
    ...loggers.map(({ id, api, kafka, pid }) => row(id, api, `  Kafka ${kafka}${pidOf(pid)}`)),
    producer ? row('producer', `${producer.url}/metrics`, pidOf(producer.pid)) : '',
    row('consul', consul.address, pidOf(consul.pid)),
    row('data', data),
    '\n  Try in another terminal:\n',
    `    export DLOG_URL=${urls.join(',')}\n`,
    `    ${dlog} tail --follow\n`,
    `    ${dlog} produce hello\n`,
    keys ? `\n  ${KEYS}\n` : '',
    '\n',
  ].join('');
}
