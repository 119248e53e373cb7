// Checks the order against real time. What was known when a call began limits where its records may be, what a
// linearizable read must see, and how far a final read must get.

import { NONE, Numbers } from '../columns.ts';
import type { Recorded } from '../record.ts';
import type { Evidence } from '../report.ts';
import type { Finals } from './reads.ts';

/** A tag identifies a call: the number of an append, a read, a header or a final read, times four, plus its kind. */
const KINDS = 4;
const APPEND = 0;
const READ = 1;
const HEADER = 2;
const FINAL = 3;

export function checkOrder(recorded: Recorded, finals: Finals): void {
  const questions = allQuestions(recorded, finals);
  const { known, tag } = knownAt(allSources(recorded), questions, finals.clockSkewMs);
  for (let at = 0; at < questions.tag.length; at += 1) {
    const number = Math.floor(questions.tag.at(at) / KINDS);
    const kind = questions.tag.at(at) % KINDS;
    const before = { known: known[at] as number, source: () => evidenceOfTag(recorded, tag[at] as number) };
    if (kind === APPEND) checkAppend(recorded, number, before);
    else if (kind === READ) checkLinearizableRead(recorded, number, before);
    else checkFinal(recorded, finals, number, before);
  }
}

/** All offsets below `known` were known before the call began. `source` is the call that shows it. */
interface Before {
  readonly known: number;
  readonly source: () => Evidence;
}

function allQuestions(recorded: Recorded, finals: Finals): Questions {
  const { appends, reads } = recorded;
  const questions = new Questions();
  for (let at = 0; at < appends.line.length; at += 1)
    if (placeOf(recorded, at) !== NONE)
      questions.add(appends.start.at(at), appends.file.at(at), at * KINDS + APPEND);
  for (let at = 0; at < reads.line.length; at += 1)
    if (reads.linearizable.at(at) === 1 && reads.commit.at(at) !== NONE)
      questions.add(reads.start.at(at), reads.file.at(at), at * KINDS + READ);
  for (const [at, { start, file }] of finals.complete.entries())
    questions.add(start, file, at * KINDS + FINAL);
  return questions;
}

function allSources({ appends, reads, headers }: Recorded): Sources {
  const sources = new Sources();
  for (let at = 0; at < appends.line.length; at += 1)
    if (appends.offset.at(at) !== NONE)
      sources.add(
        appends.end.at(at),
        appends.offset.at(at) + appends.size.at(at),
        appends.file.at(at),
        at * KINDS + APPEND,
      );
  for (let at = 0; at < reads.line.length; at += 1) {
    const known = Math.max(reads.commit.at(at), reads.next.at(at));
    if (known > 0 && reads.end.at(at) !== NONE)
      sources.add(reads.end.at(at), known, reads.file.at(at), at * KINDS + READ);
  }
  for (const [at, { started, base, file }] of headers.entries())
    if (base !== null) sources.add(started, base, file, at * KINDS + HEADER);
  return sources;
}

function evidenceOfTag(recorded: Recorded, tag: number): Evidence {
  const at = Math.floor(tag / KINDS);
  if (tag % KINDS === APPEND) return recorded.appendEvidence(at);
  if (tag % KINDS === READ) return recorded.readEvidence(at);
  const header = recorded.headers[at] as Recorded['headers'][number];
  return recorded.placeEvidence(header, `${header.name} begins at offset ${header.base}`);
}

/** The lowest offset of an append's records as they were read, else as acknowledged. NONE if unknown. */
export function placeOf({ appends, sent, ledger }: Recorded, at: number): number {
  const first = appends.firstSent.at(at);
  let lowest = Number.POSITIVE_INFINITY;
  for (let index = first; index < first + appends.size.at(at); index += 1) {
    const found = ledger.foundAt.at(sent.at(index));
    if (found !== NONE && found < lowest) lowest = found;
  }
  return lowest === Number.POSITIVE_INFINITY ? appends.offset.at(at) : lowest;
}

function checkAppend(recorded: Recorded, at: number, { known, source }: Before): void {
  const place = placeOf(recorded, at);
  if (place >= known) return;
  recorded.findings.add('order', `an append began when ${known - 1} was known, and is at ${place}`, () => [
    source(),
    recorded.appendEvidence(at),
  ]);
}

function checkLinearizableRead(recorded: Recorded, at: number, { known, source }: Before): void {
  const commit = recorded.reads.commit.at(at);
  if (commit >= known) return;
  recorded.findings.add(
    'stale-read',
    `a linearizable read says commit ${commit}, and ${known - 1} was known before it began`,
    () => [source(), recorded.readEvidence(at)],
  );
}

function checkFinal(recorded: Recorded, finals: Finals, at: number, { known, source }: Before): void {
  const final = finals.complete[at];
  if (!final || final.to >= known) return;
  recorded.findings.add(
    'lost',
    `${final.logger} has records up to ${final.to - 1} at the end, and ${known - 1} was known before`,
    () => [source(), finals.evidenceOf(final)],
  );
}

// The commit offset of each logger never falls: a read that begins after another one ended must report the same commit
// or a higher one. The exception is a logger that lost its disk in between, which an event line records.

