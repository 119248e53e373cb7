// The output `logql`: answers a request of Loki's API with the walks and aggregations of the engine.

import type { Answers, LogqlRequest } from '../protocol/logql.ts';
import type { Collector, SearchRequest } from '../protocol/types.ts';
import type { WalkParts } from '../scan/walk.ts';
import { fieldsOf, namesOf, streamsOf } from './catalog.ts';
import { entriesCollector } from './entries.ts';
import { samplesOf } from './metrics.ts';
import { patternsOf } from './patterns.ts';
import { planOf } from './plan.ts';
import { Scans, type Sliced } from './scans.ts';

function answerOf(
  scans: Scans,
  { sinceMs, untilMs }: SearchRequest,
  logqlRequest: Exclude<LogqlRequest, { kind: 'entries' }>,
): Sliced<Answers[keyof Answers]> {
  if (logqlRequest.kind === 'samples') return samplesOf(scans, logqlRequest);
  const [plan, period] = [planOf(logqlRequest.log), { sinceMs, untilMs }];
  if (logqlRequest.kind === 'names') return namesOf(scans, plan, period);
  if (logqlRequest.kind === 'streams') return streamsOf(scans, plan, period, logqlRequest);
  if (logqlRequest.kind === 'patterns') return patternsOf(scans, plan, period, logqlRequest.stepMs);
  return fieldsOf(scans, plan, period, logqlRequest.lines, logqlRequest.valuesOf);
}

/** With `isLate`, a list holds what the newest records gave. Samples ignore it: they are whole, or there are none. */
export function logqlCollector(
  partitions: readonly WalkParts[],
  request: SearchRequest,
  logqlRequest: LogqlRequest,
  roomBytes: () => number,
): Collector {
  if (logqlRequest.kind === 'entries') return entriesCollector(partitions, request, logqlRequest);
  const scans = new Scans(partitions, roomBytes);
  const answering = answerOf(scans, request, logqlRequest);
  let answer: Answers[keyof Answers];
  return {
    async next(isOver, isLate) {
      scans.isOver = isOver;
      scans.isLate = isLate && logqlRequest.kind !== 'samples';
      const step = await answering.next();
      if (step.done) answer = step.value;
      const { reachedLogMs, mayHaveSkipped } = scans;
      return { hits: [], reachedLogMs, mayHaveSkipped, isDone: step.done === true };
    },
    sizeBytes: () => scans.sizeBytes,
    aggregation: () => answer,
  };
}
