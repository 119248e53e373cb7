// Recognizes lines that name a failure, such as the last line of a traceback. They count as errors.
//
// The rules see the first line of a message, with a placeholder for each word that has a digit.

import type { Level } from '../../../common/contract/search.ts';
import { isLetterAt } from '../words.ts';
import { levelInText } from './levels.ts';
import { isMeasurement, valueStartOf } from './measurements.ts';

const { raw } = String;
const anyOf = (patterns: Record<string, string>): string => `(?:${Object.values(patterns).join('|')})`;

/** The placeholder. */
const N = '\ufffd';
/** The characters of a name, for use in a class. */
const NAME = raw`\w${N}`;
/** At least the longest value that the index stores. */
const LINE_CHARS_MAX = 8192;

/** What may come before the failure. */
export const HEAD = `${anyOf({
  'a part of a time, or an id': `${N}[${N}:./,+-]{0,24} (?:- )?`,
  "a tag, such as Rails' request id": raw`\[[^\]]{0,128}\] {1,2}`,
  'the prefix of docker compose': raw`[${NAME}.-]{1,128} {1,64}\| `,
  'the prefix of syslog': raw`(?:<${N}>)?[A-Z][a-z]{2} {1,2}${N} [${N}:.]{5,7} \S{1,255} \S{1,128}: `,
  'the prefix of journalctl': raw`(?<=${N} )\S{1,255} [^\s[]{1,128}\[${N}\]: `,
})}{0,6}`;
const PACKAGE = raw`(?:Caused by: |Uncaught )?(?:[${NAME}]{1,64}(?:[.$\\]|::)){0,16}`;
const PROGRAM = `[${NAME}./-]{1,256}`;
const SHELL = raw`(?:${PROGRAM}: (?:line )?${N}|(?:/bin/)?(?:ba|da)?sh)`;

/** As in `sync: error: none` and `MeanSquaredError: 0.02`. */
const NO_FAILURE = raw`(?! *(?:(?i:true|false|null|none|nil)|<nil>|<none>|""|''|[{[-]|${N}\.${N}(?:-${N})?)?,?$)`;
/** The name of a setting or of a status, such as `ThrowOnError` or `LastError`. */
const SETTING = raw`(?:No|Last|Has|Is|Ignore|Total|(?:[A-Z]\w{0,63})?On)(?:Error|Exception)`;
const STATISTIC = raw`\w{0,63}(?:Squared|Mean(?:Square|Absolute|AbsolutePercentage|SquaredLog|SquaredLogarithmic)?|Average)Error`;
const NO_CLASS = raw`(?!(?:${SETTING}|${STATISTIC})\b)`;
/** As in `bash: warning: setlocale: …: No such file or directory`. */
const NO_WARNING = raw`(?!(?:[^\s:]{1,256}(?::${N}){0,2}: ){0,2}(?i:warning|warn|notice|note|info|debug): )`;
const CLASS_END = '(?:Error|Exception|Rejection)';
const OTHER_CLASS_END = '(?:error|NotFound|DoesNotExist|Expired|Denied|Refused|Failed|Failure|Fault)';
const ERROR_MODULE = raw`\.(?:exceptions?|errors?|exc)\.`;
/** The texts of the C library. Go writes them in lower case, and also when it only retries. */
const SYSTEM_ERROR =
  '(?:No such file or directory|Permission denied|Operation not permitted|Read-only file system|No space left on device|' +
  'Cannot allocate memory|Too many open files|Address already in use|Connection refused|Exec format error|(?:Is|Not) a directory)';
const NOT_STARTED =
  '(?:no such file or directory|permission denied|exec format error|operation not permitted)';
const SHELL_ERROR = '(?:(?:command )?not found|unbound variable|parameter not set)';
const SIGNAL = '(?:Killed|Segmentation fault|Aborted|Bus error|Illegal instruction)';
const PERL_ERROR = "(?:Can't [a-z]|BEGIN failed--|Illegal division|Undefined subroutine|Died)";
const ERLANG_CRASH = '(?:init terminating in do_boot|Kernel pid terminated|=CRASH REPORT=)';
const REDIS_CRASH = '(?:crashed by signal|ASSERTION FAILED|Guru Meditation)';

/** The pattern follows HEAD. The sign is a part of each match that has no placeholder, and is quick to search for. */
interface Rule {
  readonly pattern: string;
  readonly sign: string;
}

const EXCEPTIONS: Record<string, Rule> = {
  'Python, Java, Ruby, .NET, PHP and JavaScript': {
    pattern:
      PACKAGE +
      NO_CLASS +
      anyOf({
        'with a message': raw`(?:[A-Z]\w{0,127})?${CLASS_END}:(?= )${NO_FAILURE}`,
        'with a code, in Node.js': raw`(?:[A-Z][A-Za-z]{0,127})?${CLASS_END} \[[${NAME}]+\]: `,
        'in Rails or Sinatra, or alone': raw`[A-Z][A-Za-z]{0,127}${CLASS_END}(?: \(| - |$)`,
      }),
    sign: CLASS_END,
  },
  'Python, by the module': {
    pattern: raw`[${NAME}.]{1,256}${ERROR_MODULE}(?:[A-Z]\w{0,127}|${N}): `,
    sign: ERROR_MODULE,
  },
  'Python, by the end of the name': {
    pattern: raw`(?:[${NAME}]{1,64}\.){1,8}\w{0,64}${OTHER_CLASS_END}: (?!${N} )(?=\S+ \S)`,
    sign: `${OTHER_CLASS_END}: `,
  },
  'Rails, by the module': {
    pattern: raw`[A-Z]\w{0,63}(?:::[A-Z]\w{0,63}){1,8} \((?![${N}.]+\)).*\):$`,
    sign: raw`\):$`,
  },
  Elixir: {
    pattern: raw`\*\* \((?:[A-Z][${NAME}.]{0,127}|exit|throw|stop|EXIT from .{1,64})\) `,
    sign: raw`\*\* \(`,
  },
};

const OTHER_FAILURES: Record<string, Rule> = {
  'the GNU convention, as in `psql: error: ` or `a.c:1:19: error: `': {
    pattern: raw`${NO_WARNING}(?:[^\s:]{1,256}(?::${N}){0,2}: ){1,2}(?:fatal )?error:(?= )${NO_FAILURE}`,
    sign: 'error: ',
  },
  'a syntax error': {
    pattern: `${NO_WARNING}(?:${PROGRAM}: ){0,2}(?:line ${N}: )?(?:[Pp]arse|[Ss]yntax) error[: ]`,
    sign: '(?:arse|yntax) error',
  },
  'a failed system call': {
    pattern: raw`${NO_WARNING}${PROGRAM}: (?:.{0,1024}[:\]] )?${SYSTEM_ERROR}\.?$`,
    sign: SYSTEM_ERROR,
  },
  'a container runtime': { pattern: raw`exec \S{1,512}: ${NOT_STARTED}$`, sign: NOT_STARTED },
  'a shell': { pattern: raw`${SHELL}: (?:exec: )?\S{1,512}: ${SHELL_ERROR}$`, sign: SHELL_ERROR },
  'a shell whose child a signal has ended': { pattern: `${SHELL}: +${N} ${SIGNAL}`, sign: SIGNAL },
  'the interpreters of Python and Ruby': {
    pattern: raw`${PROGRAM}: (?:No module named |.* \([A-Z]\w{0,63}Error\)$)`,
    sign: 'No module named|Error',
  },
  Lua: {
    pattern: raw`${PROGRAM}: (?:\S{1,512}\.lua|\(command line\)):${N}: `,
    sign: raw`\.lua:|command line\):`,
  },
  Perl: { pattern: raw`${PERL_ERROR}.* at \S{1,512} line ${N}`, sign: PERL_ERROR },
  Erlang: { pattern: raw`(?:\{")?${ERLANG_CRASH}`, sign: ERLANG_CRASH },
  'npm, make and curl': {
    pattern: raw`npm (?:error|ERR!) |g?make(?:\[${N}\])?: \*\*\* |curl: \(${N}\) `,
    sign: raw`npm |: \*\*\* |curl: `,
  },
  'Redis and Valkey': { pattern: '=== (?:REDIS|VALKEY) BUG REPORT START', sign: ' BUG REPORT START' },
};

/** The highest level of Redis is a warning. */
const CRASH_IN_WARNING: Rule = {
  pattern: `${N}:[MSCX] [${NAME} :.]{8,25} # (?:[A-Za-z]{1,16} [${N}.]{1,8} |=== )?${REDIS_CRASH}`,
  sign: REDIS_CRASH,
};

const matcherOf = (list: readonly Rule[]): RegExp =>
  new RegExp(`^${HEAD}(?:${list.map(({ pattern }) => pattern).join('|')})`);
const signsOf = (list: readonly Rule[]): RegExp => new RegExp(list.map(({ sign }) => sign).join('|'));

const FAILURES = Object.values({ ...EXCEPTIONS, ...OTHER_FAILURES });
const IS_EXCEPTION = matcherOf(Object.values(EXCEPTIONS));
const IS_FAILURE = matcherOf(FAILURES);
const IS_CRASH = matcherOf([CRASH_IN_WARNING]);
const EXCEPTION_SIGNS = signsOf(Object.values(EXCEPTIONS));
const CRASH_SIGNS = signsOf([CRASH_IN_WARNING]);
export const FAILURE_SIGNS = signsOf([...FAILURES, CRASH_IN_WARNING]);

/** A placeholder replaces all of a class name such as `S3Error`. */
const IS_HIDDEN_CLASS = matcherOf([{ pattern: `${PACKAGE}${N}: `, sign: '' }]);
const CLASS_WITH_DIGIT = new RegExp(raw`\d[A-Za-z]{0,127}${CLASS_END}: `);

/** The runtime raises these with a bare key, index or code as the message, as in `KeyError: 0`. */
const BUILT_IN = '(?:Key|Index|Lookup|Value|Type|Assertion|Attribute|Runtime|Range|Argument|OS|IO)Error';
const LABEL_END = `(?:${CLASS_END}|${OTHER_CLASS_END})`;
const AFTER_LABEL = raw`(?:: +| - | \((?:[\w ${N}]{1,32}\): +)?)`;
/** A name and then a value, where an exception has its message. A placeholder may be a number or a word, so measurements.ts decides. */
const MAY_BE_MEASUREMENT = new RegExp(
  raw`^${HEAD}(?:[^\s:]{1,256}: ){0,2}?(?<!(?:Caused by|${LABEL_END}): )(?:[${NAME}]{1,64}\.){0,8}` +
    raw`(?!${BUILT_IN}:)(?:\w{0,127}${LABEL_END}|${N})${AFTER_LABEL}${valueStartOf(N)}`,
);
const LABELLED = new RegExp(raw`([\w.]{0,256}${LABEL_END})${AFTER_LABEL}(.*)`);

/** Redis begins its report with empty lines. */
const FIRST_LINE = new RegExp(raw`^\n{0,2}([^\r\n]{0,${LINE_CHARS_MAX}})`);

export function firstLineOf(message: string): string {
  const isWhole = message.length <= LINE_CHARS_MAX && !message.includes('\n') && !message.includes('\r');
  return isWhole ? message : (FIRST_LINE.exec(message)?.[1] ?? '');
}

export function withPlaceholders(line: string): string {
  let text = '';
  let end = 0;
  for (const { index } of line.matchAll(/\d+/g)) {
    if (index < end) continue;
    let start = index;
    while (isLetterAt(line, start - 1)) start -= 1;
    text += line.slice(end, start) + N;
    end = index;
    while (isLetterAt(line, end)) end += 1;
  }
  return text + line.slice(end);
}

function namesMeasurement(written: string, line: string): boolean {
  const [, label, value] = (MAY_BE_MEASUREMENT.test(line) && LABELLED.exec(written)) || [];
  return label !== undefined && isMeasurement(label, value as string);
}

/** The level is only a word in the exception's message, as in `ImproperlyConfigured: Requested setting DEBUG`. */
function isQuotedLevel(level: Level, line: string): boolean {
  const exception = IS_EXCEPTION.exec(line)?.[0];
  const found = exception === undefined ? null : levelInText(line);
  return found?.level === level && found.at >= (exception as string).length;
}

/** `level` is the one that the line has otherwise. */
export function isFailure(level: Level | null, message: string): boolean {
  if (level === 'info' || level === 'error' || level === 'fatal') return false;
  const signs = level === null ? FAILURE_SIGNS : level === 'warn' ? CRASH_SIGNS : EXCEPTION_SIGNS;
  const written = firstLineOf(message);
  if (!signs.test(written)) return false;
  const line = withPlaceholders(written);
  if (level === 'warn') return IS_CRASH.test(line);
  if (namesMeasurement(written, line)) return false;
  if (level !== null) return isQuotedLevel(level, line);
  return IS_FAILURE.test(line) || (IS_HIDDEN_CLASS.test(line) && CLASS_WITH_DIGIT.test(written));
}
