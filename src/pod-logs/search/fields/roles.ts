// Which fields of a structured line hold its level, service, message and time.
import type { Level } from '../../../common/contract/search.ts';
import type { Fields } from './json.ts';
import { levelOf, markedLevelOf, numberedLevelOf, syslogLevelOf } from './levels.ts';
import { NameTable } from './name-table.ts';
import { type Surroundings, timeOf } from './times.ts';

/** The names of the fields for each role. An earlier name wins. Those below `body` are for OTLP records whose body is a map. */
const NAMES = {
  level: `level levelname level_name log.level severity severityText severity_text lvl loglevel log_level logLevel Level LogLevel
    @l @level body.level body.severity body.levelname`,
  service: `service service.name service_name serviceName app application app_name appname name container_name
    body.service _service _container_name CONTAINER_NAME SYSLOG_IDENTIFIER _SYSTEMD_UNIT`,
  message: `message msg Message MESSAGE @m @message _msg short_message RenderedMessage @mt MessageTemplate body event log
    body.message body.msg body.event body.log fields.message`,
  time: `time timestamp @timestamp ts Timestamp @t _time datetime timeMillis instant.epochSecond __REALTIME_TIMESTAMP t.$date
    created asctime date body.time body.timestamp body.ts observedTime`,
} as const;

type Role = keyof typeof NAMES;

/** A format whose own level or time would lose to a field of the application's data, or needs another reading. */
interface Dialect {
  readonly level?: string;
  readonly levelOf?: (text: string) => Level | null;
  /** For a line that lacks the field. */
  readonly defaultLevel?: Level;
  readonly time?: string;
  readonly message?: string;
  /** It carries the lines of other programs, and its level may only say which stream they were written to. */
  readonly isTransport?: boolean;
}

/** By a field that shows the format. */
const DIALECTS: Readonly<Record<string, Dialect>> = {
  // Python
  levelname: { level: 'levelname' },
  // zap and go-kit
  caller: { time: 'ts' },
  // Logback's Logstash encoder, and ECS
  '@version': { time: '@timestamp' },
  'ecs.version': { level: 'log.level', time: '@timestamp' },
  // Serilog's compact format
  '@t': { level: '@l', defaultLevel: 'info', time: '@t' },
  // MongoDB and PostgreSQL
  't.$date': { level: 's', levelOf: markedLevelOf, time: 't.$date' },
  error_severity: { level: 'error_severity', levelOf: markedLevelOf },
  // CloudNativePG, whose own level is always info
  'record.error_severity': {
    level: 'record.error_severity',
    levelOf: markedLevelOf,
    message: 'record.message',
  },
  // Envoy and Istio
  response_flags: { time: 'start_time' },
  // journald, GELF, and syslog as Vector parses it
  PRIORITY: { level: 'PRIORITY', levelOf: syslogLevelOf, time: '__REALTIME_TIMESTAMP', isTransport: true },
  short_message: { level: 'level', levelOf: syslogLevelOf, isTransport: true },
  procid: { isTransport: true },
};

interface Known {
  role?: Role;
  rank: number;
  dialect?: Dialect;
  readonly isInBody: boolean;
}

export const NO_RANK = 1000;
const KNOWN = new NameTable<Known>();

function know(name: string, more: Partial<Known>): void {
  KNOWN.set(name, { rank: NO_RANK, isInBody: name.startsWith('body.'), ...KNOWN.get(name), ...more });
}

for (const [mark, dialect] of Object.entries(DIALECTS)) {
  know(mark, { dialect });
  for (const role of ['level', 'time', 'message'] as const) {
    const name = dialect[role];
    if (name !== undefined) know(name, { role });
  }
}
// For `kubernetesLevelOf`.
for (const name of ['v', 'err']) know(name, {});
for (const role of Object.keys(NAMES) as Role[])
  for (const [rank, name] of NAMES[role].split(/\s+/).entries()) know(name, { role, rank });

export const mayBeMessage = (name: string): boolean => KNOWN.get(name)?.role === 'message';
export const mayBeLevel = (name: string): boolean => KNOWN.get(name)?.role === 'level';
export const mayBeTime = (name: string): boolean => KNOWN.get(name)?.role === 'time';

/** The places of fields are -1 if there is none. */
export interface Roles {
  level: Level | null;
  timeMs: number;
  timeField: number;
  serviceField: number;
  serviceRank: number;
  messageField: number;
  readonly isTransport: boolean;
}

export const SERVICE_CHARS_MAX = 256;
const NO_DIALECT: Dialect = {};

/** Among other text, as in `added user name=bob created=1600000000 level=20`, these describe a thing and not the event. */
const describesThing = (name: string, value: string): boolean =>
  name === 'name' ||
  name === 'created' ||
  name === 'date' ||
  (KNOWN.get(name)?.role === 'level' && /^\d/.test(value));

