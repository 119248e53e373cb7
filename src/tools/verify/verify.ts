// The checker: reads histories and returns a report. It takes one pass over the lines, a sort by time and one by
// offset, so the time is almost linear in the number of calls. It checks that the log has a single order that agrees
// with real time. Because every record has an offset, the checker need not search for such an order, as is necessary
// for registers (Wing and Gong, 1993; Kingsbury's Knossos and Elle).

import { checkAppends } from './checks/appends.ts';
import { GroupCalls } from './checks/groups.ts';
import { checkLedger } from './checks/ledger.ts';
import { checkOrder, checkReadBack } from './checks/order.ts';
import { checkRead, Finals } from './checks/reads.ts';
import { OUTCOMES, UNKNOWN } from './columns.ts';
import type { HistoryLine } from './history.ts';
import { HistoryError, linesOf } from './parse.ts';
import { type Place, Recorded } from './record.ts';
import { Findings, type Report } from './report.ts';

export interface VerifyOptions {
  /** The largest difference between the clocks of two files. The lines of one file share a clock. */
  readonly clockSkewMs: number;
  /** True if other writers were active: records that are in no history are then not phantoms. */
  readonly others: boolean;
  /** The stream to read for the file name `-`. */
  readonly input: NodeJS.ReadableStream;
}

/** Rejects with HistoryError if a file is invalid, and with the original error if it cannot be read. */
export async function verifyFiles(paths: readonly string[], options: VerifyOptions): Promise<Report> {
  const findings = new Findings();
  const recorded = new Recorded(findings);
  const groups = new GroupCalls(recorded);
  const notes: string[] = [];
  for (const path of paths) {
    const file = recorded.files.push(path) - 1;
    const cutOff = (number: number): void => {
      notes.push(`${path}:${number}: the last line was cut off, and is left out`);
    };
    for await (const { number, line } of linesOf(path, options.input, cutOff))
      add(recorded, groups, line, { file, line: number });
  }
  if (new Set(recorded.headers.map(({ settings }) => settings.topic)).size > 1)
    throw new HistoryError('the files cover several topics: check the files of each topic separately');
  if (new Set(recorded.headers.map(({ settings }) => settings.partition ?? 0)).size > 1)
    throw new HistoryError(
      'the files cover several partitions: check the files of each partition separately',
    );
  const finals = new Finals(recorded, options.clockSkewMs);
  const tally = checkAppends(recorded, finals);
  checkOrder(recorded, finals);
  checkReadBack(recorded, options.clockSkewMs);
  checkLedger(recorded, options);
  groups.check(options.clockSkewMs);
  const limits = limitsOf(recorded, finals, tally.unread);
  const { anomalies, counts } = findings;
  return {
    verdict: anomalies.length > 0 ? 'invalid' : limits.length > 0 ? 'unknown' : 'valid',
    anomalies,
    counts,
    summary: summaryOf(recorded, tally),
    notes: [...limits, ...notes],
  };
}

function add(recorded: Recorded, groups: GroupCalls, line: HistoryLine, place: Place): void {
  if (line.type === 'history') recorded.headers.push({ ...line, ...place });
  else if (line.type === 'sends') recorded.addSends({ ...line, ...place });
  else if (line.type === 'append') recorded.addAppend(line, place);
  else if (line.type === 'final') recorded.finals.push({ ...line, ...place });
  else if (line.type === 'event') recorded.events.push(line);
  else if (line.type === 'commit') groups.addCommit({ ...line, ...place });
  else if (line.type === 'read') {
    recorded.addRead(line, place);
    const at = recorded.reads.line.length - 1;
    checkRead(line, at, recorded);
    groups.addRead(line, at);
  }
}

function limitsOf(recorded: Recorded, finals: Finals, unread: number): string[] {
  const limits: string[] = [];
  if (!finals.any) limits.push('there is no complete final read');
  if (unread > 0)
    limits.push(
      `${unread} acknowledged ${unread === 1 ? 'record was not looked for: it' : 'records were not looked for: they'} may be in the log or lost`,
    );
  for (const final of finals.incomplete)
    limits.push(
      `${final.logger} was not read to its end${final.reason === undefined ? '' : `: ${final.reason}`}`,
    );
  if (recorded.sent.length === 0 || outcomesOf(recorded).ok === 0) limits.push('no append was acknowledged');
  return limits;
}

function outcomesOf({ appends }: Recorded): Record<'ok' | 'refused' | 'unknown', number> {
  const counts = { ok: 0, refused: 0, unknown: 0 };
  for (let at = 0; at < appends.line.length; at += 1)
    counts[OUTCOMES[appends.outcome.at(at)] as keyof typeof counts] += 1;
  return counts;
}

function summaryOf(recorded: Recorded, tally: { expired: number; unread: number }): Report['summary'] {
  const { ledger, appendOf, appends, values } = recorded;
  let unknownStored = 0;
  for (let value = 0; value < values.size; value += 1) {
    const append = appendOf.at(value);
    if (append >= 0 && appends.outcome.at(append) === UNKNOWN && ledger.foundAt.at(value) >= 0)
      unknownStored += 1;
  }
  return {
    files: recorded.files,
    appends: outcomesOf(recorded),
    unknownStored,
    reads: recorded.reads.line.length,
    offsets: ledger.readOffsets,
    finals: recorded.finals.map(({ logger, from, to, complete }) => ({ logger, from, to, complete })),
    ...tally,
  };
}
