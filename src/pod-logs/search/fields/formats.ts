// The formats of text lines, as expressions with named groups. A topic's own pattern has the same groups:
//
//   time, or year, month, day, hour and so on   the time
//   level, or syslog's priority                 the level
//   any other                                   a field
//
// A format needs a row only for its fields, or if text.ts does not find its level and time. Of two rows that match, one that
// begins with TIME wins, or else the first. V8 backtracks, so a repetition has a bound, or ends at a character that it cannot take.
// All groups have names, and no field begins or ends within a word: records/sieve.ts relies on that.
import { LOUD_LEVELS } from './levels.ts';
import { CLOCK, type Groups } from './times.ts';

const { raw } = String;

interface Format {
  readonly pattern: RegExp;
}

/** What stands before a line of another program. */
export interface Prefix extends Format {
  /** Its time is when the line was written, with a zone. It wins over a time in plain text. */
  readonly hasExactTime?: boolean;
  /** It is no part of the message of a plain line. */
  readonly isHidden?: boolean;
}

const at = (...parts: string[]): RegExp => new RegExp(`^${parts.join('')}`);

const RFC_3339 = raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:?\d\d)`;
const TIME = raw`(?<time>(?:\d\d\d\d(?:[/-]\d\d[/-])?\d\d(?:T|  ?))?\d\d?:\d\d:\d\d(?:[.,]\d+)?(?!\d)(?:Z| ?[+-][\d:]{2,5}| (?!INFO|WARN|LOG)[A-Z]{3,4})?)`;
const LEVEL = `(?<level>${LOUD_LEVELS})`;
const NO_LEVEL = raw`(?!\[?(?i:${LOUD_LEVELS}|ERR|WRN|INF|DBG)\]?:? )`;
const PID = raw`(?<pid>\d{1,10})`;
const HOST = raw`${NO_LEVEL}(?<hostname>\w[\w.@/:-]{0,255}(?<!:))`;
const TAG = raw`${NO_LEVEL}(?<service>[\w/][^\s:[(]{0,127})(?:\([^\s)]{1,64}\))?`;
const TAG_END = raw`(?:\[${PID}\])?(?: \([^)]{1,128}\))?:(?: |$)`;
const PRIORITY = raw`<(?<priority>\d{1,3})>`;
const quoted = (name: string): string => raw`"(?<${name}>(?:[^"\\]|\\.){0,8192})"`;
const REQUEST = raw`"(?:(?<method>[A-Z]{3,16}) (?<path>[^\s"]{1,8192})(?: (?<protocol>HTTP/[\d.]{1,3}))?|(?:[^"\\]|\\.){0,8192})"`;
const word = (name: string): string => raw`(?<${name}>\S{1,512})`;
const number = (name: string): string => raw`(?<${name}>\d{1,20}|-)`;
/** After a retry, the values of the upstream are lists, which get no fields. */
const INGRESS_NGINX = raw`(?<request_time>\d{1,9}\.\d{3}) \[(?<upstream>[^\]]{0,255})\](?: \[[^\]]{0,255}\] ${word('upstream_host')} \S{1,20} (?<upstream_response_time>[\d.-]{1,13}) ${number('upstream_status')} (?<request_id>\S{1,255})(?!\S))?`;
const TRAEFIK = raw`${quoted('router')} ${quoted('upstream')} (?<duration>\d{1,12}ms)(?!\S)`;
const THREAD = raw`\[ {0,20}(?<thread>[^\]]{1,128})\]`;
const LOGGER = raw`(?<logger>[\w$.]{1,256})(?::\d{1,6})? {0,40}(?: -|:) `;

