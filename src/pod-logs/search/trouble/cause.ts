// Chooses the lines that say why a program fails. Many programs give their errors no level, so the words of a line count too.
// The stored levels stay as they are.
import type { TroubleRow } from '../../../common/contract/trouble.ts';
import { clipped, type Line } from './lines.ts';
import { MINUTE_MS, SECOND_MS } from './timeline.ts';

export type Cause = Required<Pick<TroubleRow, 'cause'>> & Pick<TroubleRow, 'example'>;

/** These say that something has failed. */
const FAILURE_WORDS = "failed|failure|fatal|panic|exception|cannot|can't|could not|couldn't|unable";
/** These say that something is missing which the program needs. Neither load nor a user's mistake explains them. */
const OUTAGE_WORDS =
  'connection refused|unreachable|unavailable|no such host|no route to|no space|too many clients|too many connections|too many open|ECONNREFUSED|ENOTFOUND';
/** These also say why. */
const REASON_WORDS = `${OUTAGE_WORDS}|refused|denied|forbidden|unauthorized|timed out|deadline exceeded|no such|ETIMEDOUT`;
/** Healthy programs write these too, so they count only among the last lines before a crash. */
const CRASH_REASON_WORDS =
  "not (?:found|set|defined|permitted|exist|valid)|can't|couldn't|missing|invalid|unknown|unrecognized|undefined|unbound|unexpected|required|in use|out of|too many|expired";

/** A word does not count as the name of a setting or a counter, as in `failed=0`, `0 failed` and `--fatal-warnings`. */
const anyWordOf = (words: string): RegExp =>
  new RegExp(
    String.raw`(?<!\b(?:0|no) |[-/.])\b(?:${words})\b(?![-/]|\.\w|"?[=:] ?(?:0|false|null|<nil>)(?![\w.]))`,
    'i',
  );

