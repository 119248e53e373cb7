// The goal `logql`: answers a question of Loki's API with the walks and tallies of the engine.
import type { WalkParts } from '../scan/walk.ts';
import type { Order, Work } from '../types.ts';
import { fieldsOf, namesOf, streamsOf } from './catalog.ts';
import { entriesWork } from './entries.ts';
import { samplesOf } from './metrics.ts';
import { planOf } from './plan.ts';
import { Scans, type Sliced } from './scans.ts';
import type { Answers, Question } from './tree.ts';

function answerOf(
  scans: Scans,
  { sinceMs, untilMs }: Order,
  question: Exclude<Question, { kind: 'entries' }>,
): Sliced<Answers[keyof Answers]> {
  if (question.kind === 'samples') return samplesOf(scans, question);
  const [plan, period] = [planOf(question.log), { sinceMs, untilMs }];
  if (question.kind === 'names') return namesOf(scans, plan, period);
  if (question.kind === 'streams') return streamsOf(scans, plan, period, question.by);
  return fieldsOf(scans, plan, period, question.lines, question.valuesOf);
}

/** With `isLate`, a list holds what the newest records gave. Samples ignore it: they are whole, or there are none. */
export function logqlWork(
  partitions: readonly WalkParts[],
  order: Order,
  question: Question,
  roomBytes: () => number,
): Work {
  if (question.kind === 'entries') return entriesWork(partitions, order, question);
  const scans = new Scans(partitions, roomBytes);
  const answering = answerOf(scans, order, question);
  let answer: Answers[keyof Answers];
  return {
    async next(isOver, isLate) {
      scans.isOver = isOver;
      scans.isLate = isLate && question.kind !== 'samples';
      const step = await answering.next();
      if (step.done) answer = step.value;
      return { hits: [], isDone: step.done === true };
    },
    tally: () => answer,
  };
}
