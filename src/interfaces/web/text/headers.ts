// The headers that logging libraries print before a message. A row leaves them out, so that it begins with what happened.

import type { Row } from '../../../common/display/line.ts';
import { STAMP, without } from '../../../common/display/line.ts';

const { raw } = String;

/** Only this much of a line is tested, which bounds the backtracking. */
const HEADER_CHARACTERS_MAX = 500;

const TIME = raw`\[?${STAMP}\]?`;
const LEVEL_WORD = '(?:TRACE|DEBUG|FINE|INFO|NOTICE|WARN|WARNING|ERROR|SEVERE|FATAL|CRITICAL)';
const LEVEL = raw`(?:${LEVEL_WORD}|\[ ?${LEVEL_WORD} ?\])`;
/** A thread, an application or the ids of a trace. A thread's name may contain brackets itself. */
const BRACKETS = raw`\[(?:[^[\]\n]|\[[^[\]\n]*\])*\]`;
const CONTEXT = raw`(?:(?:${BRACKETS}|[-|]|\d+(?= )|(?:TID|trace|span)[A-Za-z_]*[:=] ?[\w./-]*(?= )) *){0,6}`;
/** An exception's name belongs to the message. */
const CLASS = raw`(?<logger>(?:[\w$]+\.)+[A-Z][\w$]*(?:\.\[[^\s\]]*\])*)(?<!Exception|Error)(?:[:#]\d+)?`;

/** The first that matches wins. The row shows the group `logger` after the message. */
const HEADERS = Object.values({
  klog: raw`[IWEF]\d{4} [\d:.]{8,18} +\d+ [^\s\]]+\] `,
  'Spring Boot': raw`${TIME} +${CONTEXT}${LEVEL} +${CONTEXT}--- (?:\[.*?\] ?)(?<logger>[^\s[]\S*) +: `,
  'Log4j and Logback': `(?:${TIME} +)?${CONTEXT}${LEVEL} *${CONTEXT}${CLASS} *(?:${BRACKETS} *){0,3}(?: --?|[:|] )`,
  'Log4j and Logback, with any name': raw`${TIME} +(?:${BRACKETS} ${LEVEL}|${LEVEL} +${BRACKETS}) +(?<logger>[\w$.:]+) +(?:--?|:) `,
  'Quarkus and WildFly': raw`${TIME} ${LEVEL} +\[(?<logger>[\w$.]+)\] \((?:[^()\n]|\([^()\n]*\))+\) `,
  Tomcat: raw`(?=\d\d-[A-Z])${TIME} ${LEVEL} ${BRACKETS} (?<logger>[\w$]+\.[\w$.<>]+) `,
  ZooKeeper: raw`${TIME} (?:\[myid:\d*\] )?- ${LEVEL} +${BRACKETS} - `,
  "Python's default": raw`${LEVEL_WORD}:(?<logger>[\w.]+):`,
  "Python's cookbook": raw`${TIME} - (?<logger>[\w.]+) - ${LEVEL} - `,
  Loguru: raw`${TIME} \| ${LEVEL} +\| (?<logger>\S+:\d+) - `,
  "zap's console": raw`${TIME}\t[A-Za-z]{4,6}\t(?:(?<logger>[\w.-]+)\t)?\S+\.go:\d+\t`,
  "Rust's tracing": raw`${TIME} +${LEVEL} (?<logger>\w+(?:::\w+)+): `,
  '.NET': raw`(?:${TIME} )?(?:trce|dbug|info|warn|fail|crit): (?<logger>[\w.]+)\[\d+\]\s`,
  NestJS: raw`\[Nest\] \d+ +- [\d/.]+, [\d:]+(?:\s[AP]M)? +[A-Z]+ (?:\[(?<logger>\w+)\] )?`,
  Ruby: raw`[DIWEF], \[${STAMP} #\d+\] +${LEVEL} -- (?<logger>[\w.-]+)?: `,
  Monolog: raw`${TIME} (?<logger>[\w.-]+)\.${LEVEL_WORD}: `,
  Envoy: raw`${TIME}\[\d+\]\[[a-z]+\]\[(?<logger>\w+)\] (?:\[\S+:\d+\] )?`,
  nginx: raw`${TIME} \[[a-z]{4,6}\] \d+#\d+: (?:\*\d+ )?`,
  PostgreSQL: raw`${TIME} \[\d+\] (?:LOG|${LEVEL_WORD}):  `,
  MySQL: raw`${TIME} \d+ \[(?:System|Note|Warning|ERROR)\] (?:\[MY-\d+\] \[\w+\] )?`,
  Redis: raw`\d+:[MSCX] ${TIME} [.*#-] `,
  'a time and a level': raw`${TIME} +(?:[-|] |\[\d+\] )?${LEVEL}:? +(?:[-|] )?`,
}).map((source) => new RegExp(raw`^${source}\s*(?=\S)`));

const ONLY_LEVEL = new RegExp(`^${LEVEL_WORD}$`, 'i');

function headerOf(message: string) {
  const start = message.slice(0, HEADER_CHARACTERS_MAX);
  return HEADERS.find((header) => header.test(start))?.exec(start) ?? null;
}

/** A row whose message has no header. `otherFields` then gives the header's fields, such as the thread. */
export function withoutHeader(row: Row): Row {
  const { message, level, highlights = [] } = row;
  // Without a level in its column, only the header shows it.
  const found = level === undefined ? null : headerOf(message);
  if (found === null) return row;
  const [header] = found;
  const fields = (row.fields ?? []).filter(({ value }) => !value.startsWith(header));
  const logger = found.groups?.logger;
  if (logger !== undefined && !fields.some(({ value }) => value === logger))
    fields.push({ name: 'logger', value: logger });
  // A row must show why it matches, as for the id of a trace in the header.
  const matches = highlights.filter(
    ([from, to = 0]) => to <= header.length && !ONLY_LEVEL.test(header.slice(from, to)),
  );
  if (!fields.some((field) => field.highlights))
    for (const value of new Set(matches.map(([from, to]) => header.slice(from, to))))
      fields.push({ name: 'header', value, highlights: [[0, value.length]] });
  const short = without({ text: message, highlights }, 0, header.length);
  return { ...row, message: short.text, highlights: short.highlights, fields };
}