function levelIn(name: string, value: string, dialect: Dialect): Level | null {
  if (name === dialect.level && dialect.levelOf !== undefined) return dialect.levelOf(value);
  return levelOf(value) ?? (name === 'level' ? numberedLevelOf(value) : null);
}

// The known names of the line in `rolesOf`, and their places. Reused, since it runs for every line.
const found: Known[] = [];
const fields: number[] = [];

/** Gives the last value of a field. */
type Read = (name: string) => string | undefined;

const readerOfFound =
  ({ names, values }: Fields, count: number): Read =>
  (name) => {
    for (let at = count - 1; at >= 0; at -= 1)
      if (names[fields[at] as number] === name) return values[fields[at] as number];
    return undefined;
  };

/**
 * Kubernetes' JSON has no level. An info has the verbosity `v`, and an error has none. go-kit's lines differ in their time. The result
 * counts only if `ts` is the time of the line.
 */
export function kubernetesLevelOf(read: Read): Level | null {
  const time = read('ts');
  if (time === undefined || !/^[\d.]+$/.test(time)) return null;
  if (read('msg') === undefined || read('level') !== undefined) return null;
  if (read('v') !== undefined) return 'info';
  return read('caller')?.includes('.go:') || !['', 'null', undefined].includes(read('err')) ? 'error' : null;
}

/** For `rolesOf`, where only the level is needed. */
export const WITHOUT_TIME = { nearMs: 0, zone: null, isTimeFixed: true };

/** The roles among the fields from `from` on. `isTimeFixed` only saves the work of parsing a time: no other role may depend on it. */
export function rolesOf(
  line: Fields,
  from: number,
  around: Surroundings & { readonly isTimeFixed: boolean },
  syntax: 'json' | 'pairs' | 'prose' = 'json',
): Roles {
  const { names, values } = line;
  let dialect = NO_DIALECT;
  let hasOwnMessage = false;
  let count = 0;
  for (let field = from; field < names.length; field += 1) {
    const known = KNOWN.get(names[field] as string);
    if (known === undefined) continue;
    if (syntax === 'prose' && describesThing(names[field] as string, values[field] as string)) continue;
    if (dialect === NO_DIALECT) dialect = known.dialect ?? NO_DIALECT;
    hasOwnMessage ||= known.role === 'message' && !known.isInBody;
    found[count] = known;
    fields[count] = field;
    count += 1;
  }
  const roles: Roles = {
    level: dialect.defaultLevel ?? null,
    timeMs: 0,
    timeField: -1,
    serviceField: -1,
    serviceRank: NO_RANK,
    messageField: -1,
    isTransport: dialect.isTransport === true,
  };
  let levelRank = roles.level === null ? NO_RANK : 0;
  let messageRank = NO_RANK;
  for (let at = 0; at < count; at += 1) {
    const { role, rank: usualRank, isInBody } = found[at] as Known;
    // Beside a message, a body is that of a request.
    if (isInBody && hasOwnMessage) continue;
    const field = fields[at] as number;
    const name = names[field] as string;
    const value = values[field] as string;
    const rank = name === dialect.level || name === dialect.message ? -1 : usualRank;
    if (role === 'level' && rank < levelRank) {
      const level = levelIn(name, value, dialect);
      if (level === null) continue;
      roles.level = level;
      levelRank = rank;
    } else if (role === 'service' && rank < roles.serviceRank) {
      if (value === '' || value.length > SERVICE_CHARS_MAX) continue;
      roles.serviceField = field;
      roles.serviceRank = rank;
    } else if (role === 'message' && rank <= messageRank) {
      roles.messageField = field;
      messageRank = rank;
    }
  }
  const unstated =
    syntax === 'json' && roles.level === null && roles.messageField >= 0
      ? kubernetesLevelOf(readerOfFound(line, count))
      : null;
  if (around.isTimeFixed && unstated === null) return roles;
  let timeRank = NO_RANK;
  for (let at = 0; at < count; at += 1) {
    const { role, rank: usualRank, isInBody } = found[at] as Known;
    if (role !== 'time' || (isInBody && hasOwnMessage)) continue;
    const field = fields[at] as number;
    const rank = names[field] === dialect.time ? -1 : usualRank;
    const timeMs = rank < timeRank ? timeOf(values[field] as string, around) : null;
    if (timeMs === null) continue;
    roles.timeMs = timeMs;
    roles.timeField = field;
    timeRank = rank;
  }
  if (unstated !== null && names[roles.timeField] === 'ts') roles.level = unstated;
  return roles;
}
