import type { ClientOptions } from '../../../client/index.ts';
import type { Http } from '../../../client/internal.ts';
import type { Recorder } from './recorder.ts';

/** Credentials and trust for the connections to the loggers. Never part of a history. */
export type LoggerAccess = Pick<ClientOptions, 'token' | 'ca'>;

export interface LoadOptions {
  /** Name of this recording, used in values and process names. Use it only once per log. */
  readonly name: string;
  /** Base URLs of the leader Service, or of any loggers, for writes and linearizable reads. */
  readonly targets: readonly string[];
  /** Base URLs of loggers that are each read individually. If empty, only linearizable reads are made. */
  readonly loggers: readonly string[];
  /** Absent: the default topic. */
  readonly topic?: string;
  /** Absent: partition 0. */
  readonly partition?: number;
  /** Everything from here on is read and must be in the history. Null: start at the current commit offset. */
  readonly base: number | null;
  /** Number of exactly-once producers. */
  readonly producers: number;
  /** Number of appenders without producer id. They send each value once. */
  readonly appenders: number;
  /** Number of consumer groups, each with one reader. Default: none. */
  readonly groups?: number;
  /** Calls per second of each producer and appender. */
  readonly rate: number;
  /** Null: run until stopped. */
  readonly seconds: number | null;
  /** Deadline of each call. */
  readonly callTimeoutMs: number;
  /** Deadline of the final read, including the wait for a leader. 0: no final read. */
  readonly finalTimeoutMs: number;
}

/** What all processes of the workload share. */
export interface Workload {
  readonly options: LoadOptions;
  readonly access: LoggerAccess;
  readonly http: Http;
  /** Path of the topic's log. */
  readonly path: string;
  readonly recorder: Recorder;
}
