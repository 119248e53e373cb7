// Finds the workloads whose lines a collector drops under collector.rateLimits. That needs no alert, but all counts of them are too low.
import { LIMIT_NOTICE, NOTICE_SOURCE } from '../../../common/contract/notices.ts';
import { grouped } from '../../../common/lib/text.ts';
import type { CountPlan } from './counter.ts';
import type { Finding } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
import { termOf, type Workload, type Workloads } from './workloads.ts';

const NOTICES = `level:warn AND ${LIMIT_NOTICE.linesField}:* AND ${termOf('source', NOTICE_SOURCE)}`;
/** A notice has the time of its first line, and is written up to three minutes later. The next one takes another minute. */
const ONGOING_MS = 5 * MINUTE_MS;

type Notices = { lines: number; firstMs: number; lastMs: number };

function findingOf({ lines, firstMs, lastMs }: Notices, timeline: Timeline): Finding {
  return {
    kind: 'limited',
    problem: `${grouped(lines)} ${lines === 1 ? 'line' : 'lines'} dropped`,
    count: lines,
    severity: lines,
    urgency: 'none',
    since: firstMs,
    ...(timeline.ageMsOf(lastMs) > ONGOING_MS && { ended: lastMs }),
    cause: LIMIT_NOTICE.message,
    term: NOTICES,
  };
}

/** Those with a notice in the period, each with all its notices in the history. Throws CutShort. */
export async function* limitedOf(
  scans: Scans,
  workloads: Workloads,
  timeline: Timeline,
): Sliced<Map<Workload, Finding>> {
  const found = new Map<Workload, Notices>();
  const planOf = (addsWorkloads: boolean): CountPlan => ({
    fields: [LIMIT_NOTICE.linesField],
    needsField: true,
    bucketOf: (timeMs) => timeMs,
    adderOf(identity, [value]) {
      const [workload, lines] = [workloads.find(identity), Number(value)];
      return (timeMs, count) => {
        if (!workload || !Number.isSafeInteger(lines) || lines < 1) return;
        if (!addsWorkloads && !found.has(workload)) return;
        const notices = found.getOrInsert(workload, { lines: 0, firstMs: timeMs, lastMs: timeMs });
        notices.lines = Math.min(notices.lines + count * lines, Number.MAX_SAFE_INTEGER);
        notices.firstMs = Math.min(notices.firstMs, timeMs);
        notices.lastMs = Math.max(notices.lastMs, timeMs);
      };
    },
  });
  const partitionsOf = (some: Iterable<Workload>) => new Set([...some].flatMap((one) => [...one.partitions]));
  const period = { ...timeline.period };
  period.sinceMs = Math.min(period.sinceMs, period.untilMs - ONGOING_MS);
  const first = timeline.bucketOf(period.sinceMs);
  const warning = workloads.all.filter(({ series: { unclear } }) => unclear && sumOf(unclear, first) > 0);
  yield* scans.count({ query: NOTICES, period, partitions: partitionsOf(warning) }, planOf(true));
  const earlier = { sinceMs: timeline.history.sinceMs, untilMs: period.sinceMs };
  yield* scans.count(
    { query: NOTICES, period: earlier, partitions: partitionsOf(found.keys()) },
    planOf(false),
  );
  return new Map(Array.from(found, ([workload, notices]) => [workload, findingOf(notices, timeline)]));
}