export function checkReadBack(recorded: Recorded, clockSkewMs: number): void {
  for (const reads of readsByLife(recorded).values()) checkOne(recorded, reads, clockSkewMs);
}

/** Groups local reads that report a commit by logger and by how often it had lost its disk. */
function readsByLife({ reads, events, names }: Recorded): Map<string, number[]> {
  const forgotten = new Map<number, number[]>();
  for (const { forgets = [], time } of events)
    for (const logger of forgets.map((url) => names.number(url)))
      forgotten.set(logger, [...(forgotten.get(logger) ?? []), time]);
  const lives = new Map<string, number[]>();
  for (let at = 0; at < reads.line.length; at += 1) {
    if (reads.linearizable.at(at) === 1 || reads.commit.at(at) === NONE || reads.end.at(at) === NONE)
      continue;
    const logger = reads.logger.at(at);
    const times = forgotten.get(logger) ?? [];
    const life = (time: number): number => times.filter((lost) => lost <= time).length;
    // A read that overlaps with the loss of the disk may report either state.
    if (life(reads.start.at(at)) !== life(reads.end.at(at))) continue;
    const key = `${logger} ${life(reads.start.at(at))}`;
    const list = lives.get(key);
    if (list) list.push(at);
    else lives.set(key, [at]);
  }
  return lives;
}

function checkOne(recorded: Recorded, list: readonly number[], clockSkewMs: number): void {
  const { reads, findings, names } = recorded;
  const sources = new Sources();
  const questions = new Questions();
  for (const at of list) {
    sources.add(reads.end.at(at), reads.commit.at(at), reads.file.at(at), at);
    questions.add(reads.start.at(at), reads.file.at(at), at);
  }
  const { known, tag } = knownAt(sources, questions, clockSkewMs);
  for (const [question, at] of list.entries()) {
    const before = known[question] as number;
    const commit = reads.commit.at(at);
    if (commit >= before) continue;
    findings.add(
      'read-back',
      `the commit of ${names.text(reads.logger.at(at))} fell from ${before} to ${commit}`,
      () => [recorded.readEvidence(tag[question] as number), recorded.readEvidence(at)],
    );
  }
}

// Computes what was known when. Every call that ended makes offsets known: an append its records, a read everything
// below the commit it reports. A call that starts later must reflect them. One pass over both, in the order of time.

/** Calls that ended. All offsets below `known` were committed by then. `tag` identifies the call. */
class Sources {
  readonly end = new Numbers();
  readonly known = new Numbers();
  readonly file = new Numbers();
  readonly tag = new Numbers();

  add(end: number, known: number, file: number, tag: number): void {
    this.end.push(end);
    this.known.push(known);
    this.file.push(file);
    this.tag.push(tag);
  }
}

/** Calls that started. */
class Questions {
  readonly start = new Numbers();
  readonly file = new Numbers();
  readonly tag = new Numbers();

  add(start: number, file: number, tag: number): void {
    this.start.push(start);
    this.file.push(file);
    this.tag.push(tag);
  }
}

interface Answers {
  /** For each question the highest known offset (0 if none) and the tag of its source (NaN if none). */
  readonly known: Float64Array;
  readonly tag: Float64Array;
}

/**
 * A source counts if it ended before the question started. If they are from different files, it must have ended more
 * than `clockSkewMs` before.
 */
function knownAt(sources: Sources, questions: Questions, clockSkewMs: number): Answers {
  const size = questions.start.length;
  const answers = { known: new Float64Array(size), tag: new Float64Array(size).fill(Number.NaN) };
  const ends = sources.end.order();
  const starts = questions.start.order();
  sweepAll(sources, questions, ends, starts, clockSkewMs, answers);
  if (clockSkewMs > 0) sweepFiles(sources, questions, ends, starts, answers);
  return answers;
}

function sweepAll(
  { end, known, tag }: Sources,
  { start }: Questions,
  ends: Float64Array,
  starts: Float64Array,
  clockSkewMs: number,
  answers: Answers,
): void {
  let next = 0;
  let best = 0;
  let bestTag = Number.NaN;
  for (const question of starts) {
    const before = start.at(question) - clockSkewMs;
    for (; next < ends.length && end.at(ends[next] as number) < before; next += 1) {
      const source = ends[next] as number;
      if (known.at(source) <= best) continue;
      best = known.at(source);
      bestTag = tag.at(source);
    }
    answers.known[question] = best;
    answers.tag[question] = bestTag;
  }
}

/** The lines of one file share a clock, so there is no skew. */
function sweepFiles(
  { end, known, tag, file }: Sources,
  questions: Questions,
  ends: Float64Array,
  starts: Float64Array,
  answers: Answers,
): void {
  const best = new Map<number, { known: number; tag: number }>();
  let next = 0;
  for (const question of starts) {
    const before = questions.start.at(question);
    for (; next < ends.length && end.at(ends[next] as number) < before; next += 1) {
      const source = ends[next] as number;
      const former = best.get(file.at(source));
      if (!former || known.at(source) > former.known)
        best.set(file.at(source), { known: known.at(source), tag: tag.at(source) });
    }
    const own = best.get(questions.file.at(question));
    if (!own || own.known <= (answers.known[question] as number)) continue;
    answers.known[question] = own.known;
    answers.tag[question] = own.tag;
  }
}
