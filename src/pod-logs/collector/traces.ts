// What the stack traces of common languages look like. join.ts uses these tests to put their lines together.
import { startsLike } from './indented.ts';

const { raw } = String;

const JAVA = raw`Caused by:|(\w+\.)+[\w$]*(Exception|Error|Throwable)(:| \(|$)`;
const PYTHON_CHAIN = 'During handling of the above exception|The above exception was the direct cause';
const TRACEBACK = raw`Traceback \(most recent call last\):`;

/** The lines of traces that are not indented. */
const UNINDENTED = startsLike(
  JAVA,
  PYTHON_CHAIN,
  '(future|task|handle): <|(Current t|T)hread 0x|Extension modules: |> File "',
  // Go
  raw`goroutine \d+ .*\]:$|\[signal SIG|created by \S+\.|\.\.\.\d+ frames elided`,
  raw`(panic|[\w/%-]+\.\S+)\((0x|\{|\.\.\.|\))`,
  // Rust
  'stack backtrace:$|note: .*RUST_BACKTRACE|fatal runtime error: stack overflow',
  // Node.js
  raw`[\]}]$|Node\.js v\d|Require stack:$|- /\S+\.[cm]?[jt]s$|Emitted 'error' event`,
  raw`-+ Native stack trace|\d+: 0x[\da-f]{6}`,
  // .NET
  '--- End of ',
  // PHP
  raw`Stack trace:$|#\d+ (/\S+\(\d+\): |\[internal function\]|\{main\})`,
);
const INDENTED = startsLike(raw`[\t\f\r ]|(\x1b\[[\d;]*m)+ +at `);
const DATED = startsLike(raw`\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:|[IWEF]\d{4} `);
const BEGINS_TRACEBACK = startsLike(raw`( +\+ Exception Group )?${TRACEBACK}`);

export const isTraceback = (text: string): boolean => BEGINS_TRACEBACK.test(text);

/** Whether a line belongs to the one before it, if it comes in time. Python's trace is first completed by itself. */
export function continuesRecord(line: string): boolean {
  if (line.charCodeAt(0) > 0x20) return !DATED.test(line) && UNINDENTED.test(line);
  return line === '' || (INDENTED.test(line) && !isTraceback(line));
}

const PLACE_OF_CRASH = startsLike(
  raw`(node:\S+|(file://)?/\S+\.[cm]?[jt]s):\d+$`,
  raw`thread '.*panicked at \S+:$`,
);
const ONLY_PYTHON_FRAMES = startsLike(raw`${TRACEBACK}(\n+[ >].*)+\n?$`);
const LINK_OR_MARKS = startsLike(PYTHON_CHAIN, raw`[\t\f\r ]*\^+$`);

/**
 * Any text can follow Python's frames, the link in a chain of its exceptions, the place of Rust's panic, and the file name or the marks
 * with which Node.js begins a crash.
 */
export function awaitsErrorName(record: string): boolean {
  if (!record.includes('\n')) return PLACE_OF_CRASH.test(record);
  if (ONLY_PYTHON_FRAMES.test(record)) return true;
  let end = record.length;
  while (record[end - 1] === '\n') end -= 1;
  const start = record.lastIndexOf('\n', end - 1) + 1;
  return end < record.length && start > 0 && LINK_OR_MARKS.test(record.slice(start, end));
}

const JAVA_MESSAGE = raw`(Exception in thread ".*" |\t*(Caused by|Suppressed): )?([a-z]\w*\.)+[\w$]*(Exception|Error): `;
const HAS_JAVA_MESSAGE = startsLike(raw`(.*\n)*?${JAVA_MESSAGE}`);
const JAVA_MESSAGE_BEFORE_FRAMES = startsLike(raw`([^\t\n].*\n|\n)*?${JAVA_MESSAGE}`);
const LOGGERS_LINE = startsLike(
  raw`[\[ ]?(\d{1,4}[-/:.]\w\w|[IWEF]\d{4} |[A-Z][a-z]{2} +\d\d?,? \d|(time|ts|level)=)`,
  raw`[\[ ]?(TRACE|DEBUG|INFO|WARN|ERROR|FATAL|SEVERE|[\w -]+\] |\x1b|Exception in thread )`,
);

/** Whether no frames follow the last Java exception of a record. Python's exceptions can have such names too, but follow their frames. */
export const endsInJavaMessage = (record: string): boolean =>
  (record.includes('Exception: ') || record.includes('Error: ')) &&
  !record.includes('  File "') &&
  !record.includes('  at ') &&
  HAS_JAVA_MESSAGE.test(record.slice(record.lastIndexOf('\n\t') + 1));

/** A record with frames before its exception is the middle of a chain of causes. */
export const beginsJavaTrace = (record: string): boolean => JAVA_MESSAGE_BEFORE_FRAMES.test(record);

export const hasJavaFrames = (record: string): boolean =>
  record.startsWith('\t') || record.includes('\n\tat ') || record.includes('\n\t... ');

export const beginsLikeEvent = (record: string): boolean => LOGGERS_LINE.test(record) || isTraceback(record);

const FRAMES = startsLike(raw`\t| +at `, JAVA);

export const beginsWithFrames = (record: string): boolean => FRAMES.test(record);
export const hasFrames = (record: string): boolean => /\n[\t\f\r ]*[\t\n\f\r ]at /.test(record);

const IN_MAIN_MODULE = new RegExp(raw`${TRACEBACK}\n[^\n]*, in (<module>|_run_module_as_main)\n`);
const REPORT = startsLike(raw`[WEF]\d{4} `, raw`[^\n]{0,100}\b(?i:warn|warning|error|critical|fatal)\b`);

/** The trace of an uncaught exception begins in the main module, and has nothing to do with the record before it. */
export const isUncaught = (traceback: string, before: string): boolean =>
  IN_MAIN_MODULE.test(traceback) && !REPORT.test(before);