const FAILURE = anyWordOf(`${FAILURE_WORDS}|${REASON_WORDS}|timeout(?![=:])`);
const ERROR = anyWordOf('[a-z]*error');
const OUTAGE = anyWordOf(OUTAGE_WORDS);
/** It tells what will fail one day. */
const NOTICE = /deprecat|\bwill (?:\w+ )?(?:be|become) (?:removed|fatal|an error)/i;
const REASON = anyWordOf(`${REASON_WORDS}|${CRASH_REASON_WORDS}`);
/** In an access log that has no known format, such as those of Django, morgan, Gin, Rails and PHP, or in a sentence. */
const FAILED_REQUEST =
  /(?:\b[A-Z]{3,7} \/\S*(?: HTTP\/[\d.]+"?)?(?: ->?)?|\||\bCompleted) +50[0234](?!\S)|\b(?:code|status|HTTP):? 50[0234]\b| \[50[0234]\]:? [A-Z]{3,7} \//;
/** A program that refuses its arguments prints its help, which may have any word. */
const HELP = /^(?:usage|options|flags)\b/i;

export const COMPLAINT_WORDS = `error|timeout|${FAILURE_WORDS}|${REASON_WORDS}`;

const isError = ({ level }: Line): boolean => level === 'error' || level === 'fatal';

/** Whether its text speaks of a failure. The name of its level does not count. */
export const speaksOfFailure = ({ text, error, level }: Line): boolean =>
  !NOTICE.test(text) &&
  (error !== '' || FAILURE.test(text) || FAILED_REQUEST.test(text) || (level === null && ERROR.test(text)));

/** "503 Service Unavailable" in an access log is only the name of a status. */
export const isOutage = ({ text }: Line): boolean =>
  OUTAGE.test(text) && !NOTICE.test(text) && !FAILED_REQUEST.test(text);

/** A client has hung up, as probes and scanners do, or has asked for a file that is not there. */
export const isClientsFault = ({ text }: Line): boolean =>
  /handshake error from|rejected connection|\bclient (?:\w+ )?(?:closed|disconnected|aborted)|from client\b|context cancell?ed|no such file.*\bclient: /i.test(
    text,
  );

/** The peer works, but was slow or had another writer. The next attempt usually succeeds. */
export const isTransient = ({ text }: Line): boolean =>
  /\bread timed? ?out|\bconflict\b|has been modified|deadlock detected|throttl|too many requests/i.test(text);

const shownOf = ({ text, details }: Line): string => (details ? clipped(`${text} (${details})`) : text);

export const causeOf = (line: Line): Cause => ({
  cause: line.text ? shownOf(line) : clipped(line.example.line),
  example: line.example,
});

/** How much a line says about a failure. An aside has a level below error. */
const WEIGHT = { nothing: 0, aside: 1, error: 2, reason: 3, exception: 4 } as const;

function weightOf(line: Line): number {
  if (HELP.test(line.text)) return WEIGHT.nothing;
  const hasReason = REASON.test(line.text);
  if (line.level !== null && !isError(line))
    return hasReason || speaksOfFailure(line) ? WEIGHT.aside : WEIGHT.nothing;
  if (line.error !== '') return WEIGHT.exception;
  if (hasReason) return WEIGHT.reason;
  return isError(line) || speaksOfFailure(line) ? WEIGHT.error : WEIGHT.nothing;
}

/** The newest line of the most frequent pattern, and that of a second frequent one. `lines` has the newest first. */
export function commonCauseOf(lines: readonly Line[]): Cause | null {
  const groups = [...Map.groupBy(lines, ({ pattern }) => pattern).values()];
  const most = Math.max(...groups.map(({ length }) => length));
  const [first, second] = groups
    .filter(({ length }) => 2 * length >= most)
    .sort((one, other) => other.length - one.length)
    .map(([newest]) => newest as Line)
    .sort((one, other) => weightOf(other) - weightOf(one));
  if (first === undefined) return null;
  return second === undefined || most === 1 ? causeOf(first) : causeOfAll([first, second], first);
}

const causeOfAll = (lines: readonly Line[], { example }: Line): Cause => ({
  cause: [...new Set(lines.map(shownOf))].join('\n'),
  example,
});

/** Lines that a program writes at once. */
const AT_ONCE_MS = 200;
/** The lines of one failure, as it passes through the layers of a program. */
const BURST_MS = 5 * SECOND_MS;
/** A program that has gone on writing for so long has survived an error. */
const SURVIVED_MS = 5 * MINUTE_MS;
const LAST_LINES = 3;
const REPORT = { linesMin: 8, msMax: 30 * SECOND_MS } as const;

/** It is empty, ends with a colon, is plain text that names no reason, or is an exception, whose message may go on. */
const isHeading = (line: Line): boolean =>
  /(?:^|:)$/.test(line.text) ||
  line.hasTrace ||
  (weightOf(line) === WEIGHT.error && !line.text.includes(': ') && line.text === line.example.line.trim());

/** Joins an error that only announces its text, as Spring Boot's report does, with the lines of that text. */
function withReportsJoined(lines: readonly Line[]): Line[] {
  const joined: Line[] = [];
  let isOpen = false;
  for (const line of lines) {
    const head = joined.at(-1);
    if (head && isOpen && !line.statesLevel && line.timeMs - head.timeMs <= AT_ONCE_MS)
      joined[joined.length - 1] = { ...head, text: clipped(`${head.text} ${line.text}`.trim()) };
    else {
      joined.push(line);
      isOpen = weightOf(line) >= WEIGHT.error && isHeading(line);
    }
  }
  return joined.filter(({ text }) => text !== '');
}

/** No list has every word of failure. So any line may give the reason, unless its level says that all is well. */
const mayGiveReason = (line: Line): boolean =>
  line.level === null || line.level === 'warn' || weightOf(line) > WEIGHT.nothing;

/** Of the errors of one failure. */
function mostTellingOf(burst: readonly Line[]): Line {
  const most = Math.max(...burst.map(weightOf));
  const telling = burst.filter((line) => weightOf(line) === most);
  // Of several errors without a reason, the first tends to be the cause and the others its effects.
  return (most > WEIGHT.error ? telling.at(-1) : telling[0]) as Line;
}

/**
 * The lines that lead to an error without a reason. Programs warn before they give up. Shells and build tools only report that a step
 * has failed, right after that step has said why.
 */
function leadingTo(error: Line, lines: readonly Line[]): Line[] {
  const isNear = ({ statesLevel, timeMs }: Line): boolean =>
    !statesLevel
      ? !error.statesLevel && error.timeMs - timeMs <= AT_ONCE_MS
      : error.timeMs - timeMs <= BURST_MS;
  return lines
    .slice(0, lines.indexOf(error))
    .filter(isNear)
    .slice(1 - LAST_LINES);
}

/**
 * The error that began a long report, whose other lines mean little by themselves. Those are further errors, or lines without a level
 * that start right after an error. Undefined if they are few, or if the first is one of many like it.
 */
function beginOfReport(written: readonly Line[], lastError: Line): Line | undefined {
  let report: Line[] = [];
  for (const [at, line] of written.entries()) {
    const last = report.at(-1);
    const pauseMs = line.timeMs - (last?.timeMs ?? 0);
    if (line.statesLevel && isError(line)) {
      if (pauseMs > BURST_MS) report = [];
      report.push(line);
    } else if (last && !line.statesLevel && last === written[at - 1])
      if (pauseMs <= (last.statesLevel ? AT_ONCE_MS : REPORT.msMax)) report.push(line);
  }
  const first = report.find(({ text }) => text !== '');
  if (first === undefined || lastError.timeMs - first.timeMs > REPORT.msMax) return undefined;
  const patterns = Map.groupBy(report, ({ pattern }) => pattern);
  return patterns.size >= REPORT.linesMin && patterns.get(first.pattern)?.length === 1 ? first : undefined;
}

/**
 * The last error of a run, else its last lines. Null if it printed nothing. The last error is often a mere "exiting", so the most
 * telling line of its burst comes before it. `written` has the oldest first.
 */
export function crashCauseOf(written: readonly Line[]): Cause | null {
  const lines = withReportsJoined(written);
  const last = lines.at(-1);
  if (last === undefined) return null;
  const notable = lines.filter((line) => last.timeMs - line.timeMs <= SURVIVED_MS && mayGiveReason(line));
  const lastWords = notable.filter(({ timeMs }) => last.timeMs - timeMs <= BURST_MS);
  const errors = notable.filter((line) => weightOf(line) >= WEIGHT.error);
  const lastError = errors.at(-1);
  if (lastError === undefined) {
    const shown = [...new Set([...lastWords, last])];
    const { cause } = causeOfAll((lastWords.length > 0 ? shown : lines).slice(-LAST_LINES), last);
    return { cause: `Its last lines: ${cause}`, example: last.example };
  }
  const burst = errors.filter(({ timeMs }) => lastError.timeMs - timeMs <= BURST_MS);
  const best = mostTellingOf(burst);
  const begin = weightOf(best) < WEIGHT.exception ? beginOfReport(written, lastError) : undefined;
  if (begin !== undefined) {
    // A word of failure within a report means nothing, unless the program ends with it.
    const isLast = lastError.example === written.at(-1)?.example;
    const isTelling = lastError.example !== begin.example && (lastError.statesLevel || isLast);
    return causeOfAll(isTelling ? [begin, lastError] : [begin], begin);
  }
  const before = weightOf(best) === WEIGHT.error ? leadingTo(best, notable) : [];
  const other = best === lastError ? burst.findLast(({ text }) => text !== best.text) : lastError;
  // Without a level, the words alone have chosen, and the fatal line may have none of them.
  const ending = best.statesLevel ? undefined : lastWords.at(-1);
  return causeOfAll(
    [best, ...before, other, ending].filter((line) => line !== undefined),
    best,
  );
}