const PREFIXES: readonly Prefix[] = Object.values({
  'containerd and CRI-O': {
    pattern: at(raw`(?<time>\d{4}-\d\d-\d\dT\S{8,30}) (?<stream>stdout|stderr) [FP] `),
    hasExactTime: true,
    isHidden: true,
  },
  'kubectl logs --prefix': {
    pattern: at(raw`\[pod/(?<pod>[\w.-]{1,253})/(?<container>(?<service>[\w.-]{1,63}))\] `),
  },
  'docker compose logs': {
    pattern: at(NO_LEVEL, raw`(?<container>(?<service>[a-z][\w.-]{0,127}?)(?:[-_]\d{1,4})?) {1,64}\| `),
  },
  'syslog, RFC 5424': {
    pattern: at(
      raw`${PRIORITY}1 (?<time>\S{1,40}) (?<hostname>\S{1,255}) (?<service>\S{1,48}) (?<pid>\S{1,128}) (?<msgid>\S{1,32}) `,
      raw`(?:-|(?:\[(?:[^\]\\]|\\.){1,4096}\]){1,16})(?: \ufeff?|$)`,
    ),
  },
  'syslog, RFC 3164': {
    pattern: at(
      raw`(?:${PRIORITY})?(?<time>[A-Z][a-z]{2} {1,2}\d\d? \d\d:\d\d:\d\d(?:\.\d{1,9})?) (?:${HOST} )?${TAG}${TAG_END}`,
    ),
  },
  // Any sentence after a time could pass for host and tag, so it needs a priority, a process or the kernel.
  'syslog with a full time, as rsyslog and journalctl write it': {
    pattern: at(
      raw`(?=<|\S{20,35} \S{1,255} (?:\S{1,128}\[\d{1,10}\]|kernel|sudo): )`,
      raw`(?:${PRIORITY})?(?<time>${RFC_3339}) ${HOST} ${TAG}${TAG_END}`,
    ),
  },
  'a priority alone': { pattern: at(PRIORITY, '(?:1 )?') },
  // With fewer digits, the time is the program's own.
  '--timestamps of kubectl and Docker': {
    pattern: at(raw`(?=\S{19}\.\d{9}\D|\S{20,35} \{)(?<time>${RFC_3339}) `),
    hasExactTime: true,
  },
});

