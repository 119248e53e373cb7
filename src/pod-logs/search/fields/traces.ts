// Stack traces: which of them show a failure that nothing caught, and which exception they name. test/fixtures/traces has real ones.
import type { Level } from '../../../common/contract/search.ts';

const { raw } = String;
const anyOf = (patterns: Record<string, string>): string => Object.values(patterns).join('|');

/** How a runtime begins to report a crash. Every line is tested, so each of these fails within a few characters. */
const CRASH = anyOf({
  "Go's HTTP server": raw`(?:[\d/]{10} [\d:.]{8,15} (?:INFO )?)?http2?: panic serving `,
  Rust: raw`\n?thread '[^'\n]*' (?:\(\d+\) )?(?:panicked at|has overflowed)|fatal runtime error: `,
  Python: raw`Fatal Python error: |Exception in thread | +\+ Exception Group Traceback`,
  'C and C++': raw`terminate called |(?:free|malloc|realloc)\(\): |double free or |\*\*\* .* \*\*\*: terminated`,
  'a shell': raw`(?:Segmentation fault|Aborted|Bus error|Illegal instruction)(?: \(core dumped\))?$`,
});
/** These need a longer look, which only lines without a level get. */
const FAILURE = anyOf({
  'an assertion of glibc or musl': raw`\S+: \S+:\d+: .{1,1024}: Assertion .{1,1024}' failed\.$|Assertion failed: `,
  Ruby: raw`\S+:\d+:in .* \([A-Z][\w:]*\)(?:\n|$)`,
  'Node.js': raw`\S+:\d+\n.*\n[ \t]*\^`,
});
const IS_CRASH = new RegExp(`^(?:${CRASH})`);
const IS_FAILURE = new RegExp(`^(?:${FAILURE})`);
const ANY_TRACE = /\n(?:Traceback \(most|goroutine \d+ \[running|[ \t]+at \S.*:\d+\)?(?:\n|$))/;
/** A shipper has joined this to an unrelated line. Python's trace begins where the exception was caught, so here nothing did. */
const JOINED_CRASH = /\nTraceback \(most recent call last\):\n.*, in (?:<module>|_run_module_as_main)\n/;

/** Raises the level of a crash to error. A warning has chosen to quote its trace, and keeps its level. */
export function levelWithTrace(level: Level | null, text: string): Level | null {
  if (level === 'warn' || level === 'error' || level === 'fatal') return level;
  const hasTrace = text.includes('\n') && (level === null ? ANY_TRACE : JOINED_CRASH).test(text);
  return hasTrace || IS_CRASH.test(text) || (level === null && IS_FAILURE.test(text)) ? 'error' : level;
}

/** Each ends where its frame does, because a logger may append its own pairs. So may a line that only begins like a frame. */
const FRAME = new RegExp(
  `\n(?:${anyOf({
    "Python's source lines, also in a group or from loguru": raw`(([ |]{0,64})[ >] File "[^"\n]*", line \d+(?:, in .*)?\r?\n)\2 {3}.*(?:\r?\n\2 {3}.*)*`,
    'a name with spaces in Kotlin or Node.js': raw`[ \t]+at [A-Za-z][^\s=.]*\.[^\s=(]+ .*\([^\s()=]+\.\w+(?::\d+){1,2}\)$`,
    'the source line of Node.js': raw`(?<=^[^\s=]+:\d+\r?\n).*(?=\r?\n[ \t]*\^)`,
    Go: raw`\t\S+\.(?:go|s):\d+(?: (?:\+|[fs]p=|pc=)0x[\da-f]+)+`,
    'the strings that a call in PHP got': raw`#\d+ \S+\(\d+\): [^\s(]+\(.*?'(?:, [^'=\n]*)?\)(?!\S)`,
  })})`,
  'gm',
);

/** Where the frames of a stack trace may have what looks like a pair. The first line of a text is no frame. */
export function framesIn(text: string): { from: number; to: number }[] {
  const lines = `\n${text}`;
  const frames = [];
  for (let found = FRAME.exec(lines); found !== null; found = FRAME.exec(lines)) {
    const { 0: frame, 1: location = '', index } = found;
    if (index > 0 || location !== '')
      frames.push({ from: index + location.length, to: index + frame.length - 1 });
  }
  return frames;
}

/** loguru puts an empty line after each frame. */
const AFTER_PYTHON_FRAME =
  /^(?: +\| )? {2}.*\n\n?(?: +\| )?(?!Traceback|During handling|The above exception)(\w.*)/gm;
const EXCEPTION = new RegExp(
  anyOf({
    'Java, .NET and Node.js': raw`^[ \t]*(?:---> |\[cause\]: |Exception in thread "[^"\n]*" |Unhandled exception\. )?([\w$.]*(?:Error|Exception|Rejection)(?:(?::| \[| \().*)?)$`,
    'a cause in Java, and the message in Rust and C++': raw`^(?:Caused by: |thread '.*:\n| +what\(\): +)(.+)`,
  }),
  'gm',
);

/** The exception that a text of several lines names. For a chain, that is `FIRST CAUSE -> LAST EFFECT`. */
export function exceptionIn(text: string): string | null {
  const python = text.indexOf('Traceback (most recent call last):');
  const found =
    python < 0 ? [...text.matchAll(EXCEPTION)].reverse() : text.slice(python).matchAll(AFTER_PYTHON_FRAME);
  const chain = Array.from(found, (groups) => (groups[1] ?? groups[2]) as string);
  return chain.length === 0 ? null : [...new Set([chain[0], chain.at(-1)])].join(' -> ');
}
