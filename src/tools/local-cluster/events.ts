// The events of the local stack, and how log lines of its processes (JSON of pino) become events. `--json` prints events
// as they are; a terminal shows them rendered. Other programs rely on them: docs/reference/start.md describes each.
import { membersIn } from '../../common/lib/shapes.ts';

export interface LoggerEntry {
  readonly id: string;
  readonly pid: number;
  /** Base URL of its HTTP API. */
  readonly api: string;
  /** host:port for Kafka's clients. */
  readonly kafka: string;
}

export interface ReadyEvent {
  readonly event: 'ready';
  readonly loggers: readonly LoggerEntry[];
  /** Null with `--rate 0`. */
  readonly producer: { readonly pid: number; readonly url: string } | null;
  /** `pid` is null for a Consul that was already running. */
  readonly consul: { readonly pid: number | null; readonly address: string };
  readonly cluster: string;
  readonly data: string;
}

export type StackEvent =
  /** Everything runs, and every logger serves its API. A `leader` event follows. */
  | ReadyEvent
  /** A logger is established as the leader of this epoch. Epochs only grow. */
  | { readonly event: 'leader'; readonly id: string; readonly epoch: number }
  /** The new leader accepts appends again. Times are null if unknown. Codes of `reason`: LEADERSHIP_REASONS in src/common/contract/index.ts. */
  | {
      readonly event: 'takeover';
      readonly id: string;
      readonly epoch: number;
      readonly previous: string;
      readonly reason: string;
      readonly withoutLeaderMs: number | null;
      readonly withoutWritesMs: number | null;
    }
  /** The leader printed a record. After a failover, the last ones may be printed again. */
  | {
      readonly event: 'record';
      readonly id: string;
      /** Absent for the default topic. */
      readonly topic?: string;
      /** Absent while the topic has only one. */
      readonly partition?: number;
      readonly offset: number;
      readonly epoch: number;
      readonly value: string;
      /** The value is in base64, because it is not UTF-8. */
      readonly base64?: true;
    }
  /** Messages of the producer were acknowledged, beginning with `message`. */
  | {
      readonly event: 'sent';
      readonly id: string;
      readonly message: string;
      readonly offset: number;
      readonly attempts: number;
      readonly ms: number;
    }
  /** Any other line of a process. Levels are those of pino: 30 info, 40 warn, 50 error, 60 fatal. */
  | {
      readonly event: 'log';
      readonly id: string;
      readonly level: number;
      readonly message: string;
      /** An attempt to reach another process failed, as expected while one starts or is gone. */
      readonly attempt?: true;
    }
  /** A process ended, for whatever reason. */
  | {
      readonly event: 'exit';
      readonly id: string;
      readonly code: number | null;
      readonly signal: string | null;
    }
  /** A process that had ended was restarted. */
  | { readonly event: 'restarted'; readonly id: string; readonly pid: number }
  /** The user pressed a key, and a signal was sent to a logger. */
  | { readonly event: 'killed' | 'paused' | 'resumed'; readonly id: string; readonly pid: number }
  | { readonly event: 'transfer'; readonly id: string; readonly to: string; readonly epoch: number }
  /** Progress and problems of the stack itself. */
  | { readonly event: 'note'; readonly message: string }
  /** The stack is stopping. After `stopped`, all processes have ended. */
  | { readonly event: 'stopping'; readonly reason: string }
  | { readonly event: 'stopped' };

export type Emit = (event: StackEvent) => void;

const RECEIVED = 'Received ';
const SENT = 'Sent ';
export const WARN_LEVEL = 40;
export const ERROR_LEVEL = 50;

export interface LineMeaning {
  readonly event: StackEvent;
  /** The epoch in which the process has begun to lead. */
  readonly leads: number | null;
  /** The process has begun to serve. */
  readonly started: boolean;
}

/** The event for a line of the process `id`, and the change of state that the line reports. */
export function meaningOf(id: string, line: string, stream: 'stdout' | 'stderr'): LineMeaning {
  const fields = stream === 'stdout' ? pinoLine(line) : null;
  if (fields === null) {
    // Other lines are errors: of Node, or of a failed start.
    const event = { event: 'log', id, level: ERROR_LEVEL, message: line } as const;
    return { event, leads: null, started: false };
  }
  const { event, epoch } = fields;
  return {
    event: recordIn(id, fields) ?? sentIn(id, fields) ?? logOf(id, fields),
    leads: event === 'leading' && typeof epoch === 'number' ? epoch : null,
    started: event === 'started',
  };
}

interface PinoLine {
  readonly level: number;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** Null for any other line, which the caller shows unchanged. */
function pinoLine(line: string): PinoLine | null {
  const fields = membersIn(line);
  return typeof fields.level === 'number' && typeof fields.msg === 'string' ? (fields as PinoLine) : null;
}

function recordIn(id: string, { msg, topic, partition, offset, epoch, base64 }: PinoLine) {
  if (!msg.startsWith(RECEIVED) || typeof offset !== 'number' || typeof epoch !== 'number') return null;
  const at = {
    event: 'record',
    id,
    ...(typeof topic === 'string' && { topic }),
    ...(typeof partition === 'number' && { partition }),
    offset,
    epoch,
  } as const;
  return typeof base64 === 'string'
    ? ({ ...at, value: base64, base64: true } as const)
    : { ...at, value: msg.slice(RECEIVED.length) };
}

function sentIn(id: string, { msg, offset, attempts, ms }: PinoLine) {
  if (!msg.startsWith(SENT) || typeof offset !== 'number') return null;
  if (typeof attempts !== 'number' || typeof ms !== 'number') return null;
  return { event: 'sent', id, message: msg.slice(SENT.length), offset, attempts, ms } as const;
}

function logOf(id: string, { level, msg, peer, remote, attempt }: PinoLine) {
  // Some lines contain the whole identity of the other logger.
  const name = typeof peer === 'string' ? peer : (peer as { id?: unknown } | null | undefined)?.id;
  const message = typeof name === 'string' ? `${msg} (${name})` : msg;
  const log = { event: 'log', id, level, message } as const;
  // Lines about connections name the other side; those of the producer count its attempts.
  const about = peer ?? remote ?? attempt;
  return level === WARN_LEVEL && about !== undefined ? ({ ...log, attempt: true } as const) : log;
}