const FORMATS: readonly Format[] = Object.values({
  'access logs of Apache, nginx, ingress-nginx and Traefik': at(
    raw`(?:(?<vhost>\S+) )?(?<client>\S+) \S+ (?<user>\S+) \[(?<time>[^\]]{19,35})\] ${REQUEST} `,
    raw`(?<status>\d{3}|-) (?<bytes>\d{1,20}|-)(?!\S)(?: ${quoted('referer')} ${quoted('user_agent')}`,
    raw`(?: ${quoted('forwarded_for')}| \d{1,20} (?:${INGRESS_NGINX}|${TRAEFIK}))?)?`,
  ),
  // Istio adds details before the sizes, and addresses at the end.
  'access logs of Envoy and Istio': at(
    raw`\[(?<time>${RFC_3339})\] ${REQUEST} (?<status>\d{1,3}) (?:${word('response_flags')} `,
    raw`(?:(?:${word('response_code_details')} \S{1,512} )?(?:"[^"]{0,512}" )?${quoted('upstream_transport_failure_reason')} )?`,
    raw`${number('bytes_received')} ${number('bytes')} ${number('duration')} ${number('upstream_service_time')} `,
    `${quoted('forwarded_for')} ${quoted('user_agent')} ${quoted('request_id')} ${quoted('host')} ${quoted('upstream_host')}`,
    raw`(?: ${word('upstream')} \S{1,255} \S{1,255} ${word('client')} )?)?`,
  ),
  "HAProxy's logs of HTTP and TCP": at(
    raw`${word('client')} \[(?<time>\d\d/\w{3}/[\d:.]{17})\] (?<frontend>[^\s~]{1,255})~? (?<backend>[^\s/]{1,255})/${word('server')} `,
    raw`(?:-?\d{1,10}/){2,4}\+?${number('duration')} (?:(?:(?<status>\d{3})|-1) )?\+?${number('bytes')} (?:\S{1,255} \S{1,255} )?`,
    raw`(?<termination_state>[\w-]{2,4}) [\d/+]{9,64} [\d/]{3,32}(?:(?: \{[^}]{0,4096}\}){0,2} ${REQUEST})?`,
  ),
  "uvicorn's access log": at(
    raw`(?:${TIME} )?${LEVEL}: {1,8}${word('client')} - ${REQUEST} (?<status>\d{3})(?!\S)`,
  ),
  "Rust's tracing": at(
    raw`(?<time>[\d-]{10}T[\d:]{8}\.\d{6}Z) {1,2}${LEVEL} (?:(?<span>(?:\w{1,128}(?:\{[^}]{0,1024}\})?:){1,16}) )?`,
    raw`(?<target>[a-z]\w{0,127}(?:::\w{1,128}){0,16}): `,
  ),
  "nginx's error log": at(
    raw`${TIME} \[(?<level>[a-z]{4,6})\] ${PID}#\d{1,10}: `,
    raw`(?:.{0,2048}?, client: (?<client>[^,\s]{1,64}), server: (?<server>[^,\s]{0,255})(?![^,\s])`,
    `(?:, request: ${REQUEST})?(?:, upstream: ${quoted('upstream')})?(?:, host: ${quoted('host')})?)?`,
  ),
  "Apache's error log": at(
    raw`\[(?<time>\w{3} \w{3} [ \d]\d [\d:.]{8,15} \d{4})\] \[(?:(?<module>\w{0,64}):)?(?<level>\w{4,6})\]`,
    raw`(?: \[pid ${PID}(?::tid \d{1,20})?\])?(?:[^[]{0,200} \[(?:client|remote) (?<client>[^\]]{1,64})\])?(?: (?<code>AH\d{5}):)?`,
  ),
  'klog and glog': at(
    raw`(?<level>[IWEF])(?<year>\d{4}|\d\d)?(?<month>\d\d)(?<day>\d\d) ${CLOCK}(?: {1,8}\d{1,20} (?<source>[^\s\]]{1,255})\])?`,
  ),
  PostgreSQL: at(
    raw`${TIME}(?: |:\S{0,255}:)\[${PID}(?:-\d{1,10})?\]:? ?(?:\[[\d-]{1,20}\] )?(?:(?<user>[^\s@]{0,64})@(?<database>\S{0,64}) |\S{1,255} )?`,
    raw`(?<level>[A-Z]{3,9}\d?): {2}`,
  ),
  'MySQL and MariaDB': at(
    raw`${TIME} (?:(?<thread>\d{1,20}) )?\[(?<level>System|Note|Warning|ERROR)\](?: \[(?<code>MY-\d{6})\] \[(?<subsystem>\w{1,32})\])?`,
  ),
  'MongoDB before 4.4': at(raw`${TIME} (?<level>[FEWI]|D\d?) {1,2}(?<component>[A-Z_-]{1,16}) {1,10}\[`),
  Redis: at(raw`${PID}:[MSCX] (?<time>\d\d \w{3}(?: \d{4})? [\d:.]{8,12}) (?<level>[.*#-]) `),
  'Log4j and Logback, thread first': at(`${TIME} ${THREAD} ${LEVEL} {1,2}${LOGGER}`),
  'Log4j and Logback, level first': at(`${TIME} {1,2}${LEVEL} {1,2}${THREAD} ${LOGGER}`),
  'Spring Boot': at(
    raw`${TIME} {1,2}${LEVEL} ${PID} --- (?:\[(?<service>[\w.-]{1,64})\] )?${THREAD} ${LOGGER}`,
  ),
  Monolog: at(raw`\[${TIME}\] (?<channel>[\w.-]{1,64})\.(?<level>[A-Z]{4,9}): `),
  PHP: at(
    raw`(?:\[(?<time>[^\]]{20,64})\] )?PHP (?<level>Fatal|Parse|Warning|Notice|Deprecated)(?: error)?:`,
  ),
  '.NET': at(raw`(?:${TIME} )?(?<level>trce|dbug|info|warn|fail|crit): (?<logger>[\w.]{1,256})\[\d{1,10}\]`),
  'a crash of Python, Java, .NET or Go': at(
    raw`(?=Traceback \(most recent call last\):|Exception in thread "|Unhandled exception\. |fatal error: )(?<level>\w{5,9})`,
  ),
  // Node.js shows the line of source first.
  'an exception with its stack trace': at(
    raw`(?:\S{1,512}:\d{1,9}\n.{0,1024}\n[ \t]{0,1024}\^{1,1024}\n{1,2})?`,
    raw`[\w$.]{0,256}(?<level>Error|Exception)(?:[: ].{0,2048})?\n[ \t]{1,8}at `,
  ),
  logrus: at(raw`(?<level>TRAC|DEBU|INFO|WARN|ERRO|FATA|PANI)\[(?<time>[^\]]{4,35})\]`),
  Telegraf: at(`${TIME} (?<level>[DIWE])! `),
  logcat: at(raw`(?<time>\d\d-\d\d [\d:.]{12}) {1,6}(?:${PID} {1,6}\d{1,10} )?(?<level>[VDIWEF])[ /]`),
  Squid: at(raw`(?<time>1\d{9}\.\d{3,9}) `),
  'seconds since 1970 before their date': at(raw`(?:\S+ )?(?<time>1\d{9}) \d{4}[.-]\d\d[.-]\d\d `),
  "a file's name before the line": at(
    raw`(?<file>[\w/.-]{1,255}\.log[^\s:]{0,32}(?::\d\d){0,2})[ :](?=\d{4}-)${TIME}`,
  ),
}).map((pattern) => ({ pattern }));

