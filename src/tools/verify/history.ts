// The format of a history: JSON lines that record what clients of a log requested, when, and with what result
// (docs/reference/verify.md). A line is written when its call ends, so a recorder needs no memory. If a recorder is
// killed, the `sends` lines, written before the values are sent, cover the calls that were in flight.
//
// Times are milliseconds since 1970 with fractions, `performance.timeOrigin + performance.now()`. They never go back
// within a process and are comparable between processes on one machine. Histories from several machines need a bound on
// the difference of their clocks, `--clock-skew-ms`.

export const HISTORY_VERSION = 1;

/** The current time on the clock that histories use. */
export const historyNow = (): number => performance.timeOrigin + performance.now();

/**
 * The outcome of a call. An append: `refused` was not stored and never will be; `unknown` may be stored now, later or
 * never. A read: `refused` was answered with an error; `unknown` had no complete answer, but the records received still
 * count.
 */
export type CallOutcome = 'ok' | 'refused' | 'unknown';

/** The first line of a file. */
export interface HistoryHeader {
  readonly type: 'history';
  readonly version: typeof HISTORY_VERSION;
  /** Name of this recording. Its processes are named `<name>/<role>-<number>`. */
  readonly name: string;
  readonly started: number;
  /** Records below this offset existed before the recording. Null if unknown; then there were none. */
  readonly base: number | null;
  /** How the history was recorded, for people. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** From now on this process may send the values `<process>:<from>` to `<process>:<to>`, both included. */
export interface SendsLine {
  readonly type: 'sends';
  readonly process: string;
  readonly start: number;
  readonly from: number;
  readonly to: number;
}

export interface AppendCall {
  readonly type: 'append';
  readonly process: string;
  /** Number of the call within its process, in the order in which the calls began. */
  readonly call: number;
  readonly start: number;
  /** Null if the call never completed; the outcome is then `unknown`. */
  readonly end: number | null;
  readonly outcome: CallOutcome;
  /** Unique: each value is sent once, by this call only. */
  readonly values: readonly string[];
  /**
   * Offset of the first record as acknowledged; the others follow it. `offset`, `count` and `epoch` are set when the
   * outcome is `ok`.
   */
  readonly offset?: number;
  readonly count?: number;
  readonly epoch?: number;
  /** Id of an exactly-once producer. Its records are stored in the order of its calls. */
  readonly producer?: string;
  /** The error code, if there was an error. */
  readonly code?: string;
  readonly attempts?: number;
}

/** Offset, value (text, `base64:…` if it is not UTF-8, `base64:` if there is none), epoch, and the leader's timestamp if it was recorded. */
export type ReadRow =
  | readonly [offset: number, value: string, epoch: number]
  | readonly [offset: number, value: string, epoch: number, timestampMs: number];

export interface ReadCall {
  readonly type: 'read';
  readonly process: string;
  readonly call: number;
  readonly start: number;
  readonly end: number | null;
  readonly outcome: CallOutcome;
  /**
   * Base URL of the request. A `local` read shows the view of that logger; a `linearizable` read may have been
   * forwarded.
   */
  readonly logger: string;
  readonly consistency: 'local' | 'linearizable';
  readonly offset: number | 'earliest' | 'latest';
  readonly records: readonly ReadRow[];
  /** The commit offset in the response, including error responses; null if there was none. */
  readonly commit: number | null;
  /** The first offset that still exists, if an error reported it. */
  readonly first?: number;
  readonly code?: string;
  /** The consumer group that read. If it had an offset, the read began there instead of at `offset`. */
  readonly group?: string;
}

/** A consumer group commits the next offset that it will read. */
export interface CommitCall {
  readonly type: 'commit';
  readonly process: string;
  readonly call: number;
  readonly start: number;
  readonly end: number | null;
  readonly outcome: CallOutcome;
  readonly group: string;
  readonly offset: number;
  readonly code?: string;
}

/** Ends a read of one logger's whole log: together, the reads of `process` cover `from` to `to`. */
export interface FinalRead {
  readonly type: 'final';
  readonly process: string;
  readonly logger: string;
  /** When the first of its reads began. `end` is when the last one ended. */
  readonly start: number;
  readonly end: number;
  /** The first offset that was read: the base of the recording, or the first one that still exists. */
  readonly from: number;
  /** Offset after the last record read. */
  readonly to: number;
  /** Whether it reached the commit offset of the time when it began. */
  readonly complete: boolean;
  readonly reason?: string;
}

/** An event other than a call, such as the start or the end of a fault. */
export interface EventLine {
  readonly type: 'event';
  readonly time: number;
  readonly text: string;
  /** Base URLs of loggers that lost their disk at this time. Their commit may go back once. */
  readonly forgets?: readonly string[];
}

/** The longest time between two successive acknowledgements of one process. */
export interface Gap {
  readonly process: string;
  readonly from: number;
  readonly to: number;
  readonly ms: number;
}

/** The last line: totals, for people and for measuring gaps. The checker ignores it. */
export interface SummaryLine {
  readonly type: 'summary';
  readonly start: number;
  readonly end: number;
  readonly appends: Readonly<Record<CallOutcome, number>>;
  readonly reads: Readonly<Record<CallOutcome, number>>;
  /** One for each process that appends. The time until its first acknowledgement counts too. */
  readonly gaps: readonly Gap[];
}

export type HistoryLine =
  HistoryHeader | SendsLine | AppendCall | ReadCall | CommitCall | FinalRead | EventLine | SummaryLine;
