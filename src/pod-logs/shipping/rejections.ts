// Decides what replaces a request after the loggers' final response, so that a record that they never accept blocks no other.
import { LIMIT_NOTICE, NOTICE_SOURCE } from '../../common/contract/notices.ts';
import {
  type Entry,
  encodeAttribute,
  encodeRequests,
  entriesOf,
  type Request,
  storedSizeOf,
} from './otlp.ts';

/** `too-large` means that nothing was stored. */
export type Outcome = { readonly kind: 'stored'; readonly rejected: number } | { readonly kind: 'too-large' };

export interface Sequel {
  /** To be sent in place of the request, before any later one. */
  readonly requests: Request[];
  readonly lostRecords: number;
}

const STDERR = [encodeAttribute('log.iostream', 'stderr')];

/** The text that stands in a container's log for what is missing there. `message` has no quotes. */
export const noticeOf = (message: string, lostBytes: number | null, isUncertain = false): string =>
  `level=error source=${NOTICE_SOURCE} msg="Log lines ${isUncertain ? 'may have been' : 'were'} lost: ${message}"${lostBytes === null ? '' : ` lost_bytes=${lostBytes}`}`;

/** It is no error, because an administrator has asked for it. */
export const limitNoticeOf = ({ lines, bytes }: { lines: number; bytes: number }): string =>
  `level=warn source=${NOTICE_SOURCE} msg="${LIMIT_NOTICE.message}" ${LIMIT_NOTICE.linesField}=${lines} dropped_bytes=${bytes}`;

export function sequelOf(request: Pick<Request, 'body'>, outcome: Outcome, nowMs: number): Sequel {
  if (outcome.kind === 'stored' && outcome.rejected === 0) return { requests: [], lostRecords: 0 };
  const entries = entriesOf(request);
  if (outcome.kind === 'too-large' && entries.length > 1) {
    const middle = Math.ceil(entries.length / 2);
    const halves = [entries.slice(0, middle), entries.slice(middle)];
    return { requests: halves.flatMap((half) => encodeRequests(half, nowMs)), lostRecords: 0 };
  }
  // The response only counts the rejected records. The loggers reject them for their size.
  const lost = largestOf(entries, outcome.kind === 'stored' ? outcome.rejected : 1);
  const notices = lost.filter(({ text }) => !isRejectionNotice(text)).map(rejectionOf);
  return { requests: encodeRequests(notices, nowMs), lostRecords: lost.length };
}

function largestOf(entries: readonly Entry[], count: number): Entry[] {
  const sized = entries.map((entry) => ({ entry, sizeBytes: storedSizeOf(entry) }));
  const largest = new Set(sized.toSorted((one, other) => other.sizeBytes - one.sizeBytes).slice(0, count));
  return sized.filter((one) => largest.has(one)).map(({ entry }) => entry);
}

const REJECTED = 'the loggers rejected a record for its size';

/** If even the notice is rejected, as with huge labels, another one would be too. */
const isRejectionNotice = (text: string): boolean => text.startsWith(noticeOf(REJECTED, null));

/** It keeps the record's time, which decides who may read it. */
const rejectionOf = (entry: Entry): Entry => ({
  ...entry,
  attributes: STDERR,
  text: noticeOf(REJECTED, Buffer.byteLength(entry.text)),
});