/** Plain numbers that a format writes in a unit of time. */
export interface Unit {
  readonly fields: readonly string[];
  readonly unit: string;
  /** What shows the format, in text and in JSON: another field of the line, or how the number is written. */
  readonly beside?: string;
  readonly written?: RegExp;
}

export const UNITS: readonly Unit[] = Object.values({
  nginx: {
    fields: ['request_time', 'upstream_response_time', 'upstream_connect_time', 'upstream_header_time'],
    unit: 's',
    written: /^\d+\.\d{3}$/,
  },
  'Envoy and Istio': {
    fields: ['duration', 'upstream_service_time', 'x-envoy-upstream-service-time'],
    unit: 'ms',
    beside: 'response_flags',
  },
  HAProxy: { fields: ['duration'], unit: 'ms', beside: 'termination_state' },
  "Traefik's JSON": {
    fields: ['Duration', 'OriginDuration', 'Overhead'],
    unit: 'ns',
    beside: 'RequestCount',
  },
});

export interface Match<Row> {
  readonly row: Row;
  readonly groups: Groups;
  readonly end: number;
}

const NAMED_GROUP = /\(\?<(\w+)>/g;

const unnamed = (pattern: RegExp): string => pattern.source.slice('^'.length).replace(NAMED_GROUP, '(?:');

/** For lines that match the row. V8 puts named groups into a hash table, which takes longer to fill and to list than the match does. */
function groupReaderOf<Row extends Format>(row: Row): (line: string) => Match<Row> {
  const names = Array.from(row.pattern.source.matchAll(NAMED_GROUP), ([, name]) => name as string);
  const numbered = new RegExp(row.pattern.source.replace(NAMED_GROUP, '('));
  const empty: Groups = Object.fromEntries(names.map((name) => [name, undefined]));
  return (line) => {
    const found = numbered.exec(line) as RegExpExecArray;
    const groups = { ...empty };
    for (let at = 0; at < names.length; at += 1)
      if (found[at + 1] !== undefined) groups[names[at] as string] = found[at + 1];
    return { row, groups, end: found[0].length };
  };
}

/** One expression finds the row, whose empty group is the only one that matches. It reads a leading time once for all rows. */
function matcherOf<Row extends Format>(given: readonly Row[]): (line: string) => Match<Row> | null {
  const time = unnamed(at(TIME));
  const timed = given.filter(({ pattern }) => unnamed(pattern).startsWith(time));
  const others = given.filter((row) => !timed.includes(row));
  const rows = [...timed, ...others];
  const anyOf = (some: readonly Row[], from: number): string =>
    some.map(({ pattern }) => `${unnamed(pattern).slice(from)}()`).join('|');
  const afterTime = timed.length > 0 ? `${time}(?:${anyOf(timed, time.length)})|` : '';
  const anyRow = new RegExp(`^(?:${afterTime}${anyOf(others, 0)})`);
  const readers = rows.map(groupReaderOf);
  return (line) => {
    const group = anyRow.exec(line)?.indexOf('', 1);
    return group === undefined ? null : (readers[group - 1]?.(line) ?? null);
  };
}

export const prefixOf = matcherOf(PREFIXES);
export const formatOf = matcherOf(FORMATS);
