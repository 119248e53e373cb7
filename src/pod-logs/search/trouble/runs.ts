// Finds what explains a verdict better than its record, which has no log text: the last lines of a run, or the Event behind the message.
import { LIMIT_NOTICE } from '../../../common/contract/notices.ts';
import { HISTORY_MS, type Period } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { CRASHES, OWN_LINES } from './events.ts';
import { type Line, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, SECOND_MS } from './timeline.ts';
import { termOf, type Workload } from './workloads.ts';

const LINES_READ = 60;
const EARLIER_READ = 200;
/** The record of a crash may be stored before the last lines of its run. */
const SETTLING_MS = 10 * SECOND_MS;
const WARNINGS = 'stream:=event AND level:warn';

const dayBefore = (untilMs: number): Period => ({ sinceMs: Math.max(0, untilMs - HISTORY_MS), untilMs });

/** Limits a query to the source that a line has in these fields. Other shippers give their lines neither a pod's id nor a run. */
function within(query: string, { fields }: Line, names: readonly (keyof Line['fields'])[]): string {
  const terms = names.flatMap((name) => {
    const value = fields[name];
    if (value === undefined) return [];
    const isOptional = name === POD_ID_FIELD || name === RUN_FIELD;
    return isOptional ? `(${termOf(name, value)} OR NOT ${name}:*)` : termOf(name, value);
  });
  return [query, ...terms].join(' AND ');
}

/** The last lines of the run that `end` names, the oldest first. */
async function* runOf(scans: Scans, workload: Workload, end: Line): Sliced<Line[]> {
  const query = within(OWN_LINES, end, ['pod', 'container', POD_ID_FIELD, RUN_FIELD]);
  const newestOf = (limit: number, query: string, period: Period): Sliced<Line[]> =>
    scans.newest(limit, { workload, query, period, isWhole: true });
  const lines = yield* newestOf(LINES_READ, query, dayBefore(end.timeMs + SECOND_MS));
  // A long report or a noisy shutdown may follow the error.
  if (lines.length === LINES_READ) {
    const oldestMs = lines.at(-1)?.timeMs ?? 0;
    const before = { sinceMs: oldestMs - MINUTE_MS, untilMs: oldestMs + 1 };
    const errors = yield* newestOf(EARLIER_READ, `${query} AND level:>=error`, before);
    // Lines without a level may be the rest of that error's report.
    const begin = lines.some(({ statesLevel }) => statesLevel)
      ? undefined
      : errors.find((one) => one.statesLevel);
    const report = begin ? yield* newestOf(EARLIER_READ, query, { ...before, sinceMs: begin.timeMs }) : [];
    for (const line of [...report, ...errors])
      if (!lines.some((one) => one.timeMs === line.timeMs && one.example.offset === line.example.offset))
        lines.push(line);
  }
  return lines.filter(({ text }) => !text.startsWith(LIMIT_NOTICE.message)).reverse();
}

/** The cause of a run that failed in the second that begins at `endMs`. The Event of that failure has its termination message. */
async function* failureCauseOf(
  scans: Scans,
  workload: Workload,
  record: Line,
  endMs: number,
  nowMs: number,
): Sliced<Partial<Cause>> {
  const isSettling = nowMs - endMs < SETTLING_MS;
  const query = within(CRASHES, record, ['pod', 'container', POD_ID_FIELD]);
  const period = dayBefore(endMs + SECOND_MS);
  const events = yield* scans.newest(isSettling ? 3 : 2, { workload, query, period, isWhole: true });
  let failure = (events[0]?.timeMs ?? 0) >= endMs ? events.shift() : undefined;
  // The record names no run if the container ran out of memory, which its lines do not explain.
  if (record.fields[RUN_FIELD] === undefined) return failure ? causeOf(failure) : {};
  if (isSettling && failure && events[0]?.text === failure.text) failure = events.shift();
  const end = failure ?? { ...record, timeMs: endMs + SECOND_MS - 1 };
  // Without numbers, a run is what lies between two failures.
  const isOfRun = ({ fields, timeMs }: Line): boolean =>
    fields[RUN_FIELD] !== undefined || (timeMs > (events[0]?.timeMs ?? 0) && timeMs <= end.timeMs);
  const cause = crashCauseOf((yield* runOf(scans, workload, end)).filter(isOfRun));
  if (cause !== null || failure === undefined) return cause ?? {};
  return { cause: failure.error || 'It printed nothing before it ended.', example: failure.example };
}

/** What replaces the record's own message, and the line to show as its example. Throws CutShort. */
export async function* explanationOf(
  scans: Scans,
  workload: Workload,
  record: Line,
  nowMs: number,
): Sliced<Partial<Cause>> {
  const { fields, text } = record;
  const endMs = Date.parse(fields.run_end ?? '');
  if (fields.container !== undefined && !Number.isNaN(endMs))
    return yield* failureCauseOf(scans, workload, record, endMs, nowMs);
  const ofLines =
    fields[RUN_FIELD] === undefined ? null : crashCauseOf(yield* runOf(scans, workload, record));
  if (ofLines !== null) return { ...ofLines, cause: `${text}\n${ofLines.cause}` };
  const query = within(WARNINGS, record, ['pod']);
  const wanted = { workload, query, period: dayBefore(nowMs), isWhole: true };
  // The newest warning is often a mere repeat, such as a back-off.
  const [quoted] = yield* scans.newest(1, { ...wanted, words: record.words });
  const event = quoted ?? (yield* scans.newest(1, wanted))[0];
  return event ? { example: event.example } : {};
}
